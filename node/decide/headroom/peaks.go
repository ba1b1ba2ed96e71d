package headroom

import (
	"maps"
	"slices"
	"time"

	"meridian/routing"
	"meridian/routing/forecast"
)

const (
	peakWindow = 24 * time.Hour
	// peakPeriod divides the window, so that a lower peak is still known when a higher one expires.
	peakPeriod = 3 * time.Hour
	// peakMargin is the factor by which demand must exceed the peak of its period to replace it.
	peakMargin = 1.02
	// peakProfiles is the number of profiles that stand for all those of a home in a peak.
	peakProfiles = 40
)

// rates holds requests per second by location.
type rates = map[routing.LocationName]float64

// profileRates holds the rates of each profile.
type profileRates map[routing.ProfileName]rates

func (p profileRates) add(name routing.ProfileName, at routing.LocationName, rate float64) {
	if p[name] == nil {
		p[name] = rates{}
	}
	p[name][at] += rate
}

// totals adds up the profiles. The sum of all locations is listed under "".
func (p profileRates) totals() rates {
	out := rates{}
	for _, r := range p {
		for at, rate := range r {
			out[at] += rate
			out[""] += rate
		}
	}
	return out
}

// demand is the traffic at one moment. It is immutable.
type demand struct {
	At     time.Time    `json:"at"`
	ByHome profileRates `json:"byHome"`
	Totals rates        `json:"totals"`
	// Unsteered has the DNS-only profiles that report no load, without which steering sheds none.
	Unsteered map[routing.ProfileName]bool `json:"unsteered,omitempty"`
}

// thinned returns d with the same totals, and a weighted sample of its profiles.
func (d demand) thinned() demand {
	homes := map[routing.LocationName][]forecast.Clients{}
	for _, name := range slices.Sorted(maps.Keys(d.ByHome)) {
		for at, rate := range d.ByHome[name] {
			homes[at] = append(homes[at], forecast.Clients{Profile: name, Weight: rate})
		}
	}
	d.ByHome = profileRates{}
	for at, all := range homes {
		for _, c := range forecast.Thin(all, peakProfiles) {
			d.ByHome.add(c.Profile, at, c.Weight)
		}
	}
	return d
}

// peaks holds, for each period, the moments at which each home and the whole cluster were
// busiest, oldest first. It is immutable.
type peaks []demand

// with adds candidates, and drops the peaks that are exceeded or have expired.
func (p peaks) with(now time.Time, candidates ...demand) (out peaks) {
	all := slices.DeleteFunc(slices.Concat(p, candidates), func(d demand) bool {
		return now.Sub(d.At) > peakWindow || d.At.Sub(now) > peakPeriod
	})
	slices.SortStableFunc(all, func(a, b demand) int { return a.At.Compare(b.At) })
	type key struct {
		period time.Time
		home   routing.LocationName
	}
	highest := map[key]int{}
	for i, d := range all {
		for home, rate := range d.Totals {
			k := key{d.At.UTC().Truncate(peakPeriod), home}
			if best, known := highest[k]; !known || rate > peakMargin*all[best].Totals[home] {
				highest[k] = i
			}
		}
	}
	for _, i := range slices.Compact(slices.Sorted(maps.Values(highest))) {
		out = append(out, all[i])
	}
	return out
}

func (p peaks) times() (out []time.Time) {
	for _, d := range p {
		out = append(out, d.At)
	}
	return out
}

func (p peaks) except(times []time.Time) peaks {
	return slices.DeleteFunc(slices.Clone(p), func(d demand) bool { return slices.ContainsFunc(times, d.At.Equal) })
}
