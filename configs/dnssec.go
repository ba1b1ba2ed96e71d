package configs

import (
	"cmp"
	"slices"
	"time"

	"meridian/configs/yamldoc"
	"meridian/dnsserver/dnsconfig"
	"meridian/internal/network/dnswire"
)

// DNSSEC is a DNSSECDocument with its defaults filled in.
type DNSSEC struct {
	Enabled          bool
	Algorithm        string
	DeleteDS         bool
	KeyTTL           time.Duration
	CacheTime        time.Duration // 0 for the largest TTL in the zones
	PropagationDelay time.Duration
	CheckInterval    time.Duration

	IgnoreUnreachableServers bool
}

// dnssec converts the DNSSEC settings and marks the zones as signed.
func (c *zoneCompiler) dnssec() {
	const day = 24 * time.Hour
	d, p := &c.doc.DNSSEC, yamldoc.Top("dnssec")
	c.out.DNSSEC = DNSSEC{
		Enabled: d.Enabled, Algorithm: cmp.Or(d.Algorithm, "ECDSAP256SHA256"), DeleteDS: d.DeleteDS, IgnoreUnreachableServers: d.IgnoreUnreachableServers,
		KeyTTL:           c.r.DurationOr(d.KeyTTL, time.Hour, time.Second, day, p.Key("keyTTL")),
		CacheTime:        c.r.DurationOr(d.CacheTime, 0, time.Second, 7*day, p.Key("cacheTime")),
		PropagationDelay: time.Hour,
		CheckInterval:    c.r.DurationOr(d.CheckInterval, 5*time.Minute, time.Second, time.Hour, p.Key("checkInterval")),
	}
	if d.PropagationDelay != nil {
		c.out.DNSSEC.PropagationDelay = c.r.DurationOr(*d.PropagationDelay, time.Hour, 0, 7*day, p.Key("propagationDelay"))
	}
	c.dnssecZones(p.Key("zones"))
	for i := range c.out.Zones {
		zone := &c.out.Zones[i]
		zone.Signed = c.out.DNSSECOf(zone.Origin).Enabled
		c.foreignKeys(zone)
		c.nestedZone(zone, p.Key("zones"))
	}
}

// nestedZone checks that a zone is signed like the served zone around it, if there is one.
func (c *zoneCompiler) nestedZone(zone *dnsconfig.Zone, list *yamldoc.Path) {
	outer := c.out.zoneOf(zone.Origin.Parent())
	if outer == nil || c.out.DNSSECOf(outer.Origin).Enabled == zone.Signed {
		return
	}
	if zone.Signed {
		c.r.Warn(list, "resolvers cannot validate %s because it is inside the unsigned zone %s", hostText(zone.Origin), hostText(outer.Origin))
		return
	}
	// Both zones have the same name servers, so a resolver never gets a referral, and expects
	// signatures. Unbound discards unsigned answers and waits for the remaining servers.
	c.r.Fail(list, "%s must be signed because it is inside the signed zone %s; otherwise some resolvers time out while any name server is down. "+
		"List it in dnssec.zones with enabled: true in the same plan, and add deleteDS: true if resolvers should not validate it", hostText(zone.Origin), hostText(outer.Origin))
}

// maxForeignKeys leaves room for another provider to replace both of its keys.
const maxForeignKeys = 8

// foreignKeys moves a zone's DNSKEY records to Service.ForeignKeys, because they are served in
// one set with the zone's own keys.
func (c *zoneCompiler) foreignKeys(zone *dnsconfig.Zone) {
	var keys []dnswire.Record
	zone.Records = slices.DeleteFunc(zone.Records, func(r dnswire.Record) bool {
		if r.KeyAlgorithm() != "" {
			keys = append(keys, r)
		}
		return r.KeyAlgorithm() != ""
	})
	switch p, name := yamldoc.Top("records"), hostText(zone.Origin); {
	case len(keys) == 0:
		return
	case !zone.Signed:
		c.r.Fail(p, "DNSKEY records of %s: another provider's keys can only be published in a signed zone; set dnssec.enabled, or remove them", name)
	case len(keys) > maxForeignKeys:
		c.r.Fail(p, "%d DNSKEY records of %s: at most %d are allowed", len(keys), name, maxForeignKeys)
	case slices.ContainsFunc(keys, func(r dnswire.Record) bool { return r.KeyAlgorithm() != c.out.DNSSEC.Algorithm }):
		c.r.Warn(p, "a DNSKEY record of %s does not use %s; both providers need the same algorithm, so set dnssec.algorithm or import a matching key", name, c.out.DNSSEC.Algorithm)
	}
	c.out.ForeignKeys[zone.Origin] = keys
}

func (c *zoneCompiler) dnssecZones(list *yamldoc.Path) {
	c.out.ZoneDNSSEC = map[dnswire.Name]DNSSEC{}
	taken := map[string]int{}
	for i, d := range c.doc.DNSSEC.Zones {
		p := list.Item(i).Key("name")
		origin, err := dnswire.ParseHostName(d.Name)
		if !c.r.Check(p, err) || !c.r.Unique(taken, string(origin), i, p, "%s is already listed as zones[%d]", yamldoc.Quote(d.Name)) {
			continue
		}
		if _, served := c.out.zoneAt[origin]; !served && c.zone != "" {
			c.r.Fail(p, "%s is not a served zone; must be %s or an entry of hostnames with dns: zone", yamldoc.Quote(d.Name),
				c.doc.Zone)
		}
		own := c.out.DNSSEC
		own.Enabled, own.DeleteDS = yamldoc.Or(d.Enabled, own.Enabled), yamldoc.Or(d.DeleteDS, own.DeleteDS)
		c.out.ZoneDNSSEC[origin] = own
	}
}

// DNSSECOf returns the DNSSEC settings of a zone.
func (s *Service) DNSSECOf(origin dnswire.Name) DNSSEC {
	if own, ok := s.ZoneDNSSEC[origin]; ok {
		return own
	}
	return s.DNSSEC
}

// SignsAnyZone reports whether DNSSEC is enabled for at least one zone.
func (s *Service) SignsAnyZone() bool {
	return slices.ContainsFunc(s.Zones, func(z dnsconfig.Zone) bool { return z.Signed })
}
