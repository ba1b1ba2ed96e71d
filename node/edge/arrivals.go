package edge

import (
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/gateway"
	"meridian/gateway/l4"
	"meridian/intent"
	"meridian/node/current"
	"meridian/node/delivery"
	"meridian/node/journal"
	"meridian/node/members"
	"meridian/node/orders"
	"meridian/routing"
)

// OpenGateway binds the gateway with the settings of the node file.
func (ed *Edge) OpenGateway() (err error) {
	c := ed.Config.Gateway
	if c == nil {
		return nil
	}
	o := gateway.Options{
		Local: ed.APIs, Deep: ed.APIs.Healthy, Claims: ed.APIs.Claims, Router: ed, Peers: &relays{Edge: ed, transports: map[cluster.NodeID]*http.Transport{}},
		Streams: ed.streamsOf,
		Node:    ed.Config.Name, Location: string(ed.Config.Location),
		Limits: c.Limits, Trusted: c.TrustedProxies,
		Logger: ed.Component("gateway"), Registerer: ed.Registry, Issued: ed.Issued,
	}
	for _, l := range c.Listen {
		o.Listen = append(o.Listen, gateway.Listener{Address: l.Address, TLS: l.TLS != nil})
		if l.TLS != nil && l.TLS.Certificate != "" {
			o.Certificates = append(o.Certificates, gateway.Certificate{CertFile: l.TLS.Certificate, KeyFile: l.TLS.Key})
		}
	}
	if o.AccessLog, err = ed.openAccessLog(); ed.Forgo("gateway.accessLog", "no access log is written", err) != nil {
		return err
	}
	o.RetryCertificates, o.Bind = ed.HadPlan, ed.BindLater
	if ed.Relayed != nil {
		o.Relays, o.PeerOf = ed.Relayed, ed.peerOf
	}
	if ed.Gateway, err = gateway.New(o); err != nil {
		return fmt.Errorf("binding the gateway: %w", err)
	}
	ed.OnStop("gateway", ed.Gateway.Shutdown)
	return nil
}

// peerOf names the node at the other end of a relay connection.
func (ed *Edge) peerOf(c net.Conn) string {
	if p, proved := c.(interface{ Peer() cluster.NodeID }); proved {
		return ed.members.NameOf(p.Peer())
	}
	return ""
}

// public is the port where clients reach the gateway, and whether with TLS: a listener
// without any certificate yet serves nobody.
func (ed *Edge) public() (port int, withTLS bool) {
	_, err := ed.Gateway.GetCertificate(&tls.ClientHelloInfo{})
	at := ed.Config.Gateway.Public(err == nil)
	if a, ok := ed.Gateway.Addrs()[at].(*net.TCPAddr); ok {
		port = a.Port
	}
	return port, ed.Config.Gateway.Listen[at].TLS != nil
}

// DescribeGateway adds the address of this node's gateway to its registration.
func (ed *Edge) DescribeGateway(me *intent.Node) {
	g := ed.Config.Gateway
	if g == nil || ed.current.Load() == nil { // without a plan it can serve no requests
		return
	}
	for _, a := range g.Advertise {
		me.Gateways = append(me.Gateways, a.String())
	}
	me.GatewayPort, me.GatewayTLS = ed.public()
}

// GatewayAddrs returns the addresses the gateway is bound to.
func (ed *Edge) GatewayAddrs() []net.Addr {
	if ed.Gateway == nil {
		return nil
	}
	return ed.Gateway.Addrs()
}

// CertificateFiles lists the state of the gateway's certificate files.
func (ed *Edge) CertificateFiles() []gateway.CertificateState {
	if ed.Gateway == nil {
		return nil
	}
	return ed.Gateway.Certificates()
}

// relays implements gateway.Peers over the cluster's streams.
type relays struct {
	*Edge
	mu         sync.Mutex
	transports map[cluster.NodeID]*http.Transport
}

// RelayTransport returns the transport to a node, by name; nil if no node of
// that name is registered.
func (r *relays) RelayTransport(node string) http.RoundTripper {
	m, known := (*r.NodeIDs.Load())[node]
	if !known || r.members.Cluster.Load() == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.transports[m]
	if t == nil {
		t = gateway.NewTransport(func(ctx context.Context) (net.Conn, error) { return r.members.Cluster.Load().DialRelay(ctx, m) })
		r.transports[m] = t
	}
	return t
}

// Arrive decides where a request is served.
func (ed *Edge) Arrive(host string, client netip.Addr) gateway.Route {
	l := ed.current.Load()
	here := ed.Config.Location
	if l == nil {
		return gateway.Route{Refuse: true, Reason: gateway.ReasonUnavailable}
	}
	if l.DirectHost(host, here) {
		return ed.arriveDirect(here, client)
	}
	if !l.Off(here) && !ed.members.Departing.Load() && !ed.Unassigned(l.Generation) {
		return gateway.Route{Location: here, Here: true}
	}
	return ed.elsewhere(l, host, client, here)
}

// arriveDirect serves clients that may test a disabled location.
func (ed *Edge) arriveDirect(here routing.LocationName, client netip.Addr) gateway.Route {
	for _, p := range ed.Config.Gateway.Direct {
		if p.Contains(client) {
			return gateway.Route{Location: here, Here: true, Direct: true}
		}
	}
	return gateway.Route{Refuse: true, Reason: gateway.ReasonDirectDenied, Direct: true}
}

// elsewhere routes a request that arrived at a disabled location, as DNS would
// answer the client now.
func (ed *Edge) elsewhere(l *current.Live, host string, client netip.Addr, here routing.LocationName) gateway.Route {
	profile, ok := l.ProfileOf(host)
	if !ok {
		return gateway.Route{Location: here, Here: true} // the service answers no locations
	}
	bits := uint8(client.BitLen())
	var d routing.Decision
	l.Snapshot.Decide(&routing.Query{
		Profile: profile, Family: routing.IPv4, Client: routing.Client{Addr: client, Bits: bits}, Draw: rand.Uint64(),
	}, &d)
	out := gateway.Route{Late: true, OffSince: ed.OffSince(l, here), TTL: time.Duration(d.TTL) * time.Second}
	if d.Set == routing.NoSet {
		out.Refuse, out.Reason = true, gateway.ReasonNoMatch
		if d.Reason != routing.ReasonNoMatch {
			out.Reason = gateway.ReasonUnavailable
		}
		return out
	}
	out.Location = here
	if set := l.Snapshot.Set(d.Set); set.Location != routing.NoLocation {
		out.Location = l.Service.Plan.Locations[set.Location].Name
	}
	nodes := ed.gatewaysAt(l, out.Location)
	switch {
	case out.Location == here && (!ed.members.Departing.Load() || len(nodes) == 0): // no other location is up
		out.Here, out.Late = true, false
	case l.LossDrill(here):
		out.Refuse, out.Reason = true, gateway.ReasonDrillLoss
	default:
		out.Nodes = nodes
	}
	return out
}

// gatewaysAt lists the nodes whose gateways can serve a request for a location,
// with those that are down last.
func (ed *Edge) gatewaysAt(l *current.Live, location routing.LocationName) []string {
	id, known := l.Structure.LocationID(location)
	if !known {
		return nil
	}
	var up, down []string
	for _, g := range l.Snapshot.LocationState(id).Gateways {
		switch {
		case g.Node == ed.Config.Name || slices.Contains(up, g.Node) || slices.Contains(down, g.Node):
		case g.Health == routing.Down:
			down = append(down, g.Node)
		default:
			up = append(up, g.Node)
		}
	}
	return append(up, down...)
}

// OffSince returns when a location was disabled, by our clock.
func (ed *Edge) OffSince(l *current.Live, name routing.LocationName) time.Time {
	e, ordered := l.Outcome.Effective[intent.Target{Object: intent.LocationObject(string(name)), Property: intent.DisableGateway}]
	if ordered {
		if h := journal.Counting(&e); h != nil {
			return l.Folded.Add(-h.Age)
		}
	}
	return l.Applied
}

// FollowLocation updates the gateway after its location was disabled or
// enabled.
func (ed *Edge) FollowLocation(l *current.Live) {
	if ed.Gateway == nil {
		return
	}
	here := ed.Config.Location
	s := gateway.State{Off: l.Off(here) || ed.Unassigned(l.Generation)}
	if s.Off {
		s.Since, s.TTL = ed.OffSince(l, here), l.Index.LargestTTL
	}
	ed.Gateway.Apply(s)
	ed.Proxy.Follow(l4.State{Off: s.Off, Since: s.Since})
}

// Relayable refuses to disable a location if no relay of another location
// responds: the requests of late clients could not be served.
func (ed *Edge) Relayable(ctx context.Context, l *current.Live, off routing.LocationName) error {
	if ed.members.Cluster.Load() == nil {
		return nil
	}
	relays := slices.DeleteFunc(ed.members.Others(), func(r members.Registration) bool {
		return r.Place == off || !r.Has(intent.RoleGateway) || l.Off(r.Place)
	})
	if len(relays) == 0 || ed.hasGatewayOutside(off) {
		return nil
	}
	errs := ed.dialRelays(ctx, relays)
	if len(errs) < len(relays) {
		return nil
	}
	return api.Errorf(api.Conflict, "no relay of another location answers: late clients of %s would be refused (%s); say --bypass %s with a reason to disable it all the same",
		off, strings.Join(errs, "; "), orders.RuleRelay)
}

// dialRelays connects to relays and returns the errors so far as soon as one
// responds, else the errors of all.
func (ed *Edge) dialRelays(ctx context.Context, relays []members.Registration) (errs []string) {
	ctx, cancel := context.WithTimeout(ctx, delivery.NodeTime)
	defer cancel()
	outcomes := make(chan error, len(relays))
	for _, r := range relays {
		ed.Spawn(func() {
			c, err := ed.members.Cluster.Load().DialRelay(ctx, r.ID)
			if err == nil {
				_ = c.Close() // it has responded
			} else {
				err = fmt.Errorf("%s: %w", r.Name, err)
			}
			outcomes <- err
		})
	}
	for range relays {
		err := <-outcomes
		if err == nil {
			return errs
		}
		errs = append(errs, err.Error())
	}
	return errs
}

// hasGatewayOutside reports whether this node's own gateway can serve the
// requests of a disabled location.
func (ed *Edge) hasGatewayOutside(off routing.LocationName) bool {
	return ed.Gateway != nil && ed.Config.Location != off
}

// Unassigned reports whether a plan has locations, but not that of this node.
func (ed *Edge) Unassigned(g *current.Generation) bool {
	return ed.Clustered() && g.LeavesOut(ed.Config.Location)
}
