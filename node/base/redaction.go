package base

import (
	"bytes"
	"strings"
	"sync"
	"sync/atomic"

	"meridian/configs"
)

// maxSearchResults limits the results that a PlanText remembers.
const maxSearchResults = 1024

// PlanText finds text in the active plan, ignoring case. It remembers its results, because a plan can have
// megabytes, and one response can repeat a name thousands of times.
type PlanText struct {
	plan atomic.Pointer[func() *configs.Bundle]

	mu    sync.Mutex
	hash  string // of the plan that found belongs to
	found map[string]bool
}

// Follow sets the function that returns the active plan, or nil if there is none.
func (s *PlanText) Follow(plan func() *configs.Bundle) { s.plan.Store(&plan) }

// isPublic reports whether text is in the plan or is the name of the command. It is not masked then, because it
// is not secret, and is usually the name of something else.
func (s *PlanText) isPublic(text string) bool {
	var plan *configs.Bundle
	if active := s.plan.Load(); active != nil {
		plan = (*active)()
	}
	return text == "meridian" || plan != nil && s.contains(plan, text)
}

func (s *PlanText) contains(plan *configs.Bundle, text string) bool {
	text = strings.ToLower(text)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hash != plan.Hash || len(s.found) >= maxSearchResults {
		s.hash, s.found = plan.Hash, map[string]bool{}
	}
	found, known := s.found[text]
	if !known {
		has := func(data []byte) bool { return bytes.Contains(bytes.ToLower(data), []byte(text)) }
		found = has(plan.Document)
		for _, f := range plan.Files {
			found = found || has(f.Data)
		}
		s.found[strings.Clone(text)] = found
	}
	return found
}
