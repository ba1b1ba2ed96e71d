package dnsconfig

import (
	"net/netip"
	"slices"

	"meridian/routing"
)

// Sources lists the networks from which queries are answered. Nil allows all addresses.
type Sources []netip.Prefix

// Allows reports whether a query from an unmapped address is answered.
func (s Sources) Allows(a netip.Addr) bool {
	return s == nil || s.contains(netip.PrefixFrom(a, a.BitLen()))
}

func (s Sources) contains(inner netip.Prefix) bool {
	return slices.ContainsFunc(s, func(p netip.Prefix) bool { return p.Bits() <= inner.Bits() && p.Contains(inner.Addr()) })
}

// Covers reports whether each network that other allows lies within a network of s.
func (s Sources) Covers(other Sources) bool {
	if other == nil {
		other = Sources{netip.PrefixFrom(netip.IPv4Unspecified(), 0), netip.PrefixFrom(netip.IPv6Unspecified(), 0)}
	}
	return s == nil || !slices.ContainsFunc(other, func(p netip.Prefix) bool { return !s.contains(p) })
}

// Intersect returns the networks that both s and other allow.
func (s Sources) Intersect(other Sources) Sources {
	switch {
	case s == nil:
		return other
	case other == nil:
		return s
	}
	return slices.DeleteFunc(slices.Concat(s, other), func(p netip.Prefix) bool { return !s.contains(p) || !other.contains(p) })
}

// ProfileSources holds the Sources of profiles by ID. It is nil if no profile is limited.
type ProfileSources []Sources

// Of returns the Sources of a profile.
func (p ProfileSources) Of(id routing.ProfileID) Sources {
	if int(id) < len(p) {
		return p[id]
	}
	return nil
}
