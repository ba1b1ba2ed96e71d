package store

import (
	"errors"
	"sync/atomic"
	"time"
)

// StallTime is how long an operation may take before Failed reports ErrStalled.
const StallTime = 5 * time.Second

// ErrStalled means that the disk is frozen or extremely slow.
var ErrStalled = errors.New("the disk has not responded for more than 5s")

// begin waits for the current operation and starts the next one.
func (s *Store) begin() (end func()) {
	s.mu.Lock()
	s.busySince.Store(new(time.Now()))
	return func() {
		s.busySince.Store(nil)
		s.mu.Unlock()
	}
}

func (s *Store) stalled() bool {
	since := s.busySince.Load()
	return since != nil && time.Since(*since) > StallTime
}

// unlessStalled runs an operation, but stops waiting for it once the disk is stalled. An
// operation that has begun by then still finishes, before any later one and before Close.
func (s *Store) unlessStalled(do func() error) error {
	if s.stalled() {
		return ErrStalled
	}
	var abandoned atomic.Bool
	defer abandoned.Store(true)
	result := make(chan error, 1)
	go func() {
		end, err := s.begin(), ErrStalled
		if !abandoned.Load() {
			err = do()
		}
		end()
		result <- err
	}()
	for !s.stalled() {
		select {
		case err := <-result:
			return err
		case <-time.After(StallTime / 10):
		}
	}
	return ErrStalled
}
