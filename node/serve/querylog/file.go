package querylog

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"meridian/internal/storage/diskspace"
)

const (
	// maxFrame is larger than any frame with one DNS message.
	maxFrame = 128 << 10
	// reservedSpace is left free for the node's state and history. On a small disk, a fifth of it is left.
	reservedSpace = 256 << 20
)

// rotatingFile writes to path, and keeps older files as path.1, path.2 and so on. Readers
// ignore anything after the first stream in a file, so a restart continues that stream.
type rotatingFile struct {
	path     string
	maxBytes int64
	maxFiles int

	file *os.File // nil while closed
	size int64    // end of the last complete frame
}

func (f *rotatingFile) open(context.Context) error {
	if f.file != nil && f.unchanged() {
		return f.checkSpace(0)
	}
	return f.reopen()
}

// unchanged reports whether no other program has moved, deleted or truncated the file.
func (f *rotatingFile) unchanged() bool {
	named, err := os.Stat(f.path)
	opened, openedErr := f.file.Stat()
	return err == nil && openedErr == nil && os.SameFile(named, opened) && opened.Size() == f.size
}

func (f *rotatingFile) reopen() (err error) {
	f.close()
	if info, err := os.Lstat(f.path); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file; use dns.queryLog.socket to send the log to a program", f.path)
	}
	if err := os.MkdirAll(filepath.Dir(f.path), 0o750); err != nil {
		return err
	}
	if f.file, err = os.OpenFile(f.path, os.O_RDWR|os.O_CREATE, 0o640); err != nil {
		return err
	}
	if err = f.resume(); err != nil {
		f.file.Close()
		f.file = nil
	}
	return err
}

// resume prepares the file for appending. It removes the stop frame, or an incomplete frame
// that a crash has left.
// It refuses a file that has another format, or that another node is writing to.
func (f *rotatingFile) resume() error {
	if errors.Is(unix.Flock(int(f.file.Fd()), unix.LOCK_EX|unix.LOCK_NB), unix.EWOULDBLOCK) {
		return fmt.Errorf("%s is in use by another process", f.path)
	}
	in, start := bufio.NewReaderSize(f.file, chunkSize), startFrame()
	head, err := in.Peek(len(start))
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return err
	case !bytes.HasPrefix(start, head):
		return fmt.Errorf("%s is not a dnstap file; move it or choose another path", f.path)
	case len(head) < len(start):
		f.size = 0
		return f.append(start)
	}
	_, _ = in.Discard(len(start)) // already buffered
	size, err := skipDataFrames(in)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	f.size = int64(len(start)) + size
	if _, err := in.Discard(maxFrame); err == nil { // damaged in the middle: keep the rest for recovery
		return f.rotate()
	}
	return f.file.Truncate(f.size)
}

// skipDataFrames returns the total size of the complete data frames at the start of in.
func skipDataFrames(in *bufio.Reader) (size int64, err error) {
	for {
		prefix, err := in.Peek(4)
		if err != nil {
			return size, err
		}
		length := binary.BigEndian.Uint32(prefix)
		if length == 0 || length > maxFrame {
			return size, nil
		}
		n, err := in.Discard(4 + int(length))
		if err != nil {
			return size, err
		}
		size += int64(n)
	}
}

func (f *rotatingFile) write(frames []byte) error {
	if f.size+int64(len(frames)+len(stopFrame())) > f.maxBytes {
		if err := f.rotate(); err != nil {
			return err
		}
	}
	if err := f.checkSpace(len(frames)); err != nil {
		return err
	}
	return f.append(frames)
}

// append writes all frames or none.
func (f *rotatingFile) append(frames []byte) error {
	if _, err := f.file.WriteAt(frames, f.size); err != nil {
		_ = f.file.Truncate(f.size) // if this fails too, open repairs the file
		return err
	}
	f.size += int64(len(frames))
	return nil
}

func (f *rotatingFile) checkSpace(size int) error {
	return diskspace.Reserve{Bytes: reservedSpace, Share: .2}.Check(f.path, size)
}

// rotate starts a new file. It renames files only up to the first unused number, so that
// repeated failures do not delete one old file after another.
func (f *rotatingFile) rotate() error {
	names := []string{f.path}
	for i := 1; i < f.maxFiles; i++ {
		names = append(names, fmt.Sprintf("%s.%d", f.path, i))
		if _, err := os.Lstat(names[i]); errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	for i := len(names) - 1; i > 0; i-- {
		if err := os.Rename(names[i-1], names[i]); err != nil {
			return err
		}
	}
	return f.reopen()
}

func (f *rotatingFile) close() {
	if f.file == nil {
		return
	}
	if info, err := f.file.Stat(); err == nil && info.Size() == f.size {
		_ = f.append(stopFrame()) // the file is readable without it
	}
	f.file.Close()
	f.file = nil
}
