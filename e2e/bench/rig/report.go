//go:build linux

package rig

import (
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
	"time"
)

// Report measures servers in all trials and prints a table for each.
type Report struct {
	Settings
	Stage  *Stage
	Trials []Trial
	Idle   int      // connections whose memory is measured; 0: not measured
	Kept   Exchange // that each of them had before

	samples map[string][]Sample // by name of trial and server
	memory  map[string]uint64   // by name of the server
}

func key(t Trial, s *Server) string { return t.Name + ", " + s.Name }

// Samples returns the results of a server in a trial, one for each round.
func (r *Report) Samples(t Trial, s *Server) []Sample { return r.samples[key(t, s)] }

// Measure runs all trials, then measures the memory for idle connections.
func (r *Report) Measure(ctx context.Context) error {
	r.samples, r.memory = map[string][]Sample{}, map[string]uint64{}
	if err := Bind(r.ClientCPU); err != nil {
		return err
	}
	err := Rounds(ctx, r.Rounds, r.Trials, r.Stage.Servers, func(_ int, t Trial, s *Server) error {
		if !s.takes(t) {
			return nil
		}
		x, err := s.Try(t, r.Duration)
		if err != nil {
			return fmt.Errorf("%s: %w", key(t, s), err)
		}
		r.samples[key(t, s)] = append(r.samples[key(t, s)], x)
		return nil
	})
	if err != nil || r.Idle == 0 {
		return err
	}
	for _, s := range r.Stage.Servers {
		if ctx.Err() != nil {
			return errors.New("interrupted")
		}
		if r.memory[s.Name], err = s.IdleMemory(r.Idle, r.Kept); err != nil {
			return err
		}
	}
	return nil
}

// takes reports whether a server can have a trial.
func (s *Server) takes(t Trial) bool { return !t.Datagrams || !s.NoDatagrams }

// Verdict returns an error if any response was wrong, or if one in a thousand
// was missing.
func (r *Report) Verdict() error {
	var errs []error
	for name, list := range r.samples {
		for _, x := range list {
			if x.Wrong > 0 || x.Lost*1000 > x.Sent || x.Answered == 0 {
				errs = append(errs, fmt.Errorf("%s: %d wrong, %d of %d missing", name, x.Wrong, x.Lost, x.Sent))
			}
		}
	}
	return errors.Join(errs...)
}

// Print writes the conditions that the results depend on, and a table for each
// trial.
func (r *Report) Print(w io.Writer) {
	fmt.Fprintln(w, Machine())
	fmt.Fprintf(w, "%d rounds of %v per trial, proxies on core %d, load and backends on core %d\n", r.Rounds, r.Duration, r.ServerCPU, r.ClientCPU)
	for _, t := range r.Trials {
		fmt.Fprintf(w, "\n### %s\n\n", t.Title)
		tw := tabwriter.NewWriter(w, 0, 0, 1, ' ', 0)
		fmt.Fprintf(tw, "| server\t| CPU µs/%s\t| meridian ÷ this\t| per second\t| p50 µs\t| p99 µs\t| MiB per 10,000 idle\t| answers\t| wrong\t| missing\t|\n", t.Unit)
		fmt.Fprintf(tw, "|---\t|---:\t|---:\t|---:\t|---:\t|---:\t|---:\t|---:\t|---:\t|---:\t|\n")
		for _, s := range r.Stage.Servers {
			if s.takes(t) {
				r.row(tw, t, s)
			}
		}
		_ = tw.Flush() // an error is reported by the writer below it
	}
}

// Cost returns a server's median CPU time per response in a trial.
func (r *Report) Cost(t Trial, s *Server) time.Duration {
	return SpreadOf(r.Samples(t, s), func(x Sample) time.Duration { return x.Cost }).Middle
}

func (r *Report) row(w io.Writer, t Trial, s *Server) {
	ratio := "-"
	if ours := r.Stage.Servers[0]; ours.Name == "meridian" && s != ours {
		ratio = Ratio(r.Cost(t, ours), r.Cost(t, s))
	}
	memory := "-"
	if r.Idle > 0 && t.TLS == r.Kept.TLS {
		memory = fmt.Sprintf("%.1f", float64(r.memory[s.Name])/float64(r.Idle)*10_000/(1<<20))
	}
	list := r.Samples(t, s)
	var total Tally
	for _, x := range list {
		total.Answered, total.Wrong, total.Lost = total.Answered+x.Answered, total.Wrong+x.Wrong, total.Lost+x.Lost
	}
	quantile := func(q float64) float64 {
		return float64(SpreadOf(list, func(x Sample) time.Duration { return x.Latency.Quantile(q) }).Middle) / 1e3
	}
	speed := SpreadOf(list, func(x Sample) float64 { return float64(x.Answered) / x.Elapsed.Seconds() }).Middle
	fmt.Fprintf(w, "| %s%s\t| %.1f\t| %s\t| %.0f\t| %.0f\t| %.0f\t| %s\t| %d\t| %d\t| %d\t|\n",
		s.Title(), goVersion(s.Path), float64(r.Cost(t, s))/1e3, ratio, speed, quantile(0.5), quantile(0.99), memory, total.Answered, total.Wrong, total.Lost)
}

// goVersion returns the Go version with which a program was built, in brackets;
// "" if it is not a Go program.
func goVersion(program string) string {
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		return ""
	}
	return " (" + info.GoVersion + ")"
}
