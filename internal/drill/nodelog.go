package drill

import (
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"sort"

	"meridian/routing"
)

// Totals holds the counters of a node or of one of its profiles.
type Totals struct {
	// Answers counts the node's DNS answers by the location that they contained.
	Answers map[routing.LocationName]uint64 `json:"answers,omitempty"`
	// Arrivals counts the requests that clients sent to this node's gateway. It excludes requests
	// relayed by other gateways.
	Arrivals uint64 `json:"arrivals,omitempty"`
	// Relayed counts the requests that were forwarded to another location.
	Relayed uint64 `json:"relayed,omitempty"`
	// Refused counts the requests that got a 5xx from the gateway itself, for example because the
	// location was disabled.
	Refused uint64 `json:"refused,omitempty"`
	// Errors counts the served or relayed requests whose client got a 5xx or no response.
	Errors uint64 `json:"errors,omitempty"`
	// Rejected counts the requests that got a 4xx or its gRPC equivalent from a gateway or backend.
	// Like Abandoned, it counts a relayed request at the gateway to which the client sent it.
	Rejected uint64 `json:"rejected,omitempty"`
	// Abandoned counts the requests whose client disconnected before the end of the response.
	Abandoned uint64 `json:"abandoned,omitempty"`
}

// Sample holds a node's cumulative counts since the start of its log. The first sample is all zero.
type Sample struct {
	At Stamp `json:"at"`
	// Pinned is true if the sample was taken at a drill event. Downsampling keeps pinned samples.
	Pinned bool `json:"pinned,omitempty"`
	Totals
	// Late and Latency hold histogram bucket counts. The bucket bounds are in NodeLog.LateBounds
	// and NodeLog.LatencyBounds.
	Late    []uint64 `json:"late,omitempty"`
	Latency []uint64 `json:"latency,omitempty"`

	// Started is Arrivals plus the number of requests in flight. It is set only in the samples of a
	// Recording, which incident reports use.
	Started uint64 `json:"-"`
}

// NodeLog holds one node's measurements of one drill. Its timestamps advance with the monotonic
// clock, so changing the system clock during the drill has no effect.
type NodeLog struct {
	Drill    string               `json:"drill"` // the drill's ID
	Node     string               `json:"node"`
	Location routing.LocationName `json:"location"`
	Samples  []Sample             `json:"samples"`
	Marks    []Mark               `json:"marks,omitempty"`
	// LateBounds and LatencyBounds are the upper bounds, in seconds, of the histogram buckets in
	// Sample.Late and Sample.Latency.
	LateBounds    []float64 `json:"lateBounds,omitempty"`
	LatencyBounds []float64 `json:"latencyBounds,omitempty"`
	// Networks lists the client networks that still sent requests to the location after it was
	// disabled.
	Networks []Network `json:"networks,omitempty"`
	// NetworksFull is true if the Networks list was truncated.
	NetworksFull bool `json:"networksFull,omitempty"`
	// StepMillis is the interval between samples, in milliseconds. It doubles whenever the log is
	// downsampled.
	StepMillis int64 `json:"stepMillis,omitempty"`
	// Uncertainty is how far the timestamps may still be off after correcting for the node's clock
	// offset, in milliseconds.
	Uncertainty int64 `json:"doubtMillis,omitempty"`

	Profiles []ProfileResult `json:"profiles,omitempty"`

	// Results has the counts of each drilled service, from a minute before the drill until its end.
	Results map[routing.ProfileName][]resultRow `json:"results,omitempty"`
}

// clone copies the log. The maps and slices inside samples are immutable, so they are shared.
func (l NodeLog) clone() NodeLog {
	l.Samples = slices.Clone(l.Samples)
	l.Results = maps.Clone(l.Results)
	l.Marks = slices.Clone(l.Marks)
	l.Networks = slices.Clone(l.Networks)
	return l
}

// maxCount bounds a counter, so that sums cannot overflow.
const maxCount = 1 << 53

// Validate checks a log that was read from disk or from another node.
func (l NodeLog) Validate() error {
	var p problems
	p.label("drill", l.Drill)
	p.add(l.Node == "", "node: must not be empty")
	p.text("node", l.Node, 256)
	p.add(!isLocation(l.Location), "location: %.80q is not a valid location ID", l.Location)
	p.add(!risingBounds(l.LateBounds) || !risingBounds(l.LatencyBounds),
		"the bounds of a histogram must be fewer than %d non-negative numbers in ascending order", MaxBuckets)
	p.add(l.StepMillis < 0 || l.Uncertainty < 0, "stepMillis and doubtMillis must not be negative")
	checkList(&p, "samples", l.Samples, maxSamples+maxPinned, l.validSample)
	checkList(&p, "marks", l.Marks, maxMarks+1, Mark.valid)
	checkList(&p, "profiles", l.Profiles, maxProfiles, ProfileResult.valid)
	checkList(&p, "networks", l.Networks, maxNetworks, Network.valid)
	p.add(!rising(l.Samples, Sample.follows), "samples: a time or a counter has decreased, or is too large")
	for name, rows := range l.Results {
		follows := func(row, before resultRow) bool { return grew(row[:], before[:]) }
		if !validText(string(name), maxProfileName) || !rising(rows, follows) {
			p.add(true, "results: the name or the counts of %.80q are invalid", name)
			break
		}
	}
	return p.err()
}

// checkList checks the length of a list, and reports its first invalid element.
func checkList[T any](p *problems, field string, list []T, limit int, valid func(T) bool) {
	p.add(len(list) > limit, "%s: has %d entries, but must have at most %d", field, len(list), limit)
	i := slices.IndexFunc(list, func(e T) bool { return !valid(e) })
	p.add(i >= 0, "%s[%d]: is invalid", field, i)
}

// rising reports whether each element of a list may follow the previous one, and the first one a zero value.
func rising[T any](list []T, follows func(next, before T) bool) bool {
	var before T
	for _, next := range list {
		if !follows(next, before) {
			return false
		}
		before = next
	}
	return true
}

func (l NodeLog) validSample(s Sample) bool {
	for name := range s.Answers {
		if !isLocation(name) {
			return false
		}
	}
	return s.At.valid() && len(s.Late) <= len(l.LateBounds)+1 && len(s.Latency) <= len(l.LatencyBounds)+1
}

// follows reports whether the time and every counter of s are at least those of an earlier sample.
func (s Sample) follows(before Sample) bool {
	valid := s.At >= before.At
	s.combine(before, func(now, before uint64) uint64 {
		valid = valid && before <= now && now <= maxCount
		return 0
	})
	return valid
}

func grew(now, before []uint64) bool {
	if len(now) < len(before) {
		return false
	}
	for i, n := range now {
		if n > maxCount || i < len(before) && n < before[i] {
			return false
		}
	}
	return true
}

func (m Mark) valid() bool {
	early := m.Cause == Aborted || m.Cause == Yielded || m.Cause == Superseded
	texts := validText(m.By, maxText) && validText(m.Text, maxText) && (m.Location == "" || isLocation(m.Location))
	return m.At.valid() && m.Kind.known() && (m.Kind != Over || early) && texts
}

func (n Network) valid() bool {
	_, err := netip.ParsePrefix(n.Prefix)
	return err == nil // its counts are only compared with zero
}

func validText(s string, limit int) bool { return len(s) <= limit && s == singleLine(s) }

// Encode returns the JSON of the log.
func (l NodeLog) Encode() ([]byte, error) {
	data, err := json.Marshal(l)
	if err != nil {
		return nil, fmt.Errorf("encoding drill log: %w", err)
	}
	return data, nil
}

// DecodeLog decodes and validates the output of NodeLog.Encode.
func DecodeLog(data []byte) (NodeLog, error) {
	var l NodeLog
	if len(data) > MaxLog {
		return NodeLog{}, fmt.Errorf("decoding drill log: %d bytes, the limit is %d", len(data), MaxLog)
	}
	if err := json.Unmarshal(data, &l); err != nil {
		return NodeLog{}, fmt.Errorf("decoding drill log: %w", err)
	}
	if err := l.Validate(); err != nil {
		return NodeLog{}, fmt.Errorf("decoding drill log: %w", err)
	}
	return l, nil
}

// at returns the last sample taken at or before t.
func (l NodeLog) at(t Stamp) Sample {
	i := sort.Search(len(l.Samples), func(i int) bool { return l.Samples[i].At > t })
	if i == 0 {
		return Sample{}
	}
	return l.Samples[i-1]
}

// between returns the increase of the counters in (from, to].
func (l NodeLog) between(from, to Stamp) Sample {
	return l.at(to).minus(l.at(from))
}

func (s Sample) plus(o Sample) Sample {
	return s.combine(o, func(a, b uint64) uint64 { return a + b })
}

func (s Sample) minus(o Sample) Sample {
	return s.combine(o, func(a, b uint64) uint64 { return a - b })
}

// combine applies a function to each counter of s and the same one of o. Missing counters are zero.
func (s Sample) combine(o Sample, f func(a, b uint64) uint64) Sample {
	out := Sample{
		At: s.At, Arrivals: f(s.Arrivals, o.Arrivals), Relayed: f(s.Relayed, o.Relayed), Refused: f(s.Refused, o.Refused),
		Errors: f(s.Errors, o.Errors), Rejected: f(s.Rejected, o.Rejected), Abandoned: f(s.Abandoned, o.Abandoned),
		Late: combineBuckets(s.Late, o.Late, f), Latency: combineBuckets(s.Latency, o.Latency, f),
		Answers: make(map[routing.LocationName]uint64, len(s.Answers)),
	}
	for _, answers := range []map[routing.LocationName]uint64{s.Answers, o.Answers} {
		for name := range answers {
			out.Answers[name] = f(s.Answers[name], o.Answers[name])
		}
	}
	return out
}

func (l NodeLog) start() Stamp {
	if len(l.Samples) == 0 {
		return l.end()
	}
	return l.Samples[0].At
}

// first returns the first event of kind k in the log, or a zero Event.
func (l NodeLog) first(k Kind) Event { return l.find(slices.All(l.Marks), k) }
func (l NodeLog) last(k Kind) Event  { return l.find(slices.Backward(l.Marks), k) }
func (l NodeLog) has(k Kind) bool    { return l.first(k).happened() }

func (l NodeLog) find(marks iter.Seq2[int, Mark], k Kind) Event {
	for _, m := range marks {
		if m.Kind == k {
			return Event{l.Node, m}
		}
	}
	return Event{}
}
