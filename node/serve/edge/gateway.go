package edge

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"

	"meridian/gateway"
	"meridian/gateway/gatewayconfig"
	"meridian/gateway/l4"
	"meridian/gateway/mtls"
	"meridian/gateway/sampling"
	"meridian/gateway/servercert"
	"meridian/gateway/stats"
	"meridian/internal/network/fdlimit"
	"meridian/internal/random"
	"meridian/node/base/logfile"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// GatewayOptions holds the dependencies of the gateway that are created after the Edge.
type GatewayOptions struct {
	// Issued returns the certificates that the service has obtained with ACME.
	Issued     func(*tls.ClientHelloInfo) (*tls.Certificate, error)
	Relays     net.Listener // accepts connections that other nodes relay; nil without a cluster
	Samples    sampling.Sink
	Beacon     Beacon
	Tracer     gateway.Tracer // nil disables tracing
	Routed     gateway.Routed
	GateOf     func(host string) gateway.Gate
	ActivityOf func(host string) gateway.Activity
	Listen     func(address string) (net.Listener, error) // if not nil, replaces the host's network

	Random random.Source // may be nil
}

// OpenGateway binds the gateway's addresses and creates the proxy for TCP and UDP
// listeners. It does nothing if the node does not have the gateway role.
func (ed *Edge) OpenGateway(g GatewayOptions) (err error) {
	c := ed.opts.Config
	if c == nil {
		return nil
	}
	ed.apis, ed.beacon = ed.opts.APIs.Pipeline(), g.Beacon
	o := gateway.Options{
		Local: ed.apis, Unpin: ed.apis.BackendState().Unpin, Deep: ed.apis.Healthy, Unhealthy: ed.apis.UnhealthyServices, Claims: ed.apis.Claims, Router: ed.opts.Router, Peers: ed.opts.Router,
		Alternatives: ed.requestAlternatives, Streams: ed.relayedStreamHandler, Starting: ed.opts.APIs.ListingServices, Balanced: ed.opts.Router.Balanced, Samples: g.Samples, Beacon: g.Beacon,
		Node: ed.opts.Node, Location: string(ed.opts.Location), NotReady: ed.opts.Router.NotReady, Restrict: ed.opts.Router.Restrict,
		Relayed: ed.apis.Invalidate, HasAPI: ed.apis.HasAPI, RulesOf: ed.apis.ClientRules,
		Stranded: ed.Stranded, ActivityOf: g.ActivityOf, Routed: g.Routed, Tracer: g.Tracer, HasProfile: ed.hasProfile,
		Random: g.Random, ServedNames: ed.servedNames, OpenFiles: fdlimit.Get(),
		IsHealthCheck: ed.opts.Router.IsHealthCheck, TrustedHeaders: c.TrustedProxyHeaders,
		DirectOf: ed.opts.Router.DirectOf, DirectNameOf: ed.opts.Router.DirectNameOf,
		Limits: ed.limits(), Trusted: c.TrustedProxies, Redirect: c.Redirect, ProfileOf: ed.countedProfile, GateOf: g.GateOf,
		Logger: ed.opts.Logger.With("component", "gateway"), Registerer: ed.opts.Registerer, Issued: g.Issued, MutualTLS: ed.mutualTLS,
	}
	for _, l := range c.Listen {
		o.Listen = append(o.Listen, gateway.Listener{
			Address: l.Address, AcceptProxy: l.AcceptProxy, TLS: l.TLS != nil, PreferHTTP1: l.PreferHTTP1,
		})
	}
	o.Certificates = certificateFiles(ed.opts.Config)
	if o.AccessLog, err = ed.openAccessLog(); ed.opts.Startup.ContinueWithout("gateway.accessLog", "requests are not written to the access log", err) != nil {
		return err
	}
	o.RetryCertificates, o.Bind = ed.opts.Startup.HadPlan(), ed.opts.Startup.Listen
	if g.Listen != nil {
		o.Bind = func(address string, _ func() (net.Listener, error)) (net.Listener, error) { return g.Listen(address) }
	}
	if g.Relays != nil {
		o.Relays, o.PeerOf = g.Relays, ed.opts.Router.PeerOf
	}
	if ed.gateway, err = gateway.New(o); err != nil {
		return fmt.Errorf("binding the gateway: %w", err)
	}
	ed.opts.Group.OnStop("gateway", ed.gateway.Shutdown)
	ed.opts.Address.Open(ed.gateway)
	return ed.openListeners(g.Samples)
}

// limits returns the configured limits, with the default for the connections. An idle WebSocket with TLS
// takes about 55 KiB. The rest is left for garbage, socket buffers, bodies and the cache.
func (ed *Edge) limits() gatewayconfig.Limits {
	const perConnection, most = 128 << 10, 10_000
	l, affordable := ed.opts.Config.Limits, int(min(ed.opts.AvailableMemory/perConnection, most))
	l.Connections = cmp.Or(l.Connections, affordable, most)
	return l
}

// mutualTLS returns the rules for client certificates in the active plan, or nil if
// there is no plan.
func (ed *Edge) mutualTLS() *mtls.Config {
	if l := ed.opts.Live(); l != nil {
		return l.Service.MutualTLS
	}
	return nil
}

// Serve starts serving requests and connections. It must be called only once.
func (ed *Edge) Serve() error {
	ed.admitConnections()
	if ed.gateway == nil {
		return nil
	}
	ed.opts.CatchUp(ed.opts.Group.Context())
	if err := ed.gateway.Start(); err != nil {
		return fmt.Errorf("starting the gateway: %w", err)
	}
	ed.opts.Group.Every("silent backends and peers", silenceCheckInterval, ed.checkSilence)
	return nil
}

// Gateway returns this node's gateway, or nil if the node does not have that role.
func (ed *Edge) Gateway() *gateway.Gateway { return ed.gateway }

// Proxy returns the proxy for TCP and UDP listeners, or nil without the gateway role.
func (ed *Edge) Proxy() *l4.Proxy { return ed.proxy }

// Counts returns the counters of this node's gateway, which are zero if it has none.
func (ed *Edge) Counts() stats.Counts {
	if ed.gateway == nil {
		return stats.Counts{}
	}
	return ed.gateway.Counts()
}

// ProfileCounts is like Counts, for one profile.
func (ed *Edge) ProfileCounts(name routing.ProfileName, detailed bool) stats.ProfileCounts {
	return ed.Counters().ProfileCounts(name, detailed)
}

// Counters returns the live counters of the gateway, which are empty if there is none.
func (ed *Edge) Counters() *stats.Recorder {
	if ed.gateway == nil {
		return &stats.Recorder{}
	}
	return ed.gateway.Stats()
}

// countedProfile implements gateway.Options.ProfileOf.
func (ed *Edge) countedProfile(host string) (name routing.ProfileName, overridden bool) {
	if l := ed.opts.Live(); l != nil {
		if id, known := l.ProfileOf(host); known {
			here := ed.opts.Location
			return l.Service.Plan.Profiles[id].Name, l.HasProfileOverrides(here) && l.AssessFor(id, here).Moved != nil
		}
	}
	return "", false
}

// hasProfile implements gateway.Options.HasProfile.
func (ed *Edge) hasProfile(name routing.ProfileName) (known bool) {
	if l := ed.opts.Live(); l != nil {
		_, known = l.Structure.ProfileID(name)
	}
	return known
}

// GatewayAddrs returns the addresses the gateway is bound to.
func (ed *Edge) GatewayAddrs() []net.Addr {
	if ed.gateway == nil {
		return nil
	}
	return ed.gateway.Addrs()
}

// CertificateFiles lists the state of the gateway's certificate files.
func (ed *Edge) CertificateFiles() []servercert.State {
	if ed.gateway == nil {
		return nil
	}
	return ed.gateway.Certificates().States()
}

// CertificatesChanged must be called after the results of GatewayOptions.Issued have changed.
func (ed *Edge) CertificatesChanged() {
	if ed.gateway != nil {
		ed.gateway.Certificates().Changed()
	}
}

// FollowLocation tells the gateway whether its location is disabled or down. The publisher
// calls it after each publish.
func (ed *Edge) FollowLocation(l *snapshot.Live) {
	if ed.gateway == nil {
		return
	}
	here := ed.opts.Location
	s := gateway.State{Off: l.Assess(here).OutOfService() || ed.opts.Router.Unassigned(l.Generation)}
	if s.Off {
		s.Since = l.OffSince(here)
	}
	var own []netip.Addr
	for _, g := range l.Index.Gateways[here] {
		own = append(append(own, g.Addr), l.Addresses[g.Host].Addrs...)
	}
	ed.gateway.Arrivals().SetOwn(own)
	down := ed.opts.Router.Follow(l)
	ed.followAnswers(l, s.Off || down)
	ed.gateway.Apply(s)
	ed.proxy.Follow(l4.State{Off: s.Off, Since: s.Since})
}

// openAccessLog opens the access log. It returns nil if access logging is disabled.
func (ed *Edge) openAccessLog() (io.Writer, error) {
	path := ed.opts.Config.AccessLog
	switch path {
	case "":
		return nil, nil
	case "-":
		return os.Stdout, nil
	}
	l := logfile.New(path)
	if err := l.Open(); err != nil {
		return nil, fmt.Errorf("opening the access log: %w", err)
	}
	ed.opts.Group.OnStop("access log", l.Close)
	return l, nil
}
