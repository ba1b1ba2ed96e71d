package simulation

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"meridian/internal/testing/simnet"
	"meridian/internal/testing/world"
	"meridian/node"
)

// This file builds the network of a generated world.

const (
	worldDNSPort     = 53
	worldGatewayPort = 80
	worldTLSPort     = 443
	worldGossipPort  = 7946
	worldStreamPort  = 7947
	worldAppPort     = 9000
)

// worldAddresses holds one address for each family.
type worldAddresses map[world.Family]netip.Addr

// worldSite holds the addresses of one node and of its region.
type worldSite struct {
	region int
	name   string // of the node

	public, target, client worldAddresses
	private, backend       netip.Addr // behind NAT, private is the address of the node
	resolver               netip.Addr
}

func newWorldSite(w world.World, region int) worldSite {
	address := func(format string) netip.Addr { return netip.MustParseAddr(fmt.Sprintf(format, region+1)) }
	s := worldSite{
		region: region, name: worldLocations()[region] + "-1",
		public:  worldAddresses{world.IPv4: address("203.0.113.%d0"), world.IPv6: address("2001:db8:%d::10")},
		target:  worldAddresses{world.IPv4: address("203.0.113.%d5"), world.IPv6: address("2001:db8:%d::5")},
		client:  worldAddresses{world.IPv4: address("198.18.%d.10"), world.IPv6: address("2001:db8:c%d::10")},
		private: address("10.%d.0.10"), backend: address("10.%d.0.5"), resolver: address("10.%d.0.2"),
	}
	if w.Network == world.Flat || w.Network == world.IPv6Only {
		s.private = s.public[w.NodeFamily()]
	}
	if !w.ResolverInside {
		outside := map[world.Family]string{world.IPv4: "192.0.2.53", world.IPv6: "2001:db8:f::53"}
		s.resolver = netip.MustParseAddr(outside[w.NodeFamily()])
	}
	return s
}

// shifted returns the site with higher addresses for its node.
func (s worldSite) shifted(offset int) worldSite {
	for range offset {
		s.private = s.private.Next()
		s.public = worldAddresses{world.IPv4: s.public[world.IPv4].Next(), world.IPv6: s.public[world.IPv6].Next()}
	}
	return s
}

// nodeAddresses lists the addresses of the region's node.
func (s worldSite) nodeAddresses() []netip.Addr {
	return []netip.Addr{s.private, s.public[world.IPv4], s.public[world.IPv6]}
}

// appAddresses lists the addresses of the region's application.
func (s worldSite) appAddresses() []netip.Addr {
	return []netip.Addr{s.backend, s.target[world.IPv4], s.target[world.IPv6]}
}

// worldNetwork connects the regions and the Internet.
type worldNetwork struct {
	*simnet.Network
	sites    []worldSite                 // by region
	machines []worldSite                 // the sites, followed by those of extra nodes
	regions  map[netip.Addr]int          // lacks the addresses on the Internet
	current  atomic.Pointer[world.World] // has the faults that are in effect
}

func newWorldNetwork(w world.World) *worldNetwork {
	n := &worldNetwork{Network: simnet.New(w.Seed), regions: map[netip.Addr]int{}}
	n.setFaults(w.With())
	n.SetFirewall(n.allows)
	n.SetAll(simnet.Link{Delay: 30 * time.Millisecond, Jitter: 10 * time.Millisecond})
	for region := range w.Regions {
		s := newWorldSite(w, region)
		n.sites = append(n.sites, s)
		n.host(s.resolver) // it refuses connections, which counts as a response
		if w.ResolverInside {
			n.addToRegion(region, s.resolver)
		}
		n.addToRegion(region, s.appAddresses()...)
		n.forward(s.target, s.backend)
	}
	n.machines = slices.Clone(n.sites)
	extra := map[int]int{}
	for _, region := range w.ExtraNodes {
		extra[region]++
		s := n.sites[region].shifted(extra[region])
		s.name = fmt.Sprint(s.location(), "-", extra[region]+1)
		n.machines = append(n.machines, s)
	}
	for _, s := range n.machines {
		n.addMachine(s)
	}
	return n
}

// addMachine connects the addresses of a node. It must be called before any node starts.
func (n *worldNetwork) addMachine(s worldSite) {
	n.addToRegion(s.region, s.nodeAddresses()...)
	n.forward(s.public, s.private)
}

func (n *worldNetwork) addToRegion(region int, addresses ...netip.Addr) {
	for _, a := range addresses {
		n.regions[a] = region
	}
	var inside []string
	for a, at := range n.regions {
		if at == region {
			inside = append(inside, a.String())
		}
	}
	n.Change(inside, inside, func(l *simnet.Link) { *l = simnet.Link{Delay: 500 * time.Microsecond} })
}

func (n *worldNetwork) host(a netip.Addr) *simnet.Host { return n.Host(a.String()) }

func (n *worldNetwork) forward(from worldAddresses, to netip.Addr) {
	for _, a := range from {
		if a != to {
			n.host(a).Forward(n.host(to))
		}
	}
}

// kill closes the sockets at some addresses.
func (n *worldNetwork) kill(addresses []netip.Addr) {
	for _, a := range addresses {
		n.host(a).Kill()
	}
}

func (n *worldNetwork) setFaults(w world.World) { n.current.Store(&w) }

func familyOf(a netip.Addr) world.Family {
	if a.Is4() {
		return world.IPv4
	}
	return world.IPv6
}

// allows applies the routes and the firewall rules of the regions' edge routers.
func (n *worldNetwork) allows(from, to netip.AddrPort) bool {
	w := n.current.Load()
	source, fromRegion := n.regions[from.Addr()]
	destination, toRegion := n.regions[to.Addr()]
	private := to.Addr().IsPrivate()
	if fromRegion && toRegion && source == destination {
		return private || w.Network != world.NoHairpin
	}
	routed := w.Network == world.Peering
	if to.Port() >= worldAppPort && to.Addr() == n.sites[destination].backend {
		routed = w.SharedBackends
	}
	if private && !routed {
		return false
	}
	return (!fromRegion || edgeAllows(w, source, to, false)) && (!toRegion || edgeAllows(w, destination, to, true))
}

// edgeAllows reports whether the edge of a region passes traffic to an address.
func edgeAllows(w *world.World, region int, to netip.AddrPort, inbound bool) bool {
	connected := w.Online(region, familyOf(to.Addr()))
	if to.Addr().IsPrivate() {
		connected = !w.Has(region, world.Dark, world.PrivateLost)
	}
	switch port := to.Port(); {
	case port == worldGossipPort || port == worldStreamPort:
		return connected && !w.Has(region, world.GossipPorts)
	case !inbound:
		return connected
	case port == worldDNSPort:
		return connected && !w.Has(region, world.DNSPort)
	default:
		return connected && !w.Has(region, world.ServicePort)
	}
}

// worldProcess is one run of a node. It is also the node's view of the network, which stops working when the
// process is killed.
type worldProcess struct {
	node   *node.Node
	net    *worldNetwork
	site   worldSite
	gossip netip.Addr // the address at which other nodes reach it

	started chan struct{} // closed when Start has returned
	killed  atomic.Bool
}

func (p *worldProcess) ListenPacket(address string) (net.PacketConn, error) {
	return p.net.host(p.gossip).ListenPacket(address)
}

func (p *worldProcess) Listen(address string) (net.Listener, error) {
	if at, err := netip.ParseAddrPort(address); err == nil && !at.Addr().IsUnspecified() {
		return p.net.host(at.Addr()).Listen(address)
	}
	return p.net.host(p.site.private).Listen(address)
}

func (p *worldProcess) Dial(ctx context.Context, address string) (net.Conn, error) {
	return p.DialContext(ctx, "tcp", address)
}

func (p *worldProcess) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	source := p.site.public[familyOf(to.Addr())]
	switch {
	case p.killed.Load():
		return nil, net.ErrClosed
	case network == "udp":
		return nil, syscall.EPROTONOSUPPORT // references are also checked over TCP
	case to.Addr().IsLoopback():
		source, to = p.site.private, netip.AddrPortFrom(p.site.private, to.Port())
	case to.Addr().IsPrivate():
		source = p.site.private
	case !p.net.current.Load().NodesHave(familyOf(to.Addr())):
		return nil, &net.OpError{Op: "dial", Net: network, Err: os.NewSyscallError("connect", syscall.ENETUNREACH)}
	}
	c, err := p.net.host(source).Dial(ctx, to.String())
	if err == nil && p.killed.Load() {
		c.Close()
		return nil, net.ErrClosed
	}
	return c, err
}
