package drill

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"meridian/routing"
)

// Report is the result of a drill. Every figure has a note on how it was
// measured.
type Report struct {
	Spec    Spec    `json:"spec"`
	Outcome Outcome `json:"outcome"`

	Decided      Moment `json:"decided"`
	FirstApplied Moment `json:"firstApplied"`
	LastApplied  Moment `json:"lastApplied"`
	// FirstChanged is the time of the first DNS answer after a node had withdrawn the drilled
	// location.
	FirstChanged Moment `json:"firstChanged"`
	// LastOld is the time of the last DNS answer during the drill that still contained the
	// location.
	LastOld       Moment `json:"lastOld"`
	FirstRestored Moment `json:"firstRestored"`
	LastRestored  Moment `json:"lastRestored"`

	Nodes    []NodeLine `json:"nodes"`
	Missing  []string   `json:"missing,omitempty"` // nodes whose log could not be read
	Answers  Curves     `json:"answers"`
	Arrivals Curves     `json:"arrivals"`
	Failed   Curves     `json:"failed"`
	Shares   []Shares   `json:"shares"`
	Late     Late       `json:"late"`
	Failures Failures   `json:"failures"`
	// Latency has three elements, for the time before, during and after the drill.
	Latency []Phase `json:"latency"`

	Detection Detection `json:"detection"`
	// Incomplete lists the reasons why some requests were not counted.
	Incomplete []string `json:"incomplete,omitempty"`

	// Profiles has a result for each profile with an endpoint in the drilled location, worst first.
	Profiles []ProfileResult `json:"profiles,omitempty"`
	// Comparisons compares the request counts during the drill with those before it.
	Comparisons []Comparison `json:"comparisons,omitempty"`

	Clients *Clients `json:"clients,omitempty"`

	Verdict Verdict  `json:"verdict"`
	Clauses []Clause `json:"clauses,omitempty"`
	Events  []Event  `json:"events,omitempty"`
	Changes []Change `json:"changes,omitempty"`
	Notes   []string `json:"notes,omitempty"` // limitations of the measurements
}

// Outcome is how the drill ended.
type Outcome struct {
	State State  `json:"state"` // running, aborting or ended
	Cause Cause  `json:"cause,omitempty"`
	By    string `json:"by,omitempty"`
	Text  string `json:"text,omitempty"`
	At    Stamp  `json:"at,omitempty"` // set only if the drill was ended early
}

// Moment is the time of an event in a report.
type Moment struct {
	Known bool          `json:"known"`
	At    Stamp         `json:"at,omitempty"`
	After time.Duration `json:"after,omitempty"` // time since the start of the drill
	Node  string        `json:"node,omitempty"`
	How   string        `json:"how"` // how the time was measured, or why it is unknown

	Estimated bool `json:"estimated,omitempty"` // the event was not observed
}

// NodeLine is one row of the report's node table.
type NodeLine struct {
	Node     string               `json:"node"`
	Location routing.LocationName `json:"location"`
	Applied  Moment               `json:"applied"`
	Lifted   Moment               `json:"lifted"`
	Samples  int                  `json:"samples"`
	Step     time.Duration        `json:"step"` // sample interval
	// Uncertainty is how far the node's times may still be off after correcting for its clock
	// offset.
	Uncertainty time.Duration `json:"doubt"`
	// Gaps is the number of times that the node restarted while recording the drill.
	Gaps int `json:"gaps"`
}

// Event is an entry in a drill log, with the name of the node that recorded it.
type Event struct {
	Node string `json:"node"`
	Mark
}

func (e Event) happened() bool { return e.Kind != "" }

const (
	answersMethod  = "DNS answers from all nodes, counted by the location that they contained"
	arrivalsMethod = "requests that clients sent to the gateways of each location, excluding requests relayed between gateways"
)

// NewReport computes a report. It is a pure function of the timeline.
func NewReport(t *Timeline) *Report {
	r := &Report{Spec: t.Spec, Missing: t.Missing, Profiles: t.profiles()}
	if len(r.Profiles) == maxProfiles {
		r.Notes = []string{fmt.Sprintf("Results are recorded for at most %d profiles, the worst first.", maxProfiles)}
	}
	spans := t.spans()
	r.moments(t)
	r.Outcome = t.outcome()
	r.Nodes = t.nodeLines(r.Decided)
	r.Answers = t.curves(r.Decided, answered, answersMethod)
	r.Arrivals = t.curves(r.Decided, arrived, arrivalsMethod)
	r.Failed = t.curves(r.Decided, failed, "requests that were refused, or got a 5xx status or no response")
	r.Shares = t.shares(spans)
	r.Late = t.late(spans)
	r.Failures = t.failures(spans)
	r.Latency = t.phases(spans)
	r.Detection = t.detection(r.Decided, spans)
	r.Incomplete = t.incomplete(spans)
	services := t.recoveries()
	r.judgeClients(t, services)
	comparisons, notes := t.comparisons(len(r.Incomplete) == 0, services)
	r.Comparisons, r.Notes = comparisons, slices.Concat(t.notes(), r.Notes, notes)
	r.Verdict, r.Clauses = evaluateHypothesis(r)
	r.Events = t.events()
	return r
}

// outcome determines whether and why the drill ended. The first early termination takes precedence
// over expiry.
func (t *Timeline) outcome() Outcome {
	state, pending := Ended, t.stillApplied()
	if pending != "" {
		state = Aborting
	}
	if e := t.earliest(Over); e.happened() {
		return Outcome{State: state, Cause: e.Cause, By: e.By, Text: e.Text, At: e.At}
	}
	if t.earliest(Lifted).happened() {
		return Outcome{State: state, Cause: Expired, Text: pending}
	}
	return Outcome{State: Running}
}

// maxEvents is the maximum number of events in a report. A note says if more were omitted.
const maxEvents = 500

// events returns the events of all nodes in chronological order, truncated to maxEvents.
func (t *Timeline) events() []Event {
	var out []Event
	for _, l := range t.Nodes {
		for _, m := range l.Marks {
			out = append(out, Event{Node: l.Node, Mark: m})
		}
	}
	slices.SortStableFunc(out, func(a, b Event) int { return cmp.Compare(a.At, b.At) })
	return out[:min(len(out), maxEvents)]
}

// notes lists the limitations of the measurements.
func (t *Timeline) notes() []string {
	var out []string
	say := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	if len(t.Nodes) == 0 {
		say("Nothing was measured, because no node supplied a log.")
	}
	for _, node := range t.Missing {
		say("The log of node %s could not be read, so the figures and the result do not include its measurements.", node)
	}
	if t.Spec.Profile != "" {
		say("All figures cover only the DNS answers and HTTP requests of profile %s.", t.Spec.Profile)
	}
	marks := 0
	for _, l := range t.Nodes {
		marks += len(l.Marks)
		if !l.has(Applied) {
			say("Node %s did not record when it applied the drill. Its figures use the earliest time that another node recorded.", l.Node)
		}
		if l.has(Gap) {
			say("Node %s restarted during the drill. Its counts between the last sample and the restart were lost.", l.Node)
		}
		if l.Uncertainty > 0 {
			say("The clock of node %s may be off by %s.", l.Node, duration(time.Duration(l.Uncertainty)*time.Millisecond))
		}
	}
	if marks > maxEvents {
		say("There were %d events, of which the first %d are shown.", marks, maxEvents)
	}
	return out
}

// State is the state of a drill.
type State string

// These are the states of a drill.
const (
	Running  State = "running"
	Aborting State = "aborting" // the drill has ended, but some nodes still apply it
	Ended    State = "ended"
)

// Cause is why a drill ended.
type Cause string

// These are the reasons why a drill can end.
const (
	Expired    Cause = "expired"    // the drill ran for its full duration
	Aborted    Cause = "aborted"    // a person, an abort signal or the recovery check ended the drill
	Yielded    Cause = "yielded"    // no other location was up
	Superseded Cause = "superseded" // another drill of the same location replaced this one
)

// Label returns the cause as text for people.
func (c Cause) Label() string {
	if c == Expired {
		return "completed"
	}
	return string(c)
}
