package store

import (
	"sync"
	"sync/atomic"
)

// Saver coalesces concurrent saves. One save satisfies all callers that were waiting
// when it began.
type Saver struct {
	Save  func() error
	asked atomic.Uint64

	mu     sync.Mutex
	served uint64 // value of asked that the last save includes
	err    error  // of the last save
}

// Do returns when the state at the time of the call is saved, or cannot be
// saved.
func (s *Saver) Do() error {
	mine := s.asked.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.served < mine {
		serves := s.asked.Load()
		s.err = s.Save()
		s.served = serves
	}
	return s.err
}
