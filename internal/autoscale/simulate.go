package autoscale

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"meridian/internal/text/duration"
)

// Measurement is the recorded load of a location at one time.
type Measurement struct {
	At     time.Time
	Units  int                // number of running units; 0 means the initial number
	Values map[string]float64 // per-unit values by metric or query; missing values are omitted
}

// Simulation is the simulated number of units over time.
type Simulation struct {
	From, To time.Time
	Units    int // initial number of units
	Steps    []Step
}

// Step is one change in the number of units.
type Step struct {
	At       time.Time
	From, To int
	Profile  string
	Why      string
}

// maxSteps limits the evaluations in a simulation. It allows nearly two years at one per minute.
const maxSteps = 1_000_000

// Simulate replays measurements, sorted by time, against an autoscale setting. It assumes that
// scaling does not change the total load, and that load is always spread evenly over all units.
func Simulate(s *Setting, load []Measurement, units int) (*Simulation, error) {
	if len(load) == 0 || units < 1 {
		return nil, errors.New("a simulation needs at least one measurement and at least one unit")
	}
	p := &simulator{load: load, interval: medianInterval(load), initialUnits: units, samples: Samples{}, tracks: s.tracks(load[0].At)}
	out := &Simulation{From: load[0].At, To: load[len(load)-1].At.Add(p.interval), Units: units}
	step := time.Minute
	for _, t := range p.tracks {
		step = min(step, t.Grain)
	}
	if n := out.To.Sub(out.From) / step; n > maxSteps {
		return nil, fmt.Errorf("cannot simulate %s in steps of %s; the period must be at most %s",
			duration.Short(out.To.Sub(out.From)), duration.Short(step), duration.Short(maxSteps*step))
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
func (p *Simulation) At(t time.Time) int {
	n := p.Units
	for i := 0; i < len(p.Steps) && !p.Steps[i].At.After(t); i++ {
		n = p.Steps[i].To
	}
	return n
}

// Measures returns the distinct metric names and queries used by the setting's rules.
func (s *Setting) Measures() (out []string) {
	for _, t := range s.tracks(time.Time{}) {
		if name := t.Metric + t.Query; !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	return out
}

// track is the simulation state of one series.
type track struct {
	Series
	total bool      // values are totals for the location instead of per unit
	next  time.Time // end of the next sampling interval
}

// tracks returns the initial simulation state for each distinct series that the rules use. from is
// the start of the simulation.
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

// simulator turns measurements into samples.
type simulator struct {
	load         []Measurement
	interval     time.Duration // how long a measurement remains valid
	initialUnits int
	samples      Samples
	tracks       []track
}

// collect adds a sample for each sampling interval that has ended by now. The load is divided
// evenly among the units.
func (p *simulator) collect(now time.Time, units int) {
	for i := range p.tracks {
		t := &p.tracks[i]
		for ; !t.next.After(now); t.next = t.next.Add(t.Grain) {
			load, known := p.meanLoad(t, t.next.Add(-t.Grain), t.next)
			if !known {
				continue
			}
			each := load / float64(units)
			cell := Cell{Start: t.next.Add(-t.Grain), Sum: load, Min: each, Max: each, Count: units}
			if t.total {
				cell.Min, cell.Max, cell.Count = load, load, 1
			} else if t.Query != "" {
				cell.Sum, cell.Count = each, 1
			}
			p.samples[t.Series] = append(p.samples[t.Series], cell)
		}
	}
}

// meanLoad returns the location's mean load in [from, to). If that period has no measurements, it
// uses the last earlier measurement unless that is too old.
func (p *simulator) meanLoad(t *track, from, to time.Time) (load float64, known bool) {
	first, _ := slices.BinarySearchFunc(p.load, from, func(m Measurement, at time.Time) int { return m.At.Compare(at) })
	sum, n := 0.0, 0
	for i := first; i < len(p.load) && p.load[i].At.Before(to); i++ {
		if v, measured := p.loadAt(t, i); measured {
			sum, n = sum+v, n+1
		}
	}
	if n > 0 {
		return sum / float64(n), true
	}
	if first == 0 || !p.load[first-1].At.Add(p.interval).After(from) {
		return 0, false
	}
	return p.loadAt(t, first-1)
}

// loadAt returns the load of the location at measurement i.
func (p *simulator) loadAt(t *track, i int) (load float64, measured bool) {
	m := &p.load[i]
	v, measured := m.Values[t.Metric+t.Query]
	if t.total {
		return v, measured
	}
	return v * float64(cmp.Or(m.Units, p.initialUnits)), measured
}

// medianInterval returns the median time between measurements. Longer gaps are treated as missing
// data.
func medianInterval(load []Measurement) time.Duration {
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
