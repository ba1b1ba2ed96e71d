package notify

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/internal/network/outgoing"
)

// Notice is one item of a notification. Webhook receivers get it unchanged as JSON.
type Notice struct {
	Event    string `json:"event"`              // category, one of configs.Notification.Events
	Kind     string `json:"kind"`               // status code for a problem, otherwise the type of change
	State    string `json:"state,omitempty"`    // "begun" or "over" for a problem
	Severity string `json:"severity"`           // critical, warning or info
	Subject  string `json:"subject,omitempty"`  // such as location/westeurope
	Location string `json:"location,omitempty"` // location ID; empty if it is not specific to one location
	Text     string `json:"text"`
	Next     string `json:"next,omitempty"`     // suggested command
	Incident string `json:"incident,omitempty"` // shared by the beginning and the end of a problem
	Joins    bool   `json:"joins,omitempty"`    // an earlier message has opened the incident

	// These fields are set for problems.
	Cause   string `json:"cause,omitempty"`   // the ID of the cause
	Summary string `json:"summary,omitempty"` // the text without the time and the effect
	Mixed   bool   `json:"mixed,omitempty"`   // it has problems of both categories
	Outages int    `json:"outages,omitempty"` // its critical problems, if it combines problems that are only alike
	Lowered bool   `json:"lowered,omitempty"` // only in record.Open: receivers still consider it critical
}

// key identifies the problem of a notice.
func (n *Notice) key() string {
	if n.Cause != "" {
		return causeKey(n.Cause)
	}
	return n.Kind + " " + n.Subject
}

// States of a problem.
const begun, over = "begun", "over"

// Severities of a notice.
const critical, warning, info = catalogue.Critical, catalogue.Warning, catalogue.Info

// Message is a batch of notices that are sent together.
type Message struct {
	ID      string    `json:"id"` // stays the same across retries, even by another node
	At      time.Time `json:"at"`
	Notices []Notice  `json:"notices"`
	More    int       `json:"more,omitempty"` // number of notices that were left out
	To      []string  `json:"to,omitempty"`   // receivers that have not accepted it yet

	// OwnView is the location of the sender, if it queued the message without a majority.
	OwnView string `json:"ownView,omitempty"`
}

// failure is the most recent error of a receiver that is not accepting messages.
type failure struct {
	Since time.Time `json:"since"`
	Last  time.Time `json:"last"`
	Error string    `json:"error"`

	RetryAt time.Time `json:"retryAt,omitzero"` // from Retry-After; it also applies to later messages and other nodes
}

const (
	// maxText limits the length of a text, in bytes.
	maxText = 300
	// maxOverrideAge is the age beyond which a newly seen override is not announced.
	maxOverrideAge = 10 * time.Minute
)

// start initializes the record from the current state. Existing problems will be
// announced, but earlier changes will not.
func (m *record) start(s *observation) {
	since := s.now.Truncate(time.Millisecond) // override timestamps have this precision
	*m = record{Since: since, Plan: s.plan.serial, Overrides: map[string]time.Time{}, Drills: map[string]string{}, Open: map[string]Notice{}, Failing: map[string]failure{}}
	for i := range s.drills {
		m.Drills[s.drills[i].ID] = stateOf(&s.drills[i])
	}
}

// compare returns the changes since the last notification and marks them as announced.
// id is the ID of the message that will carry them.
func (m *record) compare(s *observation, id string) (out []Notice) {
	ended := append(m.resolvedProblems(s), m.closeUnlisted()...) // first, so that no problem joins an incident that ends
	updated := m.loweredCauses(s)
	out = slices.Concat(m.newProblems(s, id), updated, ended)
	out = append(out, m.newOverrides(s)...)
	out = append(out, m.drillChanges(s)...)
	if s.plan.serial > m.Plan {
		m.Plan = s.plan.serial
		out = append(out, Notice{
			Event: configs.AboutPlans, Kind: catalogue.PlanChanged, Severity: info, Subject: "plan",
			Text: s.plan.text, Next: "meridian plan diff",
		})
	}
	for i := range out {
		out[i].Text = outgoing.Excerpt(out[i].Text) // texts may contain input from users and servers, so force them onto one line
	}
	return out
}

// newOverrides returns the overrides that have not been announced.
func (m *record) newOverrides(s *observation) (out []Notice) {
	first := s.now.Add(-maxOverrideAge)
	maps.DeleteFunc(m.Overrides, func(_ string, at time.Time) bool { return at.Before(first) })
	for _, o := range s.overrides {
		if _, notified := m.Overrides[o.id]; notified || o.at.Before(first) || o.at.Before(m.Since) {
			continue
		}
		m.Overrides[o.id] = o.at
		out = append(out, Notice{
			Event: configs.AboutOrders, Kind: "order", Severity: info, Subject: o.subject, Location: o.location, Text: o.text,
		})
	}
	return out
}

// drillChanges returns a notice for each drill that has started, ended or received a
// result.
func (m *record) drillChanges(s *observation) (out []Notice) {
	present := map[string]bool{}
	for i := range slices.Backward(s.drills) {
		d := &s.drills[i]
		is := stateOf(d)
		present[d.ID] = true
		was := m.Drills[d.ID]
		judged := is == "ended" && was != "" && was != "running" // a observation includes the result only for a limited time
		outdated := d.At.Before(m.Since.Add(-maxOverrideAge)) || d.Ended != nil && s.now.Sub(*d.Ended) > maxOverrideAge
		if was == is || judged || was == "" && outdated {
			continue
		}
		m.Drills[d.ID] = is
		text := drillText(d, is)
		for _, f := range d.Findings {
			text += "; " + f.Text
		}
		out = append(out, Notice{
			Event: configs.AboutDrills, Kind: "drill_" + is, Severity: info, Subject: "drill/" + d.ID, Location: d.Location,
			Text: text, Next: drillNext(d, is),
		})
	}
	maps.DeleteFunc(m.Drills, func(id, _ string) bool { return !present[id] })
	return out
}

// stateOf returns a drill's result (met, not_met or not_measurable) if it has one, and
// otherwise its state (running or ended).
func stateOf(d *api.Drill) string { return cmp.Or(d.Verdict, d.State) }

// categoryOf returns the event category of a problem code.
func categoryOf(code string) string {
	if catalogue.ProblemOf(code).Failover {
		return configs.AboutVerdicts
	}
	return configs.AboutProblems
}
