package headroom

import (
	"maps"
	"time"

	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/steering"
)

const (
	// meterSamples is the number of intervals over which arrivals are averaged.
	meterSamples = 5
	// The first rampSamples are skipped, because the smoothed rates start from zero. As many more
	// are enough for a first result.
	rampSamples = 3
	// minRate is the number of requests per second below which traffic is ignored.
	minRate = 0.01
	// Clients are assumed to have followed a change after movingTTLs.
	movingTTLs = 2
)

// meter turns the requests that arrive at each location into the demand of each home.
type meter struct {
	seen      int // samples since traffic started
	samples   []profileRates
	unsteered map[routing.ProfileName]bool
	profiles  map[routing.ProfileName]profileState
}

type profileState struct {
	tiers   map[routing.LocationName]snapshot.Assessment
	settled time.Time // when clients will have followed the last change of tiers
	byHome  rates     // the last estimate while they were not moving
}

// add records a sample, and returns the average arrivals once there are enough.
func (m *meter) add(l *snapshot.Live, all []steering.Measurement) profileRates {
	sample := profileRates{}
	m.unsteered = map[routing.ProfileName]bool{}
	for i := range all {
		if x := &all[i]; x.Arrived >= minRate {
			sample.add(x.Profile, x.Location, x.Arrived)
		} else if r := x.Report; r.Rate != nil && *r.Rate >= minRate && answered(l, x.Target) {
			sample.add(x.Profile, x.Location, *r.Rate)
			m.unsteered[x.Profile] = m.unsteered[x.Profile] || r.Load == nil
		}
	}
	if len(sample) == 0 {
		m.seen, m.samples = 0, nil
		return nil
	}
	if m.seen++; m.seen <= rampSamples {
		return nil
	}
	if m.samples = append(m.samples[max(0, len(m.samples)+1-meterSamples):], sample); len(m.samples) < rampSamples {
		return nil
	}
	mean := profileRates{}
	for _, sample := range m.samples {
		for name, r := range sample {
			for at, rate := range r {
				mean.add(name, at, rate/float64(len(m.samples)))
			}
		}
	}
	return mean
}

// answered reports whether a location is in the answers of a profile. If it is not, its last
// report may describe clients that have already moved.
func answered(l *snapshot.Live, t steering.Target) bool {
	id, known := l.Structure.ProfileID(t.Profile)
	return known && l.AssessFor(id, t.Location).TakesClients()
}

func sameRank(a, b snapshot.Assessment) bool { return a.Rank == b.Rank }

// demand attributes arrivals to homes. While clients move, the earlier proportions are used,
// because arrivals reflect neither the old answers nor the new ones.
func (m *meter) demand(now time.Time, l *snapshot.Live, s *scenario, arrived profileRates, earlier peaks) demand {
	byHome, states := profileRates{}, map[routing.ProfileName]profileState{}
	if len(arrived) > peakProfiles {
		earlier = nil // they have only a sample of the profiles
	}
	for name, r := range arrived {
		id, known := l.Structure.ProfileID(name)
		if !known {
			continue
		}
		st, tiers := m.profiles[name], l.AssessProfile(id)
		if st.tiers != nil && !maps.EqualFunc(st.tiers, tiers, sameRank) {
			st.settled = now.Add(movingTTLs*l.Service.FollowTime(id) + meterSamples*interval)
		}
		if st.tiers = tiers; !now.Before(st.settled) {
			st.byHome = attribute(l, s, name, r, usualDemand(s.model, name, earlier))
		}
		for home, rate := range st.byHome {
			byHome.add(name, home, rate*sum(r)/sum(st.byHome))
		}
		states[name] = st
	}
	m.profiles = states
	return demand{At: now.UTC(), ByHome: byHome, Totals: byHome.totals(), Unsteered: m.unsteered}
}

// usualDemand returns the relative sizes of a profile's homes, from its peaks or else its queries.
func usualDemand(m *model, name routing.ProfileName, earlier peaks) rates {
	out, weights := rates{}, m.weights(sampleKey{profile: name})
	for home, weight := range weights {
		out[home] = minRate * weight / weights[""]
	}
	delete(out, "")
	for _, d := range earlier {
		for home, rate := range d.ByHome[name] {
			out[home] += rate
		}
	}
	return out
}

// attribute divides the arrivals of each location among the homes whose clients DNS sends there.
func attribute(l *snapshot.Live, s *scenario, name routing.ProfileName, arrived, usual rates) rates {
	id, _ := l.Structure.ProfileID(name)
	sources := map[routing.LocationName]rates{}
	for home, rate := range usual {
		for _, c := range s.clientsOf(name, home) {
			left := 1.0 // the share that all earlier choices have shed
			for _, at := range c.Choices {
				var shed float64
				if l.SteeringMode(id) == routing.SteeringApply {
					shed = min(left, float64(l.Shares[steering.Target{Profile: name, Location: at}].Slots)/routing.Slots)
				}
				if sources[at] == nil {
					sources[at] = rates{}
				}
				sources[at][home] += rate * c.Weight * (left - shed)
				if left = shed; left == 0 {
					break
				}
			}
		}
	}
	out := rates{}
	for at, rate := range arrived {
		total := sum(sources[at])
		if total == 0 {
			out[at] += rate
			continue
		}
		for home, part := range sources[at] {
			out[home] += rate * part / total
		}
	}
	return out
}

func sum(r rates) (total float64) {
	for _, rate := range r {
		total += rate
	}
	return total
}
