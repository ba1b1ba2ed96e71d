//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"os"
	"time"

	"meridian/e2e/bench/rig"
)

// options are the flags.
type options struct {
	rig.Settings
	idle int
	only string
	role rig.Role
}

func main() { os.Exit(run(os.Args[1:])) }

func run(args []string) int {
	o, err := parse(args)
	if err != nil {
		return 2
	}
	if o.role.Name != "" {
		return rig.ExitCode("l4", o.role.Play(backend, control))
	}
	return rig.ExitCode("l4", rig.Measure(o.measure))
}

func parse(args []string) (options, error) {
	o := options{Duration: 2 * time.Second, Rounds: 3, Rate: 4000}
	flags := flag.NewFlagSet("l4", flag.ContinueOnError)
	o.Register(flags, "exchanges")
	flags.StringVar(&o.only, "roles", "", "only these trials, separated by commas: exchanges, paced, connections, bulk, datagrams")
	flags.IntVar(&o.idle, "idle", 3000, "connections whose memory is measured, 0 to 9000; 0: not measured")
	o.role.Register(flags)
	err := rig.Parse(flags, args, o.validate)
	return o, err
}

func (o *options) validate() error {
	err := errors.Join(o.role.Validate(), o.Validate(rig.Range{Name: "idle", V: o.idle, Low: 0, High: 9000}))
	if len(o.trials()) == 0 {
		err = errors.Join(err, errors.New("roles: no such trial"))
	}
	return err
}

func (o *options) measure(ctx context.Context, root string) (err error) {
	s, err := o.NewStage(root, 2)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Stop()) }()
	if err := s.Launch(peers(), ready); err != nil {
		return err
	}
	r := &rig.Report{Settings: o.Settings, Stage: s, Trials: o.trials(), Idle: o.idle, Kept: kept()}
	if err := r.Measure(ctx); err != nil {
		return err
	}
	r.Print(os.Stdout)
	return r.Verdict()
}
