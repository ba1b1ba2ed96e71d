package configs

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"slices"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// maxRegistered is the maximum number of registered gateways in one location.
const maxRegistered = 512

// maxGatewayAddrs is the maximum number of addresses of a gateway.
const maxGatewayAddrs = 8

// Unassigned is a registered gateway that is not used.
type Unassigned struct {
	Gateway
	Why string // human-readable reason
}

// registration merges registered gateways into those of the document.
type registration struct {
	*locationCompiler
	names map[string]bool
	addrs map[netip.Addr]string
	count map[routing.LocationName]int

	fronted map[routing.LocationName]bool // the document lists a load balancer or a host name
}

// registered merges the gateways that nodes have registered with those listed in the
// document. It sorts them first, so that every node gets the same result. It reports no
// errors, because a registration must not make the document invalid.
func (c *locationCompiler) registered() {
	all := slices.Clone(c.options.Gateways)
	slices.SortFunc(all, compareRegistered)
	r := registration{c, map[string]bool{}, map[netip.Addr]string{}, map[routing.LocationName]int{}, map[routing.LocationName]bool{}}
	for _, g := range c.out.Gateways {
		r.fronted[g.Location] = r.fronted[g.Location] || g.Balancer || len(g.Hosts) > 0
	}
	balanced, direct := r.splitBalanced(all)
	for _, g := range balanced {
		if why := r.joinBalancer(g); why != "" {
			c.out.Unassigned = append(c.out.Unassigned, Unassigned{g, why})
		}
	}
	for _, g := range c.out.Gateways {
		if g.Balancer {
			r.claim(&g)
		}
	}
	var accepted []Gateway
	for i := range direct {
		g := direct[i]
		g.Addrs = r.unclaimedAddrs(g.Addrs)
		if why := r.rejectionReason(&g); why != "" {
			c.out.Unassigned = append(c.out.Unassigned, Unassigned{direct[i], why})
			continue
		}
		r.claim(&g)
		r.count[g.Location]++
		g.Behind = r.fronted[g.Location] && !r.replacesListed(&g)
		g.Registered = true
		accepted = append(accepted, g)
	}
	r.supersede()
	c.out.Gateways = append(c.out.Gateways, accepted...)
	c.gatewayPaths = append(c.gatewayPaths, make([]*yamldoc.Path, len(accepted))...)
}

// claim reserves the name and the addresses of a gateway.
func (r *registration) claim(g *Gateway) {
	r.names[g.Name] = true
	for _, a := range g.Addrs {
		r.addrs[a] = g.Name
	}
}

// compareRegistered orders gateways by name, and then by their other fields.
func compareRegistered(a, b Gateway) int {
	secure := map[bool]int{true: 1}
	return cmp.Or(
		cmp.Compare(a.Name, b.Name), cmp.Compare(a.Location, b.Location), slices.CompareFunc(a.Addrs, b.Addrs, netip.Addr.Compare),
		cmp.Compare(a.Port, b.Port), cmp.Compare(secure[a.TLS], secure[b.TLS]), slices.Compare(a.ALPN, b.ALPN),
	)
}

// unclaimedAddrs returns the valid addresses in addrs that no earlier gateway has
// registered, unmapped and without duplicates.
func (r *registration) unclaimedAddrs(addrs []netip.Addr) []netip.Addr {
	var out []netip.Addr
	for _, a := range addrs {
		a, err := netparse.Addr(a.String())
		if _, taken := r.addrs[a]; err == nil && !taken {
			out = netparse.AppendOnce(out, a)
		}
	}
	return out
}

// rejectionReason returns why a registered gateway cannot be used, or "" if it can.
func (r *registration) rejectionReason(g *Gateway) string {
	at, known := r.places[g.Location]
	label := netparse.CheckLabel(g.Name)
	switch {
	case !known || !r.out.Places[at].Declared:
		return fmt.Sprintf("location %s is not in the plan; %s", yamldoc.Quote(string(g.Location)), r.suggestLocation(string(g.Location)))
	case r.count[g.Location] >= maxRegistered:
		return fmt.Sprintf("location %s already has the maximum of %d registered gateways", g.Location, maxRegistered)
	case r.names[g.Name]:
		return fmt.Sprintf("another node has already registered the name %s; node names must be unique",
			yamldoc.Quote(g.Name))
	case slices.ContainsFunc(r.out.Gateways, func(listed Gateway) bool { return listed.Name == g.Name && len(listed.Hosts) > 0 }):
		return fmt.Sprintf("the service document lists a gateway %s with a host name; give the node a different name", yamldoc.Quote(g.Name))
	case label != nil:
		return label.Error()
	case len(g.Addrs)+len(g.Hosts) == 0 || len(g.Addrs) > maxGatewayAddrs:
		return fmt.Sprintf("the gateway has %d usable addresses; it needs between 1 and %d that no other node has registered", len(g.Addrs), maxGatewayAddrs)
	case g.Port == 0:
		return "port 0 is invalid; must be between 1 and 65535"
	case r.isIdle(g):
		return "it has nothing to serve, so DNS returns only the location's listed servers; add backends and apis"
	}
	return ""
}

// isIdle reports whether a gateway could only return 404, and would share answers with the user's own servers.
func (r *registration) isIdle(g *Gateway) bool {
	serves := !g.NoBackend || len(r.doc.APIs)+len(r.doc.Listeners) > 0
	isOwnServer := func(listed Gateway) bool {
		replaces := func(node Gateway) bool { return node.Name == listed.Name || node.sharesAddress(&listed) }
		return listed.Location == g.Location && !slices.ContainsFunc(r.options.Gateways, replaces)
	}
	return !serves && !r.fronted[g.Location] && slices.ContainsFunc(r.out.Gateways, isOwnServer) && !r.replacesListed(g)
}

// replacesListed reports whether the document lists a registered gateway's name
// or one of its addresses.
func (r *registration) replacesListed(g *Gateway) bool {
	return slices.ContainsFunc(r.out.Gateways, func(listed Gateway) bool {
		return listed.Name == g.Name || slices.ContainsFunc(listed.Addrs, func(a netip.Addr) bool { return slices.Contains(g.Addrs, a) })
	})
}

// supersede removes listed gateways whose name a node has registered, and listed
// addresses that a node has registered.
func (r *registration) supersede() {
	gateways, listed := r.out.Gateways, r.gatewayPaths
	r.out.Gateways, r.gatewayPaths = nil, nil
	for i := range gateways {
		g, at := &gateways[i], listed[i]
		if g.Balancer {
			r.out.Gateways, r.gatewayPaths = append(r.out.Gateways, *g), append(r.gatewayPaths, at)
			continue
		}
		if r.names[g.Name] {
			r.r.Warn(at.Key("name"), "node %s has registered its own gateway, which replaces this entry; remove the entry from the document", yamldoc.Quote(g.Name))
			continue
		}
		before := len(g.Addrs)
		g.Addrs = slices.DeleteFunc(g.Addrs, func(a netip.Addr) bool {
			node, taken := r.addrs[a]
			if taken {
				r.r.Warn(at.Key("addresses"), "address %s of gateway %s is ignored because node %s has registered it; remove it from the document", a, yamldoc.Quote(g.Name), yamldoc.Quote(node))
			}
			return taken
		})
		if len(g.Addrs)+len(g.Hosts) > 0 || before == 0 {
			r.out.Gateways, r.gatewayPaths = append(r.out.Gateways, *g), append(r.gatewayPaths, at)
		}
	}
}

// sharesAddress reports whether two gateways have an IP address or a host name in common.
func (g *Gateway) sharesAddress(other *Gateway) bool {
	return slices.ContainsFunc(g.Addrs, func(a netip.Addr) bool { return slices.Contains(other.Addrs, a) }) ||
		slices.ContainsFunc(g.Hosts, func(h dnswire.Name) bool { return slices.Contains(other.Hosts, h) })
}

// addressKey is equal for gateways that have the same location and addresses.
func (g *Gateway) addressKey() string {
	return fmt.Sprint(g.Location, slices.SortedFunc(slices.Values(g.Addrs), netip.Addr.Compare), g.Hosts)
}

// splitBalanced separates the nodes that advertise a load balancer from those with
// addresses of their own. An address is a load balancer's if the node or the document
// says so, or if several nodes of a location advertise the same addresses.
// In the last case, the address's health history restarts whenever it becomes shared or stops being shared.
func (r *registration) splitBalanced(all []Gateway) (balanced, direct []Gateway) {
	first, shared := map[string]string{}, map[string]bool{}
	for i := range all {
		key := all[i].addressKey()
		first[key] = cmp.Or(first[key], all[i].Name)
		shared[key] = first[key] != all[i].Name
	}
	for _, g := range all {
		listed := slices.ContainsFunc(r.out.Gateways, func(l Gateway) bool { return l.Balancer && l.sharesAddress(&g) })
		if g.Balancer || len(g.Hosts) > 0 || listed || shared[g.addressKey()] {
			balanced = append(balanced, g)
		} else {
			direct = append(direct, g)
		}
	}
	// The first node determines the addresses and the port. A node that is stopping may
	// have outdated ones, and one that is starting may not have its certificate yet.
	rank := map[bool]int{true: 1}
	slices.SortStableFunc(balanced, func(a, b Gateway) int {
		return cmp.Or(cmp.Compare(rank[a.Leaving], rank[b.Leaving]), cmp.Compare(rank[b.TLS], rank[a.TLS]))
	})
	return balanced, direct
}

// joinBalancer adds a node to the load balancer that it advertises, which is created if
// the document does not list it. It returns why that is not possible, or "".
// If the document lists the load balancer, that entry provides its name and, if it has one, its port.
func (r *registration) joinBalancer(node Gateway) string {
	node.Addrs, node.ALPN = r.unclaimedAddrs(node.Addrs), nil // the load balancer may terminate TLS
	if why := r.rejectionReason(&node); why != "" {
		return why
	}
	at := -1
	for i := range r.out.Gateways {
		switch g := &r.out.Gateways[i]; {
		case !g.sharesAddress(&node):
		case g.Location != node.Location:
			return fmt.Sprintf("its advertised address belongs to location %s; each location needs its own load balancer", g.Location)
		case at < 0:
			at = i
		}
	}
	if at < 0 {
		if slices.ContainsFunc(node.Hosts, r.isServiceName) {
			return "its advertised host name belongs to this service, which could cause a loop; use the host name of the load balancer"
		}
		at = r.addBalancer(node)
	}
	b := &r.out.Gateways[at]
	if len(b.Nodes) == 0 && b.defaultPort(r.doc) {
		b.Port, b.TLS = node.Port, node.TLS
	}
	b.Balancer, b.Registered, b.Nodes = true, true, append(b.Nodes, node.Name)
	r.names[node.Name] = true
	r.count[node.Location]++
	return ""
}

// addBalancer adds the load balancer that a node advertises, and returns its index. Its
// name, and therefore its health history, does not depend on the nodes behind it.
func (r *registration) addBalancer(node Gateway) int {
	sum := sha256.Sum256([]byte(node.addressKey()))
	node.Name, node.Leaving, node.Behind = fmt.Sprintf("lb-%x", sum[:4]), false, r.fronted[node.Location]
	r.names[node.Name] = true
	r.out.Gateways, r.gatewayPaths = append(r.out.Gateways, node), append(r.gatewayPaths, nil)
	return len(r.out.Gateways) - 1
}

// defaultPort reports whether the document lists the gateway with neither port nor tls.
func (g *Gateway) defaultPort(doc *ServiceDocument) bool {
	for i := range doc.Locations {
		for _, listed := range doc.Locations[i].Gateways {
			if lower(listed.Name) == g.Name {
				return listed.Port == 0 && !listed.TLS
			}
		}
	}
	return false
}

// isServiceName reports whether host is in the service's zone, or is one of its hostnames or profiles.
func (r *registration) isServiceName(host dnswire.Name) bool {
	zone, _ := dnswire.ParseHostName(r.doc.Zone)
	return zone != "" && host.IsSubdomainOf(zone) || slices.ContainsFunc(r.doc.Hostnames, func(d HostnameDocument) bool {
		name, _ := dnswire.ParseHostName(d.Name)
		return name == host
	}) || slices.ContainsFunc(r.doc.Profiles, func(d ProfileDocument) bool { return lower(d.Name) == string(host) })
}
