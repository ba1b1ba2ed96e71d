package edge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/gateway"
	"meridian/gateway/backend"
	"meridian/gateway/l4"
	"meridian/gateway/sampling"
)

// callListeners requests the state of a gateway's listeners.
const callListeners = "listeners"

// OpenListeners makes what serves the TCP and UDP listeners of the plan.
func (ed *Edge) OpenListeners(samples sampling.Sink) (err error) {
	c := ed.Config.Gateway
	if c == nil {
		return nil
	}
	ed.Proxy, err = l4.New(l4.Options{
		Dial: ed.dialBackend, Route: ed.arriveStream, Relay: ed.relayStream, Certificates: ed.Gateway.GetCertificate,
		Trusted: c.TrustedProxies, Done: ed.logStream, Samples: samples, Limits: l4.Limits{Connections: c.Limits.Connections},
		Logger: ed.Component("listeners"), Registerer: ed.Registry,
	})
	if err != nil {
		return fmt.Errorf("making the listeners of the plan: %w", err)
	}
	ed.OnStop("listeners", func(ctx context.Context) error {
		ed.CloseListeners(ctx)
		return nil
	})
	return nil
}

// farewell is how long connections of listeners have to end after the node has
// taken its last one.
const farewell = 2 * time.Second

// CloseListeners ends what listeners do. Clients that are still connected are cut
// off: nothing in an unknown protocol could ask them to leave.
func (ed *Edge) CloseListeners(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, farewell)
	defer cancel()
	if err := ed.Proxy.Shutdown(ctx); err != nil {
		ed.Log.Info("listeners closed with open connections", "error", err)
	}
}

// followListeners binds the listeners of a plan, at the addresses of the gateway.
// What cannot be bound is logged, reported by UnboundListeners, and tried again.
func (ed *Edge) followListeners(s *configs.Service) {
	hosts := hostsOf(ed.Config.Gateway.Listen)
	var out []l4.Listener
	for i := range s.Listeners {
		l := &s.Listeners[i]
		if !l.At(ed.Config.Location) {
			continue
		}
		next := l4.Listener{
			Name: l.Name, Protocol: l4.Protocol(l.Protocol), TLS: l4.TLSMode(l.TLS), Target: l.Backend,
			AcceptProxy: l.AcceptProxy, Idle: l.Idle, Drain: l.Drain,
		}
		for _, host := range hosts {
			next.Addresses = append(next.Addresses, netip.AddrPortFrom(host, l.Port))
		}
		for _, r := range l.Routes {
			next.Routes = append(next.Routes, l4.Route{ServerNames: r.ServerNames, Target: r.Backend})
		}
		out = append(out, next)
	}
	ed.Proxy.Apply(out)
}

// Unserved warns of listeners that cannot work at the node of a node file.
func Unserved(path string, s *configs.Service, c *configs.Node) (out configs.Problems) {
	if c == nil {
		return nil
	}
	for i := range s.Listeners {
		l := &s.Listeners[i]
		warn := func(key, message string) {
			out = append(out, configs.Problem{File: path, Line: 1, Column: 1, Path: fmt.Sprintf("listeners[%d].%s", i, key), Warning: true, Message: message})
		}
		port := strconv.Itoa(int(l.Port))
		switch {
		case !l.At(c.Location):
		case !c.Roles.Gateway:
			if c.Cluster == nil {
				warn("port", "no node serves it: this one has no gateway; give gateway.listen in the node file")
			}
		case l.Protocol == string(l4.TCP) && slices.ContainsFunc(c.Gateway.Listen, func(g configs.GatewayListener) bool { return strings.HasSuffix(g.Address, ":"+port) }):
			warn("port", port+" is a port of gateway.listen in the node file: want another one")
		case l.TLS == string(l4.TLSTerminate) && s.Certificates == nil && !slices.ContainsFunc(c.Gateway.Listen, func(g configs.GatewayListener) bool { return g.TLS != nil && g.TLS.Certificate != "" }):
			warn("tls", "clients are refused, as there is no certificate: set certificates here, or certificate and key of a gateway.listen in the node file")
		}
	}
	return out
}

// hostsOf lists the addresses that the gateway listens at, without ports. If one
// of them stands for all addresses, it is the only one.
func hostsOf(listen []configs.GatewayListener) []netip.Addr {
	var out []netip.Addr
	for _, l := range listen {
		host, _, _ := net.SplitHostPort(l.Address)
		a, err := netip.ParseAddr(host)
		if err != nil || a.IsUnspecified() {
			return []netip.Addr{netip.IPv4Unspecified()} // package net accepts IPv6 there too
		}
		if !slices.Contains(out, a) {
			out = append(out, a)
		}
	}
	return out
}

// dialBackend connects a client of a listener to a backend or pool.
func (ed *Edge) dialBackend(ctx context.Context, target string, client backend.Client) (*backend.Conn, error) {
	t, known := ed.APIs.Backends().Find(target)
	if !known {
		return nil, fmt.Errorf("connecting to %q: no such backend in the plan", target)
	}
	return t.Dial(ctx, client)
}

// AdmitConnections starts to serve the clients of TCP and UDP listeners. These are
// bound with the first plan, which may be outdated, so their clients wait until then.
// It must be called only once.
func (ed *Edge) AdmitConnections() { close(ed.admitting) }

// arriveStream decides where a connection is served: as a request for its server
// name would be, or for the service if it has none.
func (ed *Edge) arriveStream(serverName string, client netip.Addr) l4.Decision {
	select {
	case <-ed.admitting:
	case <-ed.Running().Done(): // Start has failed, or the node is stopping
	}
	r := ed.Arrive(serverName, client)
	if r.Late {
		ed.Gateway.ArrivedLate(r, client)
	}
	if r.Here {
		ed.Gateway.NoteServed()
	}
	if r.Here || r.Refuse {
		return l4.Decision{Here: r.Here, Reason: l4.Reason(r.Reason)}
	}
	return l4.Decision{Nodes: r.Nodes, Reason: l4.ReasonRelay}
}

// relayStream carries a connection to a node of another location.
func (ed *Edge) relayStream(ctx context.Context, node, listener string, client backend.Client, serverName string) (net.Conn, error) {
	id, known := (*ed.NodeIDs.Load())[node]
	cluster := ed.members.Cluster.Load()
	if !known || cluster == nil {
		return nil, errors.New("not known")
	}
	return ed.Gateway.RelayStream(ctx, node, func(ctx context.Context) (net.Conn, error) { return cluster.DialRelay(ctx, id) }, gateway.Stream{
		Listener: listener, Client: client.Addr, Local: client.Local, ServerName: serverName, Postgres: client.Postgres,
	})
}

// streamsOf returns what serves connections that other locations relay to a
// listener here; nil if there is none.
func (ed *Edge) streamsOf(s gateway.Stream) func(net.Conn) {
	l := ed.current.Load()
	if l == nil || !slices.ContainsFunc(l.Service.Listeners, func(c configs.Listener) bool {
		return c.Name == s.Listener && c.Protocol == string(l4.TCP) && c.At(ed.Config.Location)
	}) {
		return nil
	}
	return func(c net.Conn) {
		ed.Proxy.Relayed(c, s.Listener, backend.Client{Addr: s.Client, Local: s.Local, Postgres: s.Postgres}, s.ServerName)
	}
}

// logStream writes a connection that has ended to the access log.
func (ed *Edge) logStream(c l4.Connection) {
	out := gateway.Connection{
		Listener: c.Listener, Protocol: string(c.Protocol), Client: c.Client, ServerName: c.ServerName,
		Outcome: gateway.Outcome(c.Outcome), Reason: string(c.Reason), Backend: c.Backend, Address: c.Address,
		Duration: c.Duration, Received: c.Received, Sent: c.Sent,
	}
	if c.Node != "" {
		if r, err := ed.members.Find(c.Node); err == nil {
			out.RelayedTo = r.Location
		}
	}
	ed.Gateway.LogConnection(&out)
}

// UnboundListeners reports listeners of the plan that this gateway could not bind.
func (ed *Edge) UnboundListeners() (out []api.Problem) {
	if ed.Proxy == nil {
		return nil
	}
	for _, l := range ed.Proxy.Status() {
		for _, a := range l.Addresses {
			if a.Err != nil {
				out = append(out, api.Problem{
					Severity: "critical", Code: "listener_not_bound", Subject: "listener/" + l.Name, Since: api.Instant(a.Since),
					Text: fmt.Sprintf("%s %s of listener %s is not served: %v", l.Protocol, a.Address, l.Name, a.Err),
				})
			}
		}
	}
	return out
}

// Listeners lists the listeners of the plan.
func (ed *Edge) Listeners(ctx context.Context) ([]api.Listener, error) {
	l, err := ed.current.Serving()
	if err != nil || len(l.Service.Listeners) == 0 {
		return nil, err
	}
	seen := ed.listeners.all(ctx)
	var out []api.Listener
	for i := range l.Service.Listeners {
		out = append(out, showListener(&l.Service.Listeners[i], seen))
	}
	return out, nil
}

// Listener shows one.
func (ed *Edge) Listener(ctx context.Context, name string) (api.Listener, error) {
	l, err := ed.current.Serving()
	if err != nil {
		return api.Listener{}, err
	}
	at := slices.IndexFunc(l.Service.Listeners, func(l configs.Listener) bool { return strings.EqualFold(l.Name, name) })
	if at < 0 {
		return api.Listener{}, api.Errorf(api.NotFound, "listener %q: no such listener in the plan", name)
	}
	return showListener(&l.Service.Listeners[at], ed.listeners.all(ctx)), nil
}

func showListener(l *configs.Listener, seen []map[string]api.ListenerState) api.Listener {
	out := api.Listener{
		Name: l.Name, Protocol: l.Protocol, Port: int(l.Port), TLS: l.TLS, Backend: l.Backend,
		IdleSeconds: l.Idle.Seconds(), DrainSeconds: l.Drain.Seconds(),
	}
	for _, r := range l.Routes {
		out.Routes = append(out.Routes, api.ListenerRoute{ServerNames: r.ServerNames, Backend: r.Backend})
	}
	for _, s := range seen {
		if state, known := s[l.Name]; known {
			out.Nodes = append(out.Nodes, state)
		}
	}
	slices.SortFunc(out.Nodes, func(a, b api.ListenerState) int {
		return cmp.Or(strings.Compare(a.Location, b.Location), strings.Compare(a.Node, b.Node))
	})
	return out
}

// listenersHere is the present state of the listeners at this gateway.
func (ed *Edge) listenersHere(now time.Time) map[string]api.ListenerState {
	if ed.Proxy == nil {
		return nil
	}
	out := map[string]api.ListenerState{}
	for _, l := range ed.Proxy.Status() {
		state := api.ListenerState{
			Node: ed.Config.Name, Location: string(ed.Config.Location), At: now.UTC(),
			Open: l.Open, Outcomes: map[string]uint64{}, Reasons: map[string]uint64{}, Received: l.Received, Sent: l.Sent,
		}
		for outcome, n := range l.Outcomes {
			state.Outcomes[string(outcome)] = n
		}
		for reason, n := range l.Reasons {
			state.Reasons[string(reason)] = n
		}
		for _, a := range l.Addresses {
			address := api.ListenerAddress{Address: a.Address.String(), Bound: a.Err == nil, Since: api.Instant(a.Since)}
			if a.Err != nil {
				address.Problem = a.Err.Error()
			}
			state.Addresses = append(state.Addresses, address)
		}
		out[l.Name] = state
	}
	return out
}
