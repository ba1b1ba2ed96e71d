package snapshot

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/routing"
)

// nesting indexes how the profiles of the document nest each other, and where their endpoints are.
type nesting struct {
	first             []routing.EndpointID   // by ProfileID
	parents, children [][]routing.ProfileID  // by ProfileID
	allParents        [][]routing.ProfileID  // like parents, but including generated profiles
	homes             []routing.LocationName // by EndpointID, as in routing.Plan.Homes
	positions         []routing.LocationName // like homes, but including configs.Service.Unbound
	near              []routing.LocationName // like homes, but including every endpointLocation
}

func newNesting(s *configs.Service) nesting {
	profiles := s.Plan.Profiles
	n := nesting{parents: make([][]routing.ProfileID, len(profiles)), children: make([][]routing.ProfileID, len(profiles)), homes: s.Plan.Homes()}
	n.allParents = make([][]routing.ProfileID, len(profiles))
	ids, next := map[routing.ProfileName]routing.ProfileID{}, routing.EndpointID(0)
	for id := range routing.ProfileID(len(profiles)) {
		ids[profiles[id].Name], n.first = id, append(n.first, next)
		next += routing.EndpointID(len(profiles[id].Endpoints))
	}
	for id := range routing.ProfileID(len(profiles)) {
		for i := range profiles[id].Endpoints {
			if t := &profiles[id].Endpoints[i].Target; t.Kind == routing.TargetProfile {
				child := ids[t.Profile]
				if n.allParents[child] = append(n.allParents[child], id); !s.Derived[profiles[id].Name] {
					n.parents[child], n.children[id] = append(n.parents[child], id), append(n.children[id], child)
				}
			}
		}
	}
	unbound := map[routing.EndpointID]routing.LocationName{}
	for _, u := range s.Unbound {
		if u.IsEndpoint {
			unbound[u.Endpoint] = u.Location
		}
	}
	n.positions = s.Plan.Locate(func(id routing.EndpointID, e *routing.Endpoint) routing.LocationName {
		return cmp.Or(e.Home(), unbound[id])
	})
	n.near = s.Plan.Whereabouts()
	return n
}

func (n *nesting) childrenOf(id routing.ProfileID) []routing.ProfileID { return n.children[id] }
func (n *nesting) parentsOf(id routing.ProfileID) []routing.ProfileID  { return n.parents[id] }

// IsService reports whether clients use a profile directly.
func (g *Generation) IsService(id routing.ProfileID) bool {
	_, found := slices.BinarySearch(g.Service.Services, id)
	return found
}

// Endpoints iterates over the endpoints of profiles.
func (g *Generation) Endpoints(profiles ...routing.ProfileID) iter.Seq2[routing.EndpointID, *routing.Endpoint] {
	return func(yield func(routing.EndpointID, *routing.Endpoint) bool) {
		for _, p := range profiles {
			endpoints := g.Service.Plan.Profiles[p].Endpoints
			for i := range endpoints {
				if !yield(g.Index.first[p]+routing.EndpointID(i), &endpoints[i]) {
					return
				}
			}
		}
	}
}

// Tree returns a profile, followed by all profiles that it nests.
func (g *Generation) Tree(id routing.ProfileID) []routing.ProfileID {
	return routing.WalkProfiles(id, g.Index.childrenOf, nil)
}

// GatewayLocations lists the locations to whose gateways a service sends clients.
func (g *Generation) GatewayLocations(service routing.ProfileID) (out []routing.LocationName) {
	for _, e := range g.Endpoints(g.Tree(service)...) {
		if at := e.Target.Location; at != "" && !slices.Contains(out, at) {
			out = append(out, at)
		}
	}
	return out
}

// Parts returns a profile, followed by the profiles that are used only through it.
func (g *Generation) Parts(id routing.ProfileID) []routing.ProfileID {
	return routing.WalkProfiles(id, g.Index.childrenOf, func(child routing.ProfileID, parts map[routing.ProfileID]bool) bool {
		return !g.IsService(child) && !slices.ContainsFunc(g.Index.parents[child], func(p routing.ProfileID) bool { return !parts[p] })
	})
}

// Users returns the names of the services whose answers depend on a profile, apart from except.
func (g *Generation) Users(id, except routing.ProfileID) (names []string) {
	for _, p := range routing.WalkProfiles(id, g.Index.parentsOf, nil) {
		if p != except && g.IsService(p) {
			names = append(names, string(g.Service.Plan.Profiles[p].Name))
		}
	}
	return names
}

// EndpointsIn lists the endpoints of profiles that belong to a location.
func (g *Generation) EndpointsIn(location routing.LocationName, profiles ...routing.ProfileID) (out []routing.EndpointID) {
	for id, e := range g.Endpoints(profiles...) {
		if e.Home() == location {
			out = append(out, id)
		}
	}
	return out
}

// PositionOf returns the location that an endpoint leads to, or "", and whether it belongs to it.
func (g *Generation) PositionOf(id routing.EndpointID) (location routing.LocationName, bound bool) {
	if home := g.Index.homes[id]; home != "" {
		return home, true
	}
	return g.Index.positions[id], false
}

// NamedProfile finds the profile that a user has named.
func (g *Generation) NamedProfile(text string) (routing.ProfileID, error) {
	id, known := g.Service.FindProfile(text)
	if !known {
		return 0, api.Errorf(api.NotFound, "profile %q is not in the plan; run \"meridian profile list\" to see the profiles", text)
	}
	return id, nil
}

// CheckMovable returns an error if a profile cannot be moved out of a location on its own. The
// notes name other services that move with it, and nested profiles that stay.
func (g *Generation) CheckMovable(id routing.ProfileID, location routing.LocationName) (notes []string, err error) {
	name, parts := g.Service.Plan.Profiles[id].Name, g.Parts(id)
	switch {
	case !g.Declares(location):
		return nil, g.NoLocation(string(location))
	case g.Service.Derived[name]:
		return nil, api.Errorf(api.Invalid, "profile %s is the generated name of a location or node, so it only follows the whole location", name)
	}
	for _, e := range g.Endpoints(parts...) {
		child, nested := g.Structure.ProfileID(e.Target.Profile)
		if nested && e.Home() != location && !slices.Contains(parts, child) && len(g.EndpointsIn(location, g.Tree(child)...)) > 0 {
			notes = append(notes, fmt.Sprintf("profile %s reaches %s through the nested profile %s, which cannot move without also moving %s",
				name, location, e.Target.Profile, configs.Listed(g.Users(child, id))))
		}
	}
	if len(g.EndpointsIn(location, parts...)) == 0 {
		if len(notes) > 0 {
			return nil, api.Errorf(api.Conflict, "%s. Give %s its own endpoints, or move the nested profile", notes[0], name)
		}
		return nil, api.Errorf(api.Conflict, `no endpoint of profile %s belongs to %s. To bind one, give it "location: %[2]s"; endpointLocation only sets its position`, name, location)
	}
	if users := g.Users(id, id); len(users) > 0 {
		notes = append(notes, fmt.Sprintf("profile %s is nested in %s, whose DNS answers move with it", name, configs.Listed(users)))
	}
	return notes, nil
}
