package causes

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/healthprobe"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// maxSeparate is the number of similar failures that are reported separately.
const maxSeparate = 3

// failures holds the cause of each target that is down.
type failures struct {
	*snapshot.Live
	nodes   []Node
	silent  map[routing.LocationName]time.Time // the last report of each location whose nodes are all silent
	lost    map[routing.LocationName]bool
	targets map[healthprobe.TargetID]string

	addresses map[string]bool // the causes that are an address
}

// tally counts the checks of a location or a host.
type tally struct {
	up, down        int
	hosts, profiles map[string]bool // of the endpoints that are down
}

func count[K comparable](tallies map[K]*tally, key K, m *configs.Monitor, down bool) {
	t := tallies[key]
	if t == nil {
		t = &tally{hosts: map[string]bool{}, profiles: map[string]bool{}}
		tallies[key] = t
	}
	if !down {
		t.up++
		return
	}
	if t.down++; isEndpoint(m) {
		t.hosts[hostOf(m)], t.profiles[string(m.Profile)] = true, true
	}
}

// isEndpoint reports whether a monitor checks a server of its own, rather than a location's gateway.
func isEndpoint(m *configs.Monitor) bool { return m.Gateway == "" && m.Refines == "" }

func hostOf(m *configs.Monitor) string {
	if m.Addr.IsValid() {
		return m.Addr.String()
	}
	return strings.TrimSuffix(m.Host, ".")
}

// findFailures assigns the causes. The targets in unconfirmed count as down.
func findFailures(l *snapshot.Live, nodes []Node, unconfirmed map[healthprobe.TargetID]bool) *failures {
	f := &failures{Live: l, nodes: nodes, targets: map[healthprobe.TargetID]string{}}
	f.silent, _ = SilentLocations(nodes)
	locations, hosts := map[routing.LocationName]*tally{}, map[string]*tally{}
	var down []*configs.Monitor
	for i := range l.Service.Monitors {
		m := &l.Service.Monitors[i]
		fails := l.Health(m.ID) == routing.Down || unconfirmed[m.ID]
		if fails {
			down = append(down, m)
		} else if l.Health(m.ID) != routing.Up {
			continue
		}
		if count(locations, l.LocationOf(m), m, fails); isEndpoint(m) {
			count(hosts, hostOf(m), m, fails)
		}
	}
	f.findLost(locations)
	f.addresses = map[string]bool{}
	var unexplained []*configs.Monitor
	for _, m := range down {
		if f.targets[m.ID] = f.sharedCause(m, hosts[hostOf(m)]); f.targets[m.ID] == "" {
			unexplained = append(unexplained, m)
		}
	}
	f.groupByService(unexplained)
	return f
}

// SilentLocations returns the last report of each location whose nodes are all silent, and the number
// of all locations.
func SilentLocations(nodes []Node) (silent map[routing.LocationName]time.Time, locations int) {
	silent, reports := map[routing.LocationName]time.Time{}, map[routing.LocationName]bool{}
	for _, n := range nodes {
		reports[n.Location] = reports[n.Location] || n.Silent.IsZero()
		if n.Silent.After(silent[n.Location]) {
			silent[n.Location] = n.Silent
		}
	}
	maps.DeleteFunc(silent, func(at routing.LocationName, _ time.Time) bool { return reports[at] })
	return silent, len(reports)
}

// lacksMajority reports whether at least half of the locations that have nodes are silent.
func lacksMajority(nodes []Node) bool {
	silent, locations := SilentLocations(nodes)
	return locations > 0 && 2*len(silent) >= locations
}

func (f *failures) isSilent(at routing.LocationName) bool { return !f.silent[at].IsZero() }

// findLost finds the locations that have failed as a whole. If the nodes of one still report, a single
// address or service is the likelier cause, and so is anything that all locations have in common.
// A location has failed if all its gateways are down, if its nodes are silent and most of its checks fail, or if
// all its checks fail and they cover several services and addresses.
func (f *failures) findLost(locations map[routing.LocationName]*tally) {
	f.lost = map[routing.LocationName]bool{}
	anyWorks := len(locations) < 2 || slices.ContainsFunc(slices.Collect(maps.Values(locations)),
		func(t *tally) bool { return t.up > 0 })
	for at, t := range locations {
		widespread := anyWorks && t.up == 0 && len(t.hosts) > 1 && len(t.profiles) > 1
		f.lost[at] = at != "" && (f.GatewaysLost(at) || f.isSilent(at) && t.down > t.up || widespread)
	}
}

// sharedCause returns the location, gateway or address that explains a target, or "".
// An address is the cause if several services use it and most of their checks fail.
func (f *failures) sharedCause(m *configs.Monitor, host *tally) string {
	if gateway := f.Index.Monitor[m.Refines]; gateway != nil && f.Health(gateway.ID) == routing.Down {
		m = gateway
	}
	switch at := f.LocationOf(m); {
	case f.lost[at]:
		return api.CauseID(api.CauseLocation, string(at))
	case m.Gateway != "" && slices.ContainsFunc(f.nodes, func(n Node) bool { return n.Name == m.Gateway }):
		return api.CauseID(api.CauseNode, m.Gateway)
	case m.Gateway != "", isEndpoint(m) && len(host.profiles) > 1 && host.down > host.up:
		cause := api.CauseID(api.CauseAddress, hostOf(m))
		f.addresses[cause] = true
		return cause
	}
	return ""
}

// groupByService gives each service its own cause, unless many fail in the same locations.
func (f *failures) groupByService(down []*configs.Monitor) {
	places := map[routing.ProfileName][]string{}
	for _, m := range down {
		places[m.Profile] = append(places[m.Profile], cmp.Or(string(f.LocationOf(m)), "-"))
	}
	patterns, alike := map[routing.ProfileName]string{}, map[string]int{}
	for name, list := range places {
		slices.Sort(list)
		patterns[name] = strings.Join(slices.Compact(list), ",")
		alike[patterns[name]]++
	}
	for _, m := range down {
		f.targets[m.ID] = api.CauseID(api.CauseService, string(m.Profile))
		if pattern := patterns[m.Profile]; alike[pattern] > maxSeparate {
			f.targets[m.ID] = api.CauseID(api.CauseServices, pattern)
		}
	}
}
