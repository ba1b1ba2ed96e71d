package delegation

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/miekg/dns"

	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
)

// ServerKeys describes how one address of a name server signs a zone.
type ServerKeys struct {
	Name dnswire.Name
	Addr netip.AddrPort
	// Silent is set if the server gave no authoritative answer at any address. The other
	// fields, except Name, are then empty.
	Silent bool

	Published []*dns.DNSKEY
	SignKeys  []*dns.DNSKEY // the keys that sign the DNSKEY set
	SignZone  []*dns.DNSKEY // the keys that sign the SOA record
}

func (s ServerKeys) String() string {
	if !s.Addr.IsValid() {
		return "name server " + string(s.Name)
	}
	return fmt.Sprintf("name server %s (%s)", s.Name, s.Addr.Addr())
}

// ServerKeys queries all addresses of name servers for the keys and signatures of a zone.
func (z *Checker) ServerKeys(ctx context.Context, origin dnswire.Name, servers []dnsserver.NameServer) []ServerKeys {
	return slices.Concat(inParallel(z.hosts(ctx, mergeServers(servers), z.localPort()), func(h host) []ServerKeys {
		found := inParallel(h.addrs, func(addr netip.AddrPort) ServerKeys { return z.serverKeys(ctx, origin, h.name, addr) })
		if found = slices.DeleteFunc(found, func(s ServerKeys) bool { return s.Silent }); len(found) == 0 {
			return []ServerKeys{{Name: h.name, Silent: true}}
		}
		return found
	})...)
}

func (z *Checker) serverKeys(ctx context.Context, origin, name dnswire.Name, addr netip.AddrPort) ServerKeys {
	out := ServerKeys{Name: name, Addr: addr}
	for _, q := range []question{{origin, dns.TypeDNSKEY}, {origin, dns.TypeSOA}} {
		r, _, err := z.querySigned(ctx, addr, q.name, q.rrtype)
		switch {
		case err != nil || !isDefinite(r) || !r.AA:
			return ServerKeys{Silent: true}
		case q.rrtype == dns.TypeDNSKEY:
			out.Published = keysIn(r, origin)
			out.SignKeys = newSignedSet(r.Answer, q).signers(out.Published)
		default:
			out.SignZone = newSignedSet(r.Answer, q).signers(out.Published)
		}
	}
	return out
}

func keysIn(r *resolver.Reply, origin dnswire.Name) []*dns.DNSKEY {
	keys := recordsAt[*dns.DNSKEY](r.Answer, origin)
	return keys[:min(len(keys), maxKeys)]
}

// signers returns those of the keys that sign the set, whatever the validity periods.
func (s signedSet) signers(keys []*dns.DNSKEY) []*dns.DNSKEY {
	return slices.DeleteFunc(slices.Clone(keys), func(key *dns.DNSKEY) bool { return len(s.signedBy(key)) == 0 })
}

// Interchangeable reports whether each server's answers validate with the other's keys.
// Resolvers mix the two while a zone moves between them.
func (s ServerKeys) Interchangeable(other ServerKeys) bool {
	return ShareKey(s.SignZone, other.Published...) && ShareKey(other.SignZone, s.Published...)
}

// ShareKey reports whether two lists have a key in common.
func ShareKey(a []*dns.DNSKEY, b ...*dns.DNSKEY) bool {
	return slices.ContainsFunc(a, func(x *dns.DNSKEY) bool {
		return slices.ContainsFunc(b, func(y *dns.DNSKEY) bool { return x.KeyTag() == y.KeyTag() && x.PublicKey == y.PublicKey })
	})
}

// checkOtherServers compares our keys with those of the servers that only the parent lists.
func (c *zoneCheck) checkOtherServers(ctx context.Context, own netip.AddrPort) {
	ours := c.checker.serverKeys(ctx, c.zone.Origin, "", own)
	for _, s := range c.checker.ServerKeys(ctx, c.zone.Origin, c.ds.NameServers) {
		if !s.Silent && !ours.Silent && !slices.Contains(c.authoritative, s.Addr) && !s.Interchangeable(ours) {
			c.addFinding("%s is also delegated to %s, which signs with other keys, so resolvers that use both servers answer SERVFAIL; "+
				"import that server's active KSK and ZSK with `meridian dnssec import`, or add the DNSKEY records of each provider to the other", c.zone.Origin, s)
		}
	}
}
