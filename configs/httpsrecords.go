package configs

import (
	"slices"

	"meridian/configs/yamldoc"
	"meridian/dnsserver/dnsconfig"
	"meridian/routing"
)

// listedALPN validates the application protocols of a gateway that the document lists.
func (c *locationCompiler) listedALPN(d *GatewayDocument, p *yamldoc.Path) []string {
	if len(d.ALPN) > 0 && !d.TLS {
		c.r.Fail(p, "requires tls: true, because the protocol is negotiated in the TLS handshake")
	}
	c.checkProtocolNames(d.ALPN, p)
	return d.ALPN
}

// ALPN returns the application protocols that an HTTPS record may name for a node's TLS listener. A
// browser expects the best protocol in the record, and Firefox fails if the server chooses another.
// A listener that prefers HTTP/1.1 therefore does not advertise h2.
func ALPN(prefersHTTP1 bool) []string {
	if prefersHTTP1 {
		return []string{"http/1.1"}
	}
	return []string{"h2", "http/1.1"}
}

// httpsRecords finds the locations and the endpoints that get HTTPS records. A client may combine a
// cached record with the address of another location, so there are none if two gateways differ.
func (c *locationCompiler) httpsRecords() {
	locations := map[routing.LocationName][]*Gateway{}
	var protocols []string
	for i := range c.out.Gateways {
		g := &c.out.Gateways[i]
		if g.TLS && len(g.ALPN) > 0 {
			if protocols != nil && !slices.Equal(protocols, g.ALPN) {
				return
			}
			protocols = g.ALPN
		}
		locations[g.Location] = append(locations[g.Location], g)
	}
	for location, gateways := range locations {
		if b, ok := bindingOf(gateways, func(g *Gateway) bool { return !g.Behind }); ok {
			c.out.LocationHTTPS[location] = b
		}
	}
	next := routing.EndpointID(0)
	for i := range c.out.Plan.Profiles {
		for j := range c.out.Plan.Profiles[i].Endpoints {
			target := &c.out.Plan.Profiles[i].Endpoints[j].Target
			b, ok := c.out.LocationHTTPS[target.Location]
			if target.Kind == routing.TargetGateway {
				b, ok = bindingOf(locations[target.Location], func(g *Gateway) bool { return g.Name == target.Node })
			}
			if ok && (target.Kind == routing.TargetLocation || target.Kind == routing.TargetGateway) {
				c.out.HTTPS[next] = b
			}
			next++
		}
	}
}

// bindingOf returns the record data for the chosen gateways, if they all offer TLS with known
// protocols on the same port.
func bindingOf(gateways []*Gateway, chosen func(*Gateway) bool) (b dnsconfig.ServiceBinding, ok bool) {
	for _, g := range gateways {
		if !chosen(g) {
			continue
		}
		if !g.TLS || len(g.ALPN) == 0 || ok && b.Port != g.Port {
			return dnsconfig.ServiceBinding{}, false
		}
		b, ok = dnsconfig.ServiceBinding{ALPN: g.ALPN, Port: g.Port}, true
	}
	return b, ok
}
