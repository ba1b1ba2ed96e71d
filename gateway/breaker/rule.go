package breaker

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// Limits: Azure's where it has them.
const (
	maxCount      = 10_000
	maxRanges     = 10
	maxProbes     = 100
	maxDetail     = 200
	maxTime       = 366 * 24 * time.Hour
	maxRetryAfter = 24 * time.Hour
)

// Rule is the rule of a backend's circuit breaker. The zero rule never trips by
// itself: its breaker changes by operators' orders only.
type Rule struct {
	Count         int           // failures in Interval that trip, 1..10000; 0: not by count
	Percentage    int           // share of failed attempts in Interval that trips, 1..100; 0: not by share
	MinimumVolume int           // attempts in Interval before Percentage applies; 0: 10
	Interval      time.Duration // the sliding window; up to 366 days
	TripDuration  time.Duration // time that it stays open; up to 366 days
	Statuses      []Range       // upstream statuses that are failures; at most 10
	Reasons       ReasonSet     // failures by reason
	// AcceptRetryAfter uses the Retry-After of the answer that trips in place of
	// TripDuration, up to a day.
	AcceptRetryAfter bool
	HalfOpen         *Recovery // nil: closes fully after the trip, as Azure
	FailureStatus    int       // status for callers while it is open; 0: 503
}

// Range is a range of HTTP statuses, both ends included.
type Range struct {
	Min, Max int
}

// Recovery is how a half-open breaker closes.
type Recovery struct {
	Probes    int           // most probes at once; 0: 1
	Successes int           // successful probes that close; 0: 1
	Lease     time.Duration // a probe without a result ends after it; 0: the smaller of TripDuration and 30 s
	Ramp      time.Duration // after closing, the share of admitted attempts rises from a tenth to all within it; 0: all at once
}

// normal returns the rule with defaults set and within its limits.
func (r Rule) normal() Rule {
	r.Count = clamp(r.Count, 0, maxCount)
	r.Percentage = clamp(r.Percentage, 0, 100)
	if r.MinimumVolume <= 0 {
		r.MinimumVolume = 10
	}
	r.Interval = clamp(r.Interval, 0, maxTime)
	r.TripDuration = clamp(r.TripDuration, 0, maxTime)
	if r.HalfOpen != nil {
		h := r.HalfOpen.normal(r.TripDuration)
		r.HalfOpen = &h
	}
	return r
}

func (h Recovery) normal(trip time.Duration) Recovery {
	h.Probes = clamp(h.Probes, 1, maxProbes)
	h.Successes = clamp(h.Successes, 1, maxCount)
	if h.Lease <= 0 {
		h.Lease = min(trip, 30*time.Second)
	}
	h.Lease = clamp(h.Lease, time.Millisecond, maxTime)
	h.Ramp = clamp(h.Ramp, 0, maxTime)
	return h
}

func clamp[T int | time.Duration](v, lowest, highest T) T { return min(max(v, lowest), highest) }

// fails reports whether the rule counts an outcome as a failure. A missing
// response is a failure if the rule counts a 500, any server error, or this
// reason.
func (r *Rule) fails(o Outcome) bool {
	switch {
	case o.Void():
		return false
	case o.Reason != None:
		return r.Reasons.Has(ServerErrors) || r.Reasons.Has(o.Reason) || r.covers(500)
	}
	return r.covers(o.Status) || r.Reasons.Has(ServerErrors) && o.Status >= 500 && o.Status <= 599
}

func (r *Rule) covers(status int) bool {
	return slices.ContainsFunc(r.Statuses, func(s Range) bool { return status >= s.Min && status <= s.Max })
}

// Reason is why an attempt had no response, or a class of failures that a rule
// names.
type Reason uint8

// The reasons. For an outcome, ServerErrors means that the connection was
// interrupted before an answer; in a rule it means 5xx or no response for
// whatever reason.
const (
	None Reason = iota
	ServerErrors
	Timeout
	BackendConnectionFailure
)

// ReasonSet is a set of reasons.
type ReasonSet uint8

// Reasons returns the set of rs.
func Reasons(rs ...Reason) ReasonSet {
	var s ReasonSet
	for _, r := range rs {
		s |= 1 << r
	}
	return s &^ (1 << None)
}

// Has reports whether r is in the set.
func (s ReasonSet) Has(r Reason) bool { return r != None && s&(1<<r) != 0 }

// ParseReason parses a reason as Azure's documents spell it ("Server errors",
// "timeout", "BackendConnectionFailure"), in any case and spacing. Azure
// accepts any string: for an unknown one the result is None and known is false.
func ParseReason(text string) (r Reason, known bool) {
	switch strings.ToLower(strings.ReplaceAll(text, " ", "")) {
	case "servererrors", "servererror":
		return ServerErrors, true
	case "timeout":
		return Timeout, true
	case "backendconnectionfailure":
		return BackendConnectionFailure, true
	}
	return None, false
}

// String returns the reason in the spelling of documents; "" for None.
func (r Reason) String() string {
	switch r {
	case ServerErrors:
		return "Server errors"
	case Timeout:
		return "Timeout"
	case BackendConnectionFailure:
		return "BackendConnectionFailure"
	}
	return ""
}

// Validate returns everything that is wrong with a rule of a document, joined:
// each names the field, its value and the allowed range.
func (r Rule) Validate() error {
	errs := []error{
		within("count", r.Count, 0, maxCount),
		within("percentage", r.Percentage, 0, 100),
		within("minimum volume", r.MinimumVolume, 0, math.MaxInt32),
		within("interval", r.Interval, 1, maxTime),
		within("trip duration", r.TripDuration, 1, maxTime),
		within("number of status ranges", len(r.Statuses), 0, maxRanges),
	}
	if (r.Count == 0) == (r.Percentage == 0) {
		errs = append(errs, fmt.Errorf("count %d and percentage %d: exactly one of them is needed", r.Count, r.Percentage))
	}
	if r.FailureStatus != 0 {
		errs = append(errs, within("failure status", r.FailureStatus, 100, 599))
	}
	for _, s := range r.Statuses {
		errs = append(errs, s.validate())
	}
	if r.HalfOpen != nil {
		errs = append(errs, r.HalfOpen.validate())
	}
	return errors.Join(errs...)
}

func (s Range) validate() error {
	if s.Min < 200 || s.Max > 599 || s.Min > s.Max {
		return fmt.Errorf("status range %d to %d: allowed is 200 to 599, the smaller first", s.Min, s.Max)
	}
	return nil
}

func (h Recovery) validate() error {
	return errors.Join(
		within("probes", h.Probes, 0, maxProbes),
		within("successes", h.Successes, 0, maxCount),
		within("lease", h.Lease, 0, maxTime),
		within("ramp", h.Ramp, 0, maxTime),
	)
}

func within[T int | time.Duration](what string, v, lowest, highest T) error {
	if v < lowest || v > highest {
		return fmt.Errorf("%s %v: allowed is %v to %v", what, v, lowest, highest)
	}
	return nil
}
