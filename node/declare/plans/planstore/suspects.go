package planstore

import (
	"slices"

	"meridian/node/state/safety"
)

const (
	suspectsBlob = "suspect-plans"
	maxSuspects  = 32
)

// Suspect is a document that has failed its probes or its trial.
type Suspect struct {
	ID     string             `json:"id"` // its hash
	Failed []safety.Violation `json:"failed,omitempty"`
}

// Suspect looks up a suspect by its ID.
func (hs *History) Suspect(id string) (_ Suspect, found bool) {
	hs.index.mu.Lock()
	defer hs.index.mu.Unlock()
	if i := slices.IndexFunc(hs.suspects, func(s Suspect) bool { return s.ID == id }); i >= 0 {
		return hs.suspects[i], true
	}
	return Suspect{}, false
}

// SetSuspect adds or removes a suspect. The caller must hold the load lock.
func (hs *History) SetSuspect(id string, suspect bool, failed []safety.Violation) {
	all := slices.DeleteFunc(slices.Clone(hs.suspects), func(s Suspect) bool { return s.ID == id })
	if suspect {
		all = append(all[max(0, len(all)+1-maxSuspects):], Suspect{id, failed})
	} else if len(all) == len(hs.suspects) {
		return
	}
	hs.o.State.SaveOrRetry(suspectsBlob, all, 0)
	hs.index.mu.Lock()
	defer hs.index.mu.Unlock()
	hs.suspects = all
}
