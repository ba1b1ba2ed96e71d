package delegation

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"meridian/configs"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/routing"
)

// maxFlattenedTTL is the largest TTL, in seconds, that a provider is expected to give to a flattened answer.
const maxFlattenedTTL = 300

// sampleName returns a name that a wildcard matches. It returns any other name unchanged.
func sampleName(name dnswire.Name) dnswire.Name {
	if sample, err := name.Parent().Child("meridian-wildcard"); err == nil && name.IsWildcard() {
		return sample
	}
	return name
}

// profileName returns the name that a CNAME record for a profile should point to.
func (h *hostLookup) profileName(id routing.ProfileID) dnswire.Name {
	s := h.live.Service
	name, _ := s.Zones[0].Origin.Resolve(string(s.Plan.Profiles[id].Name)) // the compiler has checked it
	return sampleName(name)
}

// checkTarget checks that a host name leads to its profile.
// A wildcard is tested with one sample name.
func (h *hostLookup) checkTarget(ctx context.Context, host dnswire.Name) finding {
	profile, _ := h.live.Service.ProfileOf(string(host))
	want := h.profileName(profile)
	names, err := h.chain(ctx, sampleName(host))
	for _, name := range names {
		if id, found := h.profileAt(name); found && id == profile {
			return passed("leads to %s", name)
		} else if found {
			return warning("leads to %s, which is another profile; point it to %s", h.profileName(id), want)
		}
	}
	if errors.Is(err, resolver.AliasLoop) {
		return warning("%v", err)
	} else if err != nil {
		return notChecked("%v", err)
	}
	last := names[len(names)-1]
	switch soa, err := h.records(ctx, last, dns.TypeSOA); {
	case err != nil:
		return notChecked("%v", err)
	case len(soa) > 0:
		return h.checkApex(ctx, last, profile)
	case len(names) > 1:
		return warning("leads to %s instead of %s", last, want)
	}
	// Its addresses may be right, as they are before the cut-over, but they would not fail over.
	return warning("has no CNAME record; point it to %s", want)
}

// checkApex compares the addresses at a zone apex with those that a profile can answer.
// The apex passes if the profile can answer all its addresses, no IP version is missing, and its TTL is at
// most maxFlattenedTTL or that of the profile.
func (h *hostLookup) checkApex(ctx context.Context, apex dnswire.Name, profile routing.ProfileID) finding {
	want := h.profileName(profile)
	records, err := h.resolve(ctx, apex, dns.TypeA, dns.TypeAAAA)
	if err != nil {
		return notChecked("%v", err)
	}
	got := addressesOf(records)
	if len(got) == 0 {
		return warning("the apex %s has no address; have your provider flatten %s", apex, want)
	}
	if f, found := h.findForeign(ctx, apex, got, profile); found {
		return f
	}
	for _, a := range h.live.AnswerOwn(want, netip.PrefixFrom(netip.IPv6Loopback(), 128)).Addresses {
		if !hasFamily(got, a) {
			return warning("the apex %s has only one IP version, but %s also answers with %s", apex, want, a)
		}
	}
	limit := max(maxFlattenedTTL, h.live.Service.Plan.Profiles[profile].TTL)
	if slices.ContainsFunc(records, func(r dnswire.Record) bool { return r.TTL > limit }) {
		return warning("the apex %s has a TTL of more than %d s, so it fails over slowly or not at all", apex, limit)
	}
	return passed("has addresses of %s, which fail over only if your provider flattens that name", want)
}

// findForeign reports the addresses of an apex that a profile cannot answer.
func (h *hostLookup) findForeign(
	ctx context.Context, apex dnswire.Name, got []netip.Addr, profile routing.ProfileID,
) (_ finding, found bool) {
	fixed, hosts := profileTargets(h.live.Service, profile)
	var resolved []netip.Addr
	for _, host := range hosts {
		records, err := h.resolve(ctx, host, dns.TypeA, dns.TypeAAAA)
		if err != nil {
			return notChecked("%v", err), true
		}
		resolved = append(resolved, addressesOf(records)...)
	}
	var foreign []string
	certain := false
	for _, a := range got {
		if !slices.Contains(fixed, a) && !slices.Contains(resolved, a) {
			foreign, certain = append(foreign, a.String()), certain || !hasFamily(resolved, a)
		}
	}
	list, want := strings.Join(foreign, ", "), h.profileName(profile)
	if certain {
		return warning("the apex %s resolves to %s, which %s never answers with", apex, list, want), true
	}
	return notChecked("the apex %s resolves to %s; the targets of %s have other addresses here, "+
		"but may have these at your provider", apex, list, want), len(foreign) > 0
}

// profileTargets returns the addresses and host names that a profile can answer with, whatever their health.
func profileTargets(s *configs.Service, profile routing.ProfileID) (addrs []netip.Addr, hosts []dnswire.Name) {
	routing.WalkProfiles(profile, func(id routing.ProfileID) (nested []routing.ProfileID) {
		for i := range s.Plan.Profiles[id].Endpoints {
			switch t := &s.Plan.Profiles[id].Endpoints[i].Target; t.Kind {
			case routing.TargetAddress:
				addrs = append(addrs, t.Addr)
			case routing.TargetName:
				hosts = append(hosts, dnswire.Name(t.Name))
			case routing.TargetProfile:
				child, _ := s.FindProfile(string(t.Profile))
				nested = append(nested, child)
			case routing.TargetLocation, routing.TargetGateway:
				for j := range s.Gateways {
					if g := &s.Gateways[j]; g.Location == t.Location && (t.Node == g.Name || t.Node == "" && !g.Behind) {
						addrs, hosts = append(addrs, g.Addrs...), append(hosts, g.Hosts...)
					}
				}
			}
		}
		return nested
	}, nil)
	return addrs, hosts
}

func addressesOf(records []dnswire.Record) (out []netip.Addr) {
	for i := range records {
		if a, ok := records[i].Addr(); ok {
			out = append(out, a)
		}
	}
	return out
}

func hasFamily(addrs []netip.Addr, like netip.Addr) bool {
	return slices.ContainsFunc(addrs, func(a netip.Addr) bool { return a.Is4() == like.Is4() })
}
