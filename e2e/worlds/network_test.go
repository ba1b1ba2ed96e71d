//go:build linux

package worlds

import (
	"fmt"
	"strings"
	"testing"

	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/world"
)

// addresses holds the IP addresses of a host. They are only used inside the test's namespaces.
type addresses struct{ v4, v6 string }

func (a addresses) in(f world.Family) string {
	if f == world.IPv6 {
		return a.v6
	}
	return a.v4
}

// Hosts on the Internet, besides the clients.
func rootServer() addresses     { return addresses{"192.0.2.2", "2001:db8:e::2"} }
func acmeServer() addresses     { return addresses{"192.0.2.3", "2001:db8:e::3"} }
func publicResolver() addresses { return addresses{"192.0.2.53", "2001:db8:e::53"} }

// place is a cloud region, with a client that the built-in location table puts near it.
type place struct {
	name, country string
	client        addresses
}

func places() []place {
	return []place{
		{"us-east-1", "US", addresses{"128.59.1.10", "2a00:1::10"}},
		{"eu-west-1", "IE", addresses{"134.226.1.10", "2a00:2::10"}},
		{"ap-northeast-1", "JP", addresses{"133.11.1.10", "2a00:3::10"}},
		{"sa-east-1", "BR", addresses{"143.107.1.10", "2a00:4::10"}},
		{"ap-southeast-2", "AU", addresses{"129.78.1.10", "2a00:5::10"}},
	}
}

// id returns the ID of the place's location.
func (p place) id() string { return strings.ReplaceAll(p.name, "-", "") }

// site is the network of a region.
type site struct {
	place
	number        int // counts from 1, and is part of the addresses
	edge, machine hosttest.Namespace

	// The names of the edge's links to the Internet and to the other regions, at both ends.
	uplink, peerLink string

	public  addresses // of the node
	private string    // of the node, if it is behind NAT

	// These addresses belong to the edge. Only target and router can be reached from the Internet.
	target, router, backend, resolver addresses
}

func newSite(index int) site {
	n := index + 1
	numbered := func(v4, v6 string) addresses { return addresses{fmt.Sprintf(v4, n), fmt.Sprintf(v6, n)} }
	return site{
		place: places()[index], number: n,
		uplink: fmt.Sprint("public", n), peerLink: fmt.Sprint("private", n),
		public:   numbered("203.0.113.%d0", "2001:db8:%d::10"),
		private:  fmt.Sprintf("10.%d.0.10", n),
		target:   numbered("203.0.113.%d5", "2001:db8:%d:1::5"),
		router:   numbered("198.18.%d.2", "2001:db8:f:%d::2"),
		backend:  numbered("10.%d.0.5", "fd00:%d::5"),
		resolver: numbered("10.%d.0.2", "fd00:%d::2"),
	}
}

// expand replaces the placeholders in lines of ip or nft commands with the site's values.
func (s site) expand(text string) string {
	return strings.NewReplacer(
		"$N", fmt.Sprint(s.number), "$UPLINK", s.uplink, "$PEERLINK", s.peerLink, "$PRIVATE", s.private,
		"$PUBLIC4", s.public.v4, "$PUBLIC6", s.public.v6, "$TARGET4", s.target.v4, "$TARGET6", s.target.v6,
		"$ROUTER4", s.router.v4, "$ROUTER6", s.router.v6, "$CLIENT4", s.client.v4, "$CLIENT6", s.client.v6,
	).Replace(text)
}

// The ip commands for each kind of namespace. The Internet and the edges always have both families.
const (
	internetSetup = `
		address add $CLIENT4 dev lo
		address add $CLIENT6 dev lo nodad
		address add 198.18.$N.1/24 dev $UPLINK
		address add 2001:db8:f:$N::1/64 dev $UPLINK nodad
		route add $PUBLIC4 via $ROUTER4
		route add $TARGET4 via $ROUTER4
		route add 2001:db8:$N::/48 via $ROUTER6`
	edgeSetup = `
		address add $ROUTER4/24 dev $UPLINK
		address add $ROUTER6/64 dev $UPLINK nodad
		address add 10.$N.0.1/24 dev lan
		address add 2001:db8:$N::1/64 dev lan nodad
		route add $PUBLIC4 dev lan
		route add blackhole 10.0.0.0/8
		route add blackhole fd00::/8
		route add 0.0.0.0/0 via 198.18.$N.1
		route add ::/0 via 2001:db8:f:$N::1`
	flatMachineSetup = `
		address add $PUBLIC4 peer 10.$N.0.1 dev lan
		route add 0.0.0.0/0 via 10.$N.0.1`
	natMachineSetup = `
		address add $PRIVATE/24 dev lan
		route add 0.0.0.0/0 via 10.$N.0.1`
	ipv6MachineSetup = `
		address add $PUBLIC6/64 dev lan nodad
		route add ::/0 via 2001:db8:$N::1`
	peeringSetup = `
		address add 10.255.$N.1/24 dev $PEERLINK
		route add $PRIVATE via 10.255.$N.2`
)

// natRules translates between the node's addresses, also for packets from the node itself.
const natRules = `table ip nat {
	chain inbound { type nat hook prerouting priority -100; ip daddr $PUBLIC4 dnat to $PRIVATE; }
	chain outbound {
		type nat hook postrouting priority 100
		oifname { $UPLINK, lan } ip saddr $PRIVATE snat to $PUBLIC4
	}
}`

// noHairpinRules drops packets from the node to the region's public addresses, before they are translated.
const noHairpinRules = `table ip hairpin {
	chain inbound { type filter hook prerouting priority -200; iifname lan ip daddr { $PUBLIC4, $TARGET4 } drop; }
}`

func (c *cluster) hasNAT() bool { return c.Network != world.Flat && c.Network != world.IPv6Only }

func (c *cluster) buildNetwork(t *testing.T) {
	f := c.NodeFamily()
	c.internet = hosttest.NewRouter(t, rootServer().in(f), acmeServer().in(f), publicResolver().in(f))
	for _, r := range c.regions {
		c.buildSite(t, &r.site)
	}
	if c.Network == world.Peering {
		c.buildPeering(t)
	}
}

func (c *cluster) buildSite(t *testing.T, s *site) {
	f := c.NodeFamily()
	s.edge = hosttest.NewRouter(t, s.target.v4, s.target.v6, s.backend.in(f), s.resolver.in(f))
	s.machine = hosttest.NewNamespace(t)
	hosttest.Connect(t, c.internet, s.edge, s.uplink)
	hosttest.Connect(t, s.edge, s.machine, "lan")
	c.internet.Batch(t, s.expand(internetSetup))
	s.edge.Batch(t, s.expand(edgeSetup))

	if c.NodesHave(world.IPv6) {
		s.machine.Batch(t, s.expand(ipv6MachineSetup))
	}
	if c.Network == world.Flat {
		s.machine.Batch(t, s.expand(flatMachineSetup))
	}
	if c.hasNAT() {
		s.machine.Batch(t, s.expand(natMachineSetup))
		hosttest.Run(t, s.edge.Command("nft", s.expand(natRules))...)
	}
	if c.Network == world.NoHairpin {
		hosttest.Run(t, s.edge.Command("nft", s.expand(noHairpinRules))...)
	}
}

// buildPeering routes between the private addresses of the nodes, but not to the backends.
func (c *cluster) buildPeering(t *testing.T) {
	c.peering = hosttest.NewRouter(t)
	for _, r := range c.regions {
		hosttest.Connect(t, c.peering, r.edge, r.peerLink)
		c.peering.Batch(t, r.expand(peeringSetup))
		commands := []string{"address add 10.255.$N.2/24 dev $PEERLINK"}
		for _, other := range c.regions {
			if other != r {
				commands = append(commands, "route add "+other.private+" via 10.255.$N.1")
			}
		}
		r.edge.Batch(t, r.expand(strings.Join(commands, "\n")))
	}
}
