package causes

import (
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
	g.backends, g.firstFailed = map[string]*failedBackend{}, map[backendUse]int{}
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
		g.addFailedBackend(b)
	}
	g.blameBackends()
}

// backendUse is a profile and a location in which it can use a backend. An empty field stands for any.
type backendUse struct {
	profile  string
	location routing.LocationName
}

func (g *grouping) addFailedBackend(b *failedBackend) {
	profiles := b.profiles
	if profiles == nil {
		profiles = []string{""}
	}
	for _, profile := range profiles {
		use := backendUse{profile, b.location}
		if _, known := g.firstFailed[use]; !known {
			g.firstFailed[use] = len(g.failedBackends)
		}
	}
	g.failedBackends = append(g.failedBackends, b)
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
	first := len(g.failedBackends)
	for _, use := range []backendUse{{profile, at}, {profile, ""}, {"", at}, {"", ""}} {
		if i, failed := g.firstFailed[use]; failed {
			first = min(first, i)
		}
	}
	if first == len(g.failedBackends) {
		return ""
	}
	return g.failedBackends[first].cause
}

// poolCause returns the narrowest cause among the members of a pool, or "". The members in a lost
// location would not have emptied it alone.
func (g *grouping) poolCause(name string) (cause string) {
	for _, member := range g.MembersOf(name) {
		if b := g.backends[strings.ToLower(member.Backend)]; b != nil {
			cause = narrower(cause, b.cause)
		}
	}
	return cause
}
