package delegation

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"meridian/admin/api"
)

const replaceDS = "replace the DS records in the parent zone with the output of `meridian dnssec ds`"

// keySet is the DNSKEY set of one name server.
type keySet struct {
	server  netip.AddrPort
	keys    []*dns.DNSKEY
	signers []*dns.DNSKEY // the keys that sign the set
}

// findDS queries the parent for the zone's DS records.
func (c *zoneCheck) findDS(ctx context.Context, up parent, reportFailures bool) {
	c.ds = c.checker.collectDS(ctx, up, c.zone.Origin)
	for _, s := range c.ds.Servers {
		c.out.Asked = append(c.out.Asked, api.ZoneProbe{Server: s.Addr.String(), Role: "parent", Transport: s.transport, OK: true, Detail: describeDS(s.DS)})
	}
	if reportFailures && len(c.ds.Failed) > 0 {
		c.addFinding("cannot get the DS records of %s from %s; ask the operator of %s to check its name servers", c.zone.Origin, strings.Join(c.ds.Failed, "; "), up.zone)
	}
}

// addBogus records a fault that makes validation fail once the parent has a DS record.
func (c *zoneCheck) addBogus(fault, advice string) {
	if !c.ds.hasDS() {
		c.addFinding("%s; %s", fault, advice)
		return
	}
	c.bogus = append(c.bogus, fmt.Sprintf("error: %s, so validating resolvers answer SERVFAIL; %s", fault, advice))
}

// checkTrust validates the chain from the parent's DS records to the answers of each name
// server (RFC 4035 §5).
func (c *zoneCheck) checkTrust(ctx context.Context) {
	if !c.zone.Signed && !c.ds.hasDS() {
		return
	}
	var sets []keySet
	for _, server := range c.authoritative {
		if set, ok := c.fetchKeys(ctx, server); ok {
			sets = append(sets, set)
		}
	}
	distinct := distinctDS(c.ds.Servers)
	for _, s := range distinct {
		if len(s.DS) > 0 && len(sets) > 0 {
			c.compareDS(s, sets)
		}
	}
	sets = slices.DeleteFunc(sets, func(set keySet) bool { return len(set.keys) == 0 })
	for _, set := range sets {
		c.checkAnswers(ctx, set, sets)
	}
	if len(sets) > 0 && c.ds.hasDS() && c.differs {
		c.checkOtherServers(ctx, sets[0].server)
	}
	c.noteParent(distinct)
}

// noteParent describes states of the parent that are not errors.
func (c *zoneCheck) noteParent(distinct []ServerDS) {
	switch {
	case !c.ds.Delegated || !c.zone.Signed:
	case len(distinct) > 1:
		c.addNote("parent %s has %s for %s, but parent %s has %s; this is normal while a change spreads, but if it persists, tell the operator of %s",
			distinct[0].Addr, describeDS(distinct[0].DS), c.zone.Origin, distinct[1].Addr, describeDS(distinct[1].DS), c.parentZone)
	case !c.ds.Signed:
		c.addNote("the parent zone %s is not signed, so resolvers do not validate %s; sign the parent zone, or give your resolvers a trust anchor", c.parentZone, c.zone.Origin)
	case c.ds.Absent():
		c.addNote("%s is signed, but resolvers do not validate it because %s has no DS record for it; `meridian dnssec status` shows why", c.zone.Origin, c.parentZone)
	}
}

// compareDS checks that one of the parent's DS sets leads to the keys of every name server.
func (c *zoneCheck) compareDS(s ServerDS, sets []keySet) {
	has := fmt.Sprintf("parent %s has %s for %s", s.Addr, describeDS(s.DS), c.zone.Origin)
	advice := replaceDS
	if !c.zone.Signed {
		advice = fmt.Sprintf("remove the DS record from %s, or import its key with `meridian dnssec import` and set dnssec.enabled", c.parentZone)
	}
	usable := ServerDS{DS: usableDS(s.DS)}
	if len(usable.DS) == 0 {
		c.addFinding("%s, but resolvers ignore this algorithm or digest type; %s", has, advice)
		return
	}
	broken := slices.DeleteFunc(slices.Clone(sets), func(set keySet) bool { return slices.ContainsFunc(set.signers, usable.has) })
	if len(broken) == 0 {
		c.checkSpareDS(s, sets)
		return
	}
	if len(broken) < len(sets) {
		advice = checkNodeKeys
	} else {
		broken = broken[:1] // the fault is in the parent, so one example is enough
	}
	for _, set := range broken {
		c.addBogus(fmt.Sprintf("%s, but name server %s %s", has, set.server, set.mismatch(usable)), advice)
	}
}

// mismatch explains why no DS record leads to the set.
func (set keySet) mismatch(s ServerDS) string {
	if len(set.keys) == 0 {
		return "has no DNSKEY"
	}
	if slices.ContainsFunc(set.keys, s.has) {
		return "does not sign its DNSKEY set with that key"
	}
	var tags []uint16
	for _, key := range set.keys {
		tag := key.KeyTag()
		switch i := slices.IndexFunc(s.DS, func(ds *dns.DS) bool { return ds.KeyTag == tag }); {
		case i < 0:
			tags = append(tags, tag)
		case s.DS[i].Algorithm != key.Algorithm:
			return fmt.Sprintf("has key %d with algorithm %d", tag, key.Algorithm)
		default:
			return fmt.Sprintf("has key %d with a different digest", tag)
		}
	}
	return fmt.Sprintf("has only the keys %v", tags)
}

// checkSpareDS reports records that should be removed from a DS set that validates.
func (c *zoneCheck) checkSpareDS(s ServerDS, sets []keySet) {
	var keys []*dns.DNSKEY
	for _, set := range sets {
		keys = append(keys, set.keys...)
	}
	for _, ds := range s.DS {
		name := describeDS([]*dns.DS{ds})
		switch {
		case isSupported(ds) && !slices.ContainsFunc(keys, func(key *dns.DNSKEY) bool { return matches(ds, key) }):
			c.addFinding("parent %s also has %s for %s, which matches no key of the zone; remove it unless the zone is moving to or from another provider", s.Addr, name, c.zone.Origin)
		case !isSupported(ds) || ds.DigestType == dns.SHA1:
			c.addNote("parent %s has %s for %s, which not all resolvers support; %s", s.Addr, name, c.zone.Origin, replaceDS)
		}
	}
}

// usableDS returns the records that resolvers use. They ignore SHA-1 digests if there are
// stronger ones (RFC 4509 §3).
func usableDS(set []*dns.DS) []*dns.DS {
	set = slices.DeleteFunc(slices.Clone(set), func(ds *dns.DS) bool { return !isSupported(ds) })
	if strong := slices.DeleteFunc(slices.Clone(set), func(ds *dns.DS) bool { return ds.DigestType == dns.SHA1 }); len(strong) > 0 {
		return strong
	}
	return set
}

// isSupported reports whether resolvers commonly implement the algorithm and the digest type of
// a record (RFC 8624 §3).
func isSupported(ds *dns.DS) bool {
	return slices.Contains([]uint8{dns.SHA1, dns.SHA256, dns.SHA384}, ds.DigestType) && slices.Contains([]uint8{
		dns.RSASHA1, dns.RSASHA1NSEC3SHA1, dns.RSASHA256, dns.RSASHA512, dns.ECDSAP256SHA256, dns.ECDSAP384SHA384, dns.ED25519, dns.ED448,
	}, ds.Algorithm)
}

// distinctDS returns the first server with each different DS set.
func distinctDS(servers []ServerDS) []ServerDS {
	var out []ServerDS
	for _, s := range servers {
		if !slices.ContainsFunc(out, func(other ServerDS) bool {
			return slices.EqualFunc(s.DS, other.DS, func(a, b *dns.DS) bool { return orderDS(a, b) == 0 })
		}) {
			out = append(out, s)
		}
	}
	return out
}

// describeDS lists the key tag, algorithm and digest type of each record.
func describeDS(set []*dns.DS) string {
	if len(set) == 0 {
		return "no DS record"
	}
	var parts []string
	for _, ds := range set {
		parts = append(parts, fmt.Sprintf("DS %d %d %d", ds.KeyTag, ds.Algorithm, ds.DigestType))
	}
	return strings.Join(parts, " and ")
}
