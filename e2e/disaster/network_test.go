//go:build linux

package disaster

import (
	"context"
	"fmt"
	"net"
	"testing"

	"meridian/internal/testing/hosttest"
)

// Addresses in the internet namespace, besides those of the clients.
const (
	backboneAddress = "192.0.2.1"
	rootAddress     = "192.0.2.2"
	acmeAddress     = "192.0.2.3"
)

// natRules translates between a node's public and private address. It does so on the node's own
// machine, so that the faults in the network only have to match public addresses.
const natRules = `table ip nat {
	chain inbound { type nat hook prerouting priority -100; ip daddr %[1]s dnat to %[2]s; }
	chain hairpin { type nat hook output priority -100; ip daddr %[1]s dnat to %[2]s; }
	chain outbound { type nat hook postrouting priority 100; oifname != lo ip saddr %[2]s snat to %[1]s; }
}`

// buildNetwork creates a namespace for the internet, for each region and for each node.
func (c *cluster) buildNetwork(t *testing.T) {
	c.internet = hosttest.NewRouter(t, backboneAddress, rootAddress, acmeAddress)
	for i, r := range c.regions {
		gateway := fmt.Sprint("192.0.2.", 100+i)
		r.address = gateway
		r.router, r.uplink = hosttest.NewRouter(t, gateway, r.backend.Addr().String()), fmt.Sprint("region", i)
		if c.roundTrip > 0 {
			hosttest.DelayedLink(t, c.internet, r.router, r.uplink, c.roundTrip/2)
			c.linkClients(t, r, gateway, 100+i)
		} else {
			hosttest.Connect(t, c.internet, r.router, r.uplink)
		}
		r.router.IP(t, "route add default via %s dev %s onlink", backboneAddress, r.uplink)
		r.router.IP(t, "route add blackhole 10.0.0.0/8")
		c.internet.IP(t, "address add %s dev lo", r.client)
		c.internet.IP(t, "route add local %s dev lo", r.clientRange())
		c.internet.IP(t, "route add %s dev %s", gateway, r.uplink)
		for _, address := range r.public() {
			c.internet.IP(t, "route add %s via %s", address, gateway)
		}
		for j, n := range r.nodes {
			device := fmt.Sprint("node", j)
			n.machine = hosttest.NewNamespace(t)
			hosttest.Connect(t, r.router, n.machine, device)
			r.router.IP(t, "route add %s dev %s", n.address, device)
			n.machine.IP(t, "address add %s peer %s dev %s", n.address, gateway, device)
			n.machine.IP(t, "route add default via %s", gateway)
			if n.private != "" {
				n.machine.IP(t, "address add %s dev lo", n.private)
				hosttest.Run(t, n.machine.Command("nft", fmt.Sprintf(natRules, n.address, n.private))...)
			}
			if c.noRoute {
				n.machine.IP(t, "route add throw 10.0.0.0/8")
				n.machine.IP(t, "route add %s via %s", r.backend.Addr(), gateway)
			}
		}
	}
}

// linkClients lets clients bypass a region's delayed uplink. If they saw the delay, latency
// learning could move them to other regions.
func (c *cluster) linkClients(t *testing.T, r *region, gateway string, table int) {
	device := r.uplink + "clients"
	hosttest.Connect(t, c.internet, r.router, device)
	for _, home := range c.regions {
		r.router.IP(t, "route add %s dev %s", home.client, device)
		c.internet.IP(t, "rule add from %s table %d", home.client, table)
	}
	for _, address := range append(r.public(), gateway) {
		c.internet.IP(t, "route add %s via %s dev %s onlink table %d", address, gateway, device, table)
	}
}

// dropOnUplink discards matching packets to and from a region.
func (c *cluster) dropOnUplink(t *testing.T, r *region, match string) (repair func()) {
	match = fmt.Sprintf(`iifname "%s*" %s`, r.uplink, match)
	outbound, inbound := c.internet.Drop(t, match), r.router.Drop(t, match)
	return func() { outbound(); inbound() }
}

// dial connects from an address in the internet namespace to an IP address and port.
func (c *cluster) dial(ctx context.Context, network, from, to string) (net.Conn, error) {
	if network == "udp" {
		return c.internet.DialFrom(ctx, &net.UDPAddr{IP: net.ParseIP(from)}, to)
	}
	return c.internet.DialFrom(ctx, &net.TCPAddr{IP: net.ParseIP(from)}, to)
}
