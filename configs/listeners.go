package configs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/gateway/backend"
	"meridian/gateway/mtls"
	"meridian/gateway/pipeline"
	"meridian/internal/text/duration"
	"meridian/routing"
)

// Listener is a port on which gateways proxy TCP connections or UDP datagrams.
type Listener struct {
	Name        string
	Protocol    string // TCP or UDP
	Port        uint16
	Backend     string   // a backend or pool; if empty, clients that match no route are rejected
	TLS         string   // "terminate", "passthrough", or empty to forward bytes without inspection
	ALPN        []string // protocols to negotiate if TLS is terminated
	Routes      []ListenerRoute
	AcceptProxy bool                          // trusted proxies send the client's address with the PROXY protocol
	Idle, Drain time.Duration                 // timeouts, with defaults applied
	Locations   map[routing.LocationName]bool // nil means all locations
	Profile     routing.ProfileName           // empty if it depends on the server name
}

// ListenerRoute sends clients to a backend by TLS server name.
type ListenerRoute struct {
	ServerNames []string // lowercase; may start with "*."
	Backend     string
	ALPN        []string // if empty, the listener's applies
}

// At reports whether the gateways of a location have the listener.
func (l *Listener) At(location routing.LocationName) bool {
	return l.Locations == nil || l.Locations[location]
}

// listenerCompiler compiles the TCP and UDP listeners.
type listenerCompiler struct {
	*compiler
	locations *locationCompiler
	profiles  *profileCompiler
	backends  *backendCompiler
}

// compile converts the listeners of the document.
func (c *listenerCompiler) compile() {
	names, ports := map[string]int{}, map[string]string{}
	for i := range c.out.Gateways {
		// A registered gateway must not make the document invalid.
		if g := &c.out.Gateways[i]; c.locations.gatewayPaths[i] != nil {
			ports[portKey("TCP", g.Port, g.Location)] = "gateway " + g.Name
		}
	}
	for i := range c.doc.Listeners {
		d, p := &c.doc.Listeners[i], yamldoc.Top("listeners").Item(i)
		if c.r.Check(p.Key("name"), netparse.CheckLabel(lower(d.Name))) {
			c.r.Unique(names, lower(d.Name), i, p.Key("name"), "%s is already the name of listeners[%d]; names must be unique", yamldoc.Quote(d.Name))
		}
		out := c.listener(d, p)
		c.listenerProfile(d.Profile, &out, p.Key("profile"))
		c.checkClientAuth(&out, p)
		c.claimPort(&out, ports, p.Key("port"))
		c.out.Listeners = append(c.out.Listeners, out)
	}
}

// listener compiles one listener.
func (c *listenerCompiler) listener(d *ListenerDocument, p *yamldoc.Path) Listener {
	out := Listener{
		Name: lower(d.Name), Protocol: cmp.Or(d.Protocol, "TCP"), Port: uint16(d.Port), TLS: d.TLS, AcceptProxy: d.AcceptProxyProtocol,
	}
	idle := time.Hour
	if out.Protocol == "UDP" {
		idle = time.Minute
		c.rejectTCPKeys(d, p)
	}
	out.Idle = c.r.DurationOr(d.IdleTimeout, idle, time.Second, duration.Max, p.Key("idleTimeout"))
	out.Drain = c.r.DurationOr(d.DrainTimeout, 10*time.Minute, time.Second, 24*time.Hour, p.Key("drainTimeout"))
	if d.Locations != nil {
		out.Locations = c.locations.allDeclared(d.Locations, p.Key("locations"))
	}
	switch {
	case d.Backend != "":
		out.Backend = c.listenerBackend(d.Backend, &out, p.Key("backend"))
	case len(d.Routes) == 0 && !c.r.HasError(p.Key("backend")) && !c.r.HasError(p.Key("routes")):
		c.r.Fail(p, "a listener needs a backend, routes, or both")
	}
	out.ALPN = c.alpn(d.ALPN, &out, p.Key("alpn"))
	out.Routes = c.listenerRoutes(d, &out, p.Key("routes"))
	return out
}

// listenerProfile assigns a listener to the profile that the document names.
func (c *listenerCompiler) listenerProfile(text string, l *Listener, p *yamldoc.Path) {
	if text == "" {
		return
	}
	l.Profile = c.profileName(text)
	if _, known := c.profiles.byName[l.Profile]; !known || c.out.Derived[l.Profile] {
		c.r.Fail(p, "%s is not a profile of this document", yamldoc.Quote(text))
	}
	if c.out.ListenerHosts == nil {
		c.out.ListenerHosts = map[string]string{}
	}
	c.out.ListenerHosts[l.Name] = c.out.HostOf(l.Profile)
}

// checkClientAuth rejects a TLS listener that serves a name for which clientAuth requires a certificate.
func (c *listenerCompiler) checkClientAuth(l *Listener, p *yamldoc.Path) {
	served := mtls.Config{Hosts: mtls.Hosts{}}
	if l.TLS == "terminate" && l.Backend != "" { // with passthrough, the backend decides which names it serves
		served.Hosts["*"] = mtls.Require
	}
	for _, r := range l.Routes {
		for _, name := range r.ServerNames {
			served.Hosts[name] = mtls.Require
		}
	}
	auth := c.out.MutualTLS
	names := slices.AppendSeq(slices.Collect(maps.Keys(served.Hosts)), maps.Keys(auth.Hosts))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if host := pipeline.SampleHost(name); auth.ModeOf(host) == mtls.Require && served.ModeOf(host) == mtls.Require {
			message := fmt.Sprintf("clientAuth requires a certificate for %s, but listener %s serves that name and "+
				"cannot check certificates; give it only routes for other server names", name, yamldoc.Quote(l.Name))
			c.refuseUnsafe(message, c.r.Problem(p, message))
		}
	}
}

// rejectTCPKeys reports keys of a UDP listener that apply only to TCP.
func (c *listenerCompiler) rejectTCPKeys(d *ListenerDocument, p *yamldoc.Path) {
	if d.TLS != "" {
		c.r.Fail(p.Key("tls"), "%s cannot be used with protocol: UDP; tls requires TCP", d.TLS)
	}
	if d.AcceptProxyProtocol {
		c.r.Fail(p.Key("acceptProxyProtocol"), "cannot be used with protocol: UDP; it requires TCP")
	}
}

// alpn validates the application protocols of a listener or of one of its routes.
func (c *listenerCompiler) alpn(protocols []string, l *Listener, p *yamldoc.Path) []string {
	if len(protocols) > 0 && l.TLS != "terminate" {
		c.r.Fail(p, "requires tls: terminate, because the protocol is negotiated in the TLS handshake")
	}
	c.checkProtocolNames(protocols, p)
	return protocols
}

func (c *compiler) checkProtocolNames(protocols []string, p *yamldoc.Path) {
	taken := map[string]int{}
	for i, name := range protocols {
		if strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' || r == ',' }) {
			c.r.Fail(p.Item(i), "%s must be one protocol name in printable ASCII without spaces or commas, such as h2 or http/1.1", yamldoc.Quote(name))
		}
		c.r.Unique(taken, name, i, p.Item(i), "%s is already listed as alpn[%d]", yamldoc.Quote(name))
	}
}

// listenerRoutes converts the routes of a listener.
func (c *listenerCompiler) listenerRoutes(d *ListenerDocument, l *Listener, p *yamldoc.Path) []ListenerRoute {
	if len(d.Routes) > 0 && d.TLS == "" && !c.r.HasError(p.Up.Key("tls")) {
		c.r.Fail(p, "routes require tls: terminate or tls: passthrough, because clients send the server name in the TLS handshake")
	}
	var out []ListenerRoute
	taken := map[string]int{}
	for i := range d.Routes {
		r, at := &d.Routes[i], p.Item(i)
		names := c.hostPatterns(r.ServerNames, at.Key("serverNames"))
		for j, name := range names {
			c.r.Unique(taken, name, i, at.Key("serverNames").Item(j), "%s is already listed in routes[%d]", yamldoc.Quote(name))
		}
		if len(r.ServerNames) == 0 && !c.r.HasError(at.Key("serverNames")) {
			c.r.Fail(at.Key("serverNames"), "must list at least one name, such as db.example.com")
		}
		out = append(out, ListenerRoute{
			ServerNames: names, Backend: c.listenerBackend(r.Backend, l, at.Key("backend")), ALPN: c.alpn(r.ALPN, l, at.Key("alpn")),
		})
	}
	return out
}

// listenerBackend resolves a reference to a backend or pool and checks that it accepts
// the listener's protocol. It returns the backend's name.
func (c *listenerCompiler) listenerBackend(reference string, l *Listener, p *yamldoc.Path) string {
	b, known := c.backends.require(reference, p)
	if reference == "" || !known {
		return ""
	}
	want, schemes := backend.Connections, "tcp or tls"
	if l.Protocol == "UDP" {
		want, schemes = backend.Datagrams, "udp"
	}
	if kind := c.backends.kindOf(b); kind != want {
		c.r.Fail(p, "backend %s accepts %s; use a backend with a %s url for a %s listener", yamldoc.Quote(b.Name), kind, schemes, l.Protocol)
	}
	if strings.HasPrefix(lower(b.URL), "tls:") && l.TLS == "passthrough" {
		c.r.Warn(p, "backend %s has a tls url, so the client's TLS would be wrapped in a second TLS connection; use a tcp url, or tls: terminate", yamldoc.Quote(b.Name))
	}
	return b.Name
}

// claimPort records the listener's port in each of its locations, and reports an error
// if a gateway or another listener already uses it. ports maps each portKey to its
// current user.
func (c *listenerCompiler) claimPort(l *Listener, ports map[string]string, p *yamldoc.Path) {
	if c.r.HasError(p) {
		return
	}
	regions := c.out.Regions
	if len(regions) == 0 {
		regions = []Region{{Display: c.out.Name}} // without locations, check all listeners against each other
	}
	for i := range regions {
		at := &regions[i]
		if !l.At(at.Name) {
			continue
		}
		key := portKey(l.Protocol, l.Port, at.Name)
		if owner, taken := ports[key]; taken {
			c.r.Fail(p, "%s port %d in %s is already used by %s", l.Protocol, l.Port, yamldoc.Quote(at.Display), owner)
			return
		}
		ports[key] = "listener " + l.Name
	}
}

// Backends lists the backends and pools that the listener uses.
func (l *Listener) Backends() (names []string) {
	if l.Backend != "" {
		names = append(names, l.Backend)
	}
	for _, r := range l.Routes {
		names = append(names, r.Backend)
	}
	return names
}

func portKey(protocol string, port uint16, location routing.LocationName) string {
	return fmt.Sprintf("%s %d %s", protocol, port, location)
}
