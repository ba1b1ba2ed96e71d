package routing

import (
	"cmp"
	"slices"
)

// Homes returns the location that each endpoint belongs to, indexed by EndpointID. Unlike with
// Endpoint.Home, the endpoints of a nested profile inherit the location of their parent endpoint.
func (p *Plan) Homes() []LocationName {
	return p.Locate(func(_ EndpointID, e *Endpoint) LocationName { return e.Home() })
}

// Locate returns the location of each endpoint, indexed by EndpointID. It calls own to get an
// endpoint's location. If own returns "", the endpoint inherits the location of the parent
// endpoints that point to its profile, provided that they all have the same location.
func (p *Plan) Locate(own func(EndpointID, *Endpoint) LocationName) []LocationName {
	return p.locate(own, false)
}

// Whereabouts returns where the server of each endpoint is, if that is known. Unlike in Locate, a parent without a
// location is ignored, because it says nothing about that.
func (p *Plan) Whereabouts() []LocationName {
	return p.locate(func(_ EndpointID, e *Endpoint) LocationName { return cmp.Or(e.Home(), e.Location) }, true)
}

func (p *Plan) locate(own func(EndpointID, *Endpoint) LocationName, ignoreUnknown bool) []LocationName {
	const several LocationName = "?"
	count := 0
	for i := range p.Profiles {
		count += len(p.Profiles[i].Endpoints)
	}
	out, owners := slices.Grow([]LocationName(nil), count), make([]ProfileName, 0, count)
	nestedBy := map[ProfileName][]int{}
	for i := range p.Profiles {
		for j := range p.Profiles[i].Endpoints {
			e := &p.Profiles[i].Endpoints[j]
			if e.Target.Kind == TargetProfile {
				nestedBy[e.Target.Profile] = append(nestedBy[e.Target.Profile], len(out))
			}
			out, owners = append(out, own(EndpointID(len(out)), e)), append(owners, p.Profiles[i].Name)
		}
	}
	known := map[ProfileName]LocationName{}
	var inherited func(ProfileName) LocationName
	inherited = func(profile ProfileName) LocationName {
		common, done := known[profile]
		if done || nestedBy[profile] == nil {
			return common
		}
		for _, parent := range nestedBy[profile] {
			switch at := cmp.Or(out[parent], inherited(owners[parent])); {
			case at == "" && ignoreUnknown:
			case at == "", at != cmp.Or(common, at):
				common = several
			default:
				common = at
			}
		}
		known[profile] = common
		return common
	}
	for i := range out {
		if at := inherited(owners[i]); at != several {
			out[i] = cmp.Or(out[i], at)
		}
	}
	return out
}
