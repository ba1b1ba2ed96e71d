package configs

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"slices"

	"meridian/internal/network/dnswire"
)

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
