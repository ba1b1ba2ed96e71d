package snapshot

import (
	"fmt"

	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
)

// NSTTL is the recommended TTL of the delegation in the parent zone (RFC 9199
// §3.5), in seconds.
const NSTTL = 86400

// DelegationLines returns the NS and glue records for the parent zone.
func DelegationLines(zone dnsserver.Zone) []string {
	var lines []string
	for _, s := range zone.NameServers {
		lines = append(lines, fmt.Sprintf("%s %d IN NS %s", zone.Origin, zone.NSTTL(), s.Name))
	}
	for _, s := range zone.NameServers {
		if !s.Name.IsSubdomainOf(zone.Origin) {
			continue
		}
		for _, a := range s.Addresses {
			kind := dnswire.TypeA
			if a.Is6() {
				kind = dnswire.TypeAAAA
			}
			lines = append(lines, fmt.Sprintf("%s %d IN %s %s", s.Name, zone.NSTTL(), dnswire.TypeName(kind), a))
		}
	}
	return lines
}
