package snapshot

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"meridian/admin/api"
	"meridian/configs/yamldoc"
	"meridian/routing"
)

// NeverChosen is a location that a Performance profile ranks first for no client,
// although the document enables it.
// It gets only failover traffic and a share of the clients whose position is unknown. `meridian status` takes
// learned latency into account, but `meridian check` does not, and includes a node's databases only if it is
// given the node file.
type NeverChosen struct {
	Location routing.LocationName
	Message  string // the reason and what to do

	id       routing.LocationID
	profile  routing.ProfileID // the first profile that never chooses it
	endpoint int               // its position in that profile
	others   int               // the number of further such profiles
	instead  routing.LocationID
	private  bool // only clients in private networks were examined
}

// candidate is an enabled endpoint of a Performance profile.
type candidate struct {
	endpoint int
	location routing.LocationID
}

// choiceFinder finds out which locations are some client's first choice.
type choiceFinder struct {
	*Generation
	classes map[bool][]routing.ClassID             // see classesWithAddresses
	chosen  map[string]map[routing.LocationID]bool // by set of candidates; many profiles have the same
	reach   map[routing.ProfileName]reach
}

// findNeverChosen examines every profile on its own, because a nested profile can
// also be queried by its own name. A location is listed once, however many profiles
// never choose it.
func (g *Generation) findNeverChosen() []NeverChosen {
	f := choiceFinder{
		g, map[bool][]routing.ClassID{}, map[string]map[routing.LocationID]bool{}, map[routing.ProfileName]reach{},
	}
	var out []NeverChosen
	for id := range routing.ProfileID(len(g.Service.Plan.Profiles)) {
		if g.Service.Plan.Profiles[id].Method == routing.Performance && g.Service.Switches.Profiles[id] == routing.On {
			out = f.examine(out, id, f.candidates(id))
		}
	}
	for i := range out {
		out[i].Message = g.explainNeverChosen(&out[i])
	}
	return out
}

// candidates returns the first enabled endpoint in each location, by LocationID.
func (f *choiceFinder) candidates(profile routing.ProfileID) []candidate {
	var out []candidate
	for endpoint, e := range f.Endpoints(profile) {
		id, known := f.Structure.LocationID(cmp.Or(e.Location, e.Target.Location))
		if known && f.Service.Switches.Endpoints[endpoint] == routing.On && f.enabled(&e.Target) {
			out = append(out, candidate{int(endpoint - f.Index.first[profile]), id})
		}
	}
	slices.SortStableFunc(out, func(a, b candidate) int { return cmp.Compare(a.location, b.location) })
	return slices.CompactFunc(out, func(a, b candidate) bool { return a.location == b.location })
}

// enabled reports whether the document enables the profile or location that a
// target names.
func (f *choiceFinder) enabled(t *routing.Target) bool {
	if t.Kind == routing.TargetProfile {
		id, _ := f.Structure.ProfileID(t.Profile)
		return f.Service.Switches.Profiles[id] == routing.On
	}
	id, named := f.Structure.LocationID(t.Location)
	return !named || f.Service.Switches.Locations[id] == routing.On
}

// examine adds the candidates of a profile that are never chosen to found.
// If all addresses of the profile are private, only clients in private networks are considered, and nothing is
// reported until one of those networks has a position.
func (f *choiceFinder) examine(found []NeverChosen, profile routing.ProfileID, candidates []candidate) []NeverChosen {
	if len(candidates) < 2 {
		return found
	}
	private := f.reachOf(f.Service.Plan.Profiles[profile].Name) == reachPrivate
	chosen := f.firstChoices(candidates, private)
	for _, c := range candidates {
		if chosen[c.location] || len(chosen) == 0 { // with no first choice at all, clients are spread evenly
			continue
		}
		if i := slices.IndexFunc(found, func(n NeverChosen) bool { return n.id == c.location && n.private == private }); i >= 0 {
			found[i].others++
			continue
		}
		found = append(found, NeverChosen{
			Location: f.Service.Places[c.location].Name, id: c.location, profile: profile, endpoint: c.endpoint,
			instead: f.nearestChosen(c.location, candidates, chosen), private: private,
		})
	}
	return found
}

// firstChoices returns the candidates that some class of clients ranks first, alone
// or in a tie. Clients that rank none of them are spread evenly, and do not count.
func (f *choiceFinder) firstChoices(candidates []candidate, private bool) map[routing.LocationID]bool {
	isCandidate := make([]bool, len(f.Service.Places))
	key := fmt.Append(nil, private)
	for _, c := range candidates {
		isCandidate[c.location] = true
		key = append(key, byte(c.location>>8), byte(c.location))
	}
	if chosen, done := f.chosen[string(key)]; done {
		return chosen
	}
	chosen := map[routing.LocationID]bool{}
	f.chosen[string(key)] = chosen
	for _, class := range f.classesWithAddresses(private) {
		info := f.Structure.Clients().Info(class)
		addFirstChoices(chosen, &info, isCandidate)
		if len(chosen) == len(candidates) {
			break
		}
	}
	return chosen
}

// addFirstChoices adds the candidates that a class ranks first to chosen.
func addFirstChoices(chosen map[routing.LocationID]bool, info *routing.ClassInfo, isCandidate []bool) {
	for group := range info.Groups() {
		found := false
		for _, id := range group {
			if isCandidate[id] {
				chosen[id], found = true, true
			}
		}
		if found {
			return
		}
	}
}

// classesWithAddresses returns the classes that some client has, or only those of clients in private networks.
func (f *choiceFinder) classesWithAddresses(private bool) []routing.ClassID {
	if out, done := f.classes[private]; done {
		return out
	}
	t := f.Structure.Clients()
	used := make([]bool, t.Classes())
	if private {
		for _, network := range privateNetworks() {
			for b := t.Find(network.Addr()); int(b) < t.Len() && t.Prefix(b).Overlaps(network); b++ {
				used[t.Class(b)] = true
			}
		}
	} else {
		for class := range used {
			used[class] = t.InUse(routing.ClassID(class))
		}
	}
	var out []routing.ClassID
	for class := range used {
		if used[class] {
			out = append(out, routing.ClassID(class))
		}
	}
	f.classes[private] = out
	return out
}

// nearestChosen returns the chosen candidate that is nearest to a location. All
// locations of a Performance profile have coordinates.
func (f *choiceFinder) nearestChosen(to routing.LocationID, candidates []candidate, chosen map[routing.LocationID]bool) (nearest routing.LocationID) {
	least := math.Inf(1)
	for _, c := range candidates {
		if km := f.Service.Places[to].Coordinates.DistanceKm(*f.Service.Places[c.location].Coordinates); chosen[c.location] && km < least {
			nearest, least = c.location, km
		}
	}
	return nearest
}

func (g *Generation) explainNeverChosen(n *NeverChosen) string {
	plan := g.Service.Plan
	profiles := "profile " + string(plan.Profiles[n.profile].Name)
	if n.others > 0 {
		profiles += " and " + api.Counted(n.others, "other profile")
	}
	clients, remedy := "client", "send networks to it with geo.overrides or geo.latency"
	switch {
	case n.private:
		clients = "private network"
	case len(g.databases) == 0:
		remedy += ", or add a city database to geo.databases in the node file"
	}
	return fmt.Sprintf("location %s is never chosen by %s, because every %s with a known position ranks another location first, such as %s. "+
		"It only gets failover traffic and a share of the clients whose position is unknown. Unless it is meant as a standby, %s",
		n.Location, profiles, clients, plan.Locations[n.instead].Name, remedy)
}

// neverChosenWarnings returns a warning about the document for each location that
// is never chosen.
func (g *Generation) neverChosenWarnings() (out yamldoc.Problems) {
	for i := range min(len(g.NeverChosen), yamldoc.MaxWarnings) {
		n := &g.NeverChosen[i]
		out = append(out, g.Bundle.EndpointWarning(n.profile, n.endpoint, n.id, n.Message))
	}
	return out
}
