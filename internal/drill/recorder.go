package drill

import (
	"cmp"
	"slices"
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

// Recorder writes the log of one drill on one node. Its size is bounded. It is not
// safe for concurrent use.
type Recorder struct {
	log NodeLog
	// last is the previous reading of the node's counters, or nil before the first one.
	last *Sample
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
	r := &Recorder{log: NodeLog{Drill: drill, Node: node, Location: location, StepMillis: sampleStep.Milliseconds()}}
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
	r.last, r.lastRows = &Sample{}, map[routing.ProfileName]resultRow{}
	r.beforeRestart = map[routing.ProfileName]ProfileResult{}
	for _, p := range log.Profiles {
		r.beforeRestart[p.Profile] = p
	}
	r.log.Profiles = nil // the stored results are stale after a restart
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
	r.sample(r.stamp(now), c, false)
}

// Mark records an event together with the current counters, so that the counts before and after it
// can be separated exactly. It sets m.At, and drops invalid marks.
func (r *Recorder) Mark(now time.Time, m Mark, c Counts) {
	m.At = r.stamp(now)
	m.By, m.Text = shortLine(m.By), shortLine(m.Text)
	if m.valid() && r.mark(m) && m.Kind.pins() {
		r.sample(m.At, c, true)
	}
}

// SetNetworks records the client networks that still sent requests to the location after it was
// disabled.
func (r *Recorder) SetNetworks(list []Network) {
	n := min(len(list), maxNetworks)
	r.log.Networks = append([]Network(nil), list[:n]...)
	r.log.NetworksFull = n < len(list)
}

// Log returns a copy of the log.
func (r *Recorder) Log() NodeLog {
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
	sum := r.log.at(maxStamp)
	at, pin = max(at, sum.At), pin && r.log.pinned() < maxPinned
	if !pin && len(r.log.Samples) > 0 && int64(at-sum.At) < r.log.StepMillis*9/10 {
		return
	}
	if c.Late.Bounds != nil {
		r.log.LateBounds = c.Late.Bounds
	}
	if c.Latency.Bounds != nil {
		r.log.LatencyBounds = c.Latency.Bounds
	}
	reading := new(Sample{}.plus(Sample{Totals: c.Totals, Late: c.Late.Counts, Latency: c.Latency.Counts})) // a copy
	sum = sum.plus(reading.increaseSince(*cmp.Or(r.last, reading)))
	sum.At, sum.Pinned = at, pin
	r.log.Samples, r.last = append(r.log.Samples, sum), reading
	if len(r.log.Samples) >= maxSamples {
		r.log.Samples = downsample(r.log.Samples)
		r.log.StepMillis *= 2
	}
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

// Counts are a node's counters since its process started. A smaller value than before means that a counter was
// reset. The maps and slices are immutable.
type Counts struct {
	Totals
	// Late records how many seconds after the location was disabled each further request arrived.
	Late Histogram
	// Latency records the durations of served and relayed requests, in seconds.
	Latency Histogram
	// Results holds the results of one profile, by the location that handled the requests.
	Results   map[routing.LocationName]success.Counts
	Redirects map[routing.LocationName]uint64 // the temporary redirects among the doubtful Results
}

// Histogram counts values in buckets.
type Histogram struct {
	// Bounds holds the inclusive upper bound of each bucket, in ascending order. They never change.
	Bounds []float64
	// Counts has one element per bound, and a final one for the values above the last bound. Empty buckets at the
	// end may be omitted.
	Counts []uint64
}

// Network counts the requests that one client network sent to the drilled location after it was
// disabled.
type Network struct {
	Prefix  string `json:"prefix"` // in CIDR notation, such as "203.0.113.0/24"
	Relayed uint64 `json:"relayed,omitempty"`
	Refused uint64 `json:"refused,omitempty"`
}

// increaseSince returns how much the counters have grown since an earlier reading.
func (s Sample) increaseSince(earlier Sample) Sample {
	if !grew(s.Late, earlier.Late) { // the histogram starts over each time that the location is disabled
		earlier.Late = nil
	}
	return earlier.combine(s, increase)
}

// increase returns how much a counter grew from a to b. If b is smaller, the counter is assumed to
// have been reset.
func increase(a, b uint64) uint64 {
	if b < a {
		return b
	}
	return b - a
}

// baselineLength is the default size of a Baseline: five minutes at one reading per second.
const baselineLength = 300

// baselineBlock is the number of readings that a Baseline drops together.
const baselineBlock = 10

// Baseline keeps a node's last five minutes of counters, so that a report can
// compare the drill with the time before it.
type Baseline struct {
	// Length is the number of counter snapshots to keep. It must be a multiple of ten, and
	// defaults to baselineLength.
	Length int

	recent []timedCounts // oldest first
}

// timedCounts is a snapshot of the counters. Its time includes a monotonic clock reading.
type timedCounts struct {
	at     time.Time
	counts Counts
}

// NeedsLatency reports whether the next reading can become the oldest one. Only those need a latency histogram,
// because the time before a drill is summarized as a whole.
func (b *Baseline) NeedsLatency() bool {
	return len(b.recent)%baselineBlock == 0
}

// Add records the current counters. Call it once a second.
func (b *Baseline) Add(now time.Time, c Counts) {
	if len(b.recent) == cmp.Or(b.Length, baselineLength) {
		b.recent = slices.Delete(b.recent, 0, baselineBlock)
	}
	if n := len(b.recent); n > 0 && c.Latency.Bounds == nil {
		c.Latency = b.recent[n-1].counts.Latency
	}
	b.recent = append(b.recent, timedCounts{at: now, counts: c})
}

// readings returns the stored counter snapshots, oldest first. b may be nil.
func (b *Baseline) readings() []timedCounts {
	if b == nil {
		return nil
	}
	return slices.Clip(b.recent)
}
