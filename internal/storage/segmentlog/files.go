package segmentlog

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/renameio/v2"

	"meridian/internal/storage/diskspace"
)

const (
	tempName  = "new"
	blockSize = 4096
	// reservedSpace is left free for more important files. On a small disk, a tenth of it is left.
	reservedSpace = 64 << 20
)

func (l *Log) path(s Segment) string { return filepath.Join(l.dir, s.fileName()) }

// load lists the directory. It skips files that cannot be read.
func (l *Log) load() {
	l.files = map[ID]file{}
	entries, _ := os.ReadDir(l.dir)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), ".") { // left by a crash during replace
			_ = os.Remove(filepath.Join(l.dir, e.Name()))
			continue
		}
		s, ok := parseFileName(e.Name())
		info, err := e.Info()
		if !ok || err != nil || info.Size() > MaxSegment {
			continue
		}
		if !s.Compressed {
			data, err := os.ReadFile(l.path(s))
			if err != nil {
				continue
			}
			s.Length, s.End = measure(data, l.Valid)
		}
		if s.Length > l.files[s.ID].Length {
			l.add(s, int(info.Size()))
		} else { // empty, or left by a crash during compression
			_ = os.Remove(l.path(s))
		}
	}
}

// ForgetDeleted drops the segments whose files another program has deleted, and reports whether
// there were any.
func (l *Log) ForgetDeleted() bool {
	l.lock()
	defer l.mu.Unlock()
	entries, err := os.ReadDir(l.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	present, before := make(map[string]bool, len(entries)), len(l.files)
	for _, e := range entries {
		present[e.Name()] = true
	}
	for id, f := range l.files {
		if !present[f.fileName()] {
			l.remove(id)
		}
	}
	return len(l.files) < before
}

// add registers a file, and deletes any other file of the same segment.
func (l *Log) add(s Segment, size int) {
	if old := l.files[s.ID]; old.Compressed != s.Compressed || s.Compressed && old.Segment != s {
		l.remove(s.ID)
	}
	f := file{s, int64((size + blockSize - 1) / blockSize * blockSize)}
	l.size += f.size - l.files[s.ID].size
	l.files[s.ID] = f
}

func (l *Log) remove(id ID) {
	if f, known := l.files[id]; known {
		_ = os.Remove(l.path(f.Segment)) // if this fails, the next start finds the file again
		l.size -= f.size
		delete(l.files, id)
	}
}

// extend writes the last lines of an uncompressed segment, over any remains of a failed write.
func (l *Log) extend(s Segment, lines []byte) error {
	flags, offset := os.O_WRONLY, s.Length-len(lines)
	if offset == 0 {
		flags |= os.O_CREATE
	}
	f, err := os.OpenFile(l.path(s), flags, 0o600)
	if errors.Is(err, fs.ErrNotExist) {
		l.remove(s.ID)
		return ErrGap
	} else if err != nil {
		return err
	}
	_, err = f.WriteAt(lines, int64(offset))
	if err = errors.Join(err, f.Close()); err == nil {
		l.add(s, s.Length)
	}
	return err
}

// replace writes a whole segment atomically.
func (l *Log) replace(c Chunk) error {
	if err := renameio.WriteFile(l.path(c.Segment), c.Data, 0o600, renameio.WithTempDir(l.dir)); err != nil {
		return err
	}
	l.add(c.Segment, len(c.Data))
	return nil
}

// checkSpace returns an error if writing size bytes would use reserved space. It creates the directory.
func (l *Log) checkSpace(size int) error {
	if err := os.MkdirAll(l.dir, 0o700); err != nil {
		return err
	}
	return diskspace.Reserve{Bytes: reservedSpace, Share: .1}.Check(l.dir, size)
}

// Writable reports whether a Write can be expected to succeed.
func (l *Log) Writable() bool {
	l.lock()
	defer l.mu.Unlock()
	temp := filepath.Join(l.dir, tempName)
	return l.checkSpace(0) == nil && errors.Join(os.WriteFile(temp, []byte{0}, 0o600), os.Remove(temp)) == nil
}
