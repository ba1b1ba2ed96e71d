package policy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"time"

	"meridian/gateway/policy/coding"
	"meridian/gateway/policy/expr"
)

// blame sets context.LastError and a response that on-error may change. If the
// error was the status of a response, that response is kept.
func (r *run) blame(err error) {
	last := &expr.LastError{Section: r.section.String()}
	var failure *Failure
	err = r.noteLimit(err)
	var evaluation *expr.Error
	var value *valueError
	switch {
	case errors.As(err, &failure):
		last.Reason, last.Message = failure.Reason, failure.Message
	case errors.As(err, &evaluation) && evaluation.Kind == expr.Undecodable:
		last.Reason, last.Message = ReasonUnreadableBody, evaluation.Message
		failure = &Failure{Reason: last.Reason, Message: last.Message, Text: last.Message, Status: evaluation.Status}
		if failure.Status == http.StatusUnsupportedMediaType {
			failure.Header = http.Header{"Accept-Encoding": {coding.Names}} // RFC 9110 §12.5.3
		}
	case errors.As(err, &evaluation):
		last.Reason, last.Message = ReasonExpression, "Expression evaluation failed. "+evaluation.Message
	case errors.As(err, &value):
		last.Reason, last.Message = ReasonInvalid, value.message
	default:
		last.Reason, last.Message = ReasonInternal, err.Error()
	}
	if s := r.failed; s != nil {
		last.Source, last.Scope, last.Path, last.PolicyID = s.name, s.scope.String(), s.path, s.id
	}
	r.failed = nil
	r.x.LastError, r.x.Failure = last, failure
	if last.Reason != ReasonErrorStatus || r.x.Response == nil {
		r.drop()
		r.x.Response = refusal(r.x, failure)
	}
}

// NewResponse returns an empty response.
func NewResponse(x *expr.Context, status int) *expr.Response {
	h := &http.Response{
		StatusCode: status, Status: strconv.Itoa(status) + " " + http.StatusText(status),
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: http.Header{}, Body: http.NoBody,
	}
	if x.Request != nil {
		h.Request = x.Request.HTTP
	}
	return &expr.Response{HTTP: h}
}

// refusal returns the response to a request that failed. The reason of the
// failure is in the trace for operators, not in the response.
func refusal(x *Exchange, f *Failure) *expr.Response {
	status := f.status()
	message, activity := cmp.Or(http.StatusText(status), "Error"), x.RequestID
	message = message[:1] + strings.ToLower(message[1:]) // lower case after the first letter: Bad gateway
	switch {
	case f != nil && f.Text != "":
		message, activity = f.Text, ""
	case status < http.StatusInternalServerError:
		message, activity = f.Message, ""
	}
	resp := NewResponse(&x.Context, status)
	if f != nil {
		maps.Copy(resp.HTTP.Header, f.Header)
		if f.RetryAfter > 0 && resp.HTTP.Header.Get("Retry-After") == "" && f.Reason != ReasonRateLimit {
			resp.HTTP.Header.Set("Retry-After", strconv.Itoa(seconds(f.RetryAfter)))
		}
	}
	resp.HTTP.Header.Set("Content-Type", "application/json")
	resp.SetBody(ErrorBody(status, message, activity))
	return resp
}

// ErrorBody returns the body of an error response, in API Management's format.
func ErrorBody(status int, message, activity string) []byte {
	body, _ := json.Marshal(struct {
		StatusCode int    `json:"statusCode"`
		Message    string `json:"message"`
		ActivityID string `json:"activityId,omitempty"`
	}{status, message, activity}) // a string and a number always marshal
	return body
}

// status returns the status of the response to a failure.
func (f *Failure) status() int {
	switch {
	case f != nil && f.Status != 0:
		return f.Status
	case f != nil && f.Reason == ReasonTimeout:
		return http.StatusGatewayTimeout
	}
	return http.StatusInternalServerError
}

// seconds rounds up to whole seconds, at least one.
func seconds(d time.Duration) int { return max(1, int((d+time.Second-1)/time.Second)) }

// The values that on-error sees in API Management if no operation matches a
// request.
const (
	unmatchedSource  = "configuration"
	unmatchedMessage = "Unable to match incoming request to an operation."
	unmatchedSection = backend
)

// Unmatched responds to a request that matches no API or operation: with a 404,
// which on-error may change or replace. No other section runs, and if on-error
// fails, the 404 remains. It leaves x.Response set, or returns ctx's error.
// The program consists of the global document, and of that of the API if only the operation is unknown.
func (p *Program) Unmatched(ctx context.Context, x *Exchange, h Host) error {
	r := p.begin(x, h)
	defer r.end()
	failure := &Failure{Reason: ReasonOperation, Message: "Resource not found", Status: http.StatusNotFound}
	r.section = unmatchedSection
	r.blame(failure)
	x.LastError.Source, x.LastError.Message = unmatchedSource, unmatchedMessage
	return r.reject(ctx, failure)
}

// reject runs on-error for a request that was refused before inbound. If on-error fails,
// the response is that of the original failure.
func (r *run) reject(ctx context.Context, failure *Failure) error {
	r.section = onError
	err := r.part(ctx, len(r.p.levels)-1)
	switch {
	case err == nil || errors.Is(err, errReturned):
	case ctx.Err() != nil:
		return ctx.Err()
	default:
		r.drop()
		r.x.Response = refusal(r.x, failure)
	}
	r.settle(ctx)
	return nil
}
