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
)

// orderTries is how often an order is sent to the same server if connections
// break.
const orderTries = 3

// orderPause is the time between two tries.
const orderPause = 300 * time.Millisecond

// order makes a mutating call. The reason and the bypassed rules are in the
// body or the query already.
func order[T any](ctx context.Context, c *Client, what call, t api.Terms) (T, error) {
	if what.query == nil {
		what.query = url.Values{}
	}
	maps.Copy(what.query, waiting(t))
	if what.header == nil {
		what.header = http.Header{}
	}
	what.header.Set("Idempotency-Key", cmp.Or(t.Key, rand.Text()))
	what.order = true
	what.wait += t.Timeout
	what.accept = func(status int) bool { return status == http.StatusAccepted }
	return ask[T](ctx, c, what)
}

// waiting returns the terms without the reason, as a query.
func waiting(t api.Terms) url.Values {
	query := given("wait", t.Wait)
	if t.Timeout != 0 {
		query.Set("timeout", t.Timeout.String())
	}
	if t.DryRun {
		query.Set("dryRun", "true")
	}
	return query
}

// change makes a mutating call that answers with a change.
func (c *Client) change(ctx context.Context, method, path string, body any, t api.Terms) (api.Change, error) {
	return order[api.Change](ctx, c, call{method: method, path: path, body: body}, t)
}

// remove makes a mutating call without a body: the reason and the bypassed rules
// are in the query.
func (c *Client) remove(ctx context.Context, path string, query url.Values, t api.Terms) (api.Change, error) {
	reason := given("bypass", strings.Join(t.Bypass, ","), "reason", t.Reason)
	maps.Copy(reason, query)
	return order[api.Change](ctx, c, call{method: http.MethodDelete, path: path, query: reason}, t)
}

// sendOrder sends an order to one server until it is answered. Once it may have
// arrived it is sent to no other server, which would not have its idempotency
// key.
func (s *server) sendOrder(ctx context.Context, what call) (*http.Response, error) {
	resp, err := s.send(ctx, what)
	if isUndecided(err) {
		return nil, &UnknownError{Server: s.name, Err: err}
	}
	if !isBroken(err) || isConnect(err) {
		return resp, err
	}
	for range orderTries - 1 {
		select {
		case <-ctx.Done():
			return nil, &UnknownError{Server: s.name, Err: err}
		case <-time.After(orderPause):
		}
		resp, again := s.send(ctx, what)
		if !isBroken(again) {
			return resp, again
		}
		err = again
	}
	return nil, &UnknownError{Server: s.name, Err: err}
}
