package policy

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"meridian/gateway/policy/expr"
)

// The kinds of ExceededLimit.
const (
	LimitMemory = "memory" // the node's memory budget for bodies
	LimitCPU    = "cpu"    // the wait for a turn on the CPU
	LimitPolicy = "policy" // a fixed limit on sizes, steps or time
)

// ExceededLimit tells the operator why a policy was stopped. It contains no data from the
// request.
type ExceededLimit struct {
	Kind     string
	Message  string
	Element  string // empty if the limit was hit between elements
	Position string // file and line of the element
}

// limitError is the error for a limit that an element or a run has exceeded.
type limitError string

func (e limitError) Error() string { return string(e) }

// noteLimit records err if it is about a limit, and returns it in the form that on-error
// sees.
// A request that gets no memory or no turn on the CPU has a 503 with Retry-After, and one that needs more than
// the whole memory budget has a 500. An expression cannot catch these errors.
func (r *run) noteLimit(err error) error {
	exceeded := ExceededLimit{Kind: LimitPolicy, Message: err.Error()}
	_, own := errors.AsType[limitError](err)
	switch evaluation, _ := errors.AsType[*expr.Error](err); {
	case own:
		err = &valueError{exceeded.Message}
	case evaluation != nil && evaluation.Kind == expr.Memory:
		exceeded.Kind = LimitMemory
		err = &Failure{
			Reason: ReasonMemory, Message: "The gateway has no memory available for the body: " + evaluation.Message + ".",
			Status: http.StatusServiceUnavailable, RetryAfter: exhaustedRetryAfter,
		}
	case evaluation == nil || evaluation.Kind != expr.Limit:
		return err
	case r.x.CPURefused():
		exceeded.Kind = LimitCPU
		err = &Failure{
			Reason: ReasonCPU, Message: evaluation.Message, Refusal: RefusalCPU,
			Status: http.StatusServiceUnavailable, RetryAfter: exhaustedRetryAfter,
		}
	case evaluation.Budget:
		exceeded.Kind = LimitMemory
	}
	if s := r.failed; s != nil {
		exceeded.Element, exceeded.Position = s.name, fmt.Sprintf("%s:%d", s.file, s.at.Line)
	}
	if r.x.Exceeded == nil {
		r.x.Exceeded = new(exceeded)
	}
	return err
}

// The reasons for a request that got no turn on the CPU; see Failure.
const (
	ReasonCPU  = "GatewayCpuExhausted"
	RefusalCPU = "policy_cpu"
)

// exhaustedRetryAfter is how long clients are asked to wait if there is no memory or CPU time.
const exhaustedRetryAfter = 2 * time.Second
