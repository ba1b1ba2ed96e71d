package notify

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/network/outgoing"
	"meridian/node/replica"
)

// Notice is one item of a notification. Receivers of type Webhook get it as it is.
type Notice struct {
	Event    string `json:"event"`              // what it is about: one of configs.Notification.Events
	Kind     string `json:"kind"`               // code of a problem in status, else what happened
	State    string `json:"state,omitempty"`    // of a problem: begun or over
	Severity string `json:"severity"`           // critical, warning or info
	Subject  string `json:"subject,omitempty"`  // such as location/westeurope
	Location string `json:"location,omitempty"` // id; empty: it concerns no single one
	Text     string `json:"text"`
	Next     string `json:"next,omitempty"`     // a command that helps
	Incident string `json:"incident,omitempty"` // of a problem: the same for those that began together
}

// States of a problem.
const begun, over = "begun", "over"

// Message is what is sent at one time.
type Message struct {
	ID      string    `json:"id"` // the same when it is repeated, also by another node
	At      time.Time `json:"at"`
	Notices []Notice  `json:"notices"`
	More    int       `json:"more,omitempty"` // notices that had no room
	To      []string  `json:"to,omitempty"`   // names of the receivers that do not have it yet
}

// record is the replicated state: what was notified, and the send queue.
type record struct {
	Since   time.Time            `json:"since"`  // what happened before is not notified
	Orders  map[string]time.Time `json:"orders"` // those that were notified in the last while, with their times
	Drills  map[string]string    `json:"drills"` // state that was notified last
	Plan    uint32               `json:"plan"`   // serial number
	Open    map[string]Notice    `json:"open"`   // problems that were notified and are not over, by code and subject
	Queue   []Message            `json:"queue"`  // oldest first
	Failing map[string]failure   `json:"failing"`
	Dropped map[string]drops     `json:"dropped,omitempty"` // by receiver
}

// failure is the last error of a receiver that takes no messages.
type failure struct {
	Since time.Time `json:"since"`
	Last  time.Time `json:"last"`
	Error string    `json:"error"`

	RetryAt time.Time `json:"retryAt,omitzero"` // from Retry-After; it also applies to later messages and other nodes
}

const (
	// maxOpen is how many problems are notified and followed at a time, and maxNotices how
	// many notices a message has.
	maxOpen, maxNotices = 100, 100
	// maxText is the most bytes of a text.
	maxText = 300
	// orderTime is how old an order may be when a node first sees it.
	orderTime = 10 * time.Minute
)

// start records the present state, of which only the problems will be notified.
func (m *record) start(s *snapshot) {
	since := s.now.Truncate(time.Millisecond) // as the times of orders are
	*m = record{Since: since, Plan: s.plan.serial, Orders: map[string]time.Time{}, Drills: map[string]string{}, Open: map[string]Notice{}, Failing: map[string]failure{}}
	for i := range s.drills {
		m.Drills[s.drills[i].ID] = stateOf(&s.drills[i])
	}
}

// compare returns what has changed since the last notification, and records it as
// notified by a message with an id.
func (m *record) compare(s *snapshot, id string) (out []Notice) {
	ended := m.over(s) // first, which makes room
	out = append(out, m.begun(s, id)...)
	out = append(out, ended...)
	out = append(out, m.ordered(s)...)
	out = append(out, m.drillChanges(s)...)
	if s.plan.serial > m.Plan {
		m.Plan = s.plan.serial
		out = append(out, Notice{Event: configs.AboutPlans, Kind: "plan_changed", Severity: "info", Subject: "plan", Text: s.plan.text, Next: "meridian plan diff"})
	}
	for i := range out {
		out[i].Text = outgoing.Excerpt(out[i].Text) // one line, whatever people and servers have written
	}
	return out
}

// keyOf identifies a problem.
func keyOf(p *api.Problem) string { return p.Code + " " + p.Subject }

// begun returns the problems that are new. One that follows from another, is no alarm, or
// may be gone in a moment, is not notified. Unreachable nodes are: not every receiver
// subscribes to verdicts, from which the loss of a location is known.
func (m *record) begun(s *snapshot, incident string) (out []Notice) {
	lost := map[string]bool{}  // locations of which no gateway is up: their targets are not listed
	cause := map[string]bool{} // subjects of problems that were notified, or are now
	for i := range s.problems {
		p := &s.problems[i]
		lost[p.location] = lost[p.location] || p.Code == "location_lost"
		cause[p.Subject] = cause[p.Subject] || !p.brief
	}
	for i := range s.problems {
		p := &s.problems[i]
		_, known := m.Open[keyOf(&p.Problem)]
		follows := p.FollowsFrom != "" && cause[p.FollowsFrom] && p.Code != "node_unreachable" || p.Code == "target_down" && lost[p.location]
		if known || follows || p.brief || p.Severity == "info" || len(m.Open) >= maxOpen {
			continue
		}
		n := Notice{
			Event: aboutOf(p.Code), Kind: p.Code, State: begun, Severity: p.Severity, Subject: p.Subject, Location: p.location,
			Text: replica.Cut(p.Text, maxText), Next: nextOf(&p.Problem), Incident: incident,
		}
		m.Open[keyOf(&p.Problem)] = n
		out = append(out, n)
	}
	return out
}

// over returns the problems that are resolved.
func (m *record) over(s *snapshot) (out []Notice) {
	present := map[string]bool{}
	for i := range s.problems {
		present[keyOf(&s.problems[i].Problem)] = true
	}
	for key, n := range m.Open {
		if present[key] {
			continue
		}
		delete(m.Open, key)
		n.State, n.Severity, n.Next, n.Text = over, "info", "", overText(&n, s)
		out = append(out, n)
	}
	slices.SortFunc(out, func(a, b Notice) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Subject, b.Subject)) })
	return out
}

// ordered returns the orders that are new.
func (m *record) ordered(s *snapshot) (out []Notice) {
	first := s.now.Add(-orderTime)
	maps.DeleteFunc(m.Orders, func(_ string, at time.Time) bool { return at.Before(first) })
	for _, o := range s.orders {
		if _, notified := m.Orders[o.id]; notified || o.at.Before(first) || o.at.Before(m.Since) {
			continue
		}
		m.Orders[o.id] = o.at
		out = append(out, Notice{Event: configs.AboutOrders, Kind: "order", Severity: "info", Subject: o.subject, Location: o.location, Text: o.text})
	}
	return out
}

// drillChanges returns what became of drills: begun, ended, and whether they showed what was
// expected.
func (m *record) drillChanges(s *snapshot) (out []Notice) {
	present := map[string]bool{}
	for i := range slices.Backward(s.drills) {
		d := &s.drills[i]
		is := stateOf(d)
		present[d.ID] = true
		was := m.Drills[d.ID]
		judged := is == "ended" && was != "" && was != "running" // a snapshot has the verdict only for a while
		if was == is || judged || d.At.Before(m.Since.Add(-orderTime)) {
			continue
		}
		m.Drills[d.ID] = is
		out = append(out, Notice{
			Event: configs.AboutDrills, Kind: "drill_" + is, Severity: "info", Subject: "drill/" + d.ID, Location: d.Location,
			Text: drillText(d, s.name(d.Location), is), Next: drillNext(d, is),
		})
	}
	maps.DeleteFunc(m.Drills, func(id, _ string) bool { return !present[id] })
	return out
}

// stateOf returns running, ended, or the verdict of the hypothesis: met, not_met or
// not_measurable.
func stateOf(d *api.Drill) string { return cmp.Or(d.Verdict, d.State) }

// aboutOf returns what a problem is about.
func aboutOf(code string) string {
	switch code {
	case "target_down", "location_lost", "down_unconfirmed", "serving_nothing", "serving_best_effort":
		return configs.AboutVerdicts
	}
	return configs.AboutProblems
}
