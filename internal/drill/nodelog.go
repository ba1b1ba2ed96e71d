package drill

import (
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"sort"
	"strconv"

	"meridian/routing"
)

// Sample holds a node's cumulative counts since the start of its log. The first sample is all zero.
// The fields are documented in the Counts type.
type Sample struct {
	At Stamp `json:"at"`
	// Pinned is true if the sample was taken at a drill event. Downsampling keeps pinned samples.
	Pinned    bool                            `json:"pinned,omitempty"`
	Answers   map[routing.LocationName]uint64 `json:"answers,omitempty"`
	Arrivals  uint64                          `json:"arrivals,omitempty"`
	Served    uint64                          `json:"served,omitempty"`
	Relayed   uint64                          `json:"relayed,omitempty"`
	Refused   uint64                          `json:"refused,omitempty"`
	Errors    uint64                          `json:"errors,omitempty"`
	Rejected  uint64                          `json:"rejected,omitempty"`
	Abandoned uint64                          `json:"abandoned,omitempty"`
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

	// HasRejections is false in logs of releases that did not count rejected and abandoned
	// requests.
	HasRejections bool `json:"hasRejections,omitempty"`

	// Results has the counts of each drilled service, from a minute before the drill until its end.
	Results map[routing.ProfileName][]resultRow `json:"results,omitempty"`
	// HasResults is false in logs of releases that did not record them.
	HasResults bool `json:"hasResults,omitempty"`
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

// Validate checks a log that was read from disk or from another node. It stops at the first invalid
// list element.
func (l NodeLog) Validate() error {
	var p problems
	p.label("drill", l.Drill)
	p.add(l.Node == "", "node: must not be empty")
	p.text("node", l.Node, 256)
	p.add(!isLocation(l.Location), "location: %q is not a valid location ID", clip(string(l.Location), 80))
	p.add(!risingBounds(l.LateBounds, MaxBuckets), "lateBounds: must be at most %d non-negative numbers in ascending order", MaxBuckets)
	p.add(!risingBounds(l.LatencyBounds, MaxBuckets), "latencyBounds: must be at most %d non-negative numbers in ascending order", MaxBuckets)
	p.add(l.StepMillis < 0 || l.Uncertainty < 0, "stepMillis (%d) and doubtMillis (%d) must not be negative", l.StepMillis, l.Uncertainty)
	checkLength(&p, "samples", len(l.Samples), maxSamples+maxPinned)
	checkLength(&p, "marks", len(l.Marks), maxMarks+1)
	checkLength(&p, "profiles", len(l.Profiles), maxProfiles)
	checkLength(&p, "networks", len(l.Networks), maxNetworks)
	if len(p.list) == 0 {
		l.checkSamples(&p)
		l.checkResults(&p)
		checkEach(&p, "marks", l.Marks, Mark.check)
		checkEach(&p, "profiles", l.Profiles, ProfileResult.check)
		checkEach(&p, "networks", l.Networks, Network.check)
	}
	return p.err()
}

func checkLength(p *problems, field string, n, limit int) {
	p.add(n > limit, "%s: has %d entries, but must have at most %d", field, n, limit)
}

// checkEach validates the elements of list with check, and stops at the first problem. field is the
// list's name in error messages.
func checkEach[T any](p *problems, field string, list []T, check func(T, *problems, string)) {
	for i, e := range list {
		check(e, p, field+"["+strconv.Itoa(i)+"]")
		if len(p.list) > 0 {
			return
		}
	}
}

func (l NodeLog) checkSamples(p *problems) {
	var last Sample
	for i, s := range l.Samples {
		at := "samples[" + strconv.Itoa(i) + "]"
		p.add(!s.At.valid() || s.At < last.At, "%s.at: %d is out of range or earlier than the previous sample (%d)", at, s.At, last.At)
		p.add(len(s.Late) > len(l.LateBounds)+1 || len(s.Latency) > len(l.LatencyBounds)+1, "%s: has more histogram buckets than the bounds allow", at)
		p.add(len(s.Answers) > maxAnswers, "%s.answers: has %d locations, but must have at most %d", at, len(s.Answers), maxAnswers)
		p.add(!s.atLeast(last), "%s: a counter has decreased or exceeds %d", at, int64(maxCount))
		if len(p.list) > 0 {
			return
		}
		last = s
	}
}

// atLeast reports whether every counter of s is at least as large as in the earlier sample, and no
// larger than maxCount.
func (s Sample) atLeast(before Sample) bool {
	return grew(s.scalars(), before.scalars()) && grewAnswers(s.Answers, before.Answers) &&
		grew(s.Late, before.Late) && grew(s.Latency, before.Latency)
}

func (s Sample) scalars() []uint64 {
	return []uint64{s.Arrivals, s.Served, s.Relayed, s.Refused, s.Errors, s.Rejected, s.Abandoned}
}

func grewAnswers(now, before map[routing.LocationName]uint64) bool {
	for name, n := range now {
		if !isLocation(name) || n < before[name] || n > maxCount {
			return false
		}
	}
	for name := range before {
		if _, kept := now[name]; !kept {
			return false
		}
	}
	return true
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

func (m Mark) check(p *problems, at string) {
	p.add(!m.At.valid(), "%s.at: %d is out of range", at, m.At)
	p.add(!m.Kind.known(), "%s.kind: %q is not a known kind of event", at, clip(string(m.Kind), 80))
	p.add(m.Location != "" && !isLocation(m.Location), "%s.location: %q is not a valid location ID", at, clip(string(m.Location), 80))
	early := m.Cause == Aborted || m.Cause == Yielded || m.Cause == Superseded
	p.add(m.Kind == Over && !early, "%s.cause: %q is not a valid cause for ending a drill early", at, clip(string(m.Cause), 80))
	p.text(at+".by", m.By, maxText)
	p.text(at+".text", m.Text, maxText)
}

func (n Network) check(p *problems, at string) {
	_, err := netip.ParsePrefix(n.Prefix)
	p.add(err != nil, "%s.prefix: %q is not a network in CIDR notation", at, clip(n.Prefix, 80))
	p.add(n.Relayed > maxCount || n.Refused > maxCount, "%s: a counter exceeds %d", at, int64(maxCount))
}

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

func (s Sample) minus(o Sample) Sample {
	out := Sample{
		At: s.At, Arrivals: s.Arrivals - o.Arrivals, Served: s.Served - o.Served, Relayed: s.Relayed - o.Relayed,
		Refused: s.Refused - o.Refused, Errors: s.Errors - o.Errors, Rejected: s.Rejected - o.Rejected, Abandoned: s.Abandoned - o.Abandoned,
		Late: minus(s.Late, o.Late), Latency: minus(s.Latency, o.Latency),
	}
	out.Answers = make(map[routing.LocationName]uint64, len(s.Answers))
	for name, n := range s.Answers {
		out.Answers[name] = n - o.Answers[name]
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
