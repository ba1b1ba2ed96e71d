package autoscale

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"meridian/internal/text/duration"
)

// Measurement is the load of a location from a time on.
type Measurement struct {
	At     time.Time
	Units  int                // that ran; 0: as many as at the beginning
	Values map[string]float64 // of one unit, by metric or query; what was not measured is left out
}

// Playback is the number of units over time.
type Playback struct {
	From, To time.Time
	Units    int // at the beginning
	Steps    []Step
}

// Step is a change of their number.
type Step struct {
	At       time.Time
	From, To int
	Profile  string
	Why      string
}

// maxSteps is how many evaluations are played: nearly two years of minutes.
const maxSteps = 1_000_000

// Play simulates a setting against measurements that are sorted by time. It assumes
// that the total load does not depend on the number of units, is spread evenly over
// them, and that new units take load immediately.
func Play(s *Setting, load []Measurement, units int) (*Playback, error) {
	if len(load) == 0 || units < 1 {
		return nil, errors.New("a simulation needs at least one measurement and at least one unit")
	}
	p := &player{load: load, usual: usual(load), began: units, samples: Samples{}, tracks: s.tracks(load[0].At)}
	out := &Playback{From: load[0].At, To: load[len(load)-1].At.Add(p.usual), Units: units}
	step := time.Minute
	for _, t := range p.tracks {
		step = min(step, t.Grain)
	}
	if n := out.To.Sub(out.From) / step; n > maxSteps {
		return nil, fmt.Errorf("cannot simulate %s in steps of %s; the period must be at most %s", duration.Short(out.To.Sub(out.From)), duration.Short(step), duration.Short(maxSteps*step))
	}
	in := Input{Setting: s, Samples: p.samples, Since: out.From, Units: units}
	for in.Now = out.From; !in.Now.After(out.To); in.Now = in.Now.Add(step) {
		p.collect(in.Now, in.Units)
		d := Evaluate(in)
		if d.Units != in.Units {
			out.Steps = append(out.Steps, Step{At: in.Now, From: in.Units, To: d.Units, Profile: d.Profile, Why: d.Why})
		}
		in.Units, in.State = d.Units, d.State
	}
	return out, nil
}

// At returns the number of units at a time.
func (p *Playback) At(t time.Time) int {
	n := p.Units
	for i := 0; i < len(p.Steps) && !p.Steps[i].At.After(t); i++ {
		n = p.Steps[i].To
	}
	return n
}

// Measures returns what the rules of a setting compare: metrics, and queries as
// they are written.
func (s *Setting) Measures() (out []string) {
	for _, t := range s.tracks(time.Time{}) {
		if name := t.Metric + t.Query; !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	return out
}

// track is a series that is played.
type track struct {
	Series
	whole bool      // its value is that of the location, not of each unit
	next  time.Time // end of the grain that comes next
}

// tracks returns the series of all rules.
func (s *Setting) tracks(from time.Time) (out []track) {
	for i := range s.Profiles {
		for _, r := range s.Profiles[i].Rules {
			if !slices.ContainsFunc(out, func(t track) bool { return t.Series == r.Series }) {
				whole := r.Series.Query != "" && (r.PerUnit || r.Statistic == Total)
				out = append(out, track{r.Series, whole, from.Add(r.Series.Grain)})
			}
		}
	}
	return out
}

// player turns measurements into samples.
type player struct {
	load    []Measurement
	usual   time.Duration // how long a measurement counts
	began   int           // units at the beginning
	samples Samples
	tracks  []track
}

// collect adds the grains that have ended by now, with so many units.
func (p *player) collect(now time.Time, units int) {
	for i := range p.tracks {
		t := &p.tracks[i]
		for ; !t.next.After(now); t.next = t.next.Add(t.Grain) {
			load, known := p.during(t, t.next.Add(-t.Grain), t.next)
			if !known {
				continue
			}
			each := load / float64(units)
			cell := Cell{Start: t.next.Add(-t.Grain), Sum: load, Min: each, Max: each, Count: units}
			if t.whole {
				cell.Min, cell.Max, cell.Count = load, load, 1
			} else if t.Query != "" {
				cell.Sum, cell.Count = each, 1
			}
			p.samples[t.Series] = append(p.samples[t.Series], cell)
		}
	}
}

// during returns the mean load of the location in a grain: of the measurements in
// it, else of the last one before it, if that still counts.
func (p *player) during(t *track, from, to time.Time) (load float64, known bool) {
	first, _ := slices.BinarySearchFunc(p.load, from, func(m Measurement, at time.Time) int { return m.At.Compare(at) })
	sum, n := 0.0, 0
	for i := first; i < len(p.load) && p.load[i].At.Before(to); i++ {
		if v, measured := p.of(t, i); measured {
			sum, n = sum+v, n+1
		}
	}
	if n > 0 {
		return sum / float64(n), true
	}
	if first == 0 || !p.load[first-1].At.Add(p.usual).After(from) {
		return 0, false
	}
	return p.of(t, first-1)
}

// of returns the load of the location at measurement i.
func (p *player) of(t *track, i int) (load float64, measured bool) {
	m := &p.load[i]
	v, measured := m.Values[t.Metric+t.Query]
	if t.whole {
		return v, measured
	}
	return v * float64(cmp.Or(m.Units, p.began)), measured
}

// usual returns the usual time between measurements, by which it is known when
// some are missing.
func usual(load []Measurement) time.Duration {
	all := []time.Duration{}
	for i := range load[1:] {
		all = append(all, load[i+1].At.Sub(load[i].At))
	}
	if len(all) == 0 {
		return time.Minute
	}
	slices.Sort(all)
	return all[len(all)/2]
}
