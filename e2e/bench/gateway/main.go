//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"meridian/e2e/bench/rig"
)

// options are the flags.
type options struct {
	rig.Settings
	connections, idle int
	streams           int
	workloads         string
	protected, counts bool
	before            string // path of an earlier meridian binary
	tlsListen         string // address of the role control
	role              rig.Role
}

func main() { os.Exit(run(os.Args[1:])) }

func run(args []string) int {
	o, err := parse(args)
	if err != nil {
		return 2
	}
	if o.role.Name != "" {
		return rig.ExitCode("gateway", o.role.Play(o.backend, o.control))
	}
	return rig.ExitCode("gateway", rig.Measure(o.measure))
}

func parse(args []string) (options, error) {
	o := options{Duration: 120 * time.Millisecond, Rounds: 40, Rate: 4000}
	flags := flag.NewFlagSet("gateway", flag.ContinueOnError)
	o.Register(flags, "requests")
	flags.IntVar(&o.connections, "connections", 64, "kept by the load generator, 1 to 1024")
	flags.IntVar(&o.idle, "idle", 0, "idle connections whose memory is measured, up to 9000; sets GOGC=100")
	flags.IntVar(&o.streams, "streams", 8, "concurrent streams per HTTP/2 connection, 1 to 100; HTTP/2 opens that many times fewer connections")
	flags.StringVar(&o.workloads, "workloads", workloads, "workloads to run, separated by commas")
	flags.BoolVar(&o.protected, "protected", false, "instead of the workloads, compare a plain API with one that checks a key, a JWT and a rate limit")
	flags.BoolVar(&o.counts, "counts", true, "count system calls (needs perf) and allocations in a separate pass")
	flags.Func("before", "`path` of an earlier meridian binary, measured as the server \"before\"", func(path string) (err error) {
		o.before, err = exec.LookPath(path)
		return err
	})
	flags.StringVar(&o.tlsListen, "tls-listen", "", "TLS address of the role control")
	o.role.Register(flags)
	err := rig.Parse(flags, args, o.validate)
	return o, err
}

func (o *options) validate() error {
	for name := range strings.SplitSeq(o.workloads, ",") {
		if !rig.Chosen(workloads, name) {
			return fmt.Errorf("workload %q: must be one of %s", name, workloads)
		}
	}
	return errors.Join(o.role.Validate(), o.Validate(
		rig.Range{Name: "connections", V: o.connections, Low: 1, High: 1024},
		rig.Range{Name: "streams", V: o.streams, Low: 1, High: 100},
		rig.Range{Name: "idle", V: o.idle, Low: 0, High: 9000},
	))
}

// startTime is how long a server may take to give its first right response.
const startTime = 30 * time.Second

// ready returns a function that waits until a server can be measured.
func (o *options) ready(ctx context.Context) func(*rig.Server) error {
	return func(s *rig.Server) error {
		if s.Name == "meridian" || s.Name == "before" {
			return o.completeCluster(ctx, s)
		}
		return s.Answers(startTime, exchange())
	}
}

func (o *options) measure(ctx context.Context, root string) (err error) {
	if o.idle > 0 { // Meridian's minimum heap would hide the memory of the connections
		if err := os.Setenv("GOGC", "100"); err != nil {
			return err
		}
	}
	c, err := newCertificate()
	if err != nil {
		return err
	}
	s, err := o.NewStage(root, backendCount)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Stop()) }()
	if o.protected {
		return o.measureProtected(ctx, s, c)
	}
	if err := s.Launch(o.peers(c), o.ready(ctx)); err != nil {
		return err
	}
	r := &rig.Report{Settings: o.Settings, Stage: s, Trials: o.trials(c), Idle: o.idle, Kept: exchange(), Counted: o.counts}
	if err := r.Measure(ctx); err != nil {
		return err
	}
	r.Print(os.Stdout)
	printRelayCost(os.Stdout, r)
	return r.Verdict()
}
