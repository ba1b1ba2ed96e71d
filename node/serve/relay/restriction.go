package relay

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"meridian/gateway/record"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// restriction implements record.Restriction for a request of one profile.
// An override or drill of one profile does not affect probes and circuit breakers, because other services may
// share the backends.
type restriction struct {
	live     *snapshot.Live
	profile  routing.ProfileID
	here     routing.LocationName
	boundary *routing.Boundary
	single   *routing.Profile // the profile with singleActive that the request belongs to, or nil
}

// Restrict returns the limits on the backends of a request, or nil if there are none. via is
// the location that has relayed the request, or "".
func (rt *Router) Restrict(host string, client netip.Addr, via string) record.Restriction {
	l := rt.opts.Live()
	if l == nil {
		return nil
	}
	here := rt.opts.Location
	if d, ok := l.Service.DirectName(host); ok {
		return ownBackends{&restriction{l, d.Service, here, testBoundary(l, d.Service, here), nil}}
	}
	if !l.Structure.HasResidency() && !l.AnyProfileOverrides() && len(l.SingleActiveProfiles()) == 0 {
		return nil
	}
	profile, ok := l.ProfileOf(host)
	if !ok {
		return nil
	}
	b := boundaryOf(l, profile, client, cmp.Or(routing.LocationName(via), here))
	if !b.Allows(here) && via == "" && client.IsUnspecified() {
		b = testBoundary(l, profile, here)
	}
	if id, single := l.SingleActiveProfile(host); single {
		return &restriction{l, profile, here, b, &l.Service.Plan.Profiles[id]}
	}
	if b == nil && !l.HasLocationOverrides(profile) {
		return nil
	}
	return &restriction{l, profile, here, b, nil}
}

// ownBackends is the restriction of a request for a direct name.
type ownBackends struct{ *restriction }

// Access implements record.Restriction.
func (r ownBackends) Access(region, host string) record.Access {
	if region != "" && region != string(r.here) {
		return record.Remote
	}
	return r.restriction.Access(region, host)
}

// testBoundary returns the boundary of a request that tests a location, wherever its sender is.
func testBoundary(l *snapshot.Live, profile routing.ProfileID, here routing.LocationName) *routing.Boundary {
	b := boundaryOf(l, profile, netip.IPv4Unspecified(), here)
	if !b.Allows(here) { // not mapped yet
		return &routing.Boundary{Profile: b.Profile, Locations: []routing.LocationName{here}}
	}
	return b
}

// boundaryOf returns the boundary of a request, or nil. The generated names of locations and
// nodes have the boundaries of the gateway profile.
func boundaryOf(l *snapshot.Live, profile routing.ProfileID, client netip.Addr, reached routing.LocationName) *routing.Boundary {
	if !l.Structure.HasResidency() {
		return nil
	}
	if l.Service.Derived[l.Service.Plan.Profiles[profile].Name] {
		profile, _ = l.Structure.ProfileID(routing.ProfileName(l.Service.Name))
	}
	return l.Snapshot.Boundary(profile, client, reached)
}

// Access implements record.Restriction. A backend without a region is assumed to be in the
// gateway's location. That location is never avoided, because a request is served in a
// disabled location only if it has nowhere else to go.
func (r *restriction) Access(region, host string) record.Access {
	at := cmp.Or(routing.LocationName(region), r.here)
	switch own := r.live.AssessFor(r.profile, at); {
	case !r.boundary.Allows(at), r.mayResolveOutside(host):
		return record.Outside
	case at == r.here:
	case r.single != nil && slices.ContainsFunc(r.single.Endpoints, func(e routing.Endpoint) bool { return e.Home() == at }):
		return record.Standby
	case own.Lost():
		return record.Lost
	case r.single != nil:
		return record.Foreign
	case own.MovedOut():
		return record.Avoided
	}
	return record.Allowed
}

// mayResolveOutside reports whether a host is one of our profiles and can fail over out of the
// boundary. Its present answer is not enough, because connections to earlier ones are reused.
func (r *restriction) mayResolveOutside(host string) bool {
	if r.boundary == nil {
		return false
	}
	profile, ours := r.live.Service.ProfileResolving(host)
	return ours && !r.live.Structure.StaysWithin(r.boundary, profile, r.here)
}

// DescribeBoundary describes the boundary in a result of Restrict, or returns "" if there is none.
func DescribeBoundary(of record.Restriction) string {
	r, _ := of.(*restriction)
	if r == nil || r.boundary == nil {
		return ""
	}
	return fmt.Sprintf("profile %s keeps this request within %v", r.live.Service.Plan.Profiles[r.boundary.Profile].Name, r.boundary.Locations)
}
