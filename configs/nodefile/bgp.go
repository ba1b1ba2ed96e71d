package nodefile

import (
	"net"
	"net/netip"
	"regexp"
	"slices"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
)

// BGPSection lists the routes that a BGP speaker on this machine can announce.
type BGPSection struct {
	// Routes that "meridian bgp announce" enables and disables in BIRD.
	Routes []BGPRouteSection `json:"routes" rule:"required,items=16"`
}

// BGPRouteSection is one route.
type BGPRouteSection struct {
	// Name of the static protocol in BIRD that holds the route. It must begin with meridian_.
	Name string `json:"name" rule:"required,length=64"`
	// IP address that the route leads to. It must be assigned to this machine at all times.
	Address string `json:"address" rule:"required,env"`
	// Purpose of the address: this node's own gateway address, a backup for the gateway address
	// of another node, or a name server address that several nodes share.
	Kind string `json:"kind" rule:"required,enum=gateway|backup|nameServer"`
}

// BGPRoutePrefix begins the name of every route, so that its protocol in BIRD can be found and
// disabled even while the node is not running.
const BGPRoutePrefix = "meridian_"

// BGPRouteKind is the purpose of a routed address.
type BGPRouteKind string

// The kinds of route.
const (
	BGPGateway    BGPRouteKind = "gateway"    // the node's own gateway address
	BGPBackup     BGPRouteKind = "backup"     // the gateway address of another node
	BGPNameServer BGPRouteKind = "nameServer" // a name server address that several nodes share
)

// BGPRoute is a route that a node can announce.
type BGPRoute struct {
	Name    string
	Address netip.Addr
	Kind    BGPRouteKind
}

// RoutedAddresses returns the addresses of the node's BGP routes of some kinds, or else of all kinds.
func (n *Node) RoutedAddresses(kinds ...BGPRouteKind) (out []netip.Addr) {
	for _, r := range n.BGPRoutes {
		if len(kinds) == 0 || slices.Contains(kinds, r.Kind) {
			out = append(out, r.Address)
		}
	}
	return out
}

// bgpRoutes compiles the bgp section, after all other sections.
func (c *compiler) bgpRoutes(n *Node) (out []BGPRoute) {
	if c.doc.BGP == nil {
		return nil
	}
	switch p := yamldoc.Top("bgp"); {
	case n.Cluster == nil:
		c.r.Fail(p, "requires a cluster section, because only another node can take over a route")
	case !n.Roles.Admin:
		c.r.Fail(p, "requires the admin role, because the admin API says which routes to announce")
	}
	validName := regexp.MustCompile(`^` + BGPRoutePrefix + `\w+$`)
	names, addresses := map[string]int{}, map[string]int{}
	for i, d := range c.doc.BGP.Routes {
		p := yamldoc.Top("bgp").Key("routes").Item(i)
		if c.r.HasErrorWithin(p) {
			continue
		}
		if !validName.MatchString(d.Name) {
			c.r.Fail(p.Key("name"), "%s must be %s followed by letters, digits and underscores",
				yamldoc.Quote(d.Name), BGPRoutePrefix)
		}
		c.r.Unique(names, d.Name, i, p.Key("name"), "%s is already the name of routes[%d]", yamldoc.Quote(d.Name))
		at := p.Key("address")
		r := BGPRoute{d.Name, yamldoc.Parsed(c.r, d.Address, at, netparse.Addr), BGPRouteKind(d.Kind)}
		if r.Address.IsValid() && n.Cluster != nil &&
			c.r.Unique(addresses, r.Address.String(), i, at, "%s is already the address of routes[%d]", r.Address) {
			c.checkBGPRoute(n, r, p)
		}
		out = append(out, r)
	}
	return out
}

// checkBGPRoute checks that the node can serve the address of a route.
func (c *compiler) checkBGPRoute(n *Node, r BGPRoute, p *yamldoc.Path) {
	at, cluster := p.Key("address"), n.Cluster
	own := listenHosts(cluster.Bind, cluster.Advertise, cluster.Streams, cluster.StreamsAdvertise)
	switch {
	case slices.Contains(own, r.Address):
		c.r.Fail(at, "%s is also this node's address in the cluster, which must never move to another node; "+
			"use a separate address", r.Address)
	case r.Kind != BGPNameServer && n.Gateway == nil:
		c.r.Fail(p.Key("kind"), "%s requires the gateway role", r.Kind)
	case r.Kind != BGPNameServer:
		c.checkGatewayRoute(n.Gateway, r, own, at)
	case !n.Roles.DNS:
		c.r.Fail(p.Key("kind"), "%s requires the dns role", r.Kind)
	case !slices.ContainsFunc(listenHosts(n.DNS.Listen...), func(host netip.Addr) bool {
		return host == r.Address || !host.IsValid() || host.IsUnspecified() && host.Is4() == r.Address.Is4()
	}):
		c.r.Fail(at, "the name server does not listen on %s; add %q to dns.listen",
			r.Address, netip.AddrPortFrom(r.Address, 53))
	}
}

// checkGatewayRoute checks a route of the kind gateway or backup. own holds the node's addresses in the cluster.
func (c *compiler) checkGatewayRoute(g *Gateway, r BGPRoute, own []netip.Addr, p *yamldoc.Path) {
	advertised := slices.Contains(g.Advertise, r.Address)
	switch missing, unprobed := uncoveredPort(g, r.Address), uncoveredPort(g, own...); {
	case r.Kind == BGPGateway && !advertised:
		c.r.Fail(p, "%s is not an address of this gateway; add it to gateway.advertise, or use the kind backup", r.Address)
	case r.Kind == BGPBackup && advertised:
		c.r.Fail(p, "%s is advertised by this gateway, so it cannot be a backup; "+
			"list only the gateway's own addresses in gateway.advertise", r.Address)
	case missing != "":
		c.r.Fail(p, "the gateway does not listen on port %s of %s; use the address \":%[1]s\" in gateway.listen",
			missing, r.Address)
	case r.Kind == BGPGateway && unprobed != "":
		c.r.Fail(p, "a backup for %s probes this gateway at its address in the cluster, where it does not listen "+
			"on port %s; use the address \":%[2]s\" in gateway.listen", r.Address, unprobed)
	}
}

// uncoveredPort returns a port of the gateway that is open on none of the addresses, or "".
func uncoveredPort(g *Gateway, addresses ...netip.Addr) string {
	byPort := map[string][]string{}
	for _, l := range g.Listen {
		_, port, _ := net.SplitHostPort(l.Address)
		byPort[port] = append(byPort[port], l.Address)
	}
	covers := func(host netip.Addr) bool { return !isSpecific(host) || slices.Contains(addresses, host) }
	for _, l := range g.Listen {
		if _, port, _ := net.SplitHostPort(l.Address); !slices.ContainsFunc(listenHosts(byPort[port]...), covers) {
			return port
		}
	}
	return ""
}

// listenHosts returns the hosts of the valid addresses. That of ":port" is the zero Addr.
func listenHosts(addresses ...string) (out []netip.Addr) {
	for _, text := range addresses {
		if host, err := netparse.Listen(text); err == nil {
			out = append(out, host.Unmap())
		}
	}
	return out
}
