package configs

import (
	"slices"
	"strings"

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

// withholdHTTPSRecords finds the profiles that do not work over TLS, because a host has no certificate
// or an API accepts only plain requests. An HTTPS record forbids browsers to use HTTP (RFC 9460 §9.5).
func (c *hostCompiler) withholdHTTPSRecords() {
	certified := map[routing.LocationName][][]string{} // the distinct lists of each location
	for i := range c.out.Gateways {
		g := &c.out.Gateways[i]
		same := func(names []string) bool { return slices.Equal(names, g.Certified) }
		if g.Registered && !g.Behind && g.Certified != nil && !slices.ContainsFunc(certified[g.Location], same) {
			certified[g.Location] = append(certified[g.Location], g.Certified)
		}
	}
	c.out.NoHTTPS = map[routing.ProfileID]bool{}
	for host, id := range c.out.Hosts {
		if slices.ContainsFunc(c.out.Uses[id].APIs, c.needsPlainHTTP) || c.lacksCertificate(host, id, certified) {
			c.out.NoHTTPS[id] = true
		}
	}
}

func (c *hostCompiler) needsPlainHTTP(api int) bool {
	accepts := func(protocol string) bool { return slices.Contains(c.out.APIs[api].Protocols, protocol) }
	return accepts("http") && !accepts("https") || accepts("ws") && !accepts("wss")
}

// lacksCertificate reports whether a profile can answer with a gateway that has no certificate for a host.
func (c *hostCompiler) lacksCertificate(
	host string, profile routing.ProfileID, certified map[routing.LocationName][][]string,
) bool {
	_, parent, _ := strings.Cut(host, ".")
	lacks := func(names []string) bool {
		return !slices.Contains(names, host) && !slices.Contains(names, "*."+parent)
	}
	leadsThere := func(e routing.Endpoint) bool { return slices.ContainsFunc(certified[e.Target.Location], lacks) }
	return slices.ContainsFunc(routing.WalkProfiles(profile, c.profiles.children, nil), func(id routing.ProfileID) bool {
		return slices.ContainsFunc(c.out.Plan.Profiles[id].Endpoints, leadsThere)
	})
}
