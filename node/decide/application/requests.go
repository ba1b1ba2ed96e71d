package application

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"meridian/gateway/stats"
	"meridian/internal/success"
	"meridian/node/base/members/nodereport"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// maxReported limits the services and locations in a report, where each takes 100 to 250 bytes.
const maxReported = 120

// series follows one of this gateway's counters.
type series struct {
	history      success.History
	last         success.Counts
	backendDown  bool
	onlyFailures bool // responses from the cache or a policy would hide broken backends
}

// meter follows the results of this gateway's requests.
type meter map[*stats.Results]*series

// measure reads the counters of all services, and returns the evidence about those that are
// suspicious here or wanted.
func (m meter) measure(
	l *snapshot.Live, here routing.LocationName, counters *stats.Recorder, sinceChange time.Duration, wanted priorities,
) nodereport.Results {
	out := nodereport.Results{}
	for _, id := range l.Service.Services {
		name := l.Service.Plan.Profiles[id].Name
		_, include := wanted[name]
		forwards := l.AssessFor(id, here).Application == snapshot.BackendsDown
		for at, results := range counters.Results(name) {
			forwards = forwards || at != "" && results.Counts().Succeeded > 0
		}
		_, failing := l.Applications.Failing[name]
		for at, results := range counters.Results(name) {
			if m[results] == nil {
				m[results] = &series{}
			}
			m[results].onlyFailures = at == "" && forwards
			m[results].add(results, l.AssessFor(id, cmp.Or(at, here)), failing)
			e := m[results].history.Evidence(sinceChange)
			include = include || e.Suspicious()
		}
		if !include {
			continue
		}
		out[name] = map[routing.LocationName]*success.Evidence{}
		for at, results := range counters.Results(name) {
			if s := m[results]; s != nil {
				out[name][at] = new(s.history.Evidence(sinceChange))
			}
		}
	}
	return out
}

// add adds another second. Failures that a drill causes do not count unless the service is already
// failing, and neither do those of backends that have recovered since.
func (s *series) add(results *stats.Results, a snapshot.Assessment, failing bool) {
	counts, down := results.Counts(), a.Application == snapshot.BackendsDown
	if s.onlyFailures {
		s.last.Succeeded = counts.Succeeded
	}
	s.history.Add(counts.Minus(s.last), results.TakeClients())
	if a.Lost() && !failing || s.backendDown && !down {
		s.history.ForgetFailures()
	}
	s.last, s.backendDown = counts, down
}

// priorities holds the services whose results all gateways should report. All nodes have about the same
// priorities, so they choose the same services if not all fit.
type priorities map[routing.ProfileName]int

// limit removes the services that do not fit into a report, and reports whether there were any.
func (p priorities) limit(all nodereport.Results) (cut bool) {
	size := 0
	byPriority := func(a, b routing.ProfileName) int { return cmp.Or(p[b]-p[a], cmp.Compare(a, b)) }
	for _, name := range slices.SortedFunc(maps.Keys(all), byPriority) {
		if size += max(1, len(all[name])); size > maxReported {
			delete(all, name)
		}
	}
	return size > maxReported
}

// sumResults adds up the reports. The location "" has the sum for the whole service.
func sumResults(reports []report) (sums map[snapshot.Deployment]*success.Evidence, wanted priorities) {
	sums, wanted = map[snapshot.Deployment]*success.Evidence{}, priorities{}
	add := func(name routing.ProfileName, at routing.LocationName, e *success.Evidence) {
		key := snapshot.Deployment{Profile: name, Location: at}
		if sums[key] == nil {
			sums[key] = &success.Evidence{}
		}
		sums[key].Add(e)
	}
	for _, r := range reports {
		for name, locations := range r.Results {
			for at, e := range locations {
				if e == nil {
					continue
				}
				if e.Suspicious() {
					wanted[name] = max(wanted[name], 1+int(min(1, e.Short.Before.Succeeded)))
				}
				if add(name, "", e); at != "" {
					add(name, at, e)
				}
			}
		}
	}
	return sums, wanted
}

// incomplete reports whether a sum may lack the successes of some gateway.
func incomplete(reports []report, sum snapshot.Deployment) bool {
	return slices.ContainsFunc(reports, func(r report) bool {
		return !r.AllResults && r.Results[sum.Profile] == nil && (sum.Location == "" || sum.Location == r.location)
	})
}
