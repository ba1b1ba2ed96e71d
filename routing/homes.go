package routing

import "cmp"

// Homes returns the location that each endpoint belongs to, indexed by EndpointID. Unlike with
// Endpoint.Home, the endpoints of a nested profile inherit the location of their parent endpoint.
func (p *Plan) Homes() []LocationName {
	return p.Locate(func(_ EndpointID, e *Endpoint) LocationName { return e.Home() })
}

// Locate returns the location of each endpoint, indexed by EndpointID. It calls own to get an
// endpoint's location. If own returns "", the endpoint inherits the location of the parent
// endpoints that point to its profile, provided that they all have the same location.
func (p *Plan) Locate(own func(EndpointID, *Endpoint) LocationName) []LocationName {
	var out []LocationName
	var owners []ProfileName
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
		if done {
			return common
		}
		for i, parent := range nestedBy[profile] {
			if at := cmp.Or(out[parent], inherited(owners[parent])); i == 0 {
				common = at
			} else if at != common {
				common = ""
			}
		}
		known[profile] = common
		return common
	}
	for i := range out {
		out[i] = cmp.Or(out[i], inherited(owners[i]))
	}
	return out
}
