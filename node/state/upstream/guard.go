package upstream

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/configs/nodefile"
	"meridian/routing/geo"
)

// Guard prevents a plan or a DNS answer from directing requests to sensitive addresses:
// loopback and link-local addresses, cloud metadata services and the gateway itself.
// The node file can allow exceptions. A Guard is immutable.
type Guard struct {
	allowed []netip.Prefix
	own     []netip.Addr     // the addresses of this gateway
	trusted []netip.AddrPort // gateway.backend in the node file, which is allowed on its port only
	dialer  Dialer
	local   bool // this machine and link-local addresses are allowed
}

// Dialer opens connections, as a *net.Dialer does.
type Dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// isMetadata reports whether a is a known address of a cloud metadata or credential service.
func isMetadata(a netip.Addr) bool {
	var buf [64]byte
	switch string(a.AppendTo(buf[:0])) {
	case "169.254.169.254", // most clouds
		"fd00:ec2::254", "169.254.170.2", "169.254.170.23", "fd00:ec2::23", // AWS EC2, ECS and EKS
		"fd20:ce::254", "169.254.169.252", // Google Compute Engine and GKE
		"100.100.100.200",               // Alibaba
		"169.254.0.23", "169.254.10.10", // Tencent
		"169.254.42.42",      // Scaleway
		"fd00:c1::a9fe:a9fe", // Oracle
		"fd00:a9fe:a9fe::1",  // Linode
		"fe80::a9fe:a9fe":    // OpenStack
		return true
	}
	return false
}

// dialTimeout is the connection timeout, unless the request has a shorter one.
const dialTimeout = 10 * time.Second

// NewGuard returns the guard for the gateway section of a node file.
func NewGuard(c *nodefile.Gateway) *Guard {
	dialer := &net.Dialer{Timeout: dialTimeout, KeepAlive: -1} // package backend configures keep-alives
	g := &Guard{allowed: c.AllowedBackends, own: slices.Clone(c.Advertise), dialer: dialer}
	for _, l := range c.Listen {
		host, _, err := net.SplitHostPort(l.Address)
		if a, bad := netip.ParseAddr(host); err == nil && bad == nil && !a.IsUnspecified() {
			g.own = append(g.own, a.Unmap())
		}
	}
	if c.Backend == nil {
		return g
	}
	for _, a := range Literal(c.Backend.Hostname()) {
		port := map[string]uint64{"http": 80, "https": 443}[c.Backend.Scheme]
		if text := c.Backend.Port(); text != "" {
			port, _ = strconv.ParseUint(text, 10, 16) // the port was validated with the node file
		}
		g.trusted = append(g.trusted, netip.AddrPortFrom(a, uint16(port))) //nolint:gosec // a port
	}
	return g
}

// WithDialer returns a copy of the guard that connects with d. If d is nil, it returns g.
func (g *Guard) WithDialer(d Dialer) *Guard {
	if d == nil {
		return g
	}
	changed := *g
	changed.dialer = d
	return &changed
}

// NewControlGuard returns the guard for probes of endpoints and locations, notifications (including
// those of autoscaling), drill signals, ACME and Prometheus servers.
// Such servers often run on this machine, or on a container's host
// at a link-local address. Both are allowed, because clients of the gateway can neither
// influence these requests nor see the responses. Metadata services are still refused.
func NewControlGuard(allowed []netip.Prefix) *Guard { return &Guard{allowed: allowed, local: true} }

// Literal returns the addresses of a host that needs no lookup, because it is an IP
// address or localhost (RFC 6761 §6.3). It returns nil for other hosts.
func Literal(host string) []netip.Addr {
	if a, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{a.Unmap()}
	}
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	if host == "localhost" || strings.HasSuffix(host, ".localhost") {
		return []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()}
	}
	return nil
}

// Allows returns an error if the gateway must not connect to an address. If the node
// file allows the address on one port only, Dial checks the port.
func (g *Guard) Allows(a netip.Addr) error {
	a = a.Unmap().WithZone("")
	if slices.ContainsFunc(g.trusted, func(t netip.AddrPort) bool { return t.Addr() == a }) {
		return nil
	}
	return g.check(a)
}

func (g *Guard) check(a netip.Addr) error {
	inside := func(p netip.Prefix) bool { return p.Contains(a) }
	if slices.ContainsFunc(g.allowed, inside) {
		return nil
	}
	for _, x := range []netip.Addr{a, geo.Unwrap(a), nat64Target(a)} { // also check an IPv4 address embedded in an IPv6 address
		if what := g.forbidden(x); what != "" {
			return fmt.Errorf("it is %s; to allow this address, add it to gateway.backends.allow in the node file", what)
		}
	}
	return nil
}

// nat64Target returns the IPv4 address embedded in an address with the well-known NAT64
// prefix (RFC 6052 §2.1). Other addresses are returned unchanged.
func nat64Target(a netip.Addr) netip.Addr {
	raw := a.As16()
	if a.Is4() || raw[0] != 0 || raw[1] != 0x64 || raw[2] != 0xff || raw[3] != 0x9b {
		return a
	}
	return netip.AddrFrom4([4]byte(raw[12:]))
}

// forbidden describes the kind of an address that requests must not be sent to. It
// returns "" if the address is allowed.
func (g *Guard) forbidden(a netip.Addr) string {
	switch {
	case g.local && (a.IsLoopback() || a.IsUnspecified()):
		return ""
	case a.IsLoopback():
		return "a loopback address"
	case !g.local && a.IsLinkLocalUnicast():
		return "a link-local address, which clouds use for their metadata services"
	case isMetadata(a):
		return "the address of a cloud metadata service"
	case a.IsUnspecified() || a.IsMulticast() || a == netip.AddrFrom4([4]byte{255, 255, 255, 255}):
		return "an unspecified, multicast or broadcast address"
	case slices.Contains(g.own, a):
		return "an address of this gateway itself"
	}
	return ""
}

// Dial connects to an address if it is allowed; network is tcp or udp.
// It checks the resolved address, so a host name cannot bypass the rules on a direct connection.
// If a request uses a proxy, only the proxy's address is checked.
func (g *Guard) Dial(ctx context.Context, network string, to netip.AddrPort) (net.Conn, error) {
	to = netip.AddrPortFrom(to.Addr().Unmap(), to.Port())
	if !slices.Contains(g.trusted, to) {
		if err := g.check(to.Addr().WithZone("")); err != nil {
			return nil, fmt.Errorf("%s is refused: %w", to.Addr(), err)
		}
	}
	return g.dialer.DialContext(ctx, network, to.String())
}
