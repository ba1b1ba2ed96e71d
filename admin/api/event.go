package api

import "time"

// Event is an entry in a node's event log. The events of one node are ordered, and an
// ID is an opaque position in that order.
type Event struct {
	ID      string            `json:"id" doc:"Opaque ID. Pass it as Last-Event-ID or after to continue from this event"`
	At      time.Time         `json:"at"`
	Kind    string            `json:"kind" doc:"Stable name of the kind of event" example:"target_down"`
	Subject string            `json:"subject,omitempty" doc:"Object that the event concerns" example:"target/shop/us"`
	Text    string            `json:"text" doc:"One-line description"`
	Fields  map[string]string `json:"fields,omitempty" doc:"Additional details"`
}

// EventLost is the kind of the first event in a stream if events after the requested ID
// have already been dropped.
const EventLost = "events_lost"

// Events is a list of recent events, oldest first.
type Events struct {
	Events List[Event] `json:"events" nullable:"false"`
	Lost   bool        `json:"lost,omitempty" doc:"Whether some events after the requested ID are no longer stored"`
}
