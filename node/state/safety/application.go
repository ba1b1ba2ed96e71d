package safety

import (
	"fmt"
	"slices"

	"meridian/configs"
	"meridian/gateway/backend"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Stranding describes services that would lose the last location in which their application works.
type Stranding struct {
	Text string
	// Refused is false if the application may still serve some clients, or was never meant to run
	// elsewhere, or if the document only asks for a warning.
	Refused bool
}

// Strandings compares the applications in service before and after a change of the overrides or the plan.
func Strandings(before, after *snapshot.Live) (out []Stranding) {
	type remainder struct {
		location routing.LocationName
		state    snapshot.Application
	}
	services := map[remainder][]string{}
	var order []remainder
	for _, id := range before.Service.Services {
		name := before.Service.Plan.Profiles[id].Name
		next, stays := after.Structure.ProfileID(name)
		if !stays || len(before.Applications.In)+len(before.Active) == 0 {
			continue
		}
		if after.OnlyExcludedLeft(next) && !before.OnlyExcludedLeft(id) {
			out = append(out, Stranding{Refused: true, Text: fmt.Sprintf("%s would have no DNS answer, because its other "+
				"locations are deposed or do not have the primary database", name)})
			continue
		}
		from, was := before.BestApplication(id, "")
		at, is := after.BestApplication(next, "")
		leaves := losesLocation(before.AssessProfile(id), after.AssessProfile(next))
		if r := (remainder{at, is}); from != "" && is > was && was < snapshot.NoBackends {
			if services[r] == nil {
				order = append(order, r)
			}
			services[r] = append(services[r], string(name))
		} else if at := after.FailingDestination(next, ""); leaves && at != "" {
			out = append(out, Stranding{Text: fmt.Sprintf("clients of %s may go to %s, but %s", name, at, snapshot.RequestsFail)})
		}
	}
	for _, r := range order {
		out = append(out, Stranding{
			Text: fmt.Sprintf("no working location would be left for %s. Its clients would go to %s, but %s",
				configs.Listed(services[r]), r.location, r.state),
			Refused: r.state >= snapshot.Deposed && after.Service.MinEnabledLocations > 0,
		})
	}
	return out
}

// losesLocation reports whether a working location stops serving.
func losesLocation(before, after map[routing.LocationName]snapshot.Assessment) bool {
	for name, a := range before {
		if a.Serves() && !after[name].Serves() {
			return true
		}
	}
	return false
}

func sameBackends(a, b *configs.Service) bool {
	return slices.EqualFunc(a.Backends, b.Backends, func(x, y backend.Backend) bool { return *x.URL == *y.URL })
}
