package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/internal/backoff"
)

// mutationAttempts is how many times a change is sent to the same server if the
// connection breaks.
const mutationAttempts = 3

// retryDelay is the pause between two attempts.
const retryDelay = 300 * time.Millisecond

// mutate makes a call that changes something. The caller must already have put the
// reason and the bypassed safety checks in the body or the query.
func mutate[T any](ctx context.Context, c *Client, req call, t api.ChangeOptions) (T, error) {
	if req.query == nil {
		req.query = url.Values{}
	}
	maps.Copy(req.query, waitQuery(t))
	if req.header == nil {
		req.header = http.Header{}
	}
	req.header.Set("Idempotency-Key", cmp.Or(t.Key, rand.Text()))
	req.mutating = true
	req.wait += t.Timeout
	req.accept = func(status int) bool { return status == http.StatusAccepted }
	return doJSON[T](ctx, c, req)
}

// waitQuery returns the wait, timeout and dryRun query parameters for t.
func waitQuery(t api.ChangeOptions) url.Values {
	query := queryOf("wait", t.Wait, "ifState", t.IfState)
	if t.Timeout != 0 {
		query.Set("timeout", t.Timeout.String())
	}
	if t.DryRun {
		query.Set("dryRun", "true")
	}
	return query
}

// change makes a mutating call whose response is an api.Change.
func (c *Client) change(ctx context.Context, method, path string, body any, t api.ChangeOptions) (api.Change, error) {
	return mutate[api.Change](ctx, c, call{method: method, path: path, body: body}, t)
}

// remove sends a DELETE request. It has no body, so the reason and the bypassed safety
// checks go in the query.
func (c *Client) remove(ctx context.Context, path string, query url.Values, t api.ChangeOptions) (api.Change, error) {
	reason := queryOf("bypass", strings.Join(t.Bypass, ","), "reason", t.Reason)
	maps.Copy(reason, query)
	return mutate[api.Change](ctx, c, call{method: http.MethodDelete, path: path, query: reason}, t)
}

// sendMutation sends a change to one server, and retries if the connection breaks. Once
// the request may have arrived, it must not go to another server, which would not know
// its idempotency key.
func (s *server) sendMutation(ctx context.Context, req call) (*http.Response, error) {
	resp, err := s.send(ctx, req)
	if isInconclusive(err) {
		return nil, &UnknownError{Server: s.name, Err: err}
	}
	if !isTransportError(err) || isUnsent(err) {
		return resp, err
	}
	for range mutationAttempts - 1 {
		if !backoff.Sleep(ctx.Done(), retryDelay) {
			return nil, &UnknownError{Server: s.name, Err: err}
		}
		resp, again := s.send(ctx, req)
		if !isTransportError(again) {
			return resp, again
		}
		err = again
	}
	return nil, &UnknownError{Server: s.name, Err: err}
}
