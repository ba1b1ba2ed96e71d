package gateway

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// Limits on the forwarding headers that are read from a trusted proxy.
const (
	maxForwarded     = 2048 // bytes per header
	maxForwardedHops = 16
	maxForwardedHost = 512
)

// proxyChain describes a request as its client originally sent it, and the trusted
// proxies that it passed through.
type proxyChain struct {
	client netip.Addr
	hops   []netip.Addr // the proxies in order, ending with the peer address of the connection
	scheme string
	host   string
}

// applyProxyHeaders adopts the client address, scheme and host that a trusted proxy
// reports.
func (x *exchange) applyProxyHeaders() {
	from := x.conn.client.Addr()
	x.proxies = parseProxyChain(x.r, from, x.arrival.Scheme, x.g.opts.Trusted)
	x.arrival.Scheme = x.proxies.scheme
	if x.proxies.client != from {
		x.arrival.Client = netip.AddrPortFrom(x.proxies.client, 0)
	}
}

// Forwarded sets the forwarding headers of r as the gateway would for a request from
// the given address. It is used to trace a request without sending it. It returns the
// client's address and the scheme that the client used.
func Forwarded(r *http.Request, from netip.Addr, trusted []netip.Prefix) (client netip.Addr, scheme string) {
	viaProxy := containsAddr(trusted, from)
	o := &proxyChain{client: from, scheme: r.URL.Scheme, host: r.Host}
	if viaProxy {
		o = parseProxyChain(r, from, o.scheme, trusted)
	}
	stripSpoofable(r.Header, viaProxy)
	list, elements := o.format()
	r.Header.Set("X-Forwarded-For", list)
	r.Header.Set("X-Forwarded-Proto", o.scheme)
	r.Header.Set("X-Forwarded-Host", o.host)
	r.Header.Set("Forwarded", elements)
	return o.client, o.scheme
}

// parseProxyChain parses the forwarding headers from a trusted proxy. The client is the
// rightmost hop that is not trusted. Forwarded is used only if X-Forwarded-For is
// absent, because a proxy that does not support Forwarded passes on whatever the client
// put in it.
func parseProxyChain(r *http.Request, from netip.Addr, scheme string, trusted []netip.Prefix) *proxyChain {
	h := r.Header
	o := &proxyChain{client: from, scheme: scheme, host: r.Host}
	if list := h["X-Forwarded-For"]; len(list) > 0 {
		skipped := o.findClient(lastElements(list), trusted, parseHop)
		o.scheme = schemeOf(lastElements(h["X-Forwarded-Proto"]), skipped, o.scheme)
		if host := h["X-Forwarded-Host"]; len(host) == 1 && validForwardedHost(host[0]) {
			o.host = host[0]
		}
	} else if elements := forwardedElements(h["Forwarded"]); len(elements) > 0 {
		skipped := o.findClient(elements, trusted, func(e string) (netip.Addr, bool) { return parseHop(forwardedParam(e, "for")) })
		first := elements[max(0, len(elements)-1-skipped)]
		o.scheme = schemeOf([]string{forwardedParam(first, "proto")}, 0, o.scheme)
		if host := forwardedParam(first, "host"); validForwardedHost(host) {
			o.host = host
		}
	} else { // a proxy that only terminates TLS may send nothing but the scheme
		o.scheme = schemeOf(lastElements(h["X-Forwarded-Proto"]), 0, o.scheme)
	}
	return o
}

// findClient walks backwards over the trusted hops until it reaches the client, and
// returns the number of elements after the client's. If it meets an element that is not
// an address, the hop that added that element counts as the client.
func (o *proxyChain) findClient(elements []string, trusted []netip.Prefix, hop func(string) (netip.Addr, bool)) (skipped int) {
	for i := len(elements) - 1; i >= 0; i-- {
		addr, ok := hop(elements[i])
		if !ok {
			return max(0, skipped-1)
		}
		o.hops = append([]netip.Addr{o.client}, o.hops...)
		o.client = addr
		if !containsAddr(trusted, addr) {
			return skipped
		}
		skipped++
	}
	return max(0, skipped-1)
}

func containsAddr(all []netip.Prefix, addr netip.Addr) bool {
	return slices.ContainsFunc(all, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// parseHop parses an address in the forms that proxies use: with or without a port, and
// for IPv6 with or without brackets.
func parseHop(text string) (netip.Addr, bool) {
	text = strings.Trim(text, `" `)
	if p, err := netip.ParseAddrPort(text); err == nil {
		return p.Addr().Unmap().WithZone(""), true
	}
	a, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(text, "["), "]"))
	return a.Unmap().WithZone(""), err == nil
}

// schemeOf returns the client's scheme from list, in which skipped elements follow the
// client's. It returns otherwise if that is not http or https.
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

func validForwardedHost(host string) bool {
	return host != "" && len(host) <= maxForwardedHost && isAuthority(host)
}

// lastElements splits a comma-separated header and returns at most its last
// maxForwardedHops elements.
func lastElements(lists []string) []string {
	return splitLast(lists, func(c byte, _ *bool) bool { return c == ',' })
}

// forwardedElements is like lastElements for a Forwarded header (RFC 7239 §4), whose
// values may contain quoted commas.
func forwardedElements(lists []string) []string {
	return splitLast(lists, func(c byte, quoted *bool) bool {
		if c == '"' {
			*quoted = !*quoted
		}
		return c == ',' && !*quoted
	})
}

func splitLast(lists []string, separates func(c byte, quoted *bool) bool) []string {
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

// forwardedParam returns one parameter of a Forwarded header element.
func forwardedParam(element, name string) string {
	for pair := range strings.SplitSeq(element, ";") {
		if key, value, ok := strings.Cut(strings.Trim(pair, " \t"), "="); ok && strings.EqualFold(key, name) {
			return strings.Trim(value, `"`)
		}
	}
	return ""
}

// isForwardingHeader reports whether name is Forwarded or X-Forwarded-*, including
// spellings with underscores, which some backends treat as equivalent.
func isForwardingHeader(name string) bool {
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

// setForwardedHeaders sets the forwarding headers of the outgoing request. A relayed
// request keeps those that the relaying peer has set.
func (x *exchange) setForwardedHeaders(h http.Header) {
	if x.arrival.Relayed && len(h["X-Forwarded-For"]) > 0 {
		return
	}
	o, host := x.proxies, x.r.Host
	var address, element string
	switch {
	case o != nil:
		host = o.host
		address, element = o.format()
	case x.arrival.Relayed:
		address = x.arrival.Client.Addr().String()
		element = forwardedElement(x.arrival.Client.Addr(), host, x.arrival.Scheme)
	default:
		address, element = x.conn.address, x.conn.forwardedElement(host, x.arrival.Scheme)
	}
	x.setHeader(h, slotForwardedFor, "X-Forwarded-For", address)
	x.setHeader(h, slotForwardedProto, "X-Forwarded-Proto", x.arrival.Scheme)
	x.setHeader(h, slotForwardedHost, "X-Forwarded-Host", host)
	x.setHeader(h, slotForwarded, "Forwarded", element)
}

// format returns the values of the X-Forwarded-For and Forwarded headers.
func (o *proxyChain) format() (list, elements string) {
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

// quoted returns s as a quoted-string (RFC 9110 §5.6.4).
func quoted(s string) string {
	if !strings.ContainsAny(s, `\"`) {
		return `"` + s + `"`
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) + `"`
}
