package causes

import (
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/routing"
)

// failedBackend is a backend that has a problem.
type failedBackend struct {
	cause    string
	location routing.LocationName
	profiles []string // nil if any profile may use it
}

// findBackends assigns a cause to each backend that has a problem.
func (g *grouping) findBackends(problems []api.Problem, profilesOf func(name string) []string) {
	g.backends = map[string]*failedBackend{}
	for i := range problems {
		if name, ok := strings.CutPrefix(problems[i].Subject, "backend/"); ok && isSerious(&problems[i]) {
			g.backends[strings.ToLower(name)] = &failedBackend{cause: api.CauseID(api.CauseBackend, name)}
		}
	}
	if len(g.backends) == 0 {
		return
	}
	all, failing := map[string]int{}, map[string]int{} // by host
	for i, name := range g.Index.Backends {
		host := g.Service.Backends[i].URL.Hostname()
		if all[host]++; g.backends[name] != nil {
			failing[host]++
		}
	}
	for i, name := range g.Index.Backends {
		b, planned := g.backends[name], &g.Service.Backends[i]
		if b == nil {
			continue
		}
		b.location, b.profiles = routing.LocationName(planned.Region), profilesOf(planned.Name)
		switch host := planned.URL.Hostname(); {
		case g.lost[b.location]:
			b.cause = api.CauseID(api.CauseLocation, planned.Region)
		case failing[host] > 1 && 2*failing[host] > all[host]:
			b.cause = api.CauseID(api.CauseAddress, host)
		case len(b.profiles) == 1:
			b.cause = api.CauseID(api.CauseService, b.profiles[0])
		}
		g.failedBackends = append(g.failedBackends, b)
	}
	g.blameBackends()
}

// blameBackends passes the cause of a backend on to the checks that its services make of the gateways.
func (g *grouping) blameBackends() {
	for id := range g.targets {
		m := g.Index.Monitor[id]
		if m.Refines == "" || g.Health(m.Refines) == routing.Down {
			continue
		}
		if cause := g.backendCause(string(m.Profile), m.Location); cause != "" {
			g.targets[id] = cause
		}
	}
}

// backendCause returns the cause of a failed backend that a profile may use in a location, or "".
func (g *grouping) backendCause(profile string, at routing.LocationName) string {
	for _, b := range g.failedBackends {
		if (b.location == at || b.location == "") && (b.profiles == nil || slices.Contains(b.profiles, profile)) {
			return b.cause
		}
	}
	return ""
}

// poolCause returns the narrowest cause among the members of a pool, or "". The members in a lost
// location would not have emptied it alone.
func (g *grouping) poolCause(name string) (cause string) {
	for _, member := range g.membersOf(name) {
		if b := g.backends[strings.ToLower(member)]; b != nil {
			cause = narrower(cause, b.cause)
		}
	}
	return cause
}

func (g *grouping) membersOf(pool string) (names []string) {
	for i := range g.Service.Pools {
		if p := &g.Service.Pools[i]; strings.EqualFold(p.Name, pool) {
			for _, member := range p.Members {
				names = append(names, member.Backend)
			}
		}
	}
	return names
}
