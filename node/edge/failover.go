package edge

import (
	"net/http"
	"net/netip"
	"slices"
	"time"

	"meridian/configs"
	"meridian/gateway"
	"meridian/gateway/backend"
	"meridian/gateway/record"
	"meridian/routing"
)

// requestAlternatives implements gateway.Options.Alternatives.
func (ed *Edge) requestAlternatives(r *http.Request, a gateway.Arrival, why gateway.RelayReason, canServe record.CanServe) []gateway.Peer {
	if canServe == nil {
		canServe = ed.apis.CanServe(r)
	}
	return ed.Alternatives(a.Host, a.Client.Addr(), why, canServe)
}

// streamAlternatives implements l4.Options.Alternatives.
func (ed *Edge) streamAlternatives(listener, target string, client backend.Client, cause string, failed bool) (nodes []string, reason string) {
	why, now := gateway.RelayReason(cause), time.Now()
	t, known := ed.apis.Backends().Find(target)
	host := ed.streamHost(listener, client.ServerName)
	limits := ed.opts.Router.Restrict(host, client.Addr.Addr(), "")
	switch {
	case !known, why == "" && !failed && t.UsableFor(limits, now):
		return nil, cause
	case why == "":
		why = gateway.RelayNoBackend
	}
	canServe := func(location string, unusable map[string]bool) bool {
		return t.UsableElsewhere(limits, unusable, now) && slices.ContainsFunc(ed.opts.Live().Service.Listeners, func(l configs.Listener) bool {
			return l.Name == listener && l.At(routing.LocationName(location))
		})
	}
	for _, p := range ed.Alternatives(host, client.Addr.Addr(), why, canServe) {
		nodes = append(nodes, p.Node)
	}
	return nodes, string(why)
}

// Alternatives lists the gateways to try for a request, best first.
func (ed *Edge) Alternatives(host string, client netip.Addr, why gateway.RelayReason, canServe record.CanServe) []gateway.Peer {
	peers := ed.opts.Router.Alternatives(host, client, why, canServe)
	if why == gateway.RelayGatewayDown { // the cause may be a partition, and this gateway can probably serve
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
	if ed.opts.Live() == nil || ed.gateway == nil {
		return
	}
	ed.gateway.DisconnectDeadPeers(ed.opts.Router.PeerDown)
	ed.opts.APIs.ProbeSuspects()
}
