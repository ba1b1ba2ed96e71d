package safety

import (
	"fmt"
	"slices"
	"strings"

	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// CheckAfterRestore holds a plan that gives a profile singleActive. The cluster may have had that profile after
// its backup was made, so the preferred location may be stale.
func CheckAfterRestore(before *snapshot.Live, g *snapshot.Generation) (out []Violation) {
	for _, id := range g.SingleActiveProfiles() {
		name := g.Service.Plan.Profiles[id].Name
		if _, known := before.Active[name]; !known && !g.FollowsPrimary(name) {
			out = append(out, Violation{catalogue.CheckExclusion, fmt.Sprintf("the cluster was restored from a backup that "+
				"does not say where %s was last active. Give the location with the latest data the best priority, and "+
				"apply the plan with --bypass exclusion", name)})
		}
	}
	return out
}

// secondWriters describes the profiles that get singleActive, and would start in a location whose backends are
// a standby for another such profile. It does not name that one, which may belong to another team.
func secondWriters(before, next *snapshot.Live) (out []string) {
	var standbys map[string]routing.LocationName // the active location, by the URL of a standby's backend
	var backends func(routing.ProfileID) map[string]routing.LocationName
	for _, id := range next.SingleActiveProfiles() {
		name := next.Service.Plan.Profiles[id].Name
		if _, known := before.Active[name]; known || next.FollowsPrimary(name) {
			continue
		}
		if standbys == nil {
			standbys, backends = standbyBackends(before), backendsOf(next.Service)
		}
		candidates := next.ElectionView(id).Candidates
		if len(candidates) == 0 {
			continue
		}
		first := candidates[0].Location
		for url, region := range backends(id) {
			if active := standbys[url]; region == first && active != "" {
				out = append(out, fmt.Sprintf("%s would start in %s, but another profile with singleActive and the same "+
					"backends is active in %s. If they share a database, give %[3]s the best priority. Otherwise, apply the "+
					"plan with --bypass exclusion", name, first, active))
				break
			}
		}
	}
	return out
}

func standbyBackends(l *snapshot.Live) map[string]routing.LocationName {
	out, of := map[string]routing.LocationName{}, backendsOf(l.Service)
	for _, id := range l.SingleActiveProfiles() {
		active := l.Active[l.Service.Plan.Profiles[id].Name].Location
		for url, region := range of(id) {
			if region != active && active != "" {
				out[url] = active
			}
		}
	}
	return out
}

// backendsOf returns a function that gives the region of each backend of a profile, by its URL.
func backendsOf(s *configs.Service) func(routing.ProfileID) map[string]routing.LocationName {
	members := map[string][]int{} // of each backend and pool
	for i, b := range s.Backends {
		members[strings.ToLower(b.Name)] = []int{i}
	}
	for _, p := range s.Pools {
		var all []int
		for _, m := range p.Members {
			all = slices.Concat(all, members[strings.ToLower(m.Backend)])
		}
		members[strings.ToLower(p.Name)] = all
	}
	return func(id routing.ProfileID) map[string]routing.LocationName {
		var used []int
		for _, i := range s.Uses[id].APIs {
			used = append(used, members[strings.ToLower(s.APIs[i].Backend)]...)
		}
		for _, i := range s.Uses[id].Listeners {
			used = append(used, members[strings.ToLower(s.Listeners[i].Backend)]...)
		}
		out := map[string]routing.LocationName{}
		for _, i := range used {
			out[s.Backends[i].URL.String()] = routing.LocationName(s.Backends[i].Region)
		}
		return out
	}
}
