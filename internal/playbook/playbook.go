package playbook

import (
	"slices"
	"strings"
	"time"

	"meridian/routing"
)

// MaxEncoded limits the JSON of a Playbook, in bytes, because a run keeps a copy in one replicated record.
const MaxEncoded = 40_000

// Kind is the kind of a step.
type Kind string

// The kinds of step. Users write the first four, and Playbook.Sequence adds the others.
const (
	Move    Kind = "move"
	Approve Kind = "approve"
	Pause   Kind = "pause"
	Call    Kind = "call"

	Disable Kind = "disable" // disables the whole location, after a real loss
	Stay    Kind = "stay"    // waits until an operator starts the way back
	Enable  Kind = "enable"  // undoes Disable
)

// Step is one step of a playbook.
type Step struct {
	Kind     Kind                  `json:"kind"`
	Services []routing.ProfileName `json:"services,omitempty"`
	Question string                `json:"question,omitempty"`
	URL      string                `json:"url,omitempty"`
	Secret   string                `json:"secret,omitempty"` // the name, not the value
	Timeout  time.Duration         `json:"timeout,omitempty"`
}

// Waits reports whether only an operator can complete the step.
func (s Step) Waits() bool { return s.Kind == Approve || s.Kind == Stay }

// Address returns the URL of a call without its query, which may hold a credential.
func (s Step) Address() string {
	address, _, _ := strings.Cut(s.URL, "?")
	return address
}

// Playbook moves services out of a location.
type Playbook struct {
	Name  string               `json:"name"`
	From  routing.LocationName `json:"from"`
	To    routing.LocationName `json:"to,omitempty"`
	Steps []Step               `json:"steps"`
	Back  []Step               `json:"back,omitempty"`
	// SingleActive lists the services of the steps that move by a switchover.
	SingleActive []routing.ProfileName `json:"singleActive,omitempty"`
}

// Sequence returns all steps of a run, out and back.
func (p *Playbook) Sequence(realLoss bool) []Step {
	between := []Step{{Kind: Stay}}
	if realLoss {
		between = []Step{{Kind: Disable}, {Kind: Stay}, {Kind: Enable}}
	}
	return slices.Concat(p.Steps, between, p.wayBack())
}

// wayBack defaults to the moves in the opposite order. A service with singleActive does not return that way,
// because nothing says that its database has.
func (p *Playbook) wayBack() (out []Step) {
	if len(p.Back) > 0 {
		return p.Back
	}
	for _, s := range slices.Backward(p.Steps) {
		if _, others := p.Split(s.Services); s.Kind == Move && len(others) > 0 {
			out = append(out, Step{Kind: Move, Services: others})
		}
	}
	return out
}

// Split separates the services with singleActive from the others.
func (p *Playbook) Split(services []routing.ProfileName) (singleActive, others []routing.ProfileName) {
	for _, name := range services {
		if slices.Contains(p.SingleActive, name) {
			singleActive = append(singleActive, name)
		} else {
			others = append(others, name)
		}
	}
	return singleActive, others
}

// Moved lists the services that some steps move, in their order.
func Moved(steps []Step) (out []routing.ProfileName) {
	for _, s := range steps {
		if s.Kind == Move {
			out = append(out, s.Services...)
		}
	}
	return out
}

// Paused lists the services that some steps pause and do not move afterwards.
func Paused(steps []Step) (out []routing.ProfileName) {
	for _, s := range steps {
		out = slices.DeleteFunc(out, func(name routing.ProfileName) bool { return slices.Contains(s.Services, name) })
		if s.Kind == Pause {
			out = append(out, s.Services...)
		}
	}
	return out
}

// Without returns the services that are not among the excluded ones.
func Without(services, excluded []routing.ProfileName) []routing.ProfileName {
	excluded = slices.Sorted(slices.Values(excluded))
	return slices.DeleteFunc(slices.Clone(services), func(name routing.ProfileName) bool {
		_, found := slices.BinarySearch(excluded, name)
		return found
	})
}
