package configs

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"meridian/internal/network/dnswire"
)

// parseAddr parses a unicast IP address without a zone. It unmaps IPv4-mapped IPv6
// addresses.
func parseAddr(text string) (netip.Addr, error) {
	a, err := netip.ParseAddr(text)
	if err != nil || a.Zone() != "" {
		return netip.Addr{}, fmt.Errorf("%s is not an IP address; use an address such as 203.0.113.10 or 2001:db8::10", quote(text))
	}
	a = a.Unmap()
	if a.IsUnspecified() || a.IsMulticast() || a == netip.AddrFrom4([4]byte{255, 255, 255, 255}) {
		return netip.Addr{}, fmt.Errorf("%s must be a unicast address, not a wildcard, broadcast or multicast address", quote(text))
	}
	return a, nil
}

// distinctAddrs parses a list of unicast addresses and reports duplicates.
func distinctAddrs(r *report, texts []string, p *path) []netip.Addr {
	taken := map[netip.Addr]bool{}
	return parseEach(r, texts, p, func(text string) (netip.Addr, error) {
		a, err := parseAddr(text)
		if err == nil && taken[a] {
			return a, fmt.Errorf("%s is listed twice", a)
		}
		taken[a] = true
		return a, err
	})
}

func appendOnce(addrs []netip.Addr, a netip.Addr) []netip.Addr {
	if slices.Contains(addrs, a) {
		return addrs
	}
	return append(addrs, a)
}

// parseClientAddr parses an address in a client range. Unlike parseAddr, it accepts
// non-unicast addresses and rejects IPv4-mapped ones.
func parseClientAddr(text string) (netip.Addr, error) {
	a, err := netip.ParseAddr(text)
	if err != nil || a.Zone() != "" || a.Is4In6() {
		return netip.Addr{}, fmt.Errorf("%s is not an IP address; use an address such as 2001:db8:: or 203.0.113.0", quote(text))
	}
	return a, nil
}

// parseNetwork parses a CIDR prefix without host bits, or a single address.
func parseNetwork(text string) (netip.Prefix, error) {
	wrong := fmt.Errorf("%s must be an IP address or a network in CIDR notation, such as 203.0.113.0/24", quote(text))
	if !strings.Contains(text, "/") {
		a, err := parseClientAddr(text)
		if err != nil {
			return netip.Prefix{}, wrong
		}
		return netip.PrefixFrom(a, a.BitLen()), nil
	}
	prefix, err := netip.ParsePrefix(text)
	if err != nil || prefix.Addr().Is4In6() {
		return netip.Prefix{}, wrong
	}
	if prefix != prefix.Masked() {
		return netip.Prefix{}, fmt.Errorf("%s has host bits set; did you mean %s?", quote(text), prefix.Masked())
	}
	return prefix, nil
}

// lastOf returns the last address of a masked prefix.
func lastOf(p netip.Prefix) netip.Addr {
	raw := p.Addr().AsSlice()
	for bit := p.Bits(); bit < len(raw)*8; bit++ {
		raw[bit/8] |= 0x80 >> (bit % 8)
	}
	last, _ := netip.AddrFromSlice(raw)
	return last
}

// parseServer parses IP:port. If port is not 0, it is the default port and text may be
// just an IP address.
func parseServer(text string, port uint16) (netip.AddrPort, error) {
	if a, err := parseAddr(text); err == nil && port != 0 {
		return netip.AddrPortFrom(a, port), nil
	}
	ap, err := netip.ParseAddrPort(text)
	if err != nil || ap.Port() == 0 {
		return netip.AddrPort{}, fmt.Errorf("%s must be an IP address and a port, such as 192.0.2.53:53 or [2001:db8::53]:53", quote(text))
	}
	a, err := parseAddr(ap.Addr().String())
	return netip.AddrPortFrom(a, ap.Port()), err
}

// parseListen parses a listen address of the form IP:port or :port, and returns the IP
// address. It returns the zero Addr for :port.
func parseListen(text string) (netip.Addr, error) {
	wrong := fmt.Errorf("%s must be IP:port or :port with a port between 0 and 65535, such as 0.0.0.0:53 or [::]:53", quote(text))
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		return netip.Addr{}, wrong
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return netip.Addr{}, wrong
	}
	if host == "" {
		return netip.Addr{}, nil
	}
	a, err := netip.ParseAddr(host)
	if err != nil {
		return netip.Addr{}, wrong
	}
	return a, nil
}

// validHostPort reports whether host is a unicast address or a host name and port is a
// valid port number. port may be empty unless required is set.
func validHostPort(host, port string, required bool) bool {
	if _, err := netip.ParseAddr(host); err == nil {
		if _, err := parseAddr(host); err != nil {
			return false
		}
	} else if !isHostName(host) {
		return false
	}
	if port == "" {
		return !required
	}
	n, ok := parseWhole(port)
	return ok && n >= 1 && n <= 65535
}

// isHostName reports whether text is a host name.
func isHostName(text string) bool {
	_, err := dnswire.ParseHostName(text)
	return err == nil
}

// checkLabel returns an error unless s is a lowercase DNS label.
func checkLabel(s string) error {
	bad := strings.IndexFunc(s, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < '0' || r > '9') && r != '-'
	})
	if s == "" || len(s) > 63 || bad >= 0 || s[0] == '-' || s[len(s)-1] == '-' {
		return fmt.Errorf("%s is not a valid DNS label; use 1 to 63 letters, digits and hyphens, and do not start or end with a hyphen", quote(s))
	}
	return nil
}
