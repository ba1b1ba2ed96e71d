package filewatch

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"time"

	"meridian/internal/await"
	"meridian/internal/backoff"
	"meridian/internal/text/textfile"
)

const (
	settleTime  = 250 * time.Millisecond // how long files must stay unchanged before they are read
	minInterval = 250 * time.Millisecond // the time between polls, plus timePerFile for each file
	timePerFile = 400 * time.Microsecond // keeps polling at about 1 % of a CPU core

	// Contents are also compared at every rereadPolls-th poll, because network file systems
	// cache attributes, and some file systems store times only in seconds.
	rereadPolls = 20
)

// Watcher calls a function when the contents of a set of files have changed.
//
// It polls their Stamp. Unlike file events, that needs no kernel resources, follows every symbolic
// link in a path, and works on network file systems. The function is also called once at the start,
// because the files may have changed since the caller read them.
type Watcher struct {
	files   func() []string
	digest  func([]string) [sha256.Size]byte
	changed func()
	seen    [sha256.Size]byte // the digest when changed was last called
	stop    context.CancelFunc
	done    chan struct{}
}

// New returns a Watcher that compares the contents of files. It lists them again at every poll.
func New(files func() []string, changed func()) *Watcher {
	return start(&Watcher{files: files, digest: Digest, changed: changed})
}

// NewLarge returns a Watcher for files that are too large to be read every few seconds. It compares
// their Stamp, beginning with the one that the caller took before it read them.
func NewLarge(files []string, stamp [sha256.Size]byte, changed func()) *Watcher {
	return start(&Watcher{files: func() []string { return files }, digest: Stamp, seen: stamp, changed: changed})
}

func start(w *Watcher) *Watcher {
	ctx, stop := context.WithCancel(context.Background())
	w.stop, w.done = stop, make(chan struct{})
	go w.run(ctx.Done())
	return w
}

func (w *Watcher) run(quit <-chan struct{}) {
	defer close(w.done)
	names := w.files()
	compared := Stamp(names) // the stamp when the contents were last compared
	w.report(w.digest(names))
	for polls := 1; backoff.Sleep(quit, pollInterval(len(names))); polls++ {
		names = w.files()
		stamp := Stamp(names)
		if stamp == compared && polls%rereadPolls != 0 {
			continue
		}
		if !backoff.Sleep(quit, settleTime) {
			return
		}
		digest := w.digest(names)
		if slices.Equal(w.files(), names) && Stamp(names) == stamp { // otherwise, they are still being written
			compared = stamp
			w.report(digest)
		}
	}
}

func pollInterval(files int) time.Duration { return minInterval + time.Duration(files)*timePerFile }

// report calls changed if the digest is new.
func (w *Watcher) report(digest [sha256.Size]byte) {
	if digest != w.seen {
		w.seen = digest
		w.changed()
	}
}

// maxWatched limits how much of a file is read. Larger files are rejected when they are
// loaded.
const maxWatched = 16 << 20

// Digest returns a hash of the names and contents of files.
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

// Close stops the watcher. It waits for a check in progress only until ctx is canceled,
// because a check may hang on an unreachable network file system.
func (w *Watcher) Close(ctx context.Context) error {
	w.stop()
	if err := await.Done(ctx, w.done); err != nil {
		return fmt.Errorf("waiting for the file watcher to stop: %w", err)
	}
	return nil
}
