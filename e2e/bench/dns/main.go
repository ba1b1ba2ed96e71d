//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"meridian/e2e/bench/rig"
)

// options are the flags.
type options struct {
	rig.Settings
	database        string
	sockets, window int
	onlyRole        string
	floor           string
	from            netip.Addr // local address for queries; the zero Addr: any loopback address
	sizes           string
	before          string // path of an earlier meridian binary
	dnssec, flood   bool
}

func main() { os.Exit(run(os.Args[1:])) }

func run(args []string) int {
	o, err := parse(args)
	if err != nil {
		return 2
	}
	if o.floor != "" {
		return rig.ExitCode("dns", floorAt(o.floor))
	}
	if o.sizes != "" {
		return rig.ExitCode("size", rig.Measure(o.measureSizes))
	}
	if o.flood {
		return rig.ExitCode("flood", rig.Measure(o.measureFloods))
	}
	return rig.ExitCode("dns", rig.Measure(o.measure))
}

func floorAt(text string) error {
	addr, err := netip.ParseAddrPort(text)
	if err != nil || !addr.Addr().Is4() || !addr.Addr().IsLoopback() {
		return fmt.Errorf("floor %q: want an address in 127.0.0.0/8 with a port", text)
	}
	return serveFloor(addr)
}

func parse(args []string) (options, error) {
	o := options{Duration: 2 * time.Second, Rounds: 5, Rate: 10_000}
	flags := flag.NewFlagSet("dns", flag.ContinueOnError)
	o.Register(flags, "queries")
	flags.StringVar(&o.database, "database", "", "mmdb city database for the geographic roles; without one they are left out for the peers")
	flags.IntVar(&o.sockets, "sockets", 8, "client sockets, 1 to 64")
	flags.IntVar(&o.window, "window", 16, "queries on the way per socket, 1 to 256")
	flags.StringVar(&o.onlyRole, "roles", "", "only these, separated by commas")
	flags.Func("from", "IPv4 address of this machine that queries come from; without one they come from loopback, which rate limits exempt", func(text string) (err error) {
		o.from, err = netip.ParseAddr(text)
		return err
	})
	flags.StringVar(&o.floor, "floor", "", "be the server named floor, at this address, and measure nothing")
	flags.StringVar(&o.sizes, "sizes", "", "measure Meridian alone with plans of several sizes: all, or these (10000x300), separated by commas")
	flags.BoolVar(&o.dnssec, "dnssec", false, "measure signed zones, at saturation only")
	flags.BoolVar(&o.flood, "flood", false, "measure Meridian alone while random names exhaust its signing budget; each flood lasts for -duration")
	flags.Func("before", "`path` of an earlier meridian binary, measured with an unsigned zone as the server \"before\"", func(path string) (err error) {
		o.before, err = exec.LookPath(path)
		return err
	})
	if err := rig.Parse(flags, args, o.validate); err != nil || o.database == "" {
		return o, err
	}
	var err error
	o.database, err = filepath.Abs(o.database)
	return o, err
}

func (o *options) validate() error {
	if o.dnssec && o.flood || o.sizes != "" && (o.dnssec || o.flood) {
		return errors.New("use only one of -dnssec, -flood and -sizes")
	}
	return o.Validate(
		rig.Range{Name: "sockets", V: o.sockets, Low: 1, High: 64},
		rig.Range{Name: "window", V: o.window, Low: 1, High: maxWindow},
	)
}

func (o *options) measure(ctx context.Context, root string) (err error) {
	servers, err := launchAll(root, *o, peers(*o))
	defer func() { err = errors.Join(err, stopAll(servers)) }()
	if err != nil {
		return err
	}
	if err := rig.Bind(o.ClientCPU); err != nil {
		return err
	}
	r := &report{trials: trials(*o), servers: servers}
	if err := r.rounds(ctx, *o); err != nil {
		return err
	}
	describe(*o)
	r.print(os.Stdout)
	if o.dnssec {
		r.printSigning(os.Stdout)
	}
	return r.verdict()
}

func trials(o options) []trial {
	var out []trial
	for _, rate := range []int{0, o.Rate} {
		for _, r := range roles() {
			wanted := !r.signed
			if o.dnssec { // the paced rate is more than some peers can sign
				wanted = rate == 0 && (r.signed || r.name == "performance")
			}
			if wanted && rig.Chosen(o.onlyRole, r.name) {
				out = append(out, trial{r, rate})
			}
		}
	}
	return out
}

// rounds runs every trial on every server once per round.
func (r *report) rounds(ctx context.Context, o options) error {
	return rig.Rounds(ctx, o.Rounds, r.trials, r.servers, func(round int, t trial, s *server) error {
		if s.peer.means[t.role.name] == "" {
			return nil
		}
		x, err := s.run(t, o, round)
		if err != nil {
			return fmt.Errorf("%s, %s, %s: %w", s.Name, t.role.name, t.kind(), err)
		}
		r.add(t, s, x)
		return nil
	})
}

// describe prints the conditions that the results depend on.
func describe(o options) {
	fmt.Println(rig.Machine())
	fmt.Printf("%d rounds of %v per trial, servers on core %d, load generator on core %d, %d sockets × %d queries on the way\n",
		o.Rounds, o.Duration, o.ServerCPU, o.ClientCPU, o.sockets, o.window)
}
