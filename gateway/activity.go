package gateway

import (
	"context"
	"io"
	"net"
	"net/http"
	"time"

	"meridian/gateway/disposition"
	"meridian/gateway/record"
	"meridian/gateway/tunnel"
)

// Activity says whether this gateway may serve a profile of which only one location is active. Its
// methods are called concurrently.
type Activity interface {
	// Facts returns the facts about the active location. With disposition.ActiveElsewhere, it also
	// returns the gateways that serve the profile, which must not be modified.
	Facts() (disposition.Facts, []Peer)
	// Wait returns true when the facts may have changed. It returns false if ctx ends, or if a request
	// that arrived at the time since has waited for long enough.
	Wait(ctx context.Context, since time.Time) bool
	// Enter admits a request, unless the gateway has stopped being active. leave must be called when
	// the request ends, and says whether it was cancelled, so that the backend may still work on it. Until
	// then, abort is called if it keeps the next location waiting.
	Enter(abort func()) (leave func(cancelled bool), ok bool)
	// Fence returns nil if open connections are aborted before another location can become active. Otherwise
	// its result must be called before a client's data is forwarded. That waits while this gateway may have been
	// replaced, and fails if it has.
	Fence() func() error
}

// HasActivity reports whether a host belongs to a profile of which only one location is active.
func (g *Gateway) HasActivity(host string) bool {
	return g.opts.ActivityOf != nil && g.opts.ActivityOf(host) != nil
}

// WithActivity returns the route of a request for a host, given which location is active.
func (g *Gateway) WithActivity(r Route, host string) Route {
	if g.opts.ActivityOf != nil {
		if r.Activity = g.opts.ActivityOf(host); r.Activity != nil {
			g.Refresh(&r)
		}
	}
	return r
}

// Refresh decides again with the present facts of r.Activity, which must not be nil. Gateways that
// do not respond to pings are left out, so that requests wait instead of being lost.
func (g *Gateway) Refresh(r *Route) {
	facts, peers := r.Activity.Facts()
	r.Decision, r.Nodes = r.Decision.WithActivity(facts), nil
	for _, i := range g.opts.Random.Perm(len(peers)) {
		if !g.peers.Ping(peers[i].Node).Unanswered() {
			r.Location, r.Nodes = peers[i].Location, append(r.Nodes, peers[i].Node)
		}
	}
}

// findActivity completes x.route. Health checks reach a standby's backends too.
func (x *exchange) findActivity() {
	if !x.probe {
		x.route = x.g.WithActivity(x.route, x.g.ActivityHost(x.r, x.arrival.Host))
	}
}

// followActive holds a request until a gateway may serve it. It returns false if that is this one.
// Otherwise x.failover holds the result.
func (x *exchange) followActive() bool {
	for ; x.route.Activity != nil; x.g.Refresh(&x.route) {
		switch r := &x.route; {
		case r.Action.MayServe():
			if x.enter() {
				return false
			}
		case r.Reason.FollowsActive() && x.relayTo(r.WithNodes(nil), r.Decision, record.Failover{Counted: x.record.Counted}):
			return true
		case r.Action != disposition.Hold && !r.Reason.FollowsActive():
			return x.fail(r.Refusal())
		default:
			if why := x.hold(); why != "" {
				return x.fail(why)
			}
		}
	}
	return false
}

// admission belongs to a request that Activity.Enter has admitted.
type admission struct {
	// ctx is for Options.Local, and ends when the request is aborted.
	ctx   context.Context //nolint:containedctx // an admission lives no longer than its request
	leave func()
	fence func() error // see Activity.Fence
}

// apply returns the request to pass to Options.Local.
func (a *admission) apply(r *http.Request) *http.Request {
	if r = r.WithContext(a.ctx); a.fence != nil && r.Body != nil && r.Body != http.NoBody {
		r.Body = fencedBody{r.Body, a.fence}
	}
	return r
}

type fencedBody struct {
	io.ReadCloser
	fence func() error
}

func (b fencedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if n == 0 {
		return n, err
	}
	if replaced := b.fence(); replaced != nil {
		return 0, replaced
	}
	return n, err
}

type fencedConn struct {
	net.Conn
	fence func() error
}

func (c fencedConn) Read(p []byte) (int, error) { return fencedBody{c.Conn, c.fence}.Read(p) }
func (c fencedConn) CloseWrite() error          { return tunnel.CloseWrite(c.Conn) }

// enter sets x.admission, unless the gateway has stopped being active.
func (x *exchange) enter() bool {
	ctx, cancel := context.WithCancel(x.r.Context())
	leave, admitted := x.route.Activity.Enter(func() {
		x.abortResponse()
		cancel() // the server does not notice a closed connection while a body is unread
	})
	if !admitted {
		cancel()
		return false
	}
	x.admission = &admission{ctx, func() { leave(ctx.Err() != nil); cancel() }, x.route.Activity.Fence()}
	x.g.NoteServed()
	return true
}

// hold waits for a change of the active location. It returns a reason if the request cannot wait.
func (x *exchange) hold() Reason {
	if !x.acquireRelay() {
		return ReasonOverload
	}
	defer x.releaseRelay()
	if !x.route.Activity.Wait(x.r.Context(), x.start) {
		return ReasonNoActive
	}
	return ""
}

func (x *exchange) fail(why Reason) bool {
	x.failover = &relayResult{err: refusedError(why)}
	return true
}

// refusedError is a Reason as an error. It implements record.Refusal.
type refusedError Reason

func (e refusedError) Error() string { return string(e) }

func (e refusedError) Refusal() (status int, reason string, wait time.Duration, body []byte, contentType string) {
	return Reason(e).Status(), string(e), Reason(e).retryAfter(), nil, ""
}
