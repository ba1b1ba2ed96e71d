package dnsconfig

import (
	"cmp"
	"net/netip"
	"slices"

	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// Zone is a zone for which the server is authoritative.
type Zone struct {
	Origin      dnswire.Name
	NameServers []NameServer
	Records     []dnswire.Record // static; as dnswire.ParseRecords returns them: no SOA, no NS at the apex
	// Profiles maps absolute names at or below Origin to the profiles answered
	// there.
	Profiles map[dnswire.Name]routing.ProfileID
	Direct   DirectNames // further names, unless they are in Profiles or Records
	Serial   uint32      // of the SOA record; also what ZONEVERSION shows
	SOA      dnswire.SOA // zero fields: hostmaster below Origin, and our default timers
	// Signed is set if the plan enables DNSSEC. Answers depend only on dnsserver.Content.ZoneKeys.
	Signed        bool
	NameServerTTL uint32 // 0 for the default
	// Sources limits the whole zone. ProfileSources further limits the answers of profiles.
	Sources        Sources
	ProfileSources ProfileSources
}

// DefaultNSTTL is the default of Zone.NameServerTTL, in seconds.
const DefaultNSTTL = 86400

// NSTTL returns the TTL of the zone's NS records and of its name servers' addresses.
func (z Zone) NSTTL() uint32 { return cmp.Or(z.NameServerTTL, DefaultNSTTL) }

// ChangedRecords returns the static records that the zones of another plan may lack. Successive plans share
// their unchanged records, so few are left after a small edit.
func (z Zone) ChangedRecords(others []Zone) []dnswire.Record {
	i := slices.IndexFunc(others, func(o Zone) bool { return o.Origin == z.Origin })
	if i < 0 {
		return z.Records
	}
	own, other := z.Records, others[i].Records
	for len(own) > 0 && len(other) > 0 && own[0].RR == other[0].RR {
		own, other = own[1:], other[1:]
	}
	for len(own) > 0 && len(other) > 0 && own[len(own)-1].RR == other[len(other)-1].RR {
		own, other = own[:len(own)-1], other[:len(other)-1]
	}
	return own
}

// NameServer is one of a zone's name servers. Its addresses are published if
// its name lies in the zone.
type NameServer struct {
	Name      dnswire.Name
	Addresses []netip.Addr
}

// ServiceBinding is how an endpoint offers TLS (RFC 9460).
type ServiceBinding struct {
	ALPN []string // "h2", "http/1.1"; at least one
	Port uint16   // 0 and 443 are left out of the record
}

// Key is a TSIG key (RFC 8945) and the names that it may update.
type Key struct {
	Name   dnswire.Name
	Secret string            // in base64; empty if this server cannot read the secret
	Names  []dnswire.Pattern // names that the key may change; empty allows all
}
