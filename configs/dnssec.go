package configs

import (
	"cmp"
	"time"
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
func (c *compiler) dnssec() {
	const day = 24 * time.Hour
	d, p := &c.doc.DNSSEC, top("dnssec")
	c.out.DNSSEC = DNSSEC{
		Enabled: d.Enabled, Algorithm: cmp.Or(d.Algorithm, "ECDSAP256SHA256"), DeleteDS: d.DeleteDS, IgnoreUnreachableServers: d.IgnoreUnreachableServers,
		KeyTTL:           c.durationOr(d.KeyTTL, time.Hour, time.Second, day, p.key("keyTTL")),
		CacheTime:        c.durationOr(d.CacheTime, 0, time.Second, 7*day, p.key("cacheTime")),
		PropagationDelay: time.Hour,
		CheckInterval:    c.durationOr(d.CheckInterval, 5*time.Minute, time.Second, time.Hour, p.key("checkInterval")),
	}
	if d.PropagationDelay != nil {
		c.out.DNSSEC.PropagationDelay = c.durationOr(*d.PropagationDelay, time.Hour, 0, 7*day, p.key("propagationDelay"))
	}
	for i := range c.out.Zones {
		c.out.Zones[i].Signed = d.Enabled
	}
}
