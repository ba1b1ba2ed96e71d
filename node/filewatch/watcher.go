package filewatch

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"github.com/fsnotify/fsnotify"

	"meridian/internal/text/textfile"
)

// Times of watching files.
const (
	debounce  = 250 * time.Millisecond // how long files must be unchanged before they are read
	longest   = time.Second            // how long other events in their folders may delay that
	lookAgain = 2 * time.Second        // how often a missing folder is looked for
	regularly = 5 * time.Second        // how often files are compared without events
)

// Watcher calls changed when the content of some files may have changed. It
// watches their folders, because editors and ConfigMaps replace files instead
// of writing them, and compares the content, because not every event is a
// change. It also compares the content periodically: a link higher up in the
// path may change, and network file systems send no events. It calls changed
// once at the beginning, because the files may have changed since they were
// read.
type Watcher struct {
	watcher  *fsnotify.Watcher // nil if the files are only polled
	quit     chan struct{}
	quitOnce sync.Once
	files    func() []string
	changed  func()
	log      *slog.Logger
	seen     [sha256.Size]byte
	logged   string // the last error of follow
	done     sync.WaitGroup
}

func New(files func() []string, changed func(), log *slog.Logger) (*Watcher, error) {
	watcher, err := fsnotify.NewWatcher()
	if err != nil {
		return nil, fmt.Errorf("watching files: %w", err)
	}
	w := &Watcher{watcher: watcher, quit: make(chan struct{}), files: files, changed: changed, log: log}
	w.done.Go(func() { w.run(watcher.Events, watcher.Errors) })
	return w, nil
}

// Poll returns a Watcher that only compares the files periodically. It waits
// on nothing but timers, so it also works with a fake clock.
func Poll(files func() []string, changed func(), log *slog.Logger) *Watcher {
	w := &Watcher{quit: make(chan struct{}), files: files, changed: changed, log: log}
	w.done.Go(func() { w.run(nil, nil) })
	return w
}

// follow watches the folders of all files, and those that symbolic links among
// them lead to. It reports whether all could be watched.
func (w *Watcher) follow() bool {
	if w.watcher == nil {
		return true
	}
	var errs []error
	for _, f := range w.files() {
		dirs := []string{filepath.Dir(f)}
		if real, err := filepath.EvalSymlinks(f); err == nil && filepath.Dir(real) != dirs[0] {
			dirs = append(dirs, filepath.Dir(real))
		}
		for _, dir := range dirs {
			if err := w.watcher.Add(dir); err != nil {
				errs = append(errs, fmt.Errorf("watching folder %q: %w", dir, err))
			}
		}
	}
	err := errors.Join(errs...)
	if err == nil {
		w.logged = ""
	} else if err.Error() != w.logged {
		w.log.Warn("file watch failed", "error", err)
		w.logged = err.Error()
	}
	return err == nil
}

func (w *Watcher) run(events <-chan fsnotify.Event, failures <-chan error) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	var first time.Time // first event since the last comparison
	for {
		select {
		case <-w.quit:
			return
		case _, open := <-events:
			if !open {
				return
			}
			if first.IsZero() {
				first = time.Now()
			}
			timer.Reset(min(debounce, time.Until(first.Add(longest))))
		case err, open := <-failures:
			if !open {
				return
			}
			w.log.Warn("file watch failed", "error", err)
			timer.Reset(debounce) // events may be lost
		case <-timer.C:
			first = time.Time{}
			timer.Reset(w.look())
		}
	}
}

// look compares the files and calls changed if they differ. It returns the
// longest time until the next comparison.
func (w *Watcher) look() time.Duration {
	w.follow()
	if sum := Digest(w.files()); sum != w.seen {
		w.seen = sum
		w.changed()
		if Digest(w.files()) != sum { // changed while that was reported, or the list of files is another now
			return debounce
		}
	}
	if !w.follow() {
		return lookAgain
	}
	return regularly
}

// maxWatched bounds how much of a file is read: larger ones are refused anyway.
const maxWatched = 16 << 20

// Digest is a digest of the content of files.
func Digest(names []string) (out [sha256.Size]byte) {
	h := sha256.New()
	for _, name := range names {
		fmt.Fprintf(h, "%q", name)
		if f, err := textfile.Open(name); err == nil {
			_, _ = io.Copy(h, io.LimitReader(f, maxWatched))
			_ = f.Close()
		}
	}
	copy(out[:], h.Sum(nil))
	return out
}

// Close ends the watch. It waits for a comparison in progress until ctx ends:
// on an unreachable network file system that may never finish.
func (w *Watcher) Close(ctx context.Context) error {
	closed := make(chan error, 1)
	go func() {
		w.quitOnce.Do(func() { close(w.quit) })
		var err error
		if w.watcher != nil {
			err = w.watcher.Close()
		}
		w.done.Wait()
		closed <- err
	}()
	select {
	case err := <-closed:
		return err
	case <-ctx.Done():
		return fmt.Errorf("waiting for a look at the files: %w", ctx.Err())
	}
}
