package outlier

import "strings"

// Phase says what a Detector is doing about a peer.
type Phase string

// The phases.
const (
	Normal    Phase = ""
	Comparing Phase = "comparing" // a small share of its requests moves, to see whether they do better
	Avoided   Phase = "avoided"   // it keeps the share of its stage
	Undone    Phase = "undone"    // moving its requests did not help, so it keeps them for a while
)

// State is the decision about one peer. The zero value is that of a healthy peer.
type State struct {
	Phase Phase   `json:"phase,omitempty"`
	Stage int     `json:"stage,omitempty"` // while Avoided: 0 for the trickle, and higher for larger shares
	Trial float64 `json:"trial,omitempty"` // while Comparing: the share that moves
	Cause Cause   `json:"cause,omitempty"`
	// WithoutStalls says that the measurements leave out stalled requests, which are normal for the peer.
	WithoutStalls bool `json:"withoutStalls,omitempty"`

	// These are the measurements on which the decision was based: the peer's requests, the same in
	// its past, those of the other peers, and the peer's requests that were moved.
	Own    Ratio `json:"own,omitzero"`
	Past   Ratio `json:"past,omitzero"`
	Others Ratio `json:"others,omitzero"`
	Moved  Ratio `json:"moved,omitzero"`
	// TurnedAway counts the moved requests that were rejected or redirected, if they are unusually many.
	TurnedAway Ratio `json:"turnedAway,omitzero"`

	Helps     bool `json:"helps,omitempty"`     // the moved requests have fared better
	Persists  bool `json:"persists,omitempty"`  // requests have failed at the peer since the move
	Returning bool `json:"returning,omitempty"` // its last change of stage gave it more requests
	Strained  bool `json:"strained,omitempty"`  // the move is limited or undone, because a destination became worse
	Failing   bool `json:"failing,omitempty"`   // many of its requests fail, whatever the others do
	// MostlyFails is set during a move while a request would probably fail at the peer. Only then does the move
	// take the requests that may belong to a session.
	MostlyFails bool `json:"mostlyFails,omitempty"`
}

// Moves reports whether some of the peer's requests are meant to go elsewhere.
func (s State) Moves() bool { return s.Phase == Comparing || s.Phase == Avoided }

// AllowsRepeats reports whether a failed request gets a second attempt although others succeed at the peer.
func (s State) AllowsRepeats(session bool) bool {
	return s.Phase == Avoided && s.Cause == Errors && (!session || s.MostlyFails)
}

// symptom returns the measure by which a move is judged.
func (s State) symptom() Cause {
	if s.WithoutStalls {
		return serverErrors
	}
	return s.Cause
}

// stage is one step between a trickle and all requests.
type stage struct {
	share    float64
	requests float64 // needed to complete the stage before its time is up
}

const stageCount = 5

// Share returns the share of its requests that the peer keeps.
func (s State) Share() float64 {
	switch s.Phase {
	case Avoided:
		return stageAt(s.Stage).share
	case Comparing:
		return 1 - min(max(s.Trial, minTrial), maxTrial)
	case Normal, Undone:
	}
	return 1
}

func stageAt(n int) stage {
	stages := [stageCount]stage{{0.01, 1}, {0.05, 12}, {0.15, 20}, {0.4, 30}, {0.7, 30}}
	return stages[min(max(n, 0), stageCount-1)]
}

// Evidence describes the measurements behind a decision. what names the things that were counted.
func (s State) Evidence(what string) string {
	symptom := "failed or stalled"
	if s.Cause == Slow {
		symptom = "were slow or failed"
	}
	text := s.Own.percent() + " of " + what + " " + symptom
	var comparisons []string
	for _, c := range []struct {
		Ratio
		where string
	}{{s.Past, "before"}, {s.Others, "elsewhere"}, {s.Moved, "of those that were moved"}} {
		if c.Of >= negligible {
			comparisons = append(comparisons, c.percent()+" "+c.where)
		}
	}
	if len(comparisons) > 0 {
		text += ", against " + strings.Join(comparisons, ", ")
	}
	if s.TurnedAway.Bad > 0 {
		text += ", but " + s.TurnedAway.percent() + " of the moved ones got a 4xx response or a redirect"
	}
	return text
}
