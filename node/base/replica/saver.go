package replica

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"meridian/internal/storage/store"
)

const (
	// saveTimeout limits the wait for a save that a caller cannot do without.
	saveTimeout = store.StallTime
	// saveGrace limits the wait for a save if another node can store the change.
	saveGrace = time.Second
	// saveRetry is the interval at which failed saves are repeated.
	saveRetry = 5 * time.Second
	// ageInterval is how often timed records are saved with their current ages. After a
	// crash, the time since then is known only from the system clock.
	ageInterval = 10 * time.Minute
)

var errSlowDisk = errors.New("the disk did not respond in time")

// saver saves one table in the background. One save serves all requests that were waiting
// when it began, so a frozen disk blocks only one goroutine.
type saver struct {
	table *AnyTable
	write func() error

	mu       sync.Mutex
	next     *pendingSave // nil if no request is waiting
	running  bool
	failed   bool
	revision uint64 // of the ledger at the last save
	at       time.Time
}

// pendingSave is a requested save. A nil one has succeeded.
type pendingSave struct {
	force bool
	done  chan struct{}
	err   error
}

// wait returns the result of the save, or errSlowDisk after timeout.
func (p *pendingSave) wait(timeout time.Duration) error {
	if p == nil {
		return nil
	}
	select {
	case <-p.done:
		return p.err
	case <-time.After(timeout):
		return errSlowDisk
	}
}

// start requests a save. Unless force is set, an unchanged table is not written. s may be nil.
func (s *saver) start(force bool) *pendingSave {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.running && !force && s.current() {
		return nil
	}
	if s.next == nil {
		s.next = &pendingSave{done: make(chan struct{})}
	}
	s.next.force = s.next.force || force
	if !s.running {
		s.running = true
		s.table.set.o.Group.Go(s.run)
	}
	return s.next
}

// current reports whether the disk has the table's records. The caller must hold s.mu.
func (s *saver) current() bool {
	t := s.table
	return !s.failed && s.revision == t.ledger.Revision() &&
		(!t.spec.Records.Timed || t.ledger.Len() == 0 || time.Since(s.at) < ageInterval)
}

func (s *saver) run() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p := s.next; p != nil; p = s.next {
		s.next = nil
		if revision := s.table.ledger.Revision(); p.force || !s.current() {
			repeated := s.failed
			s.mu.Unlock()
			if p.err = s.write(); p.err != nil {
				p.err = fmt.Errorf("saving %s records: %w", s.table.Kind, p.err)
			}
			if !repeated {
				s.table.set.o.State.LogSaveError(string(s.table.Kind), p.err)
			}
			s.mu.Lock()
			s.failed, s.revision, s.at = p.err != nil, revision, time.Now()
		}
		close(p.done)
	}
	s.running = false
}

// Save waits until the current records are on disk, for a few seconds at most.
func (t *AnyTable) Save() error { return t.saver.start(false).wait(t.set.diskPatience(saveTimeout)) }

// diskPatience returns d, or 0 if the disk is already known to be frozen.
func (s *Set) diskPatience(d time.Duration) time.Duration {
	if errors.Is(s.o.State.Disk().Failed(), store.ErrStalled) {
		return 0
	}
	return d
}

// maintainStorage repeats failed saves and keeps stored ages recent.
func (s *Set) maintainStorage() {
	for _, t := range s.tables {
		t.saver.start(false)
	}
}

// finalSave saves what is still unsaved. The group waits for that after its last stop hook.
func (s *Set) finalSave(context.Context) error {
	s.maintainStorage()
	return nil
}

// bootClockWindow is how long after the start a backward step of the system clock is taken
// to mean that the clock was wrong at boot.
const bootClockWindow = time.Hour

// ClockStepped must be called after the system clock has moved by d. Stored ages count from
// the time of their save, so they are saved again.
func (s *Set) ClockStepped(d time.Duration) {
	for _, t := range s.tables {
		if d < 0 && time.Since(s.o.Group.Started()) < bootClockWindow && t.ledger.Estimated() {
			t.ledger.ShortenDowntime(-d)
			t.notify()
		}
		t.saver.start(true)
	}
}
