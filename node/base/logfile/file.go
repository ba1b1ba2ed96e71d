package logfile

import (
	"context"
	"os"
	"time"
)

// File is an append-only log file that supports rotation: if the file is moved away,
// a new one is opened at the same path. Only one goroutine may write to it.
type File struct {
	path    string
	file    *os.File
	checked time.Time // last check for rotation
}

// rotationCheckInterval is how often a File checks whether it was moved away.
const rotationCheckInterval = time.Second

// New returns a File that is not open yet.
func New(path string) *File { return &File{path: path, checked: time.Now()} }

// Close closes the file if it is open.
func (l *File) Close(context.Context) error {
	if l.file == nil {
		return nil
	}
	return l.file.Close()
}

// Open opens the file. If it is not called, Write opens the file.
func (l *File) Open() (err error) {
	l.file, err = os.OpenFile(l.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o640)
	return err
}

// Write implements io.Writer.
func (l *File) Write(line []byte) (int, error) {
	if l.file == nil {
		if err := l.Open(); err != nil {
			return 0, err
		}
	}
	if now := time.Now(); now.Sub(l.checked) >= rotationCheckInterval {
		l.checked = now
		l.reopenIfMoved()
	}
	return l.file.Write(line)
}

// reopenIfMoved opens a new file if the current one was moved away. If that fails, the
// current file stays in use.
func (l *File) reopenIfMoved() {
	there, err := os.Stat(l.path)
	mine, mineErr := l.file.Stat()
	if err == nil && mineErr == nil && os.SameFile(there, mine) {
		return
	}
	before := l.file
	if l.Open() != nil {
		l.file = before
		return
	}
	_ = before.Close() // nothing is buffered, so no line can be lost
}
