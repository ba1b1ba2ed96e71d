package configs

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"meridian/routing"
)

// warnOfBypass warns about servers that a location lists under gateways although
// they appear to be the user's own servers rather than Meridian gateways. DNS
// returns their addresses, so clients reach them without passing any API or policy.
//
// A listed server can also be a Meridian gateway, or a load balancer in front of
// some, so each warning needs evidence to the contrary.
func (c *compiler) warnOfBypass() {
	const fix = "remove it from gateways, and route to it with backends and apis"
	backends, nodes := sync.OnceValue(c.backendAddresses), c.unlistedNodes()
	for i := range c.out.Gateways {
		g, at := &c.out.Gateways[i], c.gatewayPaths[i]
		if at == nil || c.r.hasErrorWithin(at) {
			continue
		}
		switch backend := g.findIn(backends()); {
		case backend != "":
			c.r.warn(at, "%s has the same address and port as %s, so DNS sends clients straight to the backend and they bypass every policy; remove it from gateways", quote(g.Name), backend)
		case g.Balancer, len(g.Addrs) == 0: // a host name is usually a load balancer in front of the gateways
		case nodes[g.Location] != "":
			c.r.warn(at, "DNS returns both %s and the Meridian gateway %s for this location; if %[1]s is your own server, its clients bypass every policy, so %[3]s", quote(g.Name), quote(nodes[g.Location]), fix)
		case len(c.doc.APIs) > 0 && c.hasCustomGatewayProbe():
			c.r.warn(at, "the document has APIs, but %s is not probed at the status path of a Meridian gateway; if it is your own server, its clients bypass every policy, so %s", quote(g.Name), fix)
		}
	}
}

// backendAddresses maps the host:port of every HTTP backend to a description of it.
func (c *compiler) backendAddresses() map[string]string {
	out := map[string]string{}
	add := func(text, description string) {
		if u, err := parseBackend(text); err == nil {
			port := cmp.Or(u.Port(), strconv.Itoa(int(httpPort(u.Scheme == "https"))))
			out[net.JoinHostPort(lower(u.Hostname()), port)] = description
		}
	}
	for i := range c.doc.APIs {
		add(c.doc.APIs[i].ServiceURL, "the serviceUrl of API "+quote(c.doc.APIs[i].Name))
	}
	for i := range c.doc.Backends {
		add(c.doc.Backends[i].URL, "backend "+quote(c.doc.Backends[i].Name))
	}
	return out
}

// findIn returns the value for the first host:port of the gateway that is in the map.
func (g *Gateway) findIn(addresses map[string]string) (found string) {
	port := strconv.Itoa(int(g.Port))
	for _, a := range g.Addrs {
		found = cmp.Or(found, addresses[net.JoinHostPort(a.String(), port)])
	}
	for _, h := range g.Hosts {
		found = cmp.Or(found, addresses[net.JoinHostPort(strings.TrimSuffix(string(h), "."), port)])
	}
	return found
}

// unlistedNodes returns, for each location, the name of a Meridian gateway that is
// in its DNS answers and that the document does not list.
func (c *compiler) unlistedNodes() map[routing.LocationName]string {
	out := map[routing.LocationName]string{}
	for i := range c.out.Gateways {
		if g := &c.out.Gateways[i]; c.gatewayPaths[i] == nil && !g.Behind && !c.documentLists(g) {
			out[g.Location] = cmp.Or(out[g.Location], g.Name)
		}
	}
	return out
}

// documentLists reports whether the document lists a node's name or one of its
// addresses under gateways.
func (c *compiler) documentLists(node *Gateway) bool {
	for i := range c.doc.Locations {
		for _, listed := range c.doc.Locations[i].Gateways {
			if lower(listed.Name) == node.Name || slices.ContainsFunc(listed.Addresses, func(text string) bool {
				a, err := parseAddr(text)
				return err == nil && slices.Contains(node.Addrs, a)
			}) {
				return true
			}
		}
	}
	return false
}

// hasCustomGatewayProbe reports whether gateways are probed over TCP or at a path
// other than their status path, as they are in a DNS-only setup.
func (c *compiler) hasCustomGatewayProbe() bool {
	at, known := c.byName[c.gatewayName()]
	if !known || c.origins[at].doc == nil {
		return false
	}
	m := orDefault(c.origins[at].doc.MonitorConfig, MonitorDocument{})
	return m.Protocol == "TCP" || m.Path != "" && !strings.HasPrefix(m.Path, statusPath)
}
