package api

import (
	"time"

	"meridian/internal/catalogue"
)

// Event is an entry in the cluster's timeline or in a node's event log. In the log, an ID is an
// opaque position.
type Event struct {
	ID      string            `json:"id" doc:"Opaque ID. Pass it as Last-Event-ID or after to continue the node's event log from this event"`
	At      time.Time         `json:"at"`
	Kind    string            `json:"kind" doc:"Stable name of the kind of event" example:"target_down"`
	Type    string            `json:"type,omitempty" enum:"failure,recovery,change,other" doc:"General type of the event"`
	Subject string            `json:"subject,omitempty" doc:"Object that the event concerns" example:"target/shop/us"`
	Text    string            `json:"text" doc:"One-line description"`
	Fields  map[string]string `json:"fields,omitempty" doc:"Additional details"`

	Nodes     []string `json:"nodes,omitempty" doc:"Nodes that saw the event when it happened. Omitted on a standalone node"`
	Profiles  []string `json:"profiles,omitempty" doc:"Profiles that the event concerns. Omitted if it concerns whole locations or the whole cluster"`
	Locations []string `json:"locations,omitempty" doc:"IDs of the locations that the event concerns"`
	By        string   `json:"by,omitempty" doc:"Author of the change"`
	Reason    string   `json:"reason,omitempty" doc:"Reason that the author gave, or the cause of an automatic change"`

	OwnView bool `json:"ownView,omitempty" doc:"Whether only nodes that were cut off from the others saw it, so that it may not have happened"`
	Planned bool `json:"planned,omitempty" doc:"Whether planned work explains the event, so that it is neither a failure nor a recovery"`

	Began   *time.Time `json:"began,omitempty" doc:"For target_down and backend_down, the estimated start of the failure"`
	Cause   string     `json:"cause,omitempty" doc:"For target_down, the ID of its cause in the status of that time"`
	Address string     `json:"address,omitempty" doc:"For target_down, the address or host name that was probed"`

	// Services lists, for the target_down of a gateway, the services that depend on it. For the step of a
	// playbook, it lists those that the playbook moves.
	Services []string `json:"-"`

	// Key is set when recording an event that has an identity, such as a plan version. The timeline
	// lists each Key once.
	Key string `json:"-"`
}

// Classify sets the Type from the other fields.
func (e *Event) Classify() {
	if e.Type = catalogue.EventOf(e.Kind).Type; e.By != "" && e.Type == catalogue.Other {
		e.Type = catalogue.Change
	}
	if e.Planned {
		e.Type = catalogue.Other
	}
}

// FirstHealthCheck marks the text of a backend_down event if the gateway has not seen the backend
// up since it started. Incident reports look for it in stored events, so it must not be reworded.
// It marks a target_down event in the same way.
const FirstHealthCheck = " at its first health check"

// EventLost is the kind of the first event in a stream if events after the requested ID
// have already been dropped.
const EventLost = "events_lost"

// Events is a list of recent events, oldest first.
type Events struct {
	Events List[Event] `json:"events" nullable:"false"`
	Lost   bool        `json:"lost,omitempty" doc:"Whether some events after the requested ID are no longer stored"`
	More   bool        `json:"more,omitempty" doc:"Whether there are more events than the limit: earlier ones in the timeline, or later ones in the node's log"`
	Notes  []string    `json:"notes,omitempty" doc:"Reasons why the timeline may be incomplete"`

	Timeline bool `json:"timeline,omitempty" doc:"Whether the events come from the cluster's timeline, rather than the node's event log"`
}

// EventQuery selects events from the timeline. Zero values select everything.
type EventQuery struct {
	Since, Until time.Time // inclusive
	Profile      string
	Location     string // an ID
	Type         string // as in Event
	Limit        int    // the newest events are kept

	Kinds   []string          // if set, only events of these kinds are listed
	Visible func(*Event) bool // an additional filter, which sees only Subject, Profiles and Locations
}

// Filtered reports whether q has a period, a profile, a location or a type.
func (q EventQuery) Filtered() bool {
	return !q.Since.IsZero() || !q.Until.IsZero() || q.Profile != "" || q.Location != "" || q.Type != ""
}

// Covers reports whether t is within the period.
func (q EventQuery) Covers(t time.Time) bool {
	return !t.Before(q.Since) && (q.Until.IsZero() || !t.After(q.Until))
}
