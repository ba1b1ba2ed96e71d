package delegation

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
)

// findDS records a server of the parent that has a DS record of the zone.
func (c *delegation) findDS(ctx context.Context, server netip.AddrPort) {
	if c.has(ctx, server, "parent", dnswire.TypeDS) {
		c.signed = server
	}
}

// findKey records a name server without the DNSKEY records that the parent's DS
// record requires.
func (c *delegation) findKey(ctx context.Context, server netip.AddrPort) {
	if c.signed.IsValid() && !c.has(ctx, server, "nameServer", dnswire.TypeDNSKEY) {
		c.unsigned = server
	}
}

// has reports whether a server has records of a type at the zone's name.
func (c *delegation) has(ctx context.Context, server netip.AddrPort, role string, rrtype uint16) bool {
	r := c.query(ctx, server, role, "udp", c.zone.Origin, rrtype)
	return r != nil && slices.ContainsFunc(r.Answer, func(rr resolver.ReplyRecord) bool {
		return rr.Type == rrtype && rr.Name == c.zone.Origin
	})
}

// bogus returns why the chain of trust is broken at the zone; empty if it is
// not (RFC 4035 §5.2).
func (c *delegation) bogus() string {
	if !c.unsigned.IsValid() {
		return ""
	}
	return fmt.Sprintf("error: parent %s has a DS record for %s, but name server %s has no DNSKEY: every resolver that validates answers SERVFAIL; "+
		"remove the DS record from %s (Meridian does not sign zones)", c.signed, c.zone.Origin, c.unsigned, c.up)
}
