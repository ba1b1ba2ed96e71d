package netparse

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"meridian/configs/yamldoc"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// Addr parses a unicast IP address without a zone. It unmaps IPv4-mapped IPv6
// addresses.
func Addr(text string) (netip.Addr, error) {
	a, err := netip.ParseAddr(text)
	if err != nil || a.Zone() != "" {
		return netip.Addr{}, fmt.Errorf("%s is not an IP address; use an address such as 203.0.113.10 or 2001:db8::10", yamldoc.Quote(text))
	}
	a = a.Unmap()
	if a.IsUnspecified() || a.IsMulticast() || a == netip.AddrFrom4([4]byte{255, 255, 255, 255}) {
		return netip.Addr{}, fmt.Errorf("%s must be a unicast address, not a wildcard, broadcast or multicast address", yamldoc.Quote(text))
	}
	return a, nil
}

// DistinctAddrs parses a list of unicast addresses and reports duplicates.
func DistinctAddrs(r *yamldoc.Report, texts []string, p *yamldoc.Path) []netip.Addr {
	taken := map[netip.Addr]bool{}
	return yamldoc.ParseEach(r, texts, p, func(text string) (netip.Addr, error) {
		a, err := Addr(text)
		if err == nil && taken[a] {
			return a, fmt.Errorf("%s is listed twice", a)
		}
		taken[a] = true
		return a, err
	})
}

func AppendOnce(addrs []netip.Addr, a netip.Addr) []netip.Addr {
	if slices.Contains(addrs, a) {
		return addrs
	}
	return append(addrs, a)
}

// ClientAddr parses an address in a client range. Unlike Addr, it accepts
// non-unicast addresses and rejects IPv4-mapped ones.
func ClientAddr(text string) (netip.Addr, error) {
	a, err := netip.ParseAddr(text)
	if err != nil || a.Zone() != "" || a.Is4In6() {
		return netip.Addr{}, fmt.Errorf("%s is not an IP address; use an address such as 2001:db8:: or 203.0.113.0", yamldoc.Quote(text))
	}
	return a, nil
}

// Network parses a CIDR prefix without host bits, or a single address.
func Network(text string) (netip.Prefix, error) {
	if a, err := ClientAddr(text); err == nil {
		return netip.PrefixFrom(a, a.BitLen()), nil
	}
	prefix, err := netip.ParsePrefix(text)
	if err != nil || prefix.Addr().Is4In6() {
		return netip.Prefix{}, fmt.Errorf("%s must be an IP address or a network in CIDR notation, such as 203.0.113.0/24",
			yamldoc.Quote(text))
	}
	if prefix != prefix.Masked() {
		return netip.Prefix{}, fmt.Errorf("%s has host bits set; did you mean %s?", yamldoc.Quote(text), prefix.Masked())
	}
	return prefix, nil
}

// Server parses IP:port. If port is not 0, it is the default port and text may be
// just an IP address.
func Server(text string, port uint16) (netip.AddrPort, error) {
	if a, err := Addr(text); err == nil && port != 0 {
		return netip.AddrPortFrom(a, port), nil
	}
	ap, err := netip.ParseAddrPort(text)
	if err != nil || ap.Port() == 0 {
		return netip.AddrPort{}, fmt.Errorf("%s must be an IP address and a port, such as 192.0.2.53:53 or [2001:db8::53]:53", yamldoc.Quote(text))
	}
	a, err := Addr(ap.Addr().String())
	return netip.AddrPortFrom(a, ap.Port()), err
}

// Listen parses a listen address of the form IP:port or :port, and returns the IP
// address. It returns the zero Addr for :port.
func Listen(text string) (netip.Addr, error) {
	host, port, splitErr := net.SplitHostPort(text)
	_, portErr := strconv.ParseUint(port, 10, 16)
	a, hostErr := netip.ParseAddr(host)
	if splitErr != nil || portErr != nil || host != "" && hostErr != nil {
		return netip.Addr{}, fmt.Errorf(
			"%s must be IP:port or :port with a port between 0 and 65535, such as 0.0.0.0:53 or [::]:53", yamldoc.Quote(text))
	}
	return a, nil
}

// ValidHostPort reports whether host is a unicast address or a host name and port is a
// valid port number. port may be empty unless required is set.
func ValidHostPort(host, port string, required bool) bool {
	if _, err := netip.ParseAddr(host); err == nil {
		if _, err := Addr(host); err != nil {
			return false
		}
	} else if !IsHostName(host) {
		return false
	}
	if port == "" {
		return !required
	}
	n, ok := yamldoc.ParseWhole(port)
	return ok && n >= 1 && n <= 65535
}

// IsHostName reports whether text is a host name.
func IsHostName(text string) bool {
	_, err := dnswire.ParseHostName(text)
	return err == nil
}

// CheckLabel returns an error unless s is a lowercase DNS label.
func CheckLabel(s string) error {
	bad := strings.IndexFunc(s, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < '0' || r > '9') && r != '-'
	})
	if s == "" || len(s) > 63 || bad >= 0 || s[0] == '-' || s[len(s)-1] == '-' {
		return fmt.Errorf("%s is not a valid DNS label; use 1 to 63 letters, digits and hyphens, and do not start or end with a hyphen", yamldoc.Quote(s))
	}
	return nil
}

// DestinationURL parses the URL of a backend. It accepts what BackendURL does, and
// also tcp, tls and udp URLs with a host and a port.
func DestinationURL(text string) (*url.URL, error) {
	scheme, rest, _ := strings.Cut(text, "://")
	if scheme = strings.ToLower(scheme); scheme != "tcp" && scheme != "tls" && scheme != "udp" {
		return BackendURL(text)
	}
	u, err := url.Parse(text)
	if err != nil || u.Host != rest || u.Port() == "" || !ValidHostPort(u.Hostname(), u.Port(), false) {
		return nil, fmt.Errorf("%s must have a host and a port and nothing else, as in %s://10.0.0.5:5432", QuoteURL(text), scheme)
	}
	return u, nil
}

// BackendURL parses an http or https URL without credentials, query or fragment.
func BackendURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || strings.ContainsAny(text, "?#@") ||
		!ValidHostPort(u.Hostname(), u.Port(), false) || strings.HasSuffix(u.Host, ":") {
		return nil, fmt.Errorf("%s must be a URL such as http://127.0.0.1:8080 or https://backend.example.com/api, without credentials, a query or a fragment", QuoteURL(text))
	}
	return u, nil
}

// ServiceURI parses the URL of a webhook. The error does not include the URL,
// because it may contain a secret.
func ServiceURI(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || !ValidHostPort(u.Hostname(), u.Port(), false) {
		return nil, fmt.Errorf("must be an http or https URL, such as https://hooks.example.com/scale")
	}
	return u, nil
}

func ValidWebURL(text string) bool {
	u, err := ServiceURI(text)
	return err == nil && u.User == nil && !strings.Contains(text, "#")
}

// QuoteURL quotes a URL for an error message, or hides it if it may contain a password.
func QuoteURL(text string) string {
	if strings.Contains(text, "@") {
		return "the value (hidden because it may contain a password)"
	}
	return yamldoc.Quote(text)
}

// Target reads a target that is a host name or an address.
func Target(text string) (routing.Target, error) {
	if strings.ContainsAny(text, ":/[]%") || !strings.ContainsAny(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ") {
		a, err := Addr(text)
		if err != nil {
			err = fmt.Errorf("%s must be a host name or a unicast IP address, without a scheme, port or path",
				yamldoc.Quote(text))
		}
		return routing.Target{Kind: routing.TargetAddress, Addr: a}, err
	}
	name, err := dnswire.ParseHostName(text)
	return routing.Target{Kind: routing.TargetName, Name: string(name)}, err
}
