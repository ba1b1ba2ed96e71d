package drill

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Limits of a Timeline.
const (
	MaxLog   = 12 << 20 // maximum size of an encoded NodeLog, in bytes
	maxNodes = 256
)

// Timeline has the measurements of one drill from all nodes.
type Timeline struct {
	Spec    Spec      `json:"spec"`
	Nodes   []NodeLog `json:"nodes"`             // one log per node, sorted by node name
	Missing []string  `json:"missing,omitempty"` // nodes whose log could not be read

	Participants []Participant `json:"participants,omitempty"`
	// Monitors holds the health check settings of the profiles that depend on the drilled location.
	Monitors []Monitor `json:"monitors,omitempty"`

	// PreviousEnd is when the preceding drill ended. Earlier traffic is ignored when measuring
	// normal traffic, so that the preceding drill's failures are not treated as normal.
	PreviousEnd Stamp `json:"previousEnd,omitempty"`
}

// Tail returns the shortest time for which any node kept recording after the drill ended. It
// ignores nodes that have not recorded the end.
func (t *Timeline) Tail() time.Duration {
	var tails []time.Duration
	for _, l := range t.Nodes {
		if lifted := l.last(Lifted); lifted.happened() {
			tails = append(tails, l.end().Since(lifted.At))
		}
	}
	if len(tails) == 0 {
		return 0
	}
	return slices.Min(tails)
}

// NewTimeline returns a timeline without measurements.
func NewTimeline(s Spec) *Timeline { return &Timeline{Spec: s} }

// ClockOffset estimates how far a remote clock is ahead of the local one. sent and received are the
// local times of a request and its reply. read is the remote time in the reply.
//
// Network delay makes a range of offsets possible. The one closest to zero is returned, so that a
// slow call is not mistaken for clock skew.
func ClockOffset(sent, read, received Stamp) (ahead, uncertainty time.Duration) {
	least, most := read.Since(received), read.Since(sent)
	ahead = max(least, min(0, most))
	return ahead, max(ahead-least, most-ahead)
}

// Add adds a node's log to the timeline and converts its timestamps to the local clock. ahead and
// uncertainty are the results of ClockOffset for that node.
// It replaces an earlier log of the same node.
func (t *Timeline) Add(log NodeLog, ahead, uncertainty time.Duration) error {
	if log.Drill != t.Spec.ID {
		return fmt.Errorf("adding log of node %.80q: it belongs to drill %.80q", log.Node, log.Drill)
	}
	log = log.shifted(-Stamp(ahead.Milliseconds()))
	log.Uncertainty = max(log.Uncertainty, uncertainty.Milliseconds())
	if err := log.Validate(); err != nil {
		return fmt.Errorf("adding log of node %.80q: %w", log.Node, err)
	}
	i, found := slices.BinarySearchFunc(t.Nodes, log.Node, func(l NodeLog, node string) int { return cmp.Compare(l.Node, node) })
	switch {
	case found:
		t.Nodes[i] = log
	case len(t.Nodes) >= maxNodes:
		return fmt.Errorf("adding log of node %.80q: the timeline already has %d logs, and the limit is %d",
			log.Node, len(t.Nodes), maxNodes)
	default:
		t.Nodes = slices.Insert(t.Nodes, i, log)
	}
	return nil
}

// shifted returns the log with an offset added to every timestamp.
func (l NodeLog) shifted(by Stamp) NodeLog {
	if by == 0 {
		return l
	}
	l = l.clone()
	for i := range l.Samples {
		l.Samples[i].At += by
	}
	for name, rows := range l.Results {
		l.Results[name] = slices.Clone(rows)
		for i := range rows {
			l.Results[name][i][colTime] += uint64(by)
		}
	}
	for i := range l.Marks {
		l.Marks[i].At += by
	}
	return l
}

// downsample drops every other sample, but keeps the first, the last and those taken at a drill
// event (Sample.Pinned).
func downsample(list []Sample) []Sample {
	out := make([]Sample, 0, len(list)/2+maxPinned*2)
	for i, s := range list {
		if i%2 == 0 || s.Pinned || i == len(list)-1 {
			out = append(out, s)
		}
	}
	return out
}
