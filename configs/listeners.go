package configs

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"meridian/gateway/backend"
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

// listeners converts the listeners of the document.
func (c *compiler) listeners() {
	names, ports := map[string]int{}, map[string]string{}
	for i := range c.out.Gateways {
		if g := &c.out.Gateways[i]; c.gatewayPaths[i] != nil { // a registered gateway must not make the document invalid
			ports[portKey("TCP", g.Port, g.Location)] = "gateway " + g.Name
		}
	}
	for i := range c.doc.Listeners {
		d, p := &c.doc.Listeners[i], top("listeners").item(i)
		if c.r.check(p.key("name"), checkLabel(lower(d.Name))) {
			c.r.unique(names, lower(d.Name), i, p.key("name"), "%s is already the name of listeners[%d]; names must be unique", quote(d.Name))
		}
		out := c.listener(d, p)
		c.listenerProfile(d.Profile, &out, p.key("profile"))
		c.claimPort(&out, ports, p.key("port"))
		c.out.Listeners = append(c.out.Listeners, out)
	}
}

// listener compiles one listener.
func (c *compiler) listener(d *ListenerDocument, p *path) Listener {
	out := Listener{
		Name: lower(d.Name), Protocol: cmp.Or(d.Protocol, "TCP"), Port: uint16(d.Port), TLS: d.TLS, AcceptProxy: d.AcceptProxyProtocol,
	}
	idle := time.Hour
	if out.Protocol == "UDP" {
		idle = time.Minute
		c.rejectTCPKeys(d, p)
	}
	out.Idle = c.timeout(d.IdleTimeout, idle, duration.Max, p.key("idleTimeout"))
	out.Drain = c.timeout(d.DrainTimeout, 10*time.Minute, 24*time.Hour, p.key("drainTimeout"))
	if d.Locations != nil {
		out.Locations = c.allDeclared(d.Locations, p.key("locations"))
	}
	switch {
	case d.Backend != "":
		out.Backend = c.listenerBackend(d.Backend, &out, p.key("backend"))
	case len(d.Routes) == 0 && !c.r.hasError(p.key("backend")) && !c.r.hasError(p.key("routes")):
		c.r.fail(p, "a listener needs a backend, routes, or both")
	}
	out.ALPN = c.alpn(d.ALPN, &out, p.key("alpn"))
	out.Routes = c.listenerRoutes(d, &out, p.key("routes"))
	return out
}

// listenerProfile assigns a listener to the profile that the document names.
func (c *compiler) listenerProfile(text string, l *Listener, p *path) {
	if text == "" {
		return
	}
	l.Profile = c.profileName(text)
	if _, known := c.byName[l.Profile]; !known || c.out.Derived[l.Profile] {
		c.r.fail(p, "%s is not a profile of this document", quote(text))
	}
	if c.out.ListenerHosts == nil {
		c.out.ListenerHosts = map[string]string{}
	}
	c.out.ListenerHosts[l.Name] = c.out.HostOf(l.Profile)
}

// rejectTCPKeys reports keys of a UDP listener that apply only to TCP.
func (c *compiler) rejectTCPKeys(d *ListenerDocument, p *path) {
	if d.TLS != "" {
		c.r.fail(p.key("tls"), "%s cannot be used with protocol: UDP; tls requires TCP", d.TLS)
	}
	if d.AcceptProxyProtocol {
		c.r.fail(p.key("acceptProxyProtocol"), "cannot be used with protocol: UDP; it requires TCP")
	}
}

// alpn validates the application protocols of a listener or of one of its routes.
func (c *compiler) alpn(protocols []string, l *Listener, p *path) []string {
	if len(protocols) > 0 && l.TLS != "terminate" {
		c.r.fail(p, "requires tls: terminate, because the protocol is negotiated in the TLS handshake")
	}
	c.checkProtocolNames(protocols, p)
	return protocols
}

func (c *compiler) checkProtocolNames(protocols []string, p *path) {
	taken := map[string]int{}
	for i, name := range protocols {
		if strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' || r == ',' }) {
			c.r.fail(p.item(i), "%s must be one protocol name in printable ASCII without spaces or commas, such as h2 or http/1.1", quote(name))
		}
		c.r.unique(taken, name, i, p.item(i), "%s is already listed as alpn[%d]", quote(name))
	}
}

// timeout is durationOr with a minimum of one second.
func (c *compiler) timeout(d Duration, usual, most time.Duration, p *path) time.Duration {
	return c.durationOr(d, usual, time.Second, most, p)
}

// listenerRoutes converts the routes of a listener.
func (c *compiler) listenerRoutes(d *ListenerDocument, l *Listener, p *path) []ListenerRoute {
	if len(d.Routes) > 0 && d.TLS == "" && !c.r.hasError(p.up.key("tls")) {
		c.r.fail(p, "routes require tls: terminate or tls: passthrough, because clients send the server name in the TLS handshake")
	}
	var out []ListenerRoute
	taken := map[string]int{}
	for i := range d.Routes {
		r, at := &d.Routes[i], p.item(i)
		names := c.hostPatterns(r.ServerNames, at.key("serverNames"))
		for j, name := range names {
			c.r.unique(taken, name, i, at.key("serverNames").item(j), "%s is already listed in routes[%d]", quote(name))
		}
		if len(r.ServerNames) == 0 && !c.r.hasError(at.key("serverNames")) {
			c.r.fail(at.key("serverNames"), "must list at least one name, such as db.example.com")
		}
		out = append(out, ListenerRoute{
			ServerNames: names, Backend: c.listenerBackend(r.Backend, l, at.key("backend")), ALPN: c.alpn(r.ALPN, l, at.key("alpn")),
		})
	}
	return out
}

// listenerBackend resolves a reference to a backend or pool and checks that it accepts
// the listener's protocol. It returns the backend's name.
func (c *compiler) listenerBackend(reference string, l *Listener, p *path) string {
	if reference == "" {
		return ""
	}
	b, known := c.findBackend(reference)
	if !known {
		c.unknownBackend(reference, p)
		return ""
	}
	want, schemes := backend.Connections, "tcp or tls"
	if l.Protocol == "UDP" {
		want, schemes = backend.Datagrams, "udp"
	}
	if kind := c.kindOf(b); kind != want {
		c.r.fail(p, "backend %s accepts %s; use a backend with a %s url for a %s listener", quote(b.Name), kind, schemes, l.Protocol)
	}
	if strings.HasPrefix(lower(b.URL), "tls:") && l.TLS == "passthrough" {
		c.r.warn(p, "backend %s has a tls url, so the client's TLS would be wrapped in a second TLS connection; use a tcp url, or tls: terminate", quote(b.Name))
	}
	return b.Name
}

// claimPort records the listener's port in each of its locations, and reports an error
// if a gateway or another listener already uses it. ports maps each portKey to its
// current user.
func (c *compiler) claimPort(l *Listener, ports map[string]string, p *path) {
	if c.r.hasError(p) {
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
			c.r.fail(p, "%s port %d in %s is already used by %s", l.Protocol, l.Port, quote(at.Display), owner)
			return
		}
		ports[key] = "listener " + l.Name
	}
}

func portKey(protocol string, port uint16, location routing.LocationName) string {
	return fmt.Sprintf("%s %d %s", protocol, port, location)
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
