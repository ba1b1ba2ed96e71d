package drill

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"meridian/internal/success"
	"meridian/routing"
)

// Limits of a NodeLog.
const (
	// maxSamples allows for one hour at one sample per second. Longer logs are downsampled.
	maxSamples  = 3600
	maxPinned   = 64
	maxMarks    = 1024
	maxNetworks = 4096
	sampleStep  = time.Second
)

// Recorder writes the log of one drill on one node. It is safe for concurrent
// use, and its size is bounded.
type Recorder struct {
	mu     sync.Mutex
	log    NodeLog
	totals accumulator
	// started is when recording began. It includes a monotonic clock reading.
	started time.Time
	// origin is when recording began, as a log timestamp.
	origin Stamp

	// beforeRestart holds each profile's request counts from before the node restarted.
	beforeRestart map[routing.ProfileName]ProfileResult
	// lastRows holds the previous reading of each service's counters.
	lastRows map[routing.ProfileName]resultRow
}

// NewRecorder starts the log of a drill on a node. before holds the node's counters from the
// minutes before the drill, which become the first samples. It may be nil.
func NewRecorder(drill, node string, location routing.LocationName, before *Baseline, now time.Time) *Recorder {
	r := &Recorder{log: NodeLog{Drill: drill, Node: node, Location: location, StepMillis: sampleStep.Milliseconds(), HasRejections: true}}
	r.started, r.origin, r.lastRows = now, StampOf(now), map[routing.ProfileName]resultRow{}
	for _, k := range before.readings() {
		r.sample(r.stamp(k.at), k.counts, false)
	}
	return r
}

// Resume continues a stored log after a restart, and records the interruption as a Gap event. It
// assumes that the counters have restarted at zero.
func Resume(log NodeLog, now time.Time) *Recorder {
	r := &Recorder{log: log, started: now, origin: max(StampOf(now), log.end())}
	r.totals.restarted, r.lastRows = true, map[routing.ProfileName]resultRow{}
	r.beforeRestart = map[routing.ProfileName]ProfileResult{}
	for _, p := range log.Profiles {
		r.beforeRestart[p.Profile] = p
	}
	r.log.Profiles = nil // the stored results are stale after a restart
	if n := len(log.Samples); n > 0 {
		r.totals.sum = log.Samples[n-1]
	}
	r.mark(Mark{At: r.origin, Kind: Gap, Text: "the node restarted"})
	return r
}

// end returns the latest timestamp in the log.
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

// stamp converts now to a log timestamp using the monotonic clock.
func (r *Recorder) stamp(now time.Time) Stamp {
	return max(0, r.origin+Stamp(now.Sub(r.started).Milliseconds()))
}

// Sample records the current counters. Call it once a second.
func (r *Recorder) Sample(now time.Time, c Counts) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sample(r.stamp(now), c, false)
}

// Mark records an event together with the current counters, so that the counts before and after it
// can be separated exactly. It sets m.At, and drops invalid marks.
func (r *Recorder) Mark(now time.Time, m Mark, c Counts) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m.At = r.stamp(now)
	m.By, m.Text = shortLine(m.By), shortLine(m.Text)
	var p problems
	m.check(&p, "mark")
	if len(p.list) > 0 || !r.mark(m) || !m.Kind.pins() {
		return
	}
	r.sample(m.At, c, true)
}

// SetNetworks records the client networks that still sent requests to the location after it was
// disabled.
func (r *Recorder) SetNetworks(list []Network) {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := min(len(list), maxNetworks)
	r.log.Networks = append([]Network(nil), list[:n]...)
	r.log.NetworksFull = n < len(list)
}

// Log returns a copy of the log.
func (r *Recorder) Log() NodeLog {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.clone()
}

func (r *Recorder) mark(m Mark) bool {
	if len(r.log.Marks) >= maxMarks {
		red := slices.IndexFunc(r.log.Marks, func(m Mark) bool { return m.Kind == SignalRed })
		if m.Kind == SignalRed || red < 0 {
			return false
		}
		r.log.Marks = slices.Delete(r.log.Marks, red, red+1) // a flapping signal must not hide the end of the drill
	}
	r.log.Marks = append(r.log.Marks, m)
	return true
}

// sample appends the counters to the log. Unless pin is set, the sample is skipped if it comes too
// soon after the previous one. Its time is clamped so that timestamps never decrease.
func (r *Recorder) sample(at Stamp, c Counts, pin bool) {
	n := len(r.log.Samples)
	if n > 0 {
		at = max(at, r.log.Samples[n-1].At)
	}
	pin = pin && r.log.pinned() < maxPinned
	if !pin && n > 0 && int64(at-r.log.Samples[n-1].At) < r.log.StepMillis*9/10 {
		return
	}
	c.Late, c.Latency = matchBounds(&r.log.LateBounds, c.Late), matchBounds(&r.log.LatencyBounds, c.Latency)
	s := r.totals.add(c)
	s.At, s.Pinned = at, pin
	r.log.Samples = append(r.log.Samples, s)
	if len(r.log.Samples) >= maxSamples {
		r.log.Samples = downsample(r.log.Samples)
		r.log.StepMillis *= 2
	}
}

// matchBounds converts a histogram to the bucket bounds of a log, or drops it if it does not match. The first
// valid histogram determines the bounds.
func matchBounds(bounds *[]float64, h Histogram) Histogram {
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

// Kind is the type of an event in a drill log.
type Kind string

// These are the kinds of events in a drill log.
const (
	Decided   Kind = "decided"    // this node started the drill
	Applied   Kind = "applied"    // this node has applied the drill
	Lifted    Kind = "lifted"     // this node has restored normal routing
	Over      Kind = "over"       // the drill was ended early; Mark.Cause has the reason
	SignalRed Kind = "signal_red" // a check of a URL or metric condition (a Signal) failed
	Gap       Kind = "gap"        // this node recorded nothing for a while
	Detected  Kind = "detected"   // this node marked the location as down during an outage drill
	Recovered Kind = "recovered"  // this node marked the location as up again after an outage drill
)

// Mark is an event in a node's drill log.
type Mark struct {
	At   Stamp `json:"at"`
	Kind Kind  `json:"kind"`
	// Location is set if the event concerns a location other than the drilled one.
	Location routing.LocationName `json:"location,omitempty"`
	// Cause says why the drill ended early. It is set if Kind is Over.
	Cause Cause `json:"cause,omitempty"`
	// By names the person who caused the event, or is "signal <name>" for an abort signal.
	By   string `json:"by,omitempty"`
	Text string `json:"text,omitempty"`
}

func (k Kind) known() bool {
	return slices.Contains([]Kind{Decided, Applied, Lifted, Over, SignalRed, Gap, Detected, Recovered}, k)
}

// pins reports whether an event of this kind gets its own sample of the counters. Such samples
// survive downsampling.
func (k Kind) pins() bool {
	return k == Applied || k == Lifted || k == Decided || k == Over || k == Detected
}

// Counts are a node's counters since its process started. They only grow; a
// smaller value means that the process was restarted.
type Counts struct {
	// Answers counts the node's DNS answers by the location that they contained.
	Answers map[routing.LocationName]uint64
	// Arrivals counts the requests that clients sent to this node's gateway. It excludes requests
	// relayed by other gateways.
	Arrivals uint64
	// Served counts the requests that were served in this location.
	Served uint64
	// Relayed counts the requests that were forwarded to another location.
	Relayed uint64
	// Refused counts the requests that got a 5xx from the gateway itself, for example because the
	// location was disabled.
	Refused uint64
	// Errors counts the served or relayed requests whose client got a 5xx or no response.
	Errors uint64
	// Rejected counts the requests that got a 4xx or its gRPC equivalent from a gateway or backend.
	// Like Abandoned, it counts a relayed request at the gateway to which the client sent it.
	Rejected uint64
	// Abandoned counts the requests whose client disconnected before the end of the response.
	Abandoned uint64
	// Late records how many seconds after the location was disabled each further request arrived.
	Late Histogram
	// Latency records the durations of served and relayed requests, in seconds.
	Latency Histogram
	// Results holds the results of one profile, by the location that handled the requests. It is immutable.
	Results   map[routing.LocationName]success.Counts
	Redirects map[routing.LocationName]uint64 // the temporary redirects among the doubtful Results
}

// Histogram counts values in buckets.
type Histogram struct {
	// Bounds holds the inclusive upper bound of each bucket, in ascending order.
	Bounds []float64
	// Counts has one element per bound, and a final one for the values above the last bound.
	Counts []uint64
}

// Network counts the requests that one client network sent to the drilled location after it was
// disabled.
type Network struct {
	Prefix  string `json:"prefix"` // in CIDR notation, such as "203.0.113.0/24"
	Relayed uint64 `json:"relayed,omitempty"`
	Refused uint64 `json:"refused,omitempty"`
}

// maxAnswers is the maximum number of locations for which DNS answers are counted.
const maxAnswers = 256

// accumulator turns counters that reset on restart into monotonic totals.
type accumulator struct {
	// begun is true once add has been called.
	begun bool
	// restarted is true if the counters restarted at zero. Their first values are then added to the
	// totals, instead of serving only as the starting point.
	restarted bool
	// last holds the counters from the previous call of add. Its histograms are not used.
	last Counts
	// late and latency hold the previous bucket counts of the two histograms, or nil if there are
	// none yet.
	late, latency []uint64
	// sum holds the accumulated totals.
	sum Sample
}

// add adds the increase of the counters since the previous call, and returns the new totals. The
// histograms of c must be empty or use the bucket bounds of the NodeLog.
func (t *accumulator) add(c Counts) Sample {
	if t.begun || t.restarted {
		t.addCounters(c)
	}
	t.sum.Late = t.addHistogram(&t.late, t.sum.Late, c.Late)
	t.sum.Latency = t.addHistogram(&t.latency, t.sum.Latency, c.Latency)
	t.begun, t.last = true, c.clone()
	return t.sum
}

func (t *accumulator) addCounters(c Counts) {
	l := t.last
	t.sum.Arrivals += increase(l.Arrivals, c.Arrivals)
	t.sum.Served += increase(l.Served, c.Served)
	t.sum.Relayed += increase(l.Relayed, c.Relayed)
	t.sum.Refused += increase(l.Refused, c.Refused)
	t.sum.Errors += increase(l.Errors, c.Errors)
	t.sum.Rejected += increase(l.Rejected, c.Rejected)
	t.sum.Abandoned += increase(l.Abandoned, c.Abandoned)
	answers := map[routing.LocationName]uint64{}
	maps.Copy(answers, t.sum.Answers)
	for name, n := range c.Answers {
		if _, known := answers[name]; known || len(answers) < maxAnswers {
			answers[name] += increase(l.Answers[name], n)
		}
	}
	t.sum.Answers = answers
}

// addHistogram returns sum plus the increase of h since *last, and updates *last.
func (t *accumulator) addHistogram(last *[]uint64, sum []uint64, h Histogram) []uint64 {
	if !h.usable() {
		return sum
	}
	before, counts := *last, slices.Clone(h.Counts)
	*last = counts
	if before == nil && !t.restarted {
		return sum
	}
	out := make([]uint64, len(counts))
	copy(out, sum)
	for i, n := range counts {
		var b uint64
		if i < len(before) {
			b = before[i]
		}
		out[i] += increase(b, n)
	}
	return trim(out)
}

// increase returns how much a counter grew from a to b. If b is smaller, the counter is assumed to
// have been reset.
func increase(a, b uint64) uint64 {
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

// baselineLength is the default size of a Baseline: five minutes at one reading per second.
const baselineLength = 300

// Baseline keeps a node's last five minutes of counters, so that a report can
// compare the drill with the time before it. It is safe for concurrent use.
type Baseline struct {
	// Length is the number of counter snapshots to keep. It defaults to baselineLength.
	Length int

	mu     sync.Mutex
	recent []timedCounts // oldest first
}

// timedCounts is a snapshot of the counters. Its time includes a monotonic clock reading.
type timedCounts struct {
	at     time.Time
	counts Counts
}

// Add records the current counters. Call it once a second.
func (b *Baseline) Add(now time.Time, c Counts) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.recent) == cmp.Or(b.Length, baselineLength) {
		b.recent = slices.Delete(b.recent, 0, 1)
	}
	b.recent = append(b.recent, timedCounts{at: now, counts: c.clone()})
}

// readings returns the stored counter snapshots, oldest first. b may be nil.
func (b *Baseline) readings() []timedCounts {
	if b == nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.recent)
}
