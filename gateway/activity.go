package gateway

import (
	"context"
	"time"

	"meridian/gateway/disposition"
	"meridian/gateway/record"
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
		x.route = x.g.WithActivity(x.route, x.arrival.Host)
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
}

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
	x.admission = &admission{ctx, func() { leave(ctx.Err() != nil); cancel() }}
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
