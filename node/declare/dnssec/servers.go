package dnssec

import (
	"context"
	"fmt"
	"slices"

	"github.com/miekg/dns"

	"meridian/configs"
	"meridian/dnsserver"
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/node/declare/delegation"
)

// compareDelegated adds the name servers to out that do not sign with the zone's current keys
// when they are queried. The cluster does not know standalone nodes, forgotten ones, or the
// servers of another provider.
func (k *Keys) compareDelegated(ctx context.Context, s *configs.Service, z dnssec.Zone, out dnssec.Servers) dnssec.Servers {
	o, planned, keys := k.observation(z.Origin), s.Zones[0].NameServers, z.Current().Keys
	if len(o.delegated) == 0 && delegation.NeverPublic(z.Origin) {
		return out
	}
	for _, server := range k.opts.Delegation().ServerKeys(ctx, z.Origin, slices.Concat(o.delegated, planned)) {
		named := func(ns dnsserver.NameServer) bool { return ns.Name == server.Name }
		switch {
		case server.Silent:
			if slices.ContainsFunc(o.delegated, named) && !s.DNSSEC.IgnoreUnreachableServers {
				out.Unchecked = append(out.Unchecked,
					server.String()+" does not answer the primary's queries (see dnssec.ignoreUnreachableServers)")
			}
		case delegation.ShareKey(server.SignZone, foreignKeys(s, z.Origin)...):
			if zsk := keys[len(keys)-1]; !delegation.ShareKey(server.Published, zsk.DNSKEY(z.Origin)) {
				out.Behind, out.Different = append(out.Behind, fmt.Sprintf("%s does not publish the DNSKEY record of %s", server, zsk)), true
			}
		case !delegation.ShareKey(server.SignKeys, keys[0].DNSKEY(z.Origin)), !delegation.ShareKey(server.SignZone, keys[len(keys)-1].DNSKEY(z.Origin)):
			out.Behind, out.Different = append(out.Behind, fmt.Sprintf("%s does not sign with %s", server, keys[0])), true
			if !slices.ContainsFunc(planned, named) {
				out.ForeignTTL = o.nsTTL
			}
		}
	}
	out.Behind, out.Unchecked = firstFew(out.Behind), firstFew(out.Unchecked)
	return out
}

// checkMigration explains why resolvers would fail while a signed zone moves from its present
// servers to the keys of z. It returns "" if they would not.
func (k *Keys) checkMigration(ctx context.Context, z dnssec.Zone, p lookup, foreign ...*dns.DNSKEY) string {
	if !z.Matches(p.DS, z.Sets...) {
		return ""
	}
	ours := delegation.ServerKeys{Published: foreign}
	for _, set := range z.Sets {
		zsk := set.Keys[len(set.Keys)-1].DNSKEY(z.Origin)
		ours.Published, ours.SignZone = append(ours.Published, set.Keys[0].DNSKEY(z.Origin), zsk), append(ours.SignZone, zsk)
	}
	for _, s := range k.opts.Delegation().ServerKeys(ctx, z.Origin, p.found.NameServers) {
		if validates(s, p.DS) && !s.Interchangeable(ours) {
			return fmt.Sprintf("%s signs %s with key %d, so resolvers that have cached its records would reject the answers; import that key together with the KSK",
				s, z.Origin, s.SignZone[0].KeyTag())
		}
	}
	return ""
}

// anyValidates reports whether one of the DS records leads to the signatures of any of the servers.
func (k *Keys) anyValidates(ctx context.Context, origin dnswire.Name, servers []dnsserver.NameServer, ds []string) bool {
	found := k.opts.Delegation().ServerKeys(ctx, origin, servers)
	return slices.ContainsFunc(found, func(s delegation.ServerKeys) bool { return validates(s, ds) })
}

// validates reports whether one of the DS records leads to a server's signatures.
func validates(s delegation.ServerKeys, records []string) bool {
	return len(s.SignZone) > 0 && slices.ContainsFunc(s.SignKeys, func(key *dns.DNSKEY) bool { return dnssec.RefersTo(records, key) })
}
