package delegation

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
)

// findDS records the parent's server if it has a DS record for the zone.
func (c *zoneCheck) findDS(ctx context.Context, server netip.AddrPort) {
	if c.has(ctx, server, "parent", dnswire.TypeDS) {
		c.signed = server
	}
}

// findKey records a name server without the DNSKEY records that the parent's DS
// record requires.
func (c *zoneCheck) findKey(ctx context.Context, server netip.AddrPort) {
	if c.signed.IsValid() && !c.has(ctx, server, "nameServer", dnswire.TypeDNSKEY) {
		c.unsigned = server
	}
}

// has reports whether a server has records of a type at the zone apex.
func (c *zoneCheck) has(ctx context.Context, server netip.AddrPort, role string, rrtype uint16) bool {
	r := c.query(ctx, server, role, "udp", c.zone.Origin, rrtype)
	return r != nil && slices.ContainsFunc(r.Answer, func(rr resolver.ReplyRecord) bool {
		return rr.Type == rrtype && rr.Name == c.zone.Origin
	})
}

// brokenTrust describes why the DNSSEC chain of trust is broken at the zone, or returns
// "" if it is not (RFC 4035 §5.2).
func (c *zoneCheck) brokenTrust() string {
	if !c.unsigned.IsValid() {
		return ""
	}
	return fmt.Sprintf("error: parent %s has a DS record for %s, but name server %s has no DNSKEY, so validating resolvers answer SERVFAIL; "+
		"remove the DS record from %s (Meridian does not sign zones)", c.signed, c.zone.Origin, c.unsigned, c.parentZone)
}
