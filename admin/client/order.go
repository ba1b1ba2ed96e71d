package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
)

// orderTries is how often an order is sent to the same server if connections
// break.
const orderTries = 3

// orderPause is the time between two tries.
const orderPause = 300 * time.Millisecond

// UnknownError is returned if an order was sent and there was no conclusive
// answer: it may have been carried out, or not.
type UnknownError struct {
	Server string // where it was sent
	Err    error
}

// Error implements error.
func (e *UnknownError) Error() string {
	return fmt.Sprintf("the order was sent to %s and may have been carried out or not; look before you repeat it: %v", e.Server, e.Err)
}

// Unwrap returns what failed.
func (e *UnknownError) Unwrap() error { return e.Err }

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
	what.wait = t.Timeout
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

// isUndecided reports whether err is an answer that leaves open whether the
// order was carried out.
func isUndecided(err error) bool {
	switch KindOf(err) {
	case api.Internal, api.Timeout, api.Unknown:
		return true
	}
	return false
}

// isBroken reports whether err is anything but an answer.
func isBroken(err error) bool {
	var f *api.Fault
	return err != nil && !errors.As(err, &f)
}

// encode returns a call's body as JSON; nil where it has none.
func (what *call) encode() (io.Reader, error) {
	if what.body == nil {
		return nil, nil
	}
	data, err := json.Marshal(what.body)
	if err != nil {
		return nil, fmt.Errorf("writing the body of %s %s: %w", what.method, what.path, err)
	}
	return bytes.NewReader(data), nil
}

// ConnectError is returned if no server responded, and no order was sent.
type ConnectError struct {
	Servers []string // in the order they were tried
	Errs    []error  // one for each
}

// Error implements error.
func (e *ConnectError) Error() string {
	var b strings.Builder
	if slices.ContainsFunc(e.Errs, func(err error) bool { return !isConnect(err) || errors.Is(err, errNoResponse) }) {
		b.WriteString("no server responded")
	} else {
		b.WriteString("no server could be connected to")
	}
	for i, name := range e.Servers {
		fmt.Fprintf(&b, "%s %s (%v)", [...]string{":", ";"}[min(i, 1)], name, e.Errs[i])
	}
	return b.String()
}

// Unwrap returns what failed at each server.
func (e *ConnectError) Unwrap() []error { return e.Errs }

// maxFault is the most bytes of an error answer that are read.
const maxFault = 1 << 20

// readFault makes the error of an answer with a status of 400 or more, and of
// any other that is not from Meridian.
func readFault(server string, resp *http.Response) error {
	unknown := func(problem string) error {
		return &api.Fault{
			Type: "about:blank", Title: http.StatusText(resp.StatusCode), Status: resp.StatusCode, Code: api.Unknown,
			Detail: fmt.Sprintf("server %s answered %s, %s", server, resp.Status, problem),
		}
	}
	if got := resp.Header.Get("Content-Type"); !strings.HasPrefix(got, "application/problem+json") {
		return unknown(fmt.Sprintf("with content type %q: it does not seem to be a Meridian admin API", got))
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxFault))
	if err != nil {
		return fmt.Errorf("reading the error answer of %s: %w", server, err)
	}
	var f api.Fault
	if err := json.Unmarshal(body, &f); err != nil {
		return unknown("with a broken problem document")
	}
	f.Status = resp.StatusCode
	return &f
}

// KindOf returns the kind of an error answer anywhere in err's tree; "" when
// there is none.
func KindOf(err error) api.Kind {
	var f *api.Fault
	if errors.As(err, &f) {
		return f.Code
	}
	return ""
}
