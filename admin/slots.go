package admin

import (
	"fmt"
	"sync"
)

// teamsFactor is how many teams can use all their slots at the same time. With the default
// limits, that leaves enough connections for unrestricted callers.
const teamsFactor = 3

// slots limits how many of something callers can use concurrently. Unrestricted callers share one
// set of slots, and so do the tokens that are limited to the same profiles, so that a team cannot
// lock others out.
// A caller that finds no free slot gets the error busy, with a Retry-After header.
type slots struct {
	limit int
	what  string // plural noun for messages

	mu      sync.Mutex
	used    map[string]int // by Principal.Profiles
	byTeams int            // in use by all limited callers
}

func newSlots(limit int, what string) *slots {
	return &slots{limit: limit, what: what, used: map[string]int{}}
}

// take occupies one of the caller's slots until release is called.
func (s *slots) take(p Principal) (release func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.used[p.Profiles] >= s.limit:
		return nil, fmt.Errorf("the limit of %d %s has been reached", s.limit, s.what)
	case p.Profiles != "" && s.byTeams >= teamsFactor*s.limit:
		return nil, fmt.Errorf("the limit of %d %s for all limited tokens together has been reached", s.byTeams, s.what)
	}
	s.add(p.Profiles, 1)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.add(p.Profiles, -1)
	}, nil
}

// add changes the counts. The caller must hold s.mu.
func (s *slots) add(profiles string, n int) {
	if profiles != "" {
		s.byTeams += n
	}
	if s.used[profiles] += n; s.used[profiles] == 0 {
		delete(s.used, profiles)
	}
}
