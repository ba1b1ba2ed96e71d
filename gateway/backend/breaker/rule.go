package breaker

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// Limits of a Rule. They match Azure's where Azure has one.
const (
	maxCount      = 10_000
	maxRanges     = 10
	maxProbes     = 100
	maxDetail     = 200
	maxTime       = 366 * 24 * time.Hour
	maxRetryAfter = 24 * time.Hour
)

// Rule configures a backend's circuit breaker. The zero Rule never trips, so only
// overrides change the state of its breaker.
type Rule struct {
	Count         int           // trip after this many failures in Interval, up to 10000; 0 disables this condition
	Percentage    int           // trip when this percentage of the attempts in Interval fails; 0 disables this condition
	MinimumVolume int           // attempts in Interval that are needed before Percentage applies; default 10
	Interval      time.Duration // length of the sliding window, up to 366 days
	TripDuration  time.Duration // how long the breaker stays open, up to 366 days
	Statuses      []Range       // response statuses that count as failures; at most 10 ranges
	Reasons       ReasonSet     // error reasons that count as failures
	// AcceptRetryAfter keeps the breaker open for the Retry-After of the response that
	// tripped it, up to one day, instead of for TripDuration.
	AcceptRetryAfter bool
	HalfOpen         *Recovery // if nil, the breaker closes fully after a trip, as in Azure
	FailureStatus    int       // response status while the breaker is open; default 503
}

// Range is an inclusive range of HTTP status codes.
type Range struct {
	Min, Max int
}

// Recovery configures how a half-open breaker closes.
type Recovery struct {
	Probes    int           // maximum number of concurrent probes; default 1
	Successes int           // successful probes needed to close; default 1
	Lease     time.Duration // how long a probe may go without an outcome; default TripDuration, up to 30 s
	Ramp      time.Duration // time after closing over which admitted attempts rise from 10 % to 100 %; 0 admits all immediately
}

// normalized returns the rule with defaults applied and values clamped to their limits.
func (r Rule) normalized() Rule {
	r.Count = clamp(r.Count, 0, maxCount)
	r.Percentage = clamp(r.Percentage, 0, 100)
	if r.MinimumVolume <= 0 {
		r.MinimumVolume = 10
	}
	r.Interval = clamp(r.Interval, 0, maxTime)
	r.TripDuration = clamp(r.TripDuration, 0, maxTime)
	if r.HalfOpen != nil {
		r.HalfOpen = new(r.HalfOpen.normalized(r.TripDuration))
	}
	return r
}

func (h Recovery) normalized(trip time.Duration) Recovery {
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

// fails reports whether the rule counts an outcome as a failure. An attempt without a
// response is a failure if the rule covers status 500, ServerErrors, or the outcome's
// reason.
func (r *Rule) fails(o Outcome) bool {
	switch {
	case o.Inconclusive():
		return false
	case o.Reason != None:
		return r.Reasons.Has(ServerErrors) || r.Reasons.Has(o.Reason) || r.covers(500)
	}
	return r.covers(o.Status) || r.Reasons.Has(ServerErrors) && o.Status >= 500 && o.Status <= 599
}

func (r *Rule) covers(status int) bool {
	return slices.ContainsFunc(r.Statuses, func(s Range) bool { return status >= s.Min && status <= s.Max })
}

// Reason says why an attempt got no response. In a Rule, it names a class of failures.
type Reason uint8

// The reasons. In an Outcome, ServerErrors means that the connection was interrupted
// before the response. In a Rule, it covers any 5xx status and any attempt without a
// response.
const (
	None Reason = iota
	ServerErrors
	Timeout
	BackendConnectionFailure
)

// ReasonSet is a set of reasons.
type ReasonSet uint8

// Reasons returns the set that contains rs.
func Reasons(rs ...Reason) ReasonSet {
	var s ReasonSet
	for _, r := range rs {
		s |= 1 << r
	}
	return s &^ (1 << None)
}

// Has reports whether r is in the set.
func (s ReasonSet) Has(r Reason) bool { return r != None && s&(1<<r) != 0 }

// ParseReason parses a reason as it is spelled in Azure documents, such as "Server
// errors", "timeout" or "BackendConnectionFailure", ignoring case and spaces. Azure
// accepts any string, so an unknown one is not an error. It yields None, and known is
// false.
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

// String returns the reason as it is spelled in configuration documents, or "" for
// None.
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

// Validate returns all errors in the rule, joined. Each names the field, its value and
// the allowed range.
func (r Rule) Validate() error {
	errs := []error{
		checkRange("count", r.Count, 0, maxCount),
		checkRange("percentage", r.Percentage, 0, 100),
		checkRange("minimum volume", r.MinimumVolume, 0, math.MaxInt32),
		checkRange("interval", r.Interval, 1, maxTime),
		checkRange("trip duration", r.TripDuration, 1, maxTime),
		checkRange("number of status ranges", len(r.Statuses), 0, maxRanges),
	}
	if (r.Count == 0) == (r.Percentage == 0) {
		errs = append(errs, fmt.Errorf("count is %d and percentage is %d, but exactly one of them is needed", r.Count, r.Percentage))
	}
	if r.FailureStatus != 0 {
		errs = append(errs, checkRange("failure status", r.FailureStatus, 100, 599))
	}
	for _, s := range r.Statuses {
		if s.Min < 200 || s.Max > 599 || s.Min > s.Max {
			errs = append(errs,
				fmt.Errorf("status range %d to %d must be within 200 to 599, with the lower status first", s.Min, s.Max))
		}
	}
	if r.HalfOpen != nil {
		errs = append(errs, r.HalfOpen.validate())
	}
	return errors.Join(errs...)
}

func (h Recovery) validate() error {
	return errors.Join(
		checkRange("probes", h.Probes, 0, maxProbes),
		checkRange("successes", h.Successes, 0, maxCount),
		checkRange("lease", h.Lease, 0, maxTime),
		checkRange("ramp", h.Ramp, 0, maxTime),
	)
}

func checkRange[T int | time.Duration](what string, v, lowest, highest T) error {
	if v < lowest || v > highest {
		return fmt.Errorf("%s %v must be between %v and %v", what, v, lowest, highest)
	}
	return nil
}
