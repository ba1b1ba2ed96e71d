package api

import (
	"fmt"
	"time"

	"meridian/internal/catalogue"
)

// Problem is something that needs attention.
type Problem struct {
	Severity string     `json:"severity" enum:"critical,warning,info"`
	Code     string     `json:"code" doc:"Stable code of the problem" example:"serving_best_effort"`
	Subject  string     `json:"subject,omitempty" doc:"Object that the problem concerns" example:"profile/shop"`
	Text     string     `json:"text"`
	Since    *time.Time `json:"since,omitempty"`

	Nodes List[string] `json:"nodes,omitempty" nullable:"false" doc:"Names of the nodes that report the problem. Absent if no other node reports it"`

	FollowsFrom string `json:"followsFrom,omitempty" doc:"Subject of the problem that causes this one" example:"node/westeurope-1"`
	Cause       string `json:"cause,omitempty" doc:"ID of the entry in causes that it belongs to" example:"location/westeurope"`

	Remedies List[string] `json:"remedies,omitempty" nullable:"false" doc:"Subjects of the disabled objects that are up, and could serve the affected clients"`

	Change *PrecedingChange `json:"change,omitempty" doc:"Change that was made just before the outage began"`
}

// PrecedingChange identifies the change that the text of a problem names.
type PrecedingChange struct {
	Subject string    `json:"subject" example:"secret/backend-key"`
	By      string    `json:"by,omitempty"`
	At      time.Time `json:"at"`
}

// AfterChange separates the text of a problem from the description of the preceding change.
const AfterChange = ". This began after "

// NewProblem returns a problem with the usual severity of its code. The text is formatted as by fmt.Sprintf.
func NewProblem(code, subject, format string, args ...any) Problem {
	return Problem{
		Severity: catalogue.ProblemOf(code).Severity, Code: code, Subject: subject, Text: fmt.Sprintf(format, args...),
	}
}

// As returns the problem with another severity.
func (p Problem) As(severity string) Problem {
	p.Severity = severity
	return p
}

// From returns the problem with the time at which it began, which may be nil.
func (p Problem) From(since *time.Time) Problem {
	p.Since = since
	return p
}
