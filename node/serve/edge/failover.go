package edge

import (
	"net/http"
	"net/netip"
	"slices"
	"time"

	"meridian/configs"
	"meridian/gateway"
	"meridian/gateway/backend"
	"meridian/gateway/disposition"
	"meridian/gateway/record"
	"meridian/routing"
)

// requestAlternatives implements gateway.Options.Alternatives.
func (ed *Edge) requestAlternatives(
	r *http.Request, a gateway.Arrival, why disposition.Reason, canServe record.CanServe,
) []gateway.Peer {
	if canServe == nil {
		canServe = ed.apis.CanServe(r)
	}
	return ed.Alternatives(a.Host, a.Client.Addr(), why, canServe)
}

// streamUsable implements l4.Options.Usable.
func (ed *Edge) streamUsable(target string, client backend.Client) bool {
	t, known := ed.apis.Backends().Find(target)
	limits := ed.opts.Router.Restrict(ed.streamHost(client.Listener, client.ServerName), client.Addr.Addr(), "")
	return known && t.UsableFor(limits, time.Now())
}

// streamAlternatives implements l4.Options.Alternatives.
func (ed *Edge) streamAlternatives(listener, target string, client backend.Client, why disposition.Reason) (nodes []string) {
	t, known := ed.apis.Backends().Find(target)
	if !known {
		return nil
	}
	host, now := ed.streamHost(listener, client.ServerName), time.Now()
	limits := ed.opts.Router.Restrict(host, client.Addr.Addr(), "")
	canServe := func(location string, unusable map[string]bool) bool {
		listens := func(l configs.Listener) bool { return l.Name == listener && l.At(routing.LocationName(location)) }
		return t.UsableElsewhere(limits, unusable, now) && slices.ContainsFunc(ed.opts.Live().Service.Listeners, listens)
	}
	for _, p := range ed.Alternatives(host, client.Addr.Addr(), why, canServe) {
		nodes = append(nodes, p.Node)
	}
	return nodes
}

// Alternatives lists the gateways to try for a request, best first.
func (ed *Edge) Alternatives(
	host string, client netip.Addr, why disposition.Reason, canServe record.CanServe,
) []gateway.Peer {
	peers := ed.opts.Router.Alternatives(host, client, why, canServe)
	if why.FromHealth() {
		return ed.gateway.FirstResponsive(peers)
	}
	return peers
}

// silenceCheckInterval is the time between two calls of checkSilence.
const silenceCheckInterval = 500 * time.Millisecond

// checkSilence probes the backends that have stopped responding to requests, and frees the
// clients that are waiting for a dead peer. Requests to a silent backend keep waiting,
// because it may only be busy.
func (ed *Edge) checkSilence() {
	if ed.opts.Live() == nil {
		return
	}
	ed.gateway.PeerLinks().DisconnectDead(ed.opts.Router.PeerDown)
	ed.opts.APIs.ProbeSuspects()
}

// Stranded reports whether this gateway can neither serve nor relay any request, because it has no
// usable backend and has lost contact with all other gateways. Only DNS can help its clients then.
func (ed *Edge) Stranded() bool {
	l := ed.opts.Live()
	return l != nil && len(l.Service.Listeners) == 0 && ed.opts.Router.CutOff(l) && ed.apis.ServesNothing(time.Now())
}
