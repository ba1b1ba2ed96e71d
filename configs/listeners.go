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

// Listener is a port at which the gateways of some locations accept connections
// or datagrams of any protocol.
type Listener struct {
	Name        string
	Protocol    string // TCP or UDP
	Port        uint16
	Backend     string // a backend or pool; empty: clients without a route are refused
	TLS         string // terminate, passthrough; empty: octets are passed on as they come
	Routes      []ListenerRoute
	AcceptProxy bool                          // trusted front ends send the client's address by PROXY protocol
	Idle, Drain time.Duration                 // with the defaults
	Locations   map[routing.LocationName]bool // nil: all
}

// ListenerRoute sends clients to a backend by TLS server name.
type ListenerRoute struct {
	ServerNames []string // in lower case; some begin with *.
	Backend     string
}

// At reports whether the gateways of a location have the listener.
func (l *Listener) At(location routing.LocationName) bool {
	return l.Locations == nil || l.Locations[location]
}

// listeners converts the listeners of the document.
func (c *compiler) listeners() {
	names, ports := map[string]int{}, map[string]string{}
	for i := range c.out.Gateways {
		if g := &c.out.Gateways[i]; c.listed[i] != nil { // a registered gateway must not make the document invalid
			ports[portKey("TCP", g.Port, g.Location)] = "gateway " + g.Name
		}
	}
	for i := range c.doc.Listeners {
		d, p := &c.doc.Listeners[i], top("listeners").item(i)
		if c.r.check(p.key("name"), checkLabel(lower(d.Name))) {
			c.r.once(names, lower(d.Name), i, p.key("name"), "%s is already the name of listeners[%d]; names must be unique", quote(d.Name))
		}
		out := c.listener(d, p)
		c.ownPort(&out, ports, p.key("port"))
		c.out.Listeners = append(c.out.Listeners, out)
	}
}

// listener converts one.
func (c *compiler) listener(d *ListenerDocument, p *path) Listener {
	out := Listener{
		Name: lower(d.Name), Protocol: cmp.Or(d.Protocol, "TCP"), Port: uint16(d.Port), TLS: d.TLS, AcceptProxy: d.AcceptProxyProtocol,
	}
	idle := time.Hour
	if out.Protocol == "UDP" {
		idle = time.Minute
		c.onlyTCP(d, p)
	}
	out.Idle = c.lasting(d.IdleTimeout, idle, duration.Max, p.key("idleTimeout"))
	out.Drain = c.lasting(d.DrainTimeout, 10*time.Minute, 24*time.Hour, p.key("drainTimeout"))
	if d.Locations != nil {
		out.Locations = c.allDeclared(d.Locations, p.key("locations"))
	}
	switch {
	case d.Backend != "":
		out.Backend = c.streamed(d.Backend, &out, p.key("backend"))
	case len(d.Routes) == 0 && !c.r.broken(p.key("backend")) && !c.r.broken(p.key("routes")):
		c.r.fail(p, "a listener needs a backend, routes, or both")
	}
	out.Routes = c.listenerRoutes(d, &out, p.key("routes"))
	return out
}

// onlyTCP reports keys that mean nothing for datagrams.
func (c *compiler) onlyTCP(d *ListenerDocument, p *path) {
	if d.TLS != "" {
		c.r.fail(p.key("tls"), "%s cannot be used with protocol: UDP; tls requires TCP", d.TLS)
	}
	if d.AcceptProxyProtocol {
		c.r.fail(p.key("acceptProxyProtocol"), "cannot be used with protocol: UDP; it requires TCP")
	}
}

// lasting returns a timeout of at least a second, or its default.
func (c *compiler) lasting(d Duration, usual, most time.Duration, p *path) time.Duration {
	return c.within(d, usual, time.Second, most, p)
}

// listenerRoutes converts the routes of a listener.
func (c *compiler) listenerRoutes(d *ListenerDocument, l *Listener, p *path) []ListenerRoute {
	if len(d.Routes) > 0 && d.TLS == "" && !c.r.broken(p.up.key("tls")) {
		c.r.fail(p, "routes require tls: terminate or tls: passthrough, because clients send the server name in the TLS handshake")
	}
	var out []ListenerRoute
	taken := map[string]int{}
	for i := range d.Routes {
		r, at := &d.Routes[i], p.item(i)
		names := c.hostPatterns(r.ServerNames, at.key("serverNames"))
		for j, name := range names {
			c.r.once(taken, name, i, at.key("serverNames").item(j), "%s is already listed in routes[%d]", quote(name))
		}
		if len(r.ServerNames) == 0 && !c.r.broken(at.key("serverNames")) {
			c.r.fail(at.key("serverNames"), "must list at least one name, such as db.example.com")
		}
		out = append(out, ListenerRoute{ServerNames: names, Backend: c.streamed(r.Backend, l, at.key("backend"))})
	}
	return out
}

// streamed returns the name of a listener's backend or pool, which must take what
// arrives at the listener.
func (c *compiler) streamed(reference string, l *Listener, p *path) string {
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

// ownPort reports a port that something else at one of the listener's locations
// has. ports has the owners so far.
func (c *compiler) ownPort(l *Listener, ports map[string]string, p *path) {
	if c.r.broken(p) {
		return
	}
	regions := c.out.Regions
	if len(regions) == 0 {
		regions = []Region{{Display: c.out.Name}} // the nodes have a location all the same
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
