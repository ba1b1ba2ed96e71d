package node

import (
	"bytes"
	"strings"
	"sync"

	"meridian/configs"
	"meridian/internal/redact"
)

// newRedactor returns the redactor of a node. It does not mask text that the active plan contains,
// or the name of the command, because that is not secret, and is usually the name of something else.
func (n *Node) newRedactor() *redact.Redactor {
	var search planSearch
	return redact.New(func(text string) bool {
		l := n.current.Load()
		return text == "meridian" || l != nil && search.contains(l.Bundle, text)
	})
}

// maxSearchResults limits the results that a planSearch remembers.
const maxSearchResults = 1024

// planSearch finds text in a plan, ignoring case. It remembers its results, because a plan can have
// megabytes, and one response can repeat a name thousands of times.
type planSearch struct {
	mu    sync.Mutex
	hash  string // of the plan that found belongs to
	found map[string]bool
}

func (s *planSearch) contains(plan *configs.Bundle, text string) bool {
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
