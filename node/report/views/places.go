package views

import (
	"context"
	"maps"
	"net/netip"
	"slices"

	"meridian/admin/api"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/geo"
)

// Places lists the geographic areas that have known clients. Each comes with a sample
// IPv4 network and, if profile is not empty, the locations that the profile sends it
// to.
func (vw *Views) Places(_ context.Context, profile string) ([]api.Place, error) {
	l, err := vw.o.Snapshots.Serving()
	if err != nil {
		return nil, err
	}
	id, known := l.Service.FindProfile(profile)
	if profile != "" && !known {
		return nil, api.Errorf(api.NotFound, "profile %q is not in plan %d; run \"meridian profile list\" to see the profiles", profile, l.Serial)
	}
	networks := largestNetworks(l.Structure.Clients())
	var out []api.Place
	for _, code := range slices.Sorted(maps.Keys(networks)) {
		at, located := geo.Country(code)
		if !located {
			continue
		}
		client := netip.PrefixFrom(networks[code].Addr(), 24)
		p := api.Place{Code: string(code), Latitude: at.Latitude, Longitude: at.Longitude, Client: client.String()}
		if known {
			p.Locations = sentTo(l, id, client)
		}
		out = append(out, p)
	}
	return out, nil
}

// largestNetworks returns the largest IPv4 block of each geographic code.
func largestNetworks(t *routing.ClientTable) map[routing.GeoCode]netip.Prefix {
	out := map[routing.GeoCode]netip.Prefix{}
	for b := range t.Len() {
		block := t.Prefix(routing.BlockID(b))
		code := t.Info(t.Class(routing.BlockID(b))).Geo
		if largest, known := out[code]; block.Addr().Is4() && (!known || block.Bits() < largest.Bits()) {
			out[code] = block
		}
	}
	return out
}

// sentTo returns the locations in a profile's answer for a client.
func sentTo(l *snapshot.Live, id routing.ProfileID, client netip.Prefix) (out []string) {
	var d routing.Decision
	l.Snapshot.Decide(&routing.Query{Profile: id, Client: routing.Client{Addr: client.Addr(), Bits: uint8(client.Bits())}}, &d)
	if d.Set == routing.NoSet {
		return nil
	}
	set, plan := l.Snapshot.Set(d.Set), l.Structure.Plan()
	if set.Location != routing.NoLocation {
		return []string{string(plan.Locations[set.Location].Name)}
	}
	for _, e := range set.Endpoints {
		profile, i := l.Structure.Endpoint(e)
		if at := string(plan.Profiles[profile].Endpoints[i].Location); at != "" && !slices.Contains(out, at) {
			out = append(out, at)
		}
	}
	return out
}
