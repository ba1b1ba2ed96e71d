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

	"meridian/configs"
	"meridian/routing/geo"
)

// Guard keeps requests away from addresses that no plan or DNS answer should
// lead to: this machine, its link, the metadata services of clouds, and this
// gateway itself. Addresses that the node file allows are let through. It is
// immutable.
type Guard struct {
	Allowed []netip.Prefix
	Own     []netip.Addr     // of this gateway
	trusted []netip.AddrPort // gateway.backend of the node file: let through at this port only
	dialer  net.Dialer
}

// guarded lists what is refused besides loopback, link-local and multicast
// addresses: metadata services without a link-local address.
func guarded() []netip.Addr {
	return []netip.Addr{netip.MustParseAddr("fd00:ec2::254"), netip.MustParseAddr("fd20:ce::254"), netip.MustParseAddr("100.100.100.200")}
}

// dialTime is how long a connection may take if the request has no shorter
// limit.
const dialTime = 10 * time.Second

func NewGuard(c *configs.NodeGateway) *Guard {
	g := &Guard{Allowed: c.AllowedBackends, Own: slices.Clone(c.Advertise), dialer: net.Dialer{Timeout: dialTime, KeepAlive: -1}} // package backend sets that itself
	for _, l := range c.Listen {
		host, _, err := net.SplitHostPort(l.Address)
		if a, bad := netip.ParseAddr(host); err == nil && bad == nil && !a.IsUnspecified() {
			g.Own = append(g.Own, a.Unmap())
		}
	}
	if c.Backend == nil {
		return g
	}
	for _, a := range Literal(c.Backend.Hostname()) {
		port := map[string]uint64{"http": 80, "https": 443}[c.Backend.Scheme]
		if text := c.Backend.Port(); text != "" {
			port, _ = strconv.ParseUint(text, 10, 16) // checked before: a port
		}
		g.trusted = append(g.trusted, netip.AddrPortFrom(a, uint16(port))) //nolint:gosec // a port
	}
	return g
}

// Literal returns the addresses of a host that needs no lookup: an address
// itself, or localhost (RFC 6761 §6.3).
func Literal(host string) []netip.Addr {
	if a, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{a.Unmap()}
	}
	if isLocalhost(host) {
		return []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()}
	}
	return nil
}

// isLocalhost reports whether a host name stands for this machine.
func isLocalhost(host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	return host == "localhost" || strings.HasSuffix(host, ".localhost")
}

// Allows returns why an address must not be used; nil: it may. Dial checks the
// port where the node file allows only one.
func (g *Guard) Allows(a netip.Addr) error {
	a = a.Unmap().WithZone("")
	for _, t := range g.trusted {
		if t.Addr() == a {
			return nil
		}
	}
	return g.check(a)
}

func (g *Guard) check(a netip.Addr) error {
	inside := func(p netip.Prefix) bool { return p.Contains(a) }
	if slices.ContainsFunc(g.Allowed, inside) {
		return nil
	}
	for _, x := range []netip.Addr{a, geo.Unwrap(a), translated(a)} { // an IPv4 address embedded in an IPv6 one leads there too
		if what := g.forbidden(x); what != "" {
			return fmt.Errorf("%s; if backends may be there, allow it in the node file (gateway.backends.allow)", what)
		}
	}
	return nil
}

// translated returns the IPv4 address that NAT64 makes of an address with the
// well-known prefix (RFC 6052 §2.1); others are returned as they are.
func translated(a netip.Addr) netip.Addr {
	raw := a.As16()
	if a.Is4() || raw[0] != 0 || raw[1] != 0x64 || raw[2] != 0xff || raw[3] != 0x9b {
		return a
	}
	return netip.AddrFrom4([4]byte(raw[12:]))
}

// forbidden describes why requests must not be sent to an address; empty: they
// may.
func (g *Guard) forbidden(a netip.Addr) string {
	switch {
	case a.IsLoopback():
		return "a loopback address"
	case a.IsLinkLocalUnicast():
		return "a link-local address, where clouds have their metadata"
	case slices.Contains(guarded(), a):
		return "the metadata service of a cloud"
	case a.IsUnspecified() || a.IsMulticast() || a == netip.AddrFrom4([4]byte{255, 255, 255, 255}):
		return "no address of one machine"
	case slices.Contains(g.Own, a):
		return "an address of this gateway itself"
	}
	return ""
}

// Dial connects to an address if it is allowed; network is tcp or udp.
func (g *Guard) Dial(ctx context.Context, network string, to netip.AddrPort) (net.Conn, error) {
	to = netip.AddrPortFrom(to.Addr().Unmap(), to.Port())
	if !slices.Contains(g.trusted, to) {
		if err := g.check(to.Addr().WithZone("")); err != nil {
			return nil, fmt.Errorf("%s is refused: %w", to.Addr(), err)
		}
	}
	return g.dialer.DialContext(ctx, network, to.String())
}
