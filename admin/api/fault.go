package api

import (
	"fmt"
	"net/http"
	"strings"
)

// Kind classifies an error. It is a stable snake_case string, sent as the code of the
// problem document.
type Kind string

// The error kinds. Kind.Status maps them to HTTP statuses.
const (
	Invalid     Kind = "invalid"     // the request has an invalid value
	NotFound    Kind = "not_found"   // no such name
	NotAllowed  Kind = "not_allowed" // the path exists, the method does not
	Forbidden   Kind = "forbidden"   // a cross-origin request of a browser
	Misdirected Kind = "misdirected" // the Host header names another host
	TooLarge    Kind = "too_large"   // body above the limit
	Busy        Kind = "busy"        // too many concurrent requests
	Unavailable Kind = "unavailable" // temporarily unavailable; retry later
	Unsupported Kind = "unsupported" // this node has no such role
	Timeout     Kind = "timeout"     // the request timed out
	Internal    Kind = "internal"    // a defect; details are in the log

	Unauthorized Kind = "unauthorized"        // there are no credentials, or wrong ones
	NotPermitted Kind = "not_permitted"       // the caller is known, and its role is too low
	Conflict     Kind = "conflict"            // the present state, or a safety rule, does not allow it
	Precondition Kind = "precondition_failed" // If-Match does not match the current version
	TooMany      Kind = "too_many"            // the caller exceeded a rate limit
	Unknown      Kind = "unknown"             // set by the client for a response that is not from Meridian
)

// Status returns the HTTP status of a kind; 500 for kinds without one.
func (k Kind) Status() int {
	if status, ok := statuses()[k]; ok {
		return status
	}
	return http.StatusInternalServerError
}

func statuses() map[Kind]int {
	return map[Kind]int{
		Invalid:      http.StatusUnprocessableEntity,
		NotFound:     http.StatusNotFound,
		NotAllowed:   http.StatusMethodNotAllowed,
		Forbidden:    http.StatusForbidden,
		NotPermitted: http.StatusForbidden,
		Unauthorized: http.StatusUnauthorized,
		Conflict:     http.StatusConflict,
		Precondition: http.StatusPreconditionFailed,
		TooMany:      http.StatusTooManyRequests,
		Misdirected:  http.StatusMisdirectedRequest,
		TooLarge:     http.StatusRequestEntityTooLarge,
		Busy:         http.StatusServiceUnavailable,
		Unavailable:  http.StatusServiceUnavailable,
		Unsupported:  http.StatusNotImplemented,
		Timeout:      http.StatusGatewayTimeout,
	}
}

// Error is an error with a kind. Sources return it, possibly wrapped, to set the
// response status. Any other error becomes Internal, and its text is only logged.
type Error struct {
	Kind   Kind
	Detail string // for the caller: quotes the bad value and the allowed range
}

// Errorf makes an Error.
func Errorf(kind Kind, format string, args ...any) *Error {
	return &Error{Kind: kind, Detail: fmt.Sprintf(format, args...)}
}

// Error implements error.
func (e *Error) Error() string { return e.Detail }

// Fault is a problem document (RFC 9457), the body of every error response.
type Fault struct {
	Type   string           `json:"type" format:"uri-reference" doc:"URI of the kind of problem" example:"about:blank"`
	Title  string           `json:"title" doc:"Short description of the kind of error"`
	Status int              `json:"status" minimum:"400" maximum:"599"`
	Detail string           `json:"detail" doc:"Description of this error"`
	Code   Kind             `json:"code" doc:"Stable name of the kind of error" example:"not_found"`
	Errors List[FaultField] `json:"errors,omitempty" nullable:"false" doc:"Individual errors, if there are several"`
}

// FaultField is one validation error in a request.
type FaultField struct {
	Location string `json:"location,omitempty" doc:"Position of the error in the request, such as query.client"`
	Message  string `json:"message"`
	Value    any    `json:"value,omitempty" doc:"Invalid value"`
}

// GetStatus returns the HTTP status.
func (f *Fault) GetStatus() int { return f.Status }

// ContentType returns the media type of problem documents.
func (f *Fault) ContentType(string) string { return "application/problem+json" }

// Error returns the detail and all validation errors on one line.
func (f *Fault) Error() string {
	var b strings.Builder
	b.WriteString(f.Detail)
	for i, field := range f.Errors {
		b.WriteString([...]string{": ", "; "}[min(i, 1)])
		if field.Location != "" {
			b.WriteString(field.Location + ": ")
		}
		b.WriteString(field.Message)
		if field.Value != nil {
			fmt.Fprintf(&b, " (got %q)", fmt.Sprint(field.Value))
		}
	}
	return b.String()
}
