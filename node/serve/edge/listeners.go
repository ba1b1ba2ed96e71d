package edge

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/configs/yamldoc"
	"meridian/gateway"
	"meridian/gateway/accesslog"
	"meridian/gateway/backend"
	"meridian/gateway/disposition"
	"meridian/gateway/l4"
	"meridian/gateway/sampling"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
)

// openListeners creates the proxy that serves the TCP and UDP listeners of the plan.
func (ed *Edge) openListeners(samples sampling.Sink) (err error) {
	c := ed.opts.Config
	ed.proxy, err = l4.New(l4.Options{
		Dial: ed.dialBackend, Route: ed.arriveStream, RouteRelayed: ed.arriveRelayedStream,
		Alternatives: ed.streamAlternatives, Usable: ed.streamUsable,
		Relay: ed.relayStream, Certificates: ed.gateway.Certificates().Get, Shares: ed.gateway.Shares(),
		Trusted: c.TrustedProxies, Senders: ed.gateway.ProxySenders(),
		Done: ed.logStream, Samples: samples, Limits: l4.Limits{Connections: ed.limits().Connections},
		Logger: ed.opts.Logger.With("component", "listeners"), Registerer: ed.opts.Registerer,
	})
	if err != nil {
		return fmt.Errorf("creating the TCP and UDP proxy: %w", err)
	}
	ed.opts.Group.OnStop("listeners", func(ctx context.Context) error {
		ed.CloseListeners(ctx)
		return nil
	})
	return nil
}

// listenerCloseTimeout is how long open connections may continue after the node has
// stopped accepting new ones.
const listenerCloseTimeout = 2 * time.Second

// CloseListeners shuts down the TCP and UDP listeners. Clients that are still connected
// after listenerCloseTimeout are disconnected, because the proxy does not know their
// protocol and so cannot ask them to leave.
func (ed *Edge) CloseListeners(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, listenerCloseTimeout)
	defer cancel()
	if err := ed.proxy.Shutdown(ctx); err != nil {
		ed.opts.Logger.Info("listeners closed with open connections", "error", err)
	}
}

// FollowListeners binds the listeners of a plan on the gateway's addresses. An address
// that cannot be bound is logged, reported as a problem and retried.
func (ed *Edge) FollowListeners(s *configs.Service) {
	if ed.proxy == nil || ed.service == s {
		return
	}
	ed.service = s
	hosts := hostsOf(ed.opts.Config.Listen)
	var out []l4.Listener
	for i := range s.Listeners {
		l := &s.Listeners[i]
		if !l.At(ed.opts.Location) {
			continue
		}
		next := l4.Listener{
			Name: l.Name, Protocol: l4.Protocol(l.Protocol), TLS: l4.TLSMode(l.TLS), ALPN: l.ALPN, Target: l.Backend,
			AcceptProxy: l.AcceptProxy, Idle: l.Idle, Drain: l.Drain,
		}
		for _, host := range hosts {
			next.Addresses = append(next.Addresses, netip.AddrPortFrom(host, l.Port))
		}
		for _, r := range l.Routes {
			next.Routes = append(next.Routes, l4.Route{ServerNames: r.ServerNames, Target: r.Backend, ALPN: r.ALPN})
		}
		out = append(out, next)
	}
	ed.proxy.Apply(out)
}

// CheckListeners warns about listeners that cannot work on the node that a node file
// describes.
func CheckListeners(path string, s *configs.Service, c *nodefile.Node) (out yamldoc.Problems) {
	if c == nil {
		return nil
	}
	for i := range s.Listeners {
		l := &s.Listeners[i]
		warn := func(key, message string) {
			out = append(out, yamldoc.Problem{File: path, Line: 1, Column: 1, Path: fmt.Sprintf("listeners[%d].%s", i, key), Warning: true, Message: message})
		}
		port := strconv.Itoa(int(l.Port))
		switch {
		case !l.At(c.Location):
		case !c.Roles.Gateway:
			if c.Cluster == nil {
				warn("port", "no node serves this listener, because this node has no gateway; set gateway.listen in the node file")
			}
		case l.Protocol == string(l4.TCP) && slices.ContainsFunc(c.Gateway.Listen, func(g nodefile.GatewayListener) bool { return strings.HasSuffix(g.Address, ":"+port) }):
			warn("port", port+" is already used by gateway.listen in the node file; choose another port")
		case l.TLS == string(l4.TLSTerminate) && s.Certificates == nil && !slices.ContainsFunc(c.Gateway.Listen, func(g nodefile.GatewayListener) bool { return g.TLS != nil && g.TLS.Certificate != "" }):
			warn("tls", "clients will be refused, because there is no TLS certificate; add a certificates section to the service document, or set a certificate and key under gateway.listen in the node file")
		}
	}
	return out
}

// hostsOf returns the IP addresses on which the gateway listens. If one of them is a
// wildcard address, only the wildcard is returned.
func hostsOf(listen []nodefile.GatewayListener) []netip.Addr {
	var out []netip.Addr
	for _, l := range listen {
		host, _, _ := net.SplitHostPort(l.Address)
		a, err := netip.ParseAddr(host)
		if err != nil || a.IsUnspecified() {
			return []netip.Addr{netip.IPv4Unspecified()} // package net also accepts IPv6 connections on this address
		}
		if !slices.Contains(out, a) {
			out = append(out, a)
		}
	}
	return out
}

// dialBackend connects a client of a listener to a backend or pool.
func (ed *Edge) dialBackend(ctx context.Context, target string, client backend.Client) (*backend.Conn, error) {
	t, known := ed.apis.Backends().Find(target)
	if !known {
		return nil, fmt.Errorf("backend %q is not in the plan", target)
	}
	host := ed.streamHost(client.Listener, client.ServerName)
	client.Restriction = ed.opts.Router.Restrict(host, client.Addr.Addr(), client.Via)
	activity := ed.gateway.WithActivity(gateway.Route{}, host).Activity
	if activity == nil {
		c, err := t.Dial(ctx, client)
		if err == nil { // if its profile gets singleActive, it must be admitted like a new one
			c.Unwanted = func() bool { return ed.gateway.HasActivity(host) }
		}
		return c, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var opened atomic.Pointer[backend.Conn]
	leave, admitted := activity.Enter(func() {
		if cancel(); opened.Load() != nil {
			opened.Load().Expel()
		}
	})
	if !admitted {
		return nil, l4.ErrInactive
	}
	c, err := t.Dial(ctx, client)
	if err != nil {
		leave(false)
		return nil, err
	}
	c.OnClose, c.Fence = func() { leave(false) }, activity.Fence()
	if opened.Store(c); ctx.Err() != nil {
		c.Expel()
	}
	return c, nil
}

// streamHost returns the host by which a connection is routed. That is the name of the listener's
// profile if it has one, unless the client asks for a direct name.
func (ed *Edge) streamHost(listener, serverName string) string {
	if l := ed.opts.Live(); l != nil {
		if host := l.Service.ListenerHosts[listener]; host != "" && !l.IsDirect(serverName) {
			return host
		}
	}
	return serverName
}

// admitConnections starts serving the clients of TCP and UDP listeners. The listeners
// are bound as soon as the stored plan is applied, but that plan may be outdated, so
// clients wait until this call. It must be called only once.
func (ed *Edge) admitConnections() { close(ed.admitting) }

// arriveStream decides where a connection is served. It is routed like a request for
// the result of streamHost.
func (ed *Edge) arriveStream(listener, serverName string, client netip.Addr) l4.Decision {
	select {
	case <-ed.admitting:
	case <-ed.opts.Group.Context().Done(): // Start has failed, or the node is stopping
	}
	ed.gateway.NoteClient()
	host := ed.streamHost(listener, serverName)
	r := ed.opts.Router.Arrive(host, client)
	isSender := func(n members.Registration) bool { return n.ContactAddress() == client }
	if r.Outside() && slices.ContainsFunc(ed.opts.Peers.Registered(), isSender) { // a health check tests this location
		r = ed.opts.Router.Arrive(host, netip.IPv4Unspecified())
	}
	r = ed.gateway.WithActivity(r, host)
	if r.Reason.Late() {
		ed.gateway.ArrivedLate(r, client)
	}
	if r.Action.MayServe() {
		ed.gateway.NoteServed()
	}
	return ed.streamDecision(r, time.Now())
}

// arriveRelayedStream decides where a relayed connection is served. That is here, unless this location
// has stopped being the single active one.
func (ed *Edge) arriveRelayedStream(listener, serverName string) l4.Decision {
	r := gateway.Route{Decision: disposition.Decide(disposition.Relayed, nil)}
	return ed.streamDecision(ed.gateway.WithActivity(r, ed.streamHost(listener, serverName)), time.Now())
}

// streamDecision converts the route of a connection that has arrived at the given time.
func (ed *Edge) streamDecision(r gateway.Route, arrived time.Time) l4.Decision {
	d := l4.Decision{Decision: r.Decision}
	if !r.Action.MayServe() {
		d.Nodes, d.Refusal = r.Nodes, l4.Reason(r.Refusal())
	}
	if r.Activity != nil {
		d.Again = func() (l4.Decision, bool) {
			next, changed := r, r.Activity.Wait(ed.opts.Group.Context(), arrived)
			if ed.gateway.Refresh(&next); next.Action.MayServe() {
				ed.gateway.NoteServed()
			}
			return ed.streamDecision(next, arrived), changed
		}
	}
	return d
}

// relayStream relays a connection to a node in another location.
func (ed *Edge) relayStream(ctx context.Context, node, listener string, client backend.Client, serverName string) (net.Conn, error) {
	id, ok := ed.opts.Router.NodeID(node)
	if !ok {
		return nil, errors.New("the node is not registered, or this node has not joined the cluster")
	}
	via := string(ed.opts.Location)
	if ed.opts.Router.Outside(ed.opts.Live(), ed.streamHost(listener, serverName), client.Addr.Addr()) {
		via = "" // this location must not determine the boundary
	}
	return ed.gateway.RelayStream(ctx, node, func(ctx context.Context) (net.Conn, error) { return ed.opts.Peers.DialRelay(ctx, id) }, gateway.Stream{
		Listener: listener, Client: client.Addr, Local: client.Local, ServerName: serverName, ALPN: client.ALPN, Postgres: client.Postgres,
		Via: via,
	})
}

// relayedStreamHandler returns the handler for a connection that another location
// relays to this node, or nil if this node does not have the listener.
func (ed *Edge) relayedStreamHandler(s gateway.Stream) func(net.Conn) {
	l := ed.opts.Live()
	if l == nil || !slices.ContainsFunc(l.Service.Listeners, func(c configs.Listener) bool {
		return c.Name == s.Listener && c.Protocol == string(l4.TCP) && c.At(ed.opts.Location)
	}) {
		return nil
	}
	return func(c net.Conn) {
		ed.proxy.Relayed(c, s.Listener, backend.Client{Addr: s.Client, Local: s.Local, ALPN: s.ALPN, Postgres: s.Postgres, Via: s.Via}, s.ServerName)
	}
}

// logStream writes a connection that has ended to the access log.
func (ed *Edge) logStream(c l4.Connection) {
	relayedTo := ""
	if c.Node != "" {
		if r, err := ed.opts.Peers.Find(c.Node); err == nil {
			relayedTo = r.Location
		}
	}
	ed.gateway.AccessLog().Add(time.Now(), c.Outcome == l4.OutcomeRefused, func(w *accesslog.Line) {
		c.LogFields(w, string(ed.opts.Location), relayedTo)
	})
}

// unboundListeners reports the listeners of the plan that this gateway could not bind.
func (ed *Edge) unboundListeners() (out []api.Problem) {
	for _, l := range ed.ListenerCounts() {
		for _, a := range l.Addresses {
			if a.Err != nil {
				out = append(out, api.NewProblem(catalogue.ListenerNotBound, "listener/"+l.Name,
					"cannot bind %s %s for listener %s: %v; binding is retried automatically", l.Protocol, a.Address, l.Name, a.Err).From(api.Instant(a.Since)))
			}
		}
	}
	return out
}

// ListenerCounts returns the counters of this node's TCP and UDP listeners.
func (ed *Edge) ListenerCounts() []l4.ListenerStatus {
	if ed.proxy == nil {
		return nil
	}
	return ed.proxy.Status()
}
