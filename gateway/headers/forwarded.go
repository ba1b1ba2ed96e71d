package headers

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// Limits on the forwarding headers that are read from a trusted proxy.
const (
	maxForwarded     = 2048 // bytes per header
	MaxForwardedHops = 16
	maxForwardedHost = 512
)

// ProxyChain describes a request as its client originally sent it, and the trusted
// proxies that it passed through.
type ProxyChain struct {
	Client netip.Addr
	Hops   []netip.Addr // the proxies in order, ending with the peer address of the connection
	Scheme string
	Host   string
}

// SetForwarded sets the forwarding headers of r as the gateway would for a request from
// the given address. It is used to trace a request without sending it. It returns the
// client's address and the scheme that the client used.
func SetForwarded(
	r *http.Request, from netip.Addr, trusted []netip.Prefix, listed []string,
) (client netip.Addr, scheme string) {
	o := &ProxyChain{Client: from, Scheme: r.URL.Scheme, Host: r.Host}
	var vouched []string
	if IsTrusted(trusted, from) {
		o, vouched = ParseProxyChain(r, from, o.Scheme, trusted, listed), listed
	}
	StripSpoofable(r.Header, listed, vouched)
	list, elements := o.Format()
	r.Header.Set("X-Forwarded-For", list)
	r.Header.Set("X-Forwarded-Proto", o.Scheme)
	r.Header.Set("X-Forwarded-Host", o.Host)
	r.Header.Set("Forwarded", elements)
	return o.Client, o.Scheme
}

// ParseProxyChain parses the forwarding headers from a trusted proxy. The client is the
// rightmost hop that is not trusted. A proxy passes on whatever the client has put in the headers
// that it does not set, so the scheme and the host are read only if they are listed. The addresses
// come from X-Forwarded-For, unless it is absent or only Forwarded is listed.
func ParseProxyChain(
	r *http.Request, from netip.Addr, scheme string, trusted []netip.Prefix, listed []string,
) *ProxyChain {
	h := r.Header
	o := &ProxyChain{Client: from, Scheme: scheme, Host: r.Host}
	sets := func(name string) bool { return slices.Contains(listed, name) }
	skipped, stated := 0, "" // stated is the scheme in Forwarded
	if list := h["X-Forwarded-For"]; len(list) > 0 && (sets("X-Forwarded-For") || !sets("Forwarded")) {
		skipped = o.findClient(lastElements(list), trusted, parseHop)
	} else if elements := forwardedElements(h["Forwarded"]); len(elements) > 0 {
		skipped = o.findClient(elements, trusted, func(e string) (netip.Addr, bool) {
			return parseHop(forwardedParam(e, "for"))
		})
		first := elements[max(0, len(elements)-1-skipped)]
		if sets("Forwarded") || sets("X-Forwarded-Proto") {
			stated = forwardedParam(first, "proto")
		}
		if sets("Forwarded") {
			o.setHost(forwardedParam(first, "host"))
		}
	}
	o.Scheme = schemeOf([]string{stated}, 0, o.Scheme)
	// Unless Forwarded is listed, either header may be from the client, and http grants less.
	if decided := strings.EqualFold(stated, "http") || stated != "" && sets("Forwarded"); !decided && sets("X-Forwarded-Proto") {
		o.Scheme = schemeOf(lastElements(h["X-Forwarded-Proto"]), skipped, o.Scheme)
	}
	if host := h["X-Forwarded-Host"]; len(host) == 1 && sets("X-Forwarded-Host") {
		o.setHost(host[0])
	}
	return o
}

// findClient walks backwards over the trusted hops until it reaches the client, and
// returns the number of elements after the client's. If it meets an element that is not
// an address, the hop that added that element counts as the client.
func (o *ProxyChain) findClient(elements []string, trusted []netip.Prefix, hop func(string) (netip.Addr, bool)) (skipped int) {
	for _, element := range slices.Backward(elements) {
		addr, ok := hop(element)
		if !ok {
			return max(0, skipped-1)
		}
		o.Hops = append([]netip.Addr{o.Client}, o.Hops...)
		o.Client = addr
		if !IsTrusted(trusted, addr) {
			return skipped
		}
		skipped++
	}
	return max(0, skipped-1)
}

// IsTrusted reports whether addr is in one of the networks of trusted proxies.
func IsTrusted(all []netip.Prefix, addr netip.Addr) bool {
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

// setHost adopts a host if it is valid.
func (o *ProxyChain) setHost(host string) {
	if host != "" && len(host) <= maxForwardedHost && IsAuthority(host) {
		o.Host = host
	}
}

// lastElements splits a comma-separated header and returns at most its last
// MaxForwardedHops elements.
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
	for i := len(text) - 1; i >= -1 && len(out) < MaxForwardedHops; i-- {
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

// Format returns the values of the X-Forwarded-For and Forwarded headers.
func (o *ProxyChain) Format() (list, elements string) {
	list, elements = o.Client.String(), ForwardedElement(o.Client, o.Host, o.Scheme)
	for _, hop := range o.Hops {
		list += ", " + hop.String()
		elements += ", " + forwardedFor(hop)
	}
	return list, elements
}

// ForwardedElement returns the element of the Forwarded header that describes a client.
func ForwardedElement(client netip.Addr, host, scheme string) string {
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
