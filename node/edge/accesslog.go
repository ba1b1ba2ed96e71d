package edge

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"
)

// logFile is an append-only log file that supports rotation: if the file is moved away,
// a new one is opened at the same path. Only one goroutine may write to it.
type logFile struct {
	path    string
	file    *os.File
	checked time.Time // last check for rotation
}

// rotationCheckInterval is how often a logFile checks whether it was moved away.
const rotationCheckInterval = time.Second

// openAccessLog opens the access log. It returns nil if access logging is disabled.
func (ed *Edge) openAccessLog() (io.Writer, error) {
	path := ed.opts.Config.AccessLog
	switch path {
	case "":
		return nil, nil
	case "-":
		return os.Stdout, nil
	}
	l := &logFile{path: path, checked: time.Now()}
	if err := l.open(); err != nil {
		return nil, fmt.Errorf("opening the access log: %w", err)
	}
	ed.opts.Group.OnStop("access log", func(context.Context) error { return l.file.Close() })
	return l, nil
}

func (l *logFile) open() (err error) {
	l.file, err = os.OpenFile(l.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o640)
	return err
}

// Write implements io.Writer.
func (l *logFile) Write(line []byte) (int, error) {
	if now := time.Now(); now.Sub(l.checked) >= rotationCheckInterval {
		l.checked = now
		l.reopenIfMoved()
	}
	return l.file.Write(line)
}

// reopenIfMoved opens a new file if the current one was moved away. If that fails, the
// current file stays in use.
func (l *logFile) reopenIfMoved() {
	there, err := os.Stat(l.path)
	mine, mineErr := l.file.Stat()
	if err == nil && mineErr == nil && os.SameFile(there, mine) {
		return
	}
	before := l.file
	if l.open() != nil {
		l.file = before
		return
	}
	_ = before.Close() // nothing is buffered, so no line can be lost
}
