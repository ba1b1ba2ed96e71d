package policy

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// addressKind is <ip-filter>: it allows only the clients it lists, or all
// others.
func addressKind() kind {
	return kind{
		name: "ip-filter", in: in(inbound), content: elements,
		attributes: []attr{{name: "action", required: true, code: true, want: wantChoice, choices: []string{"allow", "forbid"}}},
		compile:    compileAddresses,
	}
}

// addresses is an <ip-filter>.
type addresses struct {
	action   *term
	single   []*term
	ranges   [][2]netip.Addr
	networks []netip.Prefix
}

func compileAddresses(c *compiler, e *element, t terms) runner {
	if !c.only(e, "address", "address-range") {
		return nil
	}
	if len(e.children) == 0 {
		c.refuse(e.src, e.at, "<ip-filter> must contain at least one <address> or <address-range>")
		return nil
	}
	o, ok := &addresses{action: t["action"]}, true
	for _, child := range e.children {
		if !c.room(child) {
			return nil
		}
		if child.name == "address" {
			ok = o.address(c, child) && ok
		} else {
			ok = o.between(c, child) && ok
		}
	}
	if !ok {
		return nil
	}
	return o.run
}

// parseAddress parses an address; an IPv4-mapped IPv6 address becomes an IPv4
// address.
func parseAddress(text string) (netip.Addr, error) {
	a, err := netip.ParseAddr(strings.TrimSpace(text))
	return a.Unmap().WithZone(""), err
}

func (o *addresses) address(c *compiler, e *element) bool {
	t := c.value(e, attr{name: "address", code: true, want: wantName})
	if !c.known(e, nil) || t == nil {
		return false
	}
	if network, err := netip.ParsePrefix(t.literal); err == nil && network == network.Masked() && !network.Addr().Is4In6() {
		o.networks = append(o.networks, network)
		return true
	}
	if _, err := parseAddress(t.literal); t.program == nil && err != nil {
		c.refuse(t.src, t.at, "address %q is not an IP address or a network such as 10.0.0.0/8; "+
			"for a range, use <address-range from=\"…\" to=\"…\" />", t.literal)
		return false
	}
	o.single = append(o.single, t)
	return true
}

func (o *addresses) between(c *compiler, e *element) bool {
	t, ok := c.terms(e, []attr{{name: "from", required: true, want: wantName}, {name: "to", required: true, want: wantName}})
	if !ok || !c.holds(e, nothing) {
		return false
	}
	from, err := parseAddress(t["from"].literal)
	to, bad := parseAddress(t["to"].literal)
	if err != nil || bad != nil || from.Is4() != to.Is4() || to.Less(from) {
		c.refuse(e.src, e.at, "from %q to %q is not a valid range; both must be IP addresses of the same family, with the lower one first", t["from"].literal, t["to"].literal)
		return false
	}
	o.ranges = append(o.ranges, [2]netip.Addr{from, to})
	return true
}

func (o *addresses) run(_ context.Context, r *run) error {
	action := o.action.choice(r, "")
	client := r.x.Request.Client.Unmap().WithZone("")
	listed := o.lists(r, client)
	if listed == (action == "allow") {
		return nil
	}
	f := &Failure{Reason: "CallerIpNotAllowed", Status: http.StatusForbidden, Text: "Forbidden", Message: fmt.Sprintf("Caller IP address %v is not allowed. Access denied.", client)}
	if listed {
		f.Reason, f.Message = "CallerIpBlocked", "Caller IP address is blocked. Access denied."
	}
	return f
}

// lists reports whether the filter lists an address.
func (o *addresses) lists(r *run, client netip.Addr) bool {
	if slices.ContainsFunc(o.networks, func(n netip.Prefix) bool { return n.Contains(client) }) {
		return true
	}
	for _, between := range o.ranges {
		if between[0].BitLen() == client.BitLen() && !client.Less(between[0]) && !between[1].Less(client) {
			return true
		}
	}
	for _, t := range o.single {
		text := t.text(r)
		a, err := parseAddress(text)
		if err != nil {
			must(t.invalid(text))
		}
		if a == client {
			return true
		}
	}
	return false
}
