package application

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"meridian/node/state/snapshot"
	"meridian/routing"
)

// gateway is the view that one gateway has of the backends.
type gateway struct {
	location routing.LocationName
	enabled  bool
	unusable map[string]bool
}

// member is a backend. One without a region belongs to every location.
type member struct {
	name   string // in lower case
	region routing.LocationName
}

// backendFindings are the conclusions from the backends alone.
type backendFindings struct {
	in       map[snapshot.Deployment]snapshot.Application
	unserved map[routing.ProfileName]bool // see snapshot.NoUsableBackend
	down     map[string]bool
}

// unusableAt reports whether some gateways match, and none of them can use a backend.
func unusableAt(gateways []gateway, name string, match func(gateway) bool) bool {
	return slices.ContainsFunc(gateways, match) &&
		!slices.ContainsFunc(gateways, func(g gateway) bool { return match(g) && !g.unusable[name] })
}

func in(location routing.LocationName) func(gateway) bool {
	return func(g gateway) bool { return location == "" || g.location == location }
}

func assessBackends(l *snapshot.Live, gateways []gateway) backendFindings {
	f := backendFindings{map[snapshot.Deployment]snapshot.Application{}, map[routing.ProfileName]bool{}, map[string]bool{}}
	members := membersByName(l)
	for _, name := range l.Index.Backends {
		if unusableAt(gateways, name, in(members[name][0].region)) {
			f.down[name] = true
		}
	}
	for _, id := range l.Service.Services {
		name, locations := l.Service.Plan.Profiles[id].Name, l.GatewayLocations(id)
		targets, listeners := targetsOf(l, id, members)
		if len(targets) == 0 {
			targets, listeners = listeners, nil
		}
		for _, at := range locations {
			state := stateIn(at, targets, gateways)
			if stateIn(at, listeners, gateways).Faulty() {
				state = max(state, snapshot.SomeBackendsDown)
			}
			if state != snapshot.NoFault {
				f.in[snapshot.Deployment{Profile: name, Location: at}] = state
			}
		}
		usable := func(m member) bool {
			return !unusableAt(gateways, m.name, func(g gateway) bool { return g.enabled })
		}
		served := slices.ContainsFunc(targets, func(t []member) bool { return t == nil || slices.ContainsFunc(t, usable) })
		if !served && len(targets) > 0 && len(locations) > 0 {
			f.unserved[name] = true
		}
	}
	return f
}

// withFailingBackends returns DownBackends together with the backends of the locations in which requests fail.
func withFailingBackends(l *snapshot.Live, apps *snapshot.Applications) map[string]bool {
	down, members := maps.Clone(apps.DownBackends), sync.OnceValue(func() map[string][]member { return membersByName(l) })
	for d, state := range apps.In {
		if id, known := l.Structure.ProfileID(d.Profile); known && state == snapshot.RequestsFail {
			apis, _ := targetsOf(l, id, members())
			for _, m := range slices.Concat(apis...) {
				if m.region == d.Location {
					down[m.name] = true
				}
			}
		}
	}
	return down
}

// membersByName returns the backends of each pool and backend, by its name in lower case.
func membersByName(l *snapshot.Live) map[string][]member {
	members := make(map[string][]member, len(l.Index.Backends)+len(l.Service.Pools))
	for i, name := range l.Index.Backends {
		members[name] = []member{{name, routing.LocationName(l.Service.Backends[i].Region)}}
	}
	for i := range l.Service.Pools {
		pool := strings.ToLower(l.Service.Pools[i].Name)
		for _, m := range l.Service.Pools[i].Members {
			members[pool] = append(members[pool], members[strings.ToLower(m.Backend)]...)
		}
	}
	return members
}

// targetsOf returns the backends of each API and each listener of a service. They are nil for an API that
// forwards to a URL or responds itself. The APIs for all hosts do not stand in for a service's own.
func targetsOf(l *snapshot.Live, service routing.ProfileID, members map[string][]member) (apis, listeners [][]member) {
	uses, name := l.Service.Uses[service], l.Service.Plan.Profiles[service].Name
	hasOwn := slices.ContainsFunc(uses.APIs, func(i int) bool { return len(l.Service.APIs[i].Hosts) > 0 })
	for _, i := range uses.Listeners {
		hasOwn = hasOwn || l.Service.Listeners[i].Profile != ""
		for _, backend := range l.Service.Listeners[i].Backends() {
			listeners = append(listeners, members[strings.ToLower(backend)])
		}
	}
	for _, i := range uses.APIs {
		if a := &l.Service.APIs[i]; len(a.Hosts) > 0 || !hasOwn || string(name) == l.Service.Name {
			apis = append(apis, members[strings.ToLower(a.Backend)])
		}
	}
	return apis, listeners
}

// stateIn judges the backends of a location by the reports of its own gateways, because the others
// may have no route to them.
func stateIn(at routing.LocationName, targets [][]member, gateways []gateway) snapshot.Application {
	var working, down, elsewhere, unknown bool
	local := func(m member) bool { return m.region == "" || m.region == at }
	usable := func(m member) bool { return local(m) && !unusableAt(gateways, m.name, in(at)) }
	for _, members := range targets {
		switch {
		case slices.ContainsFunc(members, usable):
			working = true
		case slices.ContainsFunc(members, local):
			down = true
		case members != nil:
			elsewhere = true
		default:
			unknown = true
		}
	}
	switch {
	case down && (working || unknown):
		return snapshot.SomeBackendsDown
	case down:
		return snapshot.BackendsDown
	case elsewhere && !working:
		return snapshot.NoBackends
	}
	return snapshot.NoFault
}
