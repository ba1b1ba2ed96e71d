//go:build linux

package rig

import (
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"
)

// Report measures servers in all trials and prints a table for each.
type Report struct {
	Settings
	Stage   *Stage
	Trials  []Trial
	Idle    int      // connections whose memory is measured; 0: not measured
	Kept    Exchange // that each of them had before
	Counted bool     // count system calls and allocations after the timed rounds

	samples map[string][]Sample // by name of trial and server
	counts  map[string]Counts   // likewise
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
	err := Rounds(ctx, r.Rounds, r.Trials, r.Stage.Servers, func(round int, t Trial, s *Server) error {
		if !s.takes(t) {
			return nil
		}
		if round == 0 { // the server has yet to connect to its backends and grow its heap
			if _, err := s.Try(t, warmUp); err != nil {
				return fmt.Errorf("%s: %w", key(t, s), err)
			}
		}
		x, err := s.Try(t, r.Duration)
		if err != nil {
			return fmt.Errorf("%s: %w", key(t, s), err)
		}
		r.samples[key(t, s)] = append(r.samples[key(t, s)], x)
		return nil
	})
	if err == nil && r.Counted {
		err = r.count(ctx)
	}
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

func (r *Report) count(ctx context.Context) (err error) {
	r.counts = map[string]Counts{}
	for _, t := range r.Trials {
		for _, s := range r.Stage.Servers {
			if !s.takes(t) {
				continue
			}
			if r.counts[key(t, s)], err = s.Count(ctx, t); err != nil {
				return fmt.Errorf("counting %s: %w", key(t, s), err)
			}
		}
	}
	return nil
}

// takes reports whether a server can have a trial.
func (s *Server) takes(t Trial) bool {
	return Chosen(t.Servers, s.Name) && (!t.Datagrams || !s.NoDatagrams)
}

// Verdict returns an error if any response was wrong, or if one in a thousand
// was missing.
func (r *Report) Verdict() error {
	var errs []error
	for name, list := range r.samples {
		for _, x := range list {
			if err := x.check(); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", name, err))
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
	fmt.Fprintln(w, "Ratios are taken within rounds: mean ± 95 % confidence interval (middle half of the rounds)")
	for _, t := range r.Trials {
		fmt.Fprintf(w, "\n### %s\n\n", t.Title)
		tw := tabwriter.NewWriter(w, 0, 0, 1, ' ', 0)
		header := "| server\t| CPU µs/" + t.Unit + "\t| meridian ÷ this\t"
		if r.Counted {
			header += "| system calls\t| allocations\t| bytes allocated\t"
		}
		header += "| per second\t| p50 µs\t| p99 µs\t| MiB per 10,000 idle\t| answers\t| wrong\t| missing\t"
		fmt.Fprintf(tw, "%s|\n|---\t%s|\n", header, strings.Repeat("|---:\t", strings.Count(header, "|")-1))
		for _, s := range r.Stage.Servers {
			if s.takes(t) {
				r.row(tw, t, s)
			}
		}
		_ = tw.Flush() // an error is reported by the writer below it
	}
}

// Cost returns a server's mean CPU time per response in a trial.
func (r *Report) Cost(t Trial, s *Server) time.Duration {
	var sum time.Duration
	for _, x := range r.Samples(t, s) {
		sum += x.Cost
	}
	return sum / time.Duration(max(1, len(r.Samples(t, s))))
}

func (r *Report) row(w io.Writer, t Trial, s *Server) {
	ratio := "-"
	if ours := r.Stage.Servers[0]; ours.Name == "meridian" && s != ours {
		ratio = PairedRatio(r.Samples(t, ours), r.Samples(t, s))
	}
	memory := "-"
	if r.Idle > 0 && t.TLS == r.Kept.TLS {
		memory = fmt.Sprintf("%.1f", float64(r.memory[s.Name])/float64(r.Idle)*10_000/(1<<20))
	}
	fmt.Fprintf(w, "| %s%s\t| %.1f\t| %s\t", s.Title(), goVersion(s.Path), float64(r.Cost(t, s))/1e3, ratio)
	if c := r.counts[key(t, s)]; r.Counted {
		fmt.Fprintf(w, "| %s\t| %s\t| %s\t", formatCount(c.Syscalls, 2), formatCount(c.Allocations, 1), formatCount(c.Bytes, 0))
	}
	var total Tally
	for _, x := range r.Samples(t, s) {
		total.add(&x.Tally)
	}
	fmt.Fprintf(w, "| %.0f\t| %d\t| %d\t| %s\t| %d\t| %d\t| %d\t|\n", float64(total.Answered)/total.Elapsed.Seconds(),
		total.Latency.Quantile(0.5).Microseconds(), total.Latency.Quantile(0.99).Microseconds(),
		memory, total.Answered, total.Wrong, total.Lost)
}

func formatCount(n float64, decimals int) string {
	if n == 0 {
		return "-"
	}
	return fmt.Sprintf("%.*f", decimals, n)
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
