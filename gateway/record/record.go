package record

import (
	"context"
	"net/http"
	"net/netip"
	"time"

	"meridian/gateway/fairshare"
)

// Record describes how a request was served. It belongs to the goroutine that runs the
// request's RoundTrip until that returns.
type Record struct {
	API         string         // name of the API; empty if none matched
	Operation   string         // name of the operation; empty if the API has none
	Backend     string         // name of the last backend tried; empty if none was
	Region      string         // of Backend
	Address     netip.AddrPort // address of the last attempt
	Attempts    int            // total over all backends
	Breaker     string         // why a circuit breaker rejected the request or tripped; empty if neither happened
	Reason      string         // Meridian-Reason of a response that the gateway generated; otherwise empty
	Cache       string         // result of the response cache; empty if the request did not reach it
	BackendTime time.Duration  // time until the response headers of the last attempt

	Subscription string // name of the subscription that the request's key belongs to
	KeyName      string // "primary" or "secondary" if the key was accepted
	KeyError     string // why the key check failed
	Product      string
	User         string // ID of the subscription's owner

	Relayer Relayer  // nil if the request cannot be relayed, or a backend may have received it
	Counted []string // Failover.Counted of the gateway that relayed the request

	Restriction Restriction // set by the gateway; nil if the request may use every backend
	Steering    Steering    // set by the gateway

	Client Client // set by the gateway
	Pinned bool   // the client's connection has pinned backend connections; set by the gateway for earlier requests, and by the code that pins one

	Direct    bool // the request tests this location through a direct name; set by the gateway
	Generated bool // a policy or the cache has produced the response, not a backend

	Service *fairshare.Service // set by the gateway
}

// Holder provides a Record.
type Holder interface{ Record() *Record }

// Record implements Holder for a request that no client is waiting for.
func (r *Record) Record() *Record { return r }

// AccessWatcher is implemented by a Holder that can end a stream whose client has lost access.
type AccessWatcher interface {
	// WatchAccess may be called once, during RoundTrip. If the request is a stream, allowed is
	// then called periodically from another goroutine.
	WatchAccess(allowed func() bool)
}

// key is the context key of a Holder.
type key struct{}

// With returns a context in which Of finds the Record of h.
func With(ctx context.Context, h Holder) context.Context { return &Context{ctx, h} }

// Context is the result of With. A Holder can contain one to save an allocation.
type Context struct {
	context.Context //nolint:containedctx // the parent
	Holder          Holder
}

// Value implements context.Context.
func (c *Context) Value(k any) any {
	if _, ok := k.(key); ok {
		return c.Holder
	}
	return c.Context.Value(k)
}

// Of returns the Record in a request's context. It never returns nil. If the context
// has no Holder, it returns a throwaway Record.
func Of(ctx context.Context) *Record {
	if h, ok := ctx.Value(key{}).(Holder); ok {
		return h.Record()
	}
	return new(Record)
}

// HolderOf returns the Holder that was passed to With, or nil if there is none.
func HolderOf(ctx context.Context) Holder {
	h, _ := ctx.Value(key{}).(Holder)
	return h
}

// Refusal is an error that determines the response to a request.
//
// The status must be between 400 and 599. The reason becomes the Meridian-Reason header
// and a metric label, so it must be a constant and never come from a client. A positive
// retryAfter becomes the Retry-After header, in whole seconds. If body is nil, the
// response has a short standard text.
type Refusal interface {
	error
	Refusal() (status int, reason string, retryAfter time.Duration, body []byte, contentType string)
}

// The Meridian-Reason values for methods that are refused with status 501.
const (
	ReasonConnect = "connect_refused" // the gateway is not a forward proxy
	ReasonTrace   = "trace_refused"   // the response would reveal headers that were added for the backend
)

// ReasonLargeBody is the reason for refusing a request whose body exceeds the limit of its API.
const ReasonLargeBody = "body_too_large"

// RefusesMethod returns the reason why requests with this method are not sent to
// backends, or "" if they are.
func RefusesMethod(method string) string {
	switch method {
	case http.MethodConnect:
		return ReasonConnect
	case http.MethodTrace:
		return ReasonTrace
	}
	return ""
}
