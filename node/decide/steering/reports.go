package steering

import (
	"cmp"
	"maps"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/routing"
	"meridian/routing/steering"
)

// postedLifetime is how long a report from the admin API is used.
const postedLifetime = time.Minute

// reportKey identifies the reports that replace each other.
type reportKey struct {
	Profile  routing.ProfileName  `json:"profile"`
	Location routing.LocationName `json:"location"`
	Posted   bool                 `json:"posted,omitempty"` // through the admin API
}

// report is a report of a DNS-only location.
type report struct {
	steering.Report
	at       time.Time
	lifetime time.Duration
}

// sentReport is a report between nodes, whose clocks may differ.
type sentReport struct {
	reportKey
	steering.Report
	Age      time.Duration `json:"age"`
	Lifetime time.Duration `json:"lifetime"`
}

type reports map[reportKey]report

func (all reports) expire(now time.Time) {
	maps.DeleteFunc(all, func(_ reportKey, r report) bool { return now.Sub(r.at) > r.lifetime })
}

// merge keeps the newest report for each key.
func (all reports) merge(received []sentReport, now time.Time) {
	for _, r := range received {
		if at := now.Add(-r.Age); !at.Before(all[r.reportKey].at) {
			all[r.reportKey] = report{r.Report, at, r.Lifetime}
		}
	}
}

// byProfile combines both kinds of report. Each posted value takes precedence over a probed one.
func (all reports) byProfile() map[routing.ProfileName]map[routing.LocationName]steering.Report {
	out := map[routing.ProfileName]map[routing.LocationName]steering.Report{}
	for k := range all {
		if out[k.Profile] == nil {
			out[k.Profile] = map[routing.LocationName]steering.Report{}
		}
		posted, probed := all[reportKey{k.Profile, k.Location, true}], all[reportKey{k.Profile, k.Location, false}]
		out[k.Profile][k.Location] = steering.Report{
			Load: cmp.Or(posted.Load, probed.Load), Errors: cmp.Or(posted.Errors, probed.Errors), Rate: cmp.Or(posted.Rate, probed.Rate),
		}
	}
	return out
}

// outbox holds this node's reports, and sends each of them once to each owner.
type outbox struct {
	mu     sync.Mutex
	posted reports

	// These fields belong to Service.tick, which clears sent if a call fails.
	sent  reports
	owner cluster.NodeID
}

// take returns the reports that owner lacks. It keeps probed.
func (b *outbox) take(probed reports, owner cluster.NodeID, now time.Time) (out []sentReport) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.posted.expire(now)
	probed.expire(now)
	maps.Copy(probed, b.posted)
	for k, r := range probed {
		if owner != b.owner || !r.at.Equal(b.sent[k].at) {
			out = append(out, sentReport{k, r.Report, now.Sub(r.at), r.lifetime})
		}
	}
	b.sent, b.owner = probed, owner
	return out
}

// ReportLoad implements admin.SteeringSource.
func (s *Service) ReportLoad(profile, location string, values api.LoadReport) (api.AcceptedLoad, error) {
	l, at, now := s.opts.Live(), routing.LocationName(location), time.Now()
	id, err := namedService(l, profile)
	if err != nil {
		return api.AcceptedLoad{}, err
	}
	if _, used := l.AssessProfile(id)[at]; !used || at == "" {
		return api.AcceptedLoad{}, api.Errorf(api.NotFound, "profile %q has no endpoint with location %q", profile, location)
	}
	r := withLoad(steering.Report(values), l, at, len(serversOf(l, id)[at]))
	s.outbox.mu.Lock()
	defer s.outbox.mu.Unlock()
	s.outbox.posted[reportKey{l.Service.Plan.Profiles[id].Name, at, true}] = report{r, now, postedLifetime}
	return api.AcceptedLoad{Mode: l.SteeringMode(id).String(), Expires: now.Add(postedLifetime).UTC()}, nil
}
