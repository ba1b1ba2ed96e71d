package geo

import (
	"net/netip"
	"strings"
)

// specialIPv4 and specialIPv6 list the ranges that have no location. They cover IANA's
// special-purpose registries (RFC 6890 and its updates), multicast, reserved space, and all IPv6
// outside global unicast (2000::/3). Teredo is included in 2001::/23. It cannot be located by
// prefix, because it stores the client's address in the last bits.
const (
	specialIPv4 = `0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 169.254.0.0/16 172.16.0.0/12
		192.0.0.0/24 192.0.2.0/24 192.88.99.0/24 192.168.0.0/16 198.18.0.0/15 198.51.100.0/24
		203.0.113.0/24 224.0.0.0/3`
	specialIPv6 = `::/3 2001::/23 2001:db8::/32 3fff::/20 4000::/2 8000::/1`
)

// specialPrefixes parses a list of prefixes separated by white space.
func specialPrefixes(list string) []netip.Prefix {
	var out []netip.Prefix
	for s := range strings.FieldsSeq(list) {
		out = append(out, netip.MustParsePrefix(s))
	}
	return out
}

// withoutSpecial returns the address ranges of s, with the value set to 0 (no data) inside every
// prefix in list.
func withoutSpecial(s stepIterator, list string) stepIterator {
	return patch(s, specialSteps(list), erase)
}

// specialSteps maps the addresses of every prefix in list to 1.
func specialSteps(list string) steps {
	var intervals []interval
	for _, p := range specialPrefixes(list) {
		first, last := keysOf(p)
		intervals = append(intervals, interval{first, last, 1})
	}
	return flatten(intervals, func(_, inner uint32) uint32 { return inner })
}

// erase is a merge function that removes the lower value wherever the upper map has one.
func erase(under, over uint32) uint32 {
	if over != 0 {
		return 0
	}
	return under
}

// unnamedSpecial is like specialSteps, without the networks that have a geolocation record or
// round-trip times. In these ranges, both can only come from the operator.
func unnamedSpecial(list string, facts, times steps) steps {
	var named []interval
	for _, p := range specialPrefixes(list) {
		first, last := keysOf(p)
		facts.within(first, last, func(r run) {
			if r.value != 0 {
				named = append(named, interval{r.first, r.last, 1})
			}
		})
	}
	withoutFacts := patch(specialSteps(list).all(), flatten(named, func(_, inner uint32) uint32 { return inner }), erase)
	return stepsOf(patch(withoutFacts, times, erase))
}
