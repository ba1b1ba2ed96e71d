package pipeline

import (
	"net/http"
	"slices"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/policy"
	"meridian/gateway/policy/expr"
	"meridian/gateway/record"
)

// demand identifies the backends that a request needs. They can differ between locations,
// because policies can choose a backend by region.
type demand struct {
	g       *generation
	api     *api // nil if the request matches none
	op      *operation
	program *policy.Program
}

func (x *exchange) demand() demand {
	if x.api == nil {
		return demand{g: x.g}
	}
	return demand{x.g, x.api, x.op, x.program()}
}

// locatedDemand is the key of generation.candidates.
type locatedDemand struct {
	demand
	location string
}

// candidates are the backends and pools to which a location can send a request.
type candidates struct {
	targets  []*backend.Target
	computed bool // a policy can choose any other backend
	url      bool // a policy can choose a URL
}

func (d demand) at(location string) *candidates {
	if c, ok := d.g.candidates.Load(locatedDemand{d, location}); ok {
		return c.(*candidates)
	}
	to, standard := policy.Destinations{Default: true}, d.g.unclaimed
	if d.api != nil {
		s := expr.Static{API: d.api.about, Deployment: d.g.config.Deployment, Consumers: d.api.keys != nil}
		if d.op != nil {
			s.Operation = d.op.about
		}
		for _, site := range d.g.config.Others {
			if site.Deployment.GatewayID == location {
				s.Deployment = site.Deployment
			}
		}
		to, standard = d.program.Destinations(s), d.api.target
	}
	c := &candidates{computed: to.Any, url: to.URL}
	for _, name := range to.Backends {
		if t, ok := d.g.set.Find(name); ok {
			c.targets = append(c.targets, t)
		}
	}
	if to.Default && standard != nil {
		c.targets = append(c.targets, standard)
	}
	d.g.candidates.Store(locatedDemand{d, location}, c)
	return c
}

// mayWork reports whether a target is usable, or the request may need none of them.
func (c *candidates) mayWork(usable func(*backend.Target) bool) bool {
	return c.computed || c.url || len(c.targets) == 0 || slices.ContainsFunc(c.targets, usable)
}

// canServe returns the test for other gateways. chosen is the target that this gateway has
// chosen for the request, or nil.
func (d demand) canServe(r record.Restriction, chosen *backend.Target) record.CanServe {
	now := time.Now()
	return func(location string, unusable map[string]bool) bool {
		usable := func(t *backend.Target) bool { return t.UsableElsewhere(r, unusable, now) }
		c := d.at(location)
		if chosen != nil && (c.computed || slices.Contains(c.targets, chosen)) {
			return usable(chosen)
		}
		return c.mayWork(usable)
	}
}

// CanServe returns the test for whether another gateway has a usable backend for r. It runs
// no policies.
func (p *Pipeline) CanServe(r *http.Request) record.CanServe {
	x := exchange{p: p, g: p.live.Load(), in: r}
	if x.g == nil {
		return func(string, map[string]bool) bool { return true }
	}
	if x.g.find(&x.match, r) {
		x.authorize() // the product's policies can choose the backend
	}
	return x.demand().canServe(record.Of(r.Context()).Restriction, nil)
}

// plainFailover implements backend.Failover for a request without policies, which needs the
// same target in every location.
type plainFailover struct{ rec *record.Record }

// Describe implements backend.Repeatable.
func (f plainFailover) Describe(t *backend.Target) record.Failover {
	now := time.Now()
	return record.Failover{CanServe: func(_ string, unusable map[string]bool) bool {
		return t.UsableElsewhere(f.rec.Restriction, unusable, now)
	}}
}

// Relay implements backend.Failover.
func (f plainFailover) Relay(t *backend.Target, body []byte, optional bool) bool {
	offer := f.Describe(t)
	offer.Body, offer.Optional = body, optional
	return f.rec.Relayer != nil && f.rec.Relayer.Relay(offer)
}

// Describe implements backend.Repeatable for a request whose inbound policies have run.
func (h *host) Describe(t *backend.Target) record.Failover {
	return record.Failover{CanServe: h.x.demand().canServe(h.x.rec.Restriction, t), Counted: h.state.Counted()}
}

// Relay implements backend.Failover. A request that a backend has received is relayed only if a retry
// policy would otherwise not reach the other members.
func (h *host) Relay(t *backend.Target, body []byte, optional bool) bool {
	if h.relayer == nil { // as for a request in the background
		return false
	}
	relayer, offer := h.x.rec.Relayer, h.Describe(t)
	if relayer == nil && h.again && t.HasPrivate() {
		relayer, offer.CanServe, optional = h.relayer, offer.CanServe.Without(h.asked...), true
	}
	if received, buffered := h.state.Request.Received(); buffered {
		body = received
	}
	offer.Body, offer.Optional = body, optional
	return relayer != nil && relayer.Relay(offer)
}

// repeatable returns r if the request has an API that allows second attempts, and otherwise nil.
func (x *exchange) repeatable(r backend.Repeatable) backend.Repeatable {
	if x.api != nil && x.api.config.SecondAttempt {
		return r
	}
	return nil
}

// relayLargeBody relays a request before its policies run, if it will find no usable backend
// and its body could not be restored after a policy has replaced it.
func (x *exchange) relayLargeBody() bool {
	if n := x.in.ContentLength; n >= 0 && n <= expr.MaxReceived || x.rec.Relayer == nil {
		return false
	}
	d, now := x.demand(), time.Now()
	if d.at(x.g.config.Deployment.GatewayID).mayWork(func(t *backend.Target) bool { return t.UsableFor(x.rec.Restriction, now) }) {
		return false
	}
	return x.rec.Relayer.Relay(record.Failover{CanServe: d.canServe(x.rec.Restriction, nil)})
}

// ServesNothing reports whether every request needs a backend that is unusable.
func (p *Pipeline) ServesNothing(now time.Time) bool {
	g := p.live.Load()
	if g == nil || len(g.table.apis) == 0 && g.unclaimed == nil {
		return false
	}
	mayWork := func(d demand) bool { return d.at("").mayWork(func(t *backend.Target) bool { return t.Usable(now) }) }
	if g.unclaimed != nil && mayWork(demand{g: g}) {
		return false
	}
	return !slices.ContainsFunc(g.table.apis, func(a *api) bool {
		if a.keys != nil || len(a.operations) == 0 { // the policies of a product can choose any backend
			return a.keys != nil || mayWork(demand{g, a, nil, a.program})
		}
		return slices.ContainsFunc(a.operations, func(op *operation) bool { return mayWork(demand{g, a, op, op.program}) })
	})
}
