package delegation

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"sync"

	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
)

// enclosingZone returns the zone of the plan that would be the parent of origin if it were
// delegated, or nil if there is none.
func enclosingZone(zones []dnsserver.Zone, origin dnswire.Name) *dnsserver.Zone {
	var nearest *dnsserver.Zone
	for i := range zones {
		up := zones[i].Origin
		if up != origin && origin.IsSubdomainOf(up) && (nearest == nil || up.IsSubdomainOf(nearest.Origin)) {
			nearest = &zones[i]
		}
	}
	if nearest == nil || slices.ContainsFunc(nearest.Records, func(r dnswire.Record) bool {
		return r.Type == dnswire.TypeNS && r.Name != origin && origin.IsSubdomainOf(r.Name)
	}) {
		return nil
	}
	return nearest
}

// nestedDS is ParentDS for a zone inside outer, which is another zone of the plan. It is the
// only place that decides whether Meridian is the parent of a zone.
//
// Serving outer is not enough, because resolvers only come here for the DS records if outer is
// delegated to the plan's name servers and to no others. If that cannot be checked, it is assumed
// only for names that cannot have a public delegation.
func (z *Checker) nestedDS(ctx context.Context, outer *dnsserver.Zone, origin dnswire.Name) (ParentDS, error) {
	ours := parent{zone: outer.Origin, own: true, hosts: z.hosts(ctx, outer.NameServers, z.localPort())}
	var own, external, above ParentDS
	var ownErr, externalErr error
	var delegated bool
	var lookups sync.WaitGroup // each lookup may use up all the time
	lookups.Go(func() { own, ownErr = z.askParent(ctx, ours, origin) })
	lookups.Go(func() { external, externalErr = z.externalDS(ctx, origin) })
	lookups.Go(func() {
		above, _ = z.ParentDS(ctx, outer.Origin) // after an error, it proves nothing
		delegated = above.provesDelegation() && ours.includes(z.hosts(ctx, above.NameServers, z.opts.Port))
	})
	lookups.Wait()

	foundUs := external.Parent == outer.Origin && ours.includes(external.source.hosts)
	switch {
	case !foundUs && external.Delegated:
		return external, externalErr
	case delegated, NeverPublic(outer.Origin) && (foundUs || !external.hasSilentParent()):
		if own.Unanchored = above.Unanchored; above.Absent() {
			own.Unanchored = cmp.Or(own.Unanchored, outer.Origin)
		}
		return own, ownErr
	case foundUs: // the resolver may be forwarding the zone here
		external.Failed = append(external.Failed, "cannot confirm that "+string(outer.Origin)+" is delegated to Meridian")
	}
	return external, externalErr
}

// provesDelegation reports whether all servers of the parent delegate the zone.
func (p ParentDS) provesDelegation() bool {
	return p.Proven && p.all(func(s ServerDS) bool { return len(s.nameServers) > 0 })
}

// hasSilentParent reports whether a parent below the root was found, but did not fully answer.
func (p ParentDS) hasSilentParent() bool { return p.Parent != "." && len(p.Failed) > 0 }

// includes reports whether all of the hosts are servers of up. Names are compared only if
// addresses are missing, because a name can move between providers.
func (up parent) includes(hosts []host) bool {
	unlisted := func(h host) bool { return !slices.ContainsFunc(up.hosts, h.sameServer) }
	return len(hosts) > 0 && !slices.ContainsFunc(hosts, unlisted)
}

func (h host) sameServer(other host) bool {
	if len(h.addrs) == 0 || len(other.addrs) == 0 {
		return h.name == other.name
	}
	return slices.ContainsFunc(h.addrs, func(a netip.AddrPort) bool {
		return slices.ContainsFunc(other.addrs, func(b netip.AddrPort) bool { return a.Addr() == b.Addr() })
	})
}
