package relay

import (
	"cmp"
	"net/netip"
	"slices"

	"meridian/gateway"
	"meridian/gateway/disposition"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/steering"
)

// steer orders peers by their room and their failures, if the profile applies steering. It
// only removes and reorders them, so every limit on relays still holds.
func (rt *Router) steer(
	l *snapshot.Live, profile routing.ProfileID, client netip.Addr, why disposition.Reason, peers []gateway.Peer,
) []gateway.Peer {
	var out []gateway.Peer
	for _, at := range rt.steeredLocations(l, profile, client, why, peers) {
		for _, p := range peers {
			if p.Location == at {
				out = append(out, p)
			}
		}
	}
	if why.Steered() {
		return out
	}
	return append(out, slices.DeleteFunc(peers, func(p gateway.Peer) bool { return slices.Contains(out, p) })...)
}

// steeredLocations returns the locations of peers that steering prefers, best first.
func (rt *Router) steeredLocations(
	l *snapshot.Live, profile routing.ProfileID, client netip.Addr, why disposition.Reason, peers []gateway.Peer,
) []routing.LocationName {
	here, assigned := l.Structure.LocationID(rt.opts.Location)
	if !assigned || len(peers) == 0 || rt.opts.Steering == nil || l.SteeringMode(profile) != routing.SteeringApply {
		return nil
	}
	d := rt.opts.Steering()
	r := steering.Request{
		Profile: l.Service.Plan.Profiles[profile].Name, From: rt.opts.Location, Draw: rt.opts.Random.Float64(),
	}
	switch {
	case why.Avoids():
		r.Reason = steering.Avoiding
	case why.Overflows() && snapshot.Frozen(l.Outcome) && !d.Locations[r.From].Full:
		return nil
	case why.Overflows():
		r.Reason = steering.Full
	case peers[0].Location == r.From: // another gateway here takes over
		return nil
	}
	choices, _ := l.Snapshot.SteeringChoices(&routing.Query{Profile: profile, Client: routing.Client{Addr: client, Bits: uint8(client.BitLen())}}, here)
	for _, id := range choices {
		if at := l.Service.Plan.Locations[id].Name; id != here && slices.ContainsFunc(peers, func(p gateway.Peer) bool { return p.Location == at }) {
			r.Choices = append(r.Choices, at)
		}
	}
	slices.SortStableFunc(r.Choices, func(a, b routing.LocationName) int { // locations that are warming up come last
		return cmp.Compare(l.Warming[steering.Target{Profile: r.Profile, Location: a}].Slots, l.Warming[steering.Target{Profile: r.Profile, Location: b}].Slots)
	})
	return d.Place(&r)
}
