package api

import "time"

// Notification is a receiver of notifications. URLs and keys are never shown.
type Notification struct {
	Name      string       `json:"name"`
	Type      string       `json:"type" enum:"Slack,Teams,PagerDuty,Webhook"`
	Events    List[string] `json:"events" nullable:"false" doc:"Kinds of event that the receiver gets" example:"[\"verdicts\"]"`
	Locations List[string] `json:"locations,omitempty" nullable:"false" doc:"IDs of the locations that the receiver gets events for. Absent if it gets all"`
	Waiting   int          `json:"waiting" doc:"Number of queued messages"`
	Since     *time.Time   `json:"failingSince,omitempty" doc:"Time since which delivery has been failing"`
	Error     string       `json:"error,omitempty" doc:"Error of the last attempt"`

	Dropped *DroppedNotifications `json:"dropped,omitempty" doc:"Undelivered messages. Shown until 24 hours after the last one, or until a test message is accepted"`
}

// DroppedNotifications summarizes the messages that a receiver will never get.
type DroppedNotifications struct {
	Count  int       `json:"count" doc:"Number of dropped messages"`
	Last   time.Time `json:"lastAt" doc:"Time of the most recent drop"`
	Text   string    `json:"text" doc:"Start of the most recently dropped message"`
	Reason string    `json:"reason" doc:"Reason for the most recent drop" example:"hooks.example.com answered 404 Not Found"`
}

// Notifications lists the receivers in the order of the plan.
type Notifications struct {
	Notifications List[Notification] `json:"notifications" nullable:"false"`
}

// NotificationTest is the result of sending a test message.
type NotificationTest struct {
	Name     string `json:"name"`
	Node     string `json:"node" doc:"Name of the node that sent the message"`
	Accepted bool   `json:"accepted"`
	Answer   string `json:"answer" doc:"Start of the receiver's response, or the error if there was none" example:"200 OK: ok"`
}
