package drill

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"meridian/routing"
)

// Limits of a NodeLog.
const (
	maxSamples  = 3600 // 1 h with one a second; then every other one is dropped
	maxPinned   = 64
	maxMarks    = 1024
	maxNetworks = 4096
	sampleStep  = time.Second
)

// Recorder writes the log of one drill on one node. It is safe for concurrent
// use, and its size is bounded.
type Recorder struct {
	mu    sync.Mutex
	log   NodeLog
	tally tally
	first time.Time // wall and monotonic time; instants of the log are relative to it
	zero  Stamp     // of first

	beforeRestart map[routing.ProfileName]ProfileResult // for their request counts
}

// NewRecorder begins a log. before may be nil; its readings come first.
func NewRecorder(drill, node string, location routing.LocationName, before *Baseline, now time.Time) *Recorder {
	r := &Recorder{log: NodeLog{Drill: drill, Node: node, Location: location, StepMillis: sampleStep.Milliseconds(), HasRejections: true}}
	r.first, r.zero = now, StampOf(now)
	for _, k := range before.readings() {
		r.sample(r.stamp(k.at), k.counts, false)
	}
	return r
}

// Resume continues a log from disk after a restart; the process's counters
// start at zero. The gap is marked.
func Resume(log NodeLog, now time.Time) *Recorder {
	r := &Recorder{log: log, first: now, zero: max(StampOf(now), log.end())}
	r.tally.restarted = true
	r.beforeRestart = map[routing.ProfileName]ProfileResult{}
	for _, p := range log.Profiles {
		r.beforeRestart[p.Profile] = p
	}
	r.log.Profiles = nil // out of date; the drill may even have ended
	if n := len(log.Samples); n > 0 {
		r.tally.sum = log.Samples[n-1]
	}
	r.mark(Mark{At: r.zero, Kind: Gap, Text: "the node restarted"})
	return r
}

// end is the last instant of the log.
func (l NodeLog) end() Stamp {
	var last Stamp
	for _, s := range l.Samples {
		last = max(last, s.At)
	}
	for _, m := range l.Marks {
		last = max(last, m.At)
	}
	return last
}

// stamp is the instant of now on the log's own clock.
func (r *Recorder) stamp(now time.Time) Stamp {
	return max(0, r.zero+Stamp(now.Sub(r.first).Milliseconds()))
}

// Sample adds the counters of now, once a second.
func (r *Recorder) Sample(now time.Time, c Counts) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sample(r.stamp(now), c, false)
}

// Mark adds an event that happened now, with the counters of the same moment,
// so that the counts before and after it can be separated exactly. At is set by
// the recorder; a mark that NodeLog.Validate would refuse is dropped.
func (r *Recorder) Mark(now time.Time, m Mark, c Counts) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m.At = r.stamp(now)
	m.By, m.Text = line(m.By), line(m.Text)
	var p problems
	m.check(&p, "mark")
	if len(p.list) > 0 || !r.mark(m) || !m.Kind.pins() {
		return
	}
	r.sample(m.At, c, true)
}

// SetNetworks replaces the late networks; more reports that there were others.
func (r *Recorder) SetNetworks(list []Network, more bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := min(len(list), maxNetworks)
	r.log.Networks = append([]Network(nil), list[:n]...)
	r.log.NetworksFull = more || n < len(list)
}

// Log returns a copy of the log.
func (r *Recorder) Log() NodeLog {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.clone()
}

func (r *Recorder) mark(m Mark) bool {
	if len(r.log.Marks) >= maxMarks {
		return false
	}
	r.log.Marks = append(r.log.Marks, m)
	return true
}

// sample appends a reading, unless it is older than the last one or, if it is
// not pinned, closer to it than the step.
func (r *Recorder) sample(at Stamp, c Counts, pin bool) {
	n := len(r.log.Samples)
	if n > 0 && at < r.log.Samples[n-1].At {
		at = r.log.Samples[n-1].At
	}
	pin = pin && r.log.pinned() < maxPinned
	if !pin && n > 0 && int64(at-r.log.Samples[n-1].At) < r.log.StepMillis*9/10 {
		return
	}
	s := r.tally.add(r.comparable(c))
	s.At, s.Pinned = at, pin
	r.log.Samples = append(r.log.Samples, s)
	if len(r.log.Samples) >= maxSamples {
		r.log.Samples = thin(r.log.Samples)
		r.log.StepMillis *= 2
	}
}

// comparable returns c with the histograms in the log's buckets; those that do
// not fit are removed. The first usable ones determine the buckets.
func (r *Recorder) comparable(c Counts) Counts {
	c.Late = adopt(&r.log.LateBounds, c.Late)
	c.Latency = adopt(&r.log.LatencyBounds, c.Latency)
	return c
}

func adopt(bounds *[]float64, h Histogram) Histogram {
	if !h.usable() {
		return Histogram{}
	}
	h = h.coarse()
	if *bounds == nil {
		*bounds = append([]float64{}, h.Bounds...)
	}
	if !slices.Equal(*bounds, h.Bounds) {
		return Histogram{}
	}
	return h
}

func (l *NodeLog) pinned() int {
	n := 0
	for _, s := range l.Samples {
		if s.Pinned {
			n++
		}
	}
	return n
}

// Kind is the kind of a mark.
type Kind string

// The kinds of marks.
const (
	Decided   Kind = "decided"    // the drill was written here
	Applied   Kind = "applied"    // this node has applied the drill
	Lifted    Kind = "lifted"     // this node has restored normal routing
	Over      Kind = "over"       // it was ended early; Cause has the reason
	SignalRed Kind = "signal_red" // a reading was red
	Gap       Kind = "gap"        // this node recorded nothing for a while
	Detected  Kind = "detected"   // outage mode: this node published the location as down
	Recovered Kind = "recovered"  // outage mode: this node published the location as up again
)

// Mark is an event at a node.
type Mark struct {
	At       Stamp                `json:"at"`
	Kind     Kind                 `json:"kind"`
	Location routing.LocationName `json:"location,omitempty"` // the location concerned, if it is not the drilled one
	Cause    Cause                `json:"cause,omitempty"`    // of Over
	By       string               `json:"by,omitempty"`       // a person or "signal <name>"
	Text     string               `json:"text,omitempty"`
}

func (k Kind) known() bool {
	switch k {
	case Decided, Applied, Lifted, Over, SignalRed, Gap, Detected, Recovered:
		return true
	}
	return false
}

// pins reports whether the counters of that moment are kept when samples are
// thinned.
func (k Kind) pins() bool {
	return k == Applied || k == Lifted || k == Decided || k == Over || k == Detected
}

// Counts are a node's counters since its process started. They only grow; a
// smaller value means that the process was restarted.
type Counts struct {
	Answers   map[routing.LocationName]uint64 // DNS answers, by location
	Arrivals  uint64                          // requests from clients to this node's gateway, without relays from peers
	Served    uint64                          // of Arrivals: answered here
	Relayed   uint64                          // of Arrivals: answered by another location
	Refused   uint64                          // of Arrivals: 5xx from the gateway itself, for example because the location is disabled
	Errors    uint64                          // of Served and Relayed: 5xx, or no response, as seen by the client
	Rejected  uint64                          // of Arrivals: 4xx or its gRPC equivalent, from a gateway or a backend
	Abandoned uint64                          // of Arrivals: the client left before the end of the response
	Late      Histogram                       // of Arrivals: age in seconds since the location was disabled
	Latency   Histogram                       // of Served and Relayed: seconds from a request to the end of its answer
}

// Histogram counts values in buckets.
type Histogram struct {
	Bounds []float64 // upper bounds, ascending, inclusive
	Counts []uint64  // one more than Bounds: the last is for values above all bounds
}

// Network counts the late requests of a client network during one drill.
type Network struct {
	Prefix  string `json:"prefix"` // "203.0.113.0/24"
	Relayed uint64 `json:"relayed,omitempty"`
	Refused uint64 `json:"refused,omitempty"`
}

// maxAnswers is the most locations whose answers are counted.
const maxAnswers = 256

// tally makes counters that only grow from counters that restart with the
// process.
type tally struct {
	begun         bool      // last is set
	restarted     bool      // the process's counters started at zero: the first reading counts in full
	last          Counts    // last reading; its histograms are not used
	late, latency *[]uint64 // last reading; nil: none yet
	sum           Sample    // since the first reading
}

// add takes the next reading, whose histograms have the log's bounds or none,
// and returns the sum.
func (t *tally) add(c Counts) Sample {
	if t.begun || t.restarted {
		t.grow(c)
	}
	t.sum.Late = t.buckets(&t.late, t.sum.Late, c.Late)
	t.sum.Latency = t.buckets(&t.latency, t.sum.Latency, c.Latency)
	t.begun, t.last = true, c.clone()
	return t.sum
}

func (t *tally) grow(c Counts) {
	l := t.last
	t.sum.Arrivals += grown(l.Arrivals, c.Arrivals)
	t.sum.Served += grown(l.Served, c.Served)
	t.sum.Relayed += grown(l.Relayed, c.Relayed)
	t.sum.Refused += grown(l.Refused, c.Refused)
	t.sum.Errors += grown(l.Errors, c.Errors)
	t.sum.Rejected += grown(l.Rejected, c.Rejected)
	t.sum.Abandoned += grown(l.Abandoned, c.Abandoned)
	answers := maps.Clone(t.sum.Answers)
	if answers == nil {
		answers = map[routing.LocationName]uint64{}
	}
	for name, n := range c.Answers {
		if _, known := answers[name]; known || len(answers) < maxAnswers {
			answers[name] += grown(l.Answers[name], n)
		}
	}
	t.sum.Answers = answers
}

// buckets returns sum plus the growth since the last reading that had the
// histogram.
func (t *tally) buckets(last **[]uint64, sum []uint64, h Histogram) []uint64 {
	if !h.usable() {
		return sum
	}
	before, counts := *last, slices.Clone(h.Counts)
	*last = &counts
	switch {
	case before == nil && !t.restarted:
		return sum
	case before == nil:
		before = &[]uint64{}
	}
	out := make([]uint64, len(counts))
	copy(out, sum)
	for i, n := range counts {
		var b uint64
		if i < len(*before) {
			b = (*before)[i]
		}
		out[i] += grown(b, n)
	}
	return trim(out)
}

// grown is the growth of a counter from a to b; a smaller b means that it
// restarted at zero.
func grown(a, b uint64) uint64 {
	if b < a {
		return b
	}
	return b - a
}

func (c Counts) clone() Counts {
	c.Answers = maps.Clone(c.Answers)
	c.Late = Histogram{Bounds: c.Late.Bounds, Counts: slices.Clone(c.Late.Counts)}
	c.Latency = Histogram{Bounds: c.Latency.Bounds, Counts: slices.Clone(c.Latency.Counts)}
	return c
}

// baselineLength is how many readings a Baseline keeps: five minutes of one a
// second.
const baselineLength = 300

// Baseline keeps a node's last five minutes of counters, so that a report can
// compare the drill with the time before it. It is safe for concurrent use.
type Baseline struct {
	Length int // number of readings to keep, if fewer are enough

	mu   sync.Mutex
	ring []reading
	next int
}

// reading is Counts at one time; at has a monotonic part.
type reading struct {
	at     time.Time
	counts Counts
}

// Add takes the counters of now, once a second.
func (b *Baseline) Add(now time.Time, c Counts) {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := reading{at: now, counts: c.clone()}
	if len(b.ring) < cmp.Or(b.Length, baselineLength) {
		b.ring = append(b.ring, r)
		return
	}
	b.ring[b.next] = r
	b.next = (b.next + 1) % len(b.ring)
}

// readings returns the stored readings, oldest first.
func (b *Baseline) readings() []reading {
	if b == nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return append(append([]reading(nil), b.ring[b.next:]...), b.ring[:b.next]...)
}
