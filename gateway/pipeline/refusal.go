package pipeline

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/backend/breaker"
	"meridian/gateway/policy"
	"meridian/gateway/record"
)

// Reasons of responses that are created here: the values of Meridian-Reason.
const (
	ReasonNotFound = "no_api"           // no API or operation matches the request
	ReasonProtocol = "api_protocol"     // its API does not accept the request's protocol
	ReasonBadPath  = "bad_path"         // the path has "." or "..", a control character, or more than one interpretation
	ReasonNoPlan   = "no_plan"          // no plan has been applied yet
	ReasonNoTarget = "no_backend"       // neither the API nor a policy sets a backend
	ReasonOpen     = "breaker_open"     // every breaker is open
	ReasonDisabled = "backend_off"      // operators have disabled every backend
	ReasonOutside  = "residency"        // every backend is outside the residency boundary
	ReasonStandby  = "backend_standby"  // every backend is in a location that is not active
	ReasonRemote   = "no_local_backend" // the request is for a direct name, and all backends are in other locations
	ReasonLost     = "drill_loss"       // a drill of the profile simulates the loss of its backends
	ReasonConnect  = "backend_connect"  // no address of the backend accepted a connection
	ReasonTimeout  = "backend_timeout"  // no response from the backend in time
	ReasonBroken   = "backend_broken"   // the backend closed the connection before a response
	ReasonLocal    = "local_resources"  // this machine has run out of ports, descriptors or memory
	ReasonMemory   = "body_memory"      // the memory budget for bodies is exhausted
	ReasonSecret   = "secret_missing"   // a policy needs a secret that is not set
	ReasonInternal = "internal"         // a bug, or a policy that failed

	ReasonKeyMissing   = "subscription_key_missing" // the API requires a subscription key, and the request has none
	ReasonKeyInvalid   = "subscription_key_invalid" // the key is unknown, inactive or not valid for the API
	ReasonKeyUnchecked = "subscriptions_incomplete" // the key is unknown, and this node does not have all subscriptions yet
)

// refusal is a response that is created here, in API Management's JSON format.
type refusal struct {
	status  int
	reason  string
	message string
	kind    string // context.LastError.Reason in policies
	retry   time.Duration
	err     error // nil: no further details
}

func refuseNotFound() *refusal {
	return &refusal{status: http.StatusNotFound, reason: ReasonNotFound, message: "Resource not found"}
}

func refusePath(why string) *refusal {
	return &refusal{status: http.StatusBadRequest, reason: ReasonBadPath, message: why, kind: policy.ReasonClient}
}

func refuseDots() *refusal { return refusePath("The path must not contain a . or .. segment") }

func refusePlanless() *refusal {
	return &refusal{status: http.StatusServiceUnavailable, reason: ReasonNoPlan, message: "Service Unavailable", retry: time.Second}
}

func refuseTargetless() *refusal {
	return &refusal{
		status: http.StatusInternalServerError, reason: ReasonNoTarget, message: "No backend is configured for this API", kind: policy.ReasonInternal,
	}
}

func (r *refusal) Error() string {
	if r.err != nil {
		return r.reason + ": " + r.err.Error()
	}
	return r.reason + ": " + r.message
}

func (r *refusal) Unwrap() error { return r.err }

// Refusal implements record.Refusal.
func (r *refusal) Refusal() (status int, reason string, retryAfter time.Duration, body []byte, contentType string) {
	return r.status, r.reason, r.retry, policy.ErrorBody(r.status, r.message, ""), "application/json"
}

// failure returns the refusal in the form that policies see.
func (r *refusal) failure() *policy.Failure {
	return &policy.Failure{Reason: r.kind, Message: r.message, Status: r.status, RetryAfter: r.retry}
}

// show sets a response that conditions can read if no backend was tried:
// Azure's policies compare its status with 503.
func (r *refusal) show(y *policy.Exchange) {
	skipped := []string{ReasonOpen, ReasonDisabled, ReasonOutside, ReasonStandby, ReasonRemote, ReasonLost}
	if slices.Contains(skipped, r.reason) {
		y.Response = policy.NewResponse(&y.Context, r.status)
	}
}

// refused converts an error to the refusal that is sent to the client, and
// records it.
func (p *Pipeline) refused(r *http.Request, err error) error {
	out := refusalOf(r.Context(), err)
	if out == nil {
		return err
	}
	record.Of(r.Context()).Reason = out.reason
	p.metrics.refusals.WithLabelValues(out.reason).Inc()
	return out
}

// refusalOf maps backend errors to responses. It returns nil if no response can be sent
// because the client has disconnected, its body cannot be read or the request was relayed.
func refusalOf(ctx context.Context, err error) *refusal {
	var known *refusal
	var open *backend.OpenError
	var attempt *backend.AttemptError
	var local *backend.LocalError
	var body *backend.BodyError
	switch {
	case ctx.Err() != nil, errors.As(err, &body), errors.Is(err, record.ErrRelayed):
		return known
	case errors.As(err, &known):
		return known
	case errors.As(err, &open):
		return openRefusal(open)
	case errors.As(err, &attempt):
		return attemptRefusal(attempt)
	case errors.As(err, &local):
		return &refusal{status: http.StatusServiceUnavailable, reason: ReasonLocal, message: "Service Unavailable", kind: policy.ReasonInternal, retry: time.Second, err: err}
	}
	return &refusal{status: http.StatusInternalServerError, reason: ReasonInternal, message: "Internal server error", kind: policy.ReasonInternal, err: err}
}

func openRefusal(open *backend.OpenError) *refusal {
	out := &refusal{status: open.Status, reason: ReasonOpen, message: "Service Unavailable", kind: policy.ReasonConnection, err: open}
	if open.Status == 0 {
		out.status = http.StatusServiceUnavailable
	}
	if out.status != http.StatusServiceUnavailable {
		out.message = http.StatusText(out.status)
	}
	if open.Retry > 0 && open.Retry < breaker.Never {
		out.retry = open.Retry
	}
	out.reason = skipReason(open.Skipped)
	return out
}

// skipReason returns the reason for a refusal, preferably that of the backends within the boundary.
func skipReason(skipped []backend.Skip) string {
	reason := ""
	for _, s := range skipped {
		switch s.Why {
		case backend.WhyOutside:
			reason = cmp.Or(reason, ReasonOutside)
		case backend.WhyStandby:
			reason = cmp.Or(reason, ReasonStandby)
		case backend.WhyRemote:
			reason = cmp.Or(reason, ReasonRemote)
		case backend.WhyLost:
			reason = ReasonLost
		case "disabled":
			reason = ReasonDisabled
		default:
			return ReasonOpen
		}
	}
	return cmp.Or(reason, ReasonDisabled)
}

func attemptRefusal(attempt *backend.AttemptError) *refusal {
	switch attempt.Reason {
	case breaker.Timeout:
		return &refusal{status: http.StatusGatewayTimeout, reason: ReasonTimeout, message: "The backend did not respond in time", kind: policy.ReasonTimeout, err: attempt}
	case breaker.BackendConnectionFailure:
		if _, refused := errors.AsType[*backend.RefusedError](attempt); refused {
			return &refusal{status: http.StatusBadGateway, reason: ReasonConnect, message: "The gateway is not allowed to connect to the backend's address; see the gateway's log and status for the cause", kind: policy.ReasonConnection, err: attempt}
		}
		return &refusal{status: http.StatusBadGateway, reason: ReasonConnect, message: "The gateway could not connect to the backend", kind: policy.ReasonConnection, err: attempt}
	}
	return &refusal{status: http.StatusBadGateway, reason: ReasonBroken, message: "The backend closed the connection unexpectedly", kind: policy.ReasonConnection, err: attempt}
}
