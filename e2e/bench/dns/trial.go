//go:build linux

package main

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"meridian/e2e/bench/rig"
)

const (
	questionPool = 1 << 15
	warmUp       = 200 * time.Millisecond
)

// trial is a way to load a server.
type trial struct {
	role role
	rate int // queries per second; 0: as many as window and server allow
}

// kind returns the name of the measured quantity.
func (t trial) kind() string {
	if t.rate == 0 {
		return "saturated"
	}
	return fmt.Sprintf("%d q/s", t.rate)
}

// sample is the result of one trial of one server in one round.
type sample struct {
	tally
	perQuery time.Duration // CPU of the server per query answered
	memory   uint64
}

// run runs one trial: a short warm-up, then the measured part.
func (s *server) run(t trial, o options, round int) (sample, error) {
	asked := questions(t.role, s.peer.zoneOf(t.role.name), questionPool, uint64(round)+100)
	if _, err := s.ask(t, o, asked, warmUp); err != nil {
		return sample{}, err
	}
	var got *tally
	used, err := s.Charge(func() (err error) {
		got, err = s.ask(t, o, asked, o.Duration)
		return err
	})
	if err != nil {
		return sample{}, err
	}
	out := sample{tally: *got, memory: used.Memory}
	if got.answered > 0 {
		out.perQuery = used.CPU / time.Duration(got.answered)
	}
	return out, s.verify(s.peer.zoneOf(t.role.name), got.kept)
}

func (s *server) ask(t trial, o options, asked []question, d time.Duration) (*tally, error) {
	window := o.window
	if t.rate > 0 {
		window = maxWindow // a late reply must not hold up the next query
	}
	l, err := newLoad(o.from, s.Addr, asked, o.sockets, window)
	if err != nil {
		return nil, err
	}
	var out *tally
	if t.rate == 0 {
		out, err = l.closed(d)
	} else {
		out, err = l.paced(d, t.rate)
	}
	return out, errors.Join(err, l.close())
}

// report collects samples by trial and server, in the order in which they first
// appear.
type report struct {
	trials  []trial
	servers []*server
	samples map[string][]sample
}

func sampleKey(t trial, s *server) string { return t.role.name + "\x00" + t.kind() + "\x00" + s.Name }

func (r *report) add(t trial, s *server, x sample) {
	if r.samples == nil {
		r.samples = map[string][]sample{}
	}
	r.samples[sampleKey(t, s)] = append(r.samples[sampleKey(t, s)], x)
}

// verdict returns an error if any answer was wrong, or if more than one in
// fifty was missing in a trial. Some loss is accepted, because a server on a
// busy machine loses packets if it does not get its core in time.
func (r *report) verdict() error {
	var errs []error
	for key, list := range r.samples {
		for _, x := range list {
			if wrong := x.bad() - x.lost; wrong > 0 || x.lost*50 > x.sent {
				errs = append(errs, fmt.Errorf("%s: %d wrong, %d of %d missing", strings.ReplaceAll(key, "\x00", ", "), wrong, x.lost, x.sent))
			}
		}
	}
	return errors.Join(errs...)
}

func (r *report) print(w io.Writer) {
	for _, t := range r.trials {
		fmt.Fprintf(w, "\n### %s, %s: %s\n\n", t.role.name, t.kind(), t.role.what)
		tw := tabwriter.NewWriter(w, 0, 0, 1, ' ', 0)
		speed, rule := "answers/s", ""
		if t.rate > 0 {
			speed, rule = "p50 µs\t| p99 µs", "---:\t|"
		}
		fmt.Fprintf(tw, "| server\t| CPU µs/query: median\t| min .. max\t| meridian ÷ this\t| %s\t| MiB\t| answers\t| wrong\t| missing\t| scoped\t| by\t|\n", speed)
		fmt.Fprintf(tw, "|---\t|---:\t|---:\t|---:\t|---:\t|%s---:\t|---:\t|---:\t|---:\t|---:\t|---\t|\n", rule)
		ours := r.cost(t, r.servers[0])
		for _, s := range r.servers {
			if list := r.samples[sampleKey(t, s)]; len(list) > 0 {
				r.row(tw, t, s, list, ours)
			}
		}
		_ = tw.Flush() // an error is reported by the writer below it
	}
}

// printSigning summarizes the cost of signing for each server.
func (r *report) printSigning(w io.Writer) {
	fmt.Fprint(w, "\n### DNSSEC: median CPU µs/query\n\n| server | unsigned | signed | signed ÷ unsigned | denial | replies verified |\n|---|---:|---:|---:|---:|---:|\n")
	for _, s := range r.servers {
		cost, verified := map[string]time.Duration{}, 0
		for _, t := range r.trials {
			cost[t.role.name] = r.cost(t, s)
			for _, x := range r.samples[sampleKey(t, s)] {
				verified += len(x.kept)
			}
		}
		fmt.Fprintf(w, "| %s | %s | %s | %s | %s | %d |\n", s.Title(), micros(cost["performance"]), micros(cost["signed"]),
			rig.Ratio(cost["signed"], cost["performance"]), micros(cost["denial"]), verified)
	}
}

// cost returns a server's median CPU time per query in a trial, 0 if there is
// none.
func (r *report) cost(t trial, s *server) time.Duration {
	return rig.SpreadOf(r.samples[sampleKey(t, s)], func(x sample) time.Duration { return x.perQuery }).Middle
}

func (r *report) row(w io.Writer, t trial, s *server, list []sample, ours time.Duration) {
	cost := rig.SpreadOf(list, func(x sample) time.Duration { return x.perQuery })
	ratio := "-"
	if first := r.servers[0]; s != first && first.Name == "meridian" {
		ratio = rig.Ratio(ours, cost.Middle)
		if s.Name == "before" { // two builds differ too little to compare their medians
			ratio = rig.PairedRatio(costs(r.samples[sampleKey(t, first)]), costs(list))
		}
	}
	memory := rig.SpreadOf(list, func(x sample) uint64 { return x.memory })
	var answered, missing, scoped, wrong uint64
	for _, x := range list {
		answered, missing, scoped = answered+x.answered, missing+x.lost, scoped+x.scoped
		wrong += x.bad() - x.lost
	}
	fmt.Fprintf(w, "| %s\t| %s\t| %s .. %s\t| %s\t| %s\t| %.0f\t| %d\t| %d\t| %d\t| %.0f %%\t| %s\t|\n",
		s.Title(), micros(cost.Middle), micros(cost.Least), micros(cost.Most), ratio, speed(t, list),
		float64(memory.Most)/(1<<20), answered, wrong, missing, 100*float64(scoped)/float64(max(answered, 1)), s.peer.means[t.role.name])
}

func costs(list []sample) []rig.Sample {
	out := make([]rig.Sample, len(list))
	for i, x := range list {
		out[i].Cost = x.perQuery
	}
	return out
}

// speed returns the median rate of a saturated trial, or the median latencies
// of a paced one. With a full queue, latency does not characterise the server.
func speed(t trial, list []sample) string {
	if t.rate == 0 {
		return fmt.Sprintf("%.0f", rig.SpreadOf(list, func(x sample) float64 { return float64(x.answered) / x.elapsed.Seconds() }).Middle)
	}
	p50 := rig.SpreadOf(list, func(x sample) time.Duration { return x.latency.Quantile(0.5) })
	p99 := rig.SpreadOf(list, func(x sample) time.Duration { return x.latency.Quantile(0.99) })
	return fmt.Sprintf("%.0f\t| %.0f", float64(p50.Middle)/1e3, float64(p99.Middle)/1e3)
}

func micros(d time.Duration) string { return rig.Ratio(d, time.Microsecond) }
