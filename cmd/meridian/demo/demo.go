package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// Default ports of the demo.
const (
	DefaultDNSPort     = 5300
	DefaultGatewayPort = 8080
	DefaultAdminPort   = 8053
)

// Options are the parameters of New.
type Options struct {
	// Ports of the name servers, gateways and admin APIs, the same at every
	// location; 0 picks a free one.
	DNSPort, GatewayPort, AdminPort int

	// Runtime is the folder of the control socket of a running demo, which kills
	// and starts nodes; made with mode 0700. Empty: RuntimeDir().
	Runtime string

	// Out gets reports of what happens. Nil: they are dropped.
	Out io.Writer

	// Program is the command line of meridian, to run nodes with: program and
	// first arguments. Empty: the running program.
	Program []string

	// Pause is how long the tour pauses after each finding.
	Pause time.Duration

	gossipPort, peerPort int // free ones
}

func (o *Options) validate() error {
	for _, p := range []struct {
		name string
		port int
	}{{"dns", o.DNSPort}, {"gateway", o.GatewayPort}, {"admin", o.AdminPort}} {
		if p.port < 0 || p.port > 65535 {
			return fmt.Errorf("%s port %d: want 0 (a free one) to 65535", p.name, p.port)
		}
	}
	if o.Pause < 0 || o.Pause > time.Minute {
		return fmt.Errorf("pause %v: want 0 to 1m", o.Pause)
	}
	if o.Runtime == "" {
		o.Runtime = RuntimeDir()
	}
	if o.Out == nil {
		o.Out = io.Discard
	}
	if len(o.Program) > 0 {
		return nil
	}
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("finding the program that runs: %w", err)
	}
	o.Program = []string{self}
	return nil
}

// RuntimeDir returns the folder of this user's demo sockets: below
// $XDG_RUNTIME_DIR, else below the folder for temporary files.
func RuntimeDir() string {
	if dir := os.Getenv("XDG_RUNTIME_DIR"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "meridian-demo")
	}
	return filepath.Join(os.TempDir(), fmt.Sprintf("meridian-demo-%d", os.Getuid()))
}

// zoneName is the zone of the demo, serviceName its gateway profile.
const (
	zoneName    = "gtm.test."
	serviceName = "contoso"
)

// Demo is a running demo.
type Demo struct {
	options  Options
	dir      string  // of the documents
	service  string  // path of the service document
	sites    []*site // of places(), in order
	control  *control
	watching sync.WaitGroup
	end      context.CancelFunc // cancels everything in the background

	grace   time.Duration // tolerance when measured times are compared with promises: 0, except in tests of slowed code
	touring atomic.Bool
	turn    chan struct{} // held while nodes are killed or started
	homes   []netip.Addr  // of sampleClients(), in order: the gateway of each while all are up
}

// New writes the documents of the demo into a new folder and makes its
// locations; no node runs yet. When it fails nothing stays. An error about
// sockets that cannot be had says what to do.
func New(o Options) (d *Demo, err error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	if err := alone(o.Runtime, o.DNSPort); err != nil {
		return nil, err
	}
	if err := claim(&o); err != nil {
		return nil, err
	}
	d = &Demo{options: o, turn: make(chan struct{}, 1), end: func() {}}
	defer func() {
		if err != nil {
			err = errors.Join(err, d.Shutdown(context.Background()))
			d = nil
		}
	}()
	if d.control, err = newControl(o.Runtime, o.DNSPort, d.act); err != nil {
		return d, err
	}
	return d, d.build()
}

// build makes the locations and writes the documents.
func (d *Demo) build() (err error) {
	if d.dir, err = os.MkdirTemp("", "meridian-demo-"); err != nil {
		return fmt.Errorf("making the demo's folder: %w", err)
	}
	var backends []string
	for _, p := range places() {
		s, err := newSite(p, d.options, d.dir)
		if err != nil {
			return err
		}
		d.sites, backends = append(d.sites, s), append(backends, s.backend.addr)
	}
	d.service, err = writeDocuments(d.dir, d.options, backends)
	return err
}

// Start runs the nodes, and returns when they are one cluster with one plan and
// every node finds every gateway up. Its error has the end of the log of a node
// that failed.
func (d *Demo) Start(ctx context.Context) error {
	for _, s := range d.sites {
		if _, err := s.node.start(); err != nil {
			return err
		}
	}
	g, starting := errgroup.WithContext(ctx) // without one node the others never settle
	for _, s := range d.sites {
		g.Go(func() error { return s.await(starting, readyTime, "waiting for the first verdicts", s.settled) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	if err := d.findHomes(); err != nil {
		return err
	}
	lasting, cancel := context.WithCancel(context.Background())
	d.end = cancel
	d.control.serve(lasting)
	d.watching.Go(func() { d.follow(lasting) })
	return nil
}

// readyTime is how long a node may take to find everything up.
const readyTime = 2 * time.Minute

// living lists the locations whose node runs.
func (d *Demo) living() []*site {
	var out []*site
	for _, s := range d.sites {
		if s.node.alive() {
			out = append(out, s)
		}
	}
	return out
}

// findHomes learns where each sample client lives.
func (d *Demo) findHomes() error {
	l, err := dial(d.sites[0].dns)
	if err != nil {
		return err
	}
	defer l.close()
	d.homes, err = sweep(l, sampleClients())
	return err
}

// until calls a condition every so often until it holds, fails, or ctx ends.
func until(ctx context.Context, every time.Duration, holds func() (bool, error)) error {
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	for {
		if ok, err := holds(); ok || err != nil {
			return err
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// wait waits for d, or until ctx ends.
func wait(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// say writes a line of progress to w.
func say(w io.Writer, format string, args ...any) { fmt.Fprintf(w, format+"\n", args...) }

func clock(t time.Time) string { return t.Local().Format("15:04:05.000") }

func seconds(d time.Duration) string { return fmt.Sprintf("%.2f s", d.Seconds()) }

func millis(d time.Duration) string { return fmt.Sprintf("%.0f ms", float64(d.Microseconds())/1000) }

// Shutdown stops everything and removes the demo's folder. It returns when all
// is done or ctx has ended.
func (d *Demo) Shutdown(ctx context.Context) error {
	d.end()
	d.watching.Wait()
	var errs []error
	if d.control != nil {
		errs = append(errs, d.control.shutdown(ctx))
	}
	var g errgroup.Group
	for _, s := range d.sites {
		g.Go(func() error { return s.shutdown(ctx) })
	}
	errs = append(errs, g.Wait())
	if d.dir != "" {
		errs = append(errs, os.RemoveAll(d.dir))
	}
	return errors.Join(errs...)
}
