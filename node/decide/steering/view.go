package steering

import (
	"context"
	"maps"
	"math"
	"slices"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/node/base/members/rpc"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/steering"
)

// callDescribe asks the owner about a profile, or about all if the name is empty.
const callDescribe rpc.Method[string, api.Steering] = "steering-view"

func errNoPlan() error { return api.Errorf(api.Unavailable, "this node has no active plan yet") }

// namedService finds the service that a user has named. l may be nil.
func namedService(l *snapshot.Live, profile string) (routing.ProfileID, error) {
	if l == nil {
		return 0, errNoPlan()
	}
	id, err := l.NamedProfile(profile)
	if err == nil && !l.IsService(id) {
		err = api.Errorf(api.Invalid, "profile %q is not steered on its own; name the profile that uses it", profile)
	}
	return id, err
}

// Steering implements admin.SteeringSource.
func (s *Service) Steering(ctx context.Context, profile string) (out api.Steering, err error) {
	if profile != "" {
		if _, err = namedService(s.opts.Live(), profile); err != nil {
			return out, err
		}
	}
	id := s.Owner()
	switch id {
	case "":
		return out, api.Errorf(api.Unavailable, "no node makes steering decisions yet; try again when the nodes have started and have a plan")
	case s.opts.Cluster.ID():
		return s.describe(ctx, id, profile)
	}
	if out, err = callDescribe.Call(ctx, rpc.WithTimeout(s.opts.Cluster.Call, callTimeout), id, profile); err != nil {
		err = api.Errorf(api.Unavailable, "calling node %s, which makes the steering decisions: %v", s.opts.Cluster.NameOf(id), err)
	}
	return out, err
}

// describe handles callDescribe.
func (s *Service) describe(_ context.Context, from cluster.NodeID, profile string) (api.Steering, error) {
	l, self := s.opts.Live(), s.opts.Cluster.ID()
	if l == nil {
		return api.Steering{}, errNoPlan()
	}
	if from != self && s.Owner() != self {
		return api.Steering{}, errNotOwner
	}
	ids := l.Service.Services
	if profile != "" {
		id, err := namedService(l, profile)
		if err != nil {
			return api.Steering{}, err
		}
		ids = []routing.ProfileID{id}
	}
	out, d, measured := api.Steering{Node: s.opts.Cluster.NameOf(self)}, s.owner.latest(), map[steering.Target]steering.Measurement{}
	for _, m := range s.Measurements() {
		measured[m.Target] = m
	}
	for _, id := range ids {
		name := l.Service.Plan.Profiles[id].Name
		decided := decisionsOf(l, d, name)
		for _, at := range slices.Sorted(maps.Keys(l.AssessProfile(id))) {
			if at != "" {
				t := withMeasurement(decided[at], measured[steering.Target{Profile: name, Location: at}], d.Locations[at])
				out.Services = append(out.Services, api.SteeredService{
					Profile: string(name), Location: string(at),
					Mode: l.SteeringMode(id).String(), Stopped: l.SteeringStopped(id), ServiceTraffic: t,
				})
			}
		}
	}
	return out, nil
}

// decisionsOf describes the decisions for a profile, without measurements.
func decisionsOf(l *snapshot.Live, d *steering.Decisions, name routing.ProfileName) map[routing.LocationName]api.ServiceTraffic {
	out := map[routing.LocationName]api.ServiceTraffic{}
	for _, f := range profileFindings(l, d, name) {
		t := api.ServiceTraffic{Decision: f.label, Text: f.text}
		if id, _ := l.Structure.ProfileID(name); l.SteeringMode(id) == routing.SteeringApply {
			m := d.Profiles[name].Moves[f.Location]
			if m.Diverts {
				m.Relay = max(m.Relay, diverted)
			}
			t.RelayShare, t.DNSShare = *rounded(m.Relay), *rounded(shareOf(m.Shed()))
		}
		out[f.Location] = t
	}
	return out
}

func rounded(v float64) *float64 { return new(math.Round(v*1000) / 1000) }

func withMeasurement(t api.ServiceTraffic, m steering.Measurement, at steering.Location) api.ServiceTraffic {
	served := m.Served
	if max(m.Arrived, served.Requests) <= idleRate {
		t.Reported, t.Served, t.Errors, t.Load = m.Report != steering.Report{}, m.Report.Rate, m.Report.Errors, m.Report.Load
		return t
	}
	t.Arrived, t.Served = rounded(m.Arrived), rounded(served.Requests)
	if served.Requests > idleRate {
		t.Errors, t.Abandoned = rounded(served.Errors/served.Requests), rounded(served.Abandoned/served.Requests)
	}
	if served.Timed > idleRate {
		t.LatencyMs = rounded(1000 * math.Exp(served.LogSeconds/served.Timed))
	}
	if at.Capacity > 0 {
		t.Load = rounded(at.Load / at.Capacity)
	}
	if at.Full && t.Decision == "" {
		t.Decision = "full"
	}
	return t
}

// Labels returns a word or two for each location in which a profile has a finding.
func (gs *Gates) Labels(l *snapshot.Live, name routing.ProfileName) (out map[string]string) {
	d := gs.Decisions()
	for _, f := range profileFindings(l, d, name) {
		if out == nil {
			out = map[string]string{}
		}
		if failed := d.Profiles[name].Failed[f.Location]; failed >= noticeableFailures {
			f.label += " (" + percent(failed) + " fail)"
		}
		out[string(f.Location)] = f.label
	}
	return out
}

// Explain returns the reasons for the decisions about a profile and those that it nests.
func (gs *Gates) Explain(l *snapshot.Live, id routing.ProfileID) (notes []string) {
	for _, part := range l.Tree(id) {
		for _, f := range profileFindings(l, gs.Decisions(), l.Service.Plan.Profiles[part].Name) {
			notes = append(notes, "steering of "+f.sentence())
		}
	}
	return notes
}

// ExplainRelay says why this gateway may relay a request that it could serve, or returns "".
func (gs *Gates) ExplainRelay(host string) string {
	l, d := gs.live(), gs.Decisions()
	if l == nil {
		return ""
	}
	id, known := l.ProfileOf(host)
	if !known || l.SteeringMode(id) != routing.SteeringApply || !l.Steerable(id) {
		return ""
	}
	if t := decisionsOf(l, d, l.Service.Plan.Profiles[id].Name)[gs.location]; t.RelayShare > 0 {
		return "this request may be relayed instead (location_avoided): " + t.Text
	}
	if load := d.Locations[gs.location]; load.Full {
		return "this request may be relayed instead (over_capacity): " + locationFinding(l, gs.location, load).text
	}
	return ""
}
