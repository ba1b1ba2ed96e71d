package store

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// disk is the part of a directory's functions that a Store uses. Names have no
// separator.
type disk interface {
	content
	directory
}

// content reads and writes files.
type content interface {
	// read returns a whole file, ErrTooLarge beyond limit bytes.
	read(name string, limit int64) ([]byte, error)
	// create makes a new file with mode 0600; one of that name is an error.
	create(name string) (handle, error)
	// reopen shortens an existing file to at most size bytes, and opens it for overwriting. It fails
	// if the file has another hard link.
	reopen(name string, size int64) (handle, error)
	// remove deletes a file. A missing file is not an error.
	remove(name string) error
}

// handle is a file being written.
type handle interface {
	io.WriteCloser
	// Sync returns when the content is on stable storage. After an error the
	// content may be lost however often Sync is called again.
	Sync() error
}

// directory changes names. A change is durable when sync has returned.
type directory interface {
	// move gives a file another name, replacing the file of that name.
	move(from, to string) error
	// keep creates a hard link, and fails if the new name exists. Not every file system
	// supports it.
	keep(from, to string) error
	sync() error
}

// folder is a disk on the file system.
type folder struct{ path string }

func (f folder) read(name string, limit int64) ([]byte, error) {
	// Without O_NONBLOCK, opening a named pipe would block until a process writes
	// to it.
	file, err := os.OpenFile(filepath.Join(f.path, name), os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // read only
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s has mode %s; it must be a regular file", name, info.Mode())
	}
	data, err := io.ReadAll(io.LimitReader(file, limit+1))
	if err == nil && int64(len(data)) > limit {
		err = fmt.Errorf("%w: %s", ErrTooLarge, name)
	}
	return data, err
}

func (f folder) create(name string) (handle, error) {
	return os.OpenFile(filepath.Join(f.path, name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
}

func (f folder) reopen(name string, size int64) (handle, error) {
	path := filepath.Join(f.path, name)
	var info unix.Stat_t
	if err := unix.Lstat(path, &info); err != nil {
		return nil, err
	}
	if info.Nlink != 1 || info.Mode&unix.S_IFMT != unix.S_IFREG {
		return nil, fmt.Errorf("%s must be a regular file with one link", name)
	}
	if err := os.Truncate(path, min(size, info.Size)); err != nil {
		return nil, err
	}
	return os.OpenFile(path, os.O_WRONLY, 0)
}

func (f folder) move(from, to string) error {
	return os.Rename(filepath.Join(f.path, from), filepath.Join(f.path, to))
}

func (f folder) keep(from, to string) error {
	return os.Link(filepath.Join(f.path, from), filepath.Join(f.path, to))
}

func (f folder) remove(name string) error {
	if err := os.Remove(filepath.Join(f.path, name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// sync makes the names durable. File systems that cannot sync a directory
// (EINVAL) order renames themselves.
func (f folder) sync() error {
	dir, err := os.Open(f.path)
	if err != nil {
		return err
	}
	err = dir.Sync()
	if errors.Is(err, syscall.EINVAL) {
		err = nil
	}
	return errors.Join(err, dir.Close())
}

// ErrLocked is returned if another process, or another Store of this one, uses
// the directory.
var ErrLocked = errors.New("directory is in use")

// lock locks the directory for this process. The kernel releases it when the
// process ends, however it ends. On a read-only disk the directory itself is
// locked in place of the lock file: state can still be loaded.
func lock(dir string) (*os.File, error) {
	path := filepath.Join(dir, "lock")
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if errors.Is(err, unix.EROFS) {
		file, err = os.Open(dir)
	}
	if err != nil {
		return nil, err
	}
	err = unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if err == nil {
		return file, nil
	}
	if errors.Is(err, unix.EWOULDBLOCK) {
		err = fmt.Errorf("%w by another process, which holds %s", ErrLocked, path)
	}
	return nil, errors.Join(err, file.Close())
}
