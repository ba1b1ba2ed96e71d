//go:build linux

package rig

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Settings are the flags that all benchmarks share.
type Settings struct {
	Meridian     string // path of the binary
	Duration     time.Duration
	Rounds, Rate int
	ServerCPU    int // core; -1: any
	ClientCPU    int // core; -1: any
	Only         string
}

// Register defines flags for the settings. Duration, Rounds and Rate hold their
// own defaults. The cores default to 1 and 0, or to any if the machine has only
// one. unit is what a rate counts.
func (s *Settings) Register(flags *flag.FlagSet, unit string) {
	s.ServerCPU, s.ClientCPU = 1, 0
	if runtime.NumCPU() < 2 {
		s.ServerCPU, s.ClientCPU = -1, -1
	}
	flags.StringVar(&s.Meridian, "meridian", "bin/meridian", "path of the meridian binary")
	flags.DurationVar(&s.Duration, "duration", s.Duration, "of one trial, 100ms to 1m")
	flags.IntVar(&s.Rounds, "rounds", s.Rounds, "1 to 100")
	flags.IntVar(&s.Rate, "rate", s.Rate, unit+" a second of the paced trials, 100 to 1000000")
	flags.IntVar(&s.ServerCPU, "server-cpu", s.ServerCPU, "core of the servers; -1: any")
	flags.IntVar(&s.ClientCPU, "client-cpu", s.ClientCPU, "core of the load generator and what belongs to it; -1: any")
	flags.StringVar(&s.Only, "servers", "", "only these, separated by commas")
}

// Range is the value of a numeric flag with its limits.
type Range struct {
	Name         string
	V, Low, High int
}

// Validate checks the settings and the additional ones of a benchmark.
func (s *Settings) Validate(more ...Range) error {
	var errs []error
	for _, n := range append([]Range{
		{"rounds", s.Rounds, 1, 100},
		{"rate", s.Rate, 100, 1_000_000},
		{"duration in ms", int(s.Duration.Milliseconds()), 100, 60_000},
		{"server-cpu", s.ServerCPU, -1, runtime.NumCPU() - 1},
		{"client-cpu", s.ClientCPU, -1, runtime.NumCPU() - 1},
	}, more...) {
		if n.V < n.Low || n.V > n.High {
			errs = append(errs, fmt.Errorf("%s %d: want %d .. %d", n.Name, n.V, n.Low, n.High))
		}
	}
	return errors.Join(errs...)
}

// Parse parses the flags and prints errors to standard error.
func Parse(flags *flag.FlagSet, args []string, validate func() error) error {
	if err := flags.Parse(args); err != nil {
		return err
	}
	err := validate()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	return err
}

// Chosen reports whether a list of names contains a name; an empty list
// contains all.
func Chosen(list, name string) bool {
	return list == "" || slices.Contains(strings.Split(list, ","), name)
}

// Measure calls work in a temporary folder, with a context that ends when the
// process is asked to stop.
func Measure(work func(ctx context.Context, root string) error) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	return InFolder(func(root string) error { return work(ctx, root) })
}

// ExitCode prints the error of a benchmark and returns the exit code of the
// process.
func ExitCode(name string, err error) int {
	if err == nil {
		return 0
	}
	fmt.Fprintf(os.Stderr, "%s benchmark: %v\n", name, err)
	return 1
}

// Machine returns the conditions that results depend on, in one line: time,
// hardware and load.
func Machine() string {
	return fmt.Sprintf("%s, %d cores, %s, load average %s", time.Now().UTC().Format("2006-01-02 15:04 MST"), runtime.NumCPU(), model(), loadAverage())
}

func loadAverage() string {
	data, _ := os.ReadFile("/proc/loadavg")
	first, _, _ := strings.Cut(string(data), " ")
	return first
}

func model() string {
	data, _ := os.ReadFile("/proc/cpuinfo")
	for line := range strings.Lines(string(data)) {
		if name, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(name) == "model name" {
			return strings.TrimSpace(value)
		}
	}
	return runtime.GOARCH
}
