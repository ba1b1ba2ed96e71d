package gateway

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// Limits of what is read from the forwarding fields of a trusted front end.
const (
	maxForwarded     = 2048 // bytes of a list
	maxForwardedHops = 16
	maxForwardedHost = 512
)

// origin is the client of a request, and the trusted hops that the request
// passed.
type origin struct {
	client netip.Addr
	hops   []netip.Addr // after the client, in the order of the path; the last one is the peer address of the connection
	scheme string
	host   string
}

// fronted adopts the client, scheme and host that a trusted front end reports.
func (x *exchange) fronted() {
	from := x.conn.client.Addr()
	x.origin = originOf(x.r, from, x.arrival.Scheme, x.g.o.Trusted)
	x.arrival.Scheme = x.origin.scheme
	if x.origin.client != from {
		x.arrival.Client = netip.AddrPortFrom(x.origin.client, 0)
	}
}

// Forwarded sets the forwarding fields of a request that is only tried out, as
// if it came from the given address. It returns the client and the scheme that
// the client used.
func Forwarded(r *http.Request, from netip.Addr, trusted []netip.Prefix) (client netip.Addr, scheme string) {
	fronted := within(trusted, from)
	o := &origin{client: from, scheme: r.URL.Scheme, host: r.Host}
	if fronted {
		o = originOf(r, from, o.scheme, trusted)
	}
	stripClaims(r.Header, fronted)
	list, elements := o.text()
	r.Header.Set("X-Forwarded-For", list)
	r.Header.Set("X-Forwarded-Proto", o.scheme)
	r.Header.Set("X-Forwarded-Host", o.host)
	r.Header.Set("Forwarded", elements)
	return o.client, o.scheme
}

// originOf returns the origin that a trusted front end reports: the client is
// the rightmost hop that is not trusted. Forwarded is read only if there is no
// X-Forwarded-For, because a front end that does not support Forwarded passes
// on what clients sent.
func originOf(r *http.Request, from netip.Addr, scheme string, trusted []netip.Prefix) *origin {
	h := r.Header
	o := &origin{client: from, scheme: scheme, host: r.Host}
	if list := h["X-Forwarded-For"]; len(list) > 0 {
		skipped := o.walk(lastElements(list), trusted, hopOf)
		o.scheme = schemeOf(lastElements(h["X-Forwarded-Proto"]), skipped, o.scheme)
		if host := h["X-Forwarded-Host"]; len(host) == 1 && plainHost(host[0]) {
			o.host = host[0]
		}
	} else if elements := forwardedElements(h["Forwarded"]); len(elements) > 0 {
		skipped := o.walk(elements, trusted, func(e string) (netip.Addr, bool) { return hopOf(parameter(e, "for")) })
		first := elements[max(0, len(elements)-1-skipped)]
		o.scheme = schemeOf([]string{parameter(first, "proto")}, 0, o.scheme)
		if host := parameter(first, "host"); plainHost(host) {
			o.host = host
		}
	} else { // a proxy that only terminates TLS may send nothing but the scheme
		o.scheme = schemeOf(lastElements(h["X-Forwarded-Proto"]), 0, o.scheme)
	}
	return o
}

// walk goes back over trusted hops to the client and returns how many of the
// elements follow it. It stops at an element that is not an address: then the
// hop that added it is the client.
func (o *origin) walk(elements []string, trusted []netip.Prefix, hop func(string) (netip.Addr, bool)) (skipped int) {
	for i := len(elements) - 1; i >= 0; i-- {
		addr, ok := hop(elements[i])
		if !ok {
			return max(0, skipped-1)
		}
		o.hops = append([]netip.Addr{o.client}, o.hops...)
		o.client = addr
		if !within(trusted, addr) {
			return skipped
		}
		skipped++
	}
	return max(0, skipped-1)
}

func within(all []netip.Prefix, addr netip.Addr) bool {
	return slices.ContainsFunc(all, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// hopOf parses an address as front ends write it: with or without a port, IPv6
// with or without brackets.
func hopOf(text string) (netip.Addr, bool) {
	text = strings.Trim(text, `" `)
	if p, err := netip.ParseAddrPort(text); err == nil {
		return p.Addr().Unmap().WithZone(""), true
	}
	a, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(text, "["), "]"))
	return a.Unmap().WithZone(""), err == nil
}

// schemeOf returns the scheme that belongs to the client's element of a list.
func schemeOf(list []string, skipped int, otherwise string) string {
	if len(list) == 0 {
		return otherwise
	}
	switch s := strings.ToLower(list[max(0, len(list)-1-skipped)]); s {
	case "http", "https":
		return s
	}
	return otherwise
}

func plainHost(host string) bool {
	return host != "" && len(host) <= maxForwardedHost && isAuthority(host)
}

// lastElements splits a list field and keeps its end.
func lastElements(lists []string) []string {
	return splitEnd(lists, func(c byte, _ *bool) bool { return c == ',' })
}

// forwardedElements splits a Forwarded field (RFC 7239 §4), whose values may be
// quoted, and keeps its end.
func forwardedElements(lists []string) []string {
	return splitEnd(lists, func(c byte, quoted *bool) bool {
		if c == '"' {
			*quoted = !*quoted
		}
		return c == ',' && !*quoted
	})
}

func splitEnd(lists []string, separates func(c byte, quoted *bool) bool) []string {
	if len(lists) == 0 {
		return nil
	}
	text := strings.Join(lists, ",")
	if len(text) > maxForwarded { // drop an element that was cut in half
		_, text, _ = strings.Cut(text[len(text)-maxForwarded:], ",")
	}
	var out []string
	end, quoted := len(text), false
	for i := len(text) - 1; i >= -1 && len(out) < maxForwardedHops; i-- {
		if i >= 0 && !separates(text[i], &quoted) {
			continue
		}
		if element := strings.Trim(text[i+1:end], " \t"); element != "" {
			out = append([]string{element}, out...)
		}
		end = max(0, i)
	}
	return out
}

// parameter reads one parameter of an element of Forwarded.
func parameter(element, name string) string {
	for pair := range strings.SplitSeq(element, ";") {
		if key, value, ok := strings.Cut(strings.Trim(pair, " \t"), "="); ok && strings.EqualFold(key, name) {
			return strings.Trim(value, `"`)
		}
	}
	return ""
}

// forwarding reports whether a field tells a backend where a request comes
// from, in any spelling that a backend may accept.
func forwarding(name string) bool {
	const prefix = "X-Forwarded-"
	if len(name) < len("Forwarded") || name[0] != 'X' && name[0] != 'F' {
		return false
	}
	if name[0] == 'F' {
		return name == "Forwarded"
	}
	if len(name) < len(prefix) || name[1] != '-' && name[1] != '_' || name[11] != '-' && name[11] != '_' {
		return false
	}
	return strings.EqualFold(name[2:11], "Forwarded")
}

// setOrigin adds the client's address and host, both for Local and for a peer.
// On a relayed request the peer has already done so.
func (x *exchange) setOrigin(h http.Header) {
	if x.arrival.Relayed && len(h["X-Forwarded-For"]) > 0 {
		return
	}
	o, host := x.origin, x.r.Host
	var address, element string
	switch {
	case o != nil:
		host = o.host
		address, element = o.text()
	case x.arrival.Relayed:
		address = x.arrival.Client.Addr().String()
		element = forwardedElement(x.arrival.Client.Addr(), host, x.arrival.Scheme)
	default:
		address, element = x.conn.address, x.conn.element(host, x.arrival.Scheme)
	}
	x.setField(h, fieldFor, "X-Forwarded-For", address)
	x.setField(h, fieldProto, "X-Forwarded-Proto", x.arrival.Scheme)
	x.setField(h, fieldHost, "X-Forwarded-Host", host)
	x.setField(h, fieldForwarded, "Forwarded", element)
}

// text formats an origin for X-Forwarded-For and for Forwarded.
func (o *origin) text() (list, elements string) {
	list, elements = o.client.String(), forwardedElement(o.client, o.host, o.scheme)
	for _, hop := range o.hops {
		list += ", " + hop.String()
		elements += ", " + forwardedFor(hop)
	}
	return list, elements
}

func forwardedElement(client netip.Addr, host, scheme string) string {
	return forwardedFor(client) + ";host=" + quoted(host) + ";proto=" + scheme
}

func forwardedFor(a netip.Addr) string {
	if a.Is6() {
		return `for="[` + a.String() + `]"`
	}
	return `for="` + a.String() + `"`
}

// quoted writes a quoted-string (RFC 9110 §5.6.4).
func quoted(s string) string {
	if !strings.ContainsAny(s, `\"`) {
		return `"` + s + `"`
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) + `"`
}
