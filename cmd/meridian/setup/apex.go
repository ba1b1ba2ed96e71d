package setup

import (
	"fmt"
	"strings"

	"golang.org/x/net/publicsuffix"
)

const apexAdvice = "looks like a zone apex, which cannot be a CNAME: see docs/start/current-provider.md#the-apex"

// isLikelyApex guesses, without a DNS query, whether a host is the apex of a zone at another provider. That
// includes the names above Meridian's zone, because one of them is the apex of the zone that delegates it.
func isLikelyApex(host, zone string) bool {
	host, zone = strings.ToLower(strings.TrimSuffix(host, ".")), strings.ToLower(strings.TrimSuffix(zone, "."))
	registrable, _ := publicsuffix.EffectiveTLDPlusOne(host) // empty for a public suffix
	return host == registrable && !strings.HasPrefix(host, "*.") || strings.HasSuffix(zone, "."+host)
}

// HostRecord returns the line of a zone file that points a host to a target in zone. For an apex, it is a comment.
func HostRecord(host, target, zone string) string {
	if isLikelyApex(host, zone) {
		return fmt.Sprintf("; %s %s", host, apexAdvice)
	}
	return fmt.Sprintf("%s. CNAME %s.", host, target)
}
