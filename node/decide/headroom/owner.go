package headroom

import (
	"cmp"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/steering"
)

const (
	// The model is renewed quickly at first, and then ever more slowly.
	minModelAge, maxModelAge = 10 * time.Second, 5 * time.Minute
	// Losses are assessed at most 1/assessPause of the time, and at least every maxAssessPause.
	assessPause, maxAssessPause = 50, time.Minute
)

// ownerState is the state that only the owner has.
type ownerState struct {
	meter           meter
	present         *scenario
	lost            map[routing.LocationName]*scenario
	first, modelled time.Time // when the first and the latest model were made
	assessAt        time.Time
}

// measure updates the demand, the peaks and the results.
func (s *Service) measure(l *snapshot.Live, now time.Time) {
	o := &s.owner
	arrived, latest := o.meter.add(l, s.measurements(l)), (*measured)(nil)
	if arrived != nil {
		latest = &measured{o.meter.demand(now, l, s.present(l, now), arrived, s.addPeaks()), arrived.totals()}
		s.addPeaks(latest.Demand.thinned())
	}
	if s.latest.Store(latest); now.Before(o.assessAt) {
		return
	}
	var out []api.Headroom
	if all := s.addPeaks(); len(all) > 0 {
		before := s.present(l, now)
		began := time.Now()
		out = s.assess(l, before, all)
		o.assessAt = now.Add(min(assessPause*time.Since(began), maxAssessPause))
	}
	s.results.Store(&results{out, now})
}

// present returns the scenario in which nothing changes, and discards outdated ones.
func (s *Service) present(l *snapshot.Live, now time.Time) *scenario {
	o := &s.owner
	if o.present == nil {
		o.first = now
	}
	switch lifetime := min(max(o.modelled.Sub(o.first), minModelAge), maxModelAge); {
	case o.present == nil, o.present.plan.Structure != l.Structure, now.Sub(o.modelled) > lifetime:
		o.present, o.modelled = newModel(l, s.opts.Clients(s.opts.Group.Context(), l)).scenario(l.Folding, l.Snapshot), now
	case o.present.snapshot != l.Snapshot, o.present.plan != l.Folding:
		o.present = o.present.model.scenario(l.Folding, l.Snapshot)
	default:
		return o.present
	}
	o.lost = map[routing.LocationName]*scenario{}
	return o.present
}

func (s *Service) assess(l *snapshot.Live, before *scenario, all peaks) (out []api.Headroom) {
	x := loss{before: before, decisions: s.opts.Decisions()}
	x.capacity, x.most = s.capacities(l, l.Generation)
	for i := range l.Service.Regions {
		if x.location = l.Service.Regions[i].Name; s.owner.lost[x.location] == nil {
			after, err := s.opts.After(s.opts.Group.Context(), l, api.Scenario{Down: []string{string(x.location)}})
			if err != nil {
				s.opts.Logger.Debug("loss of location not assessed", "location", string(x.location), "error", err)
				continue
			}
			s.owner.lost[x.location] = before.model.scenario(l.Folding, after)
		}
		x.after = s.owner.lost[x.location]
		out = append(out, x.worst(all))
	}
	return out
}

// maxReportedLevel is the highest credible reported rate, as a multiple of a location's capacity.
const maxReportedLevel = 3

// measurements leaves out the reported rates that must not enter the peaks, which affect all teams
// for a day: those that are not credible, and those that bypass a location's Meridian gateways.
func (s *Service) measurements(l *snapshot.Live) []steering.Measurement {
	all := slices.Clone(s.opts.Measurements())
	capacity, _ := s.capacities(l, l.Generation)
	total, hasGateway := sum(capacity), map[routing.LocationName]bool{}
	for _, n := range s.opts.Cluster.Registered() {
		hasGateway[n.Place] = hasGateway[n.Place] || n.CanTakeOver()
	}
	for i := range all {
		if m := &all[i]; m.Report.Rate != nil && (hasGateway[m.Location] || *m.Report.Rate > maxReportedLevel*cmp.Or(capacity[m.Location], total)) {
			m.Report.Rate = nil
		}
	}
	return all
}
