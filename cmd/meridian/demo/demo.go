package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"meridian/admin/api"
	"meridian/internal/backoff"
)

// Default ports of the demo.
const (
	DefaultDNSPort     = 5300
	DefaultGatewayPort = 8080
	DefaultAdminPort   = 8053
)

// Options configures a Demo.
type Options struct {
	// Ports of the name servers, gateways and admin APIs. They are the same in every
	// location, and 0 picks a free port.
	DNSPort, GatewayPort, AdminPort int

	// Runtime is the directory for the control and admin sockets. It is created with mode 0700, and
	// defaults to RuntimeDir().
	Runtime string

	// Out receives the demo's output. If it is nil, the output is discarded.
	Out io.Writer

	// Program is the meridian executable that runs the nodes, followed by any leading
	// arguments. It defaults to the running executable.
	Program []string

	// Pause is how long the tour pauses after each step.
	Pause time.Duration

	gossipPort, peerPort int // always picked automatically
}

func (o *Options) validate() error {
	for _, p := range []struct {
		name string
		port int
	}{{"dns", o.DNSPort}, {"gateway", o.GatewayPort}, {"admin", o.AdminPort}} {
		if p.port < 0 || p.port > 65535 {
			return fmt.Errorf("%s port %d: must be between 0 and 65535; 0 picks a free port", p.name, p.port)
		}
	}
	if o.Pause < 0 || o.Pause > time.Minute {
		return fmt.Errorf("pause %v: must be between 0 and 1m", o.Pause)
	}
	o.Runtime = cmp.Or(o.Runtime, RuntimeDir())
	if o.Out == nil {
		o.Out = io.Discard
	}
	if len(o.Program) > 0 {
		return nil
	}
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("finding the meridian executable: %w", err)
	}
	o.Program = []string{self}
	return nil
}

// RuntimeDir returns the directory for this user's control sockets. It is under
// $XDG_RUNTIME_DIR if that is set, and otherwise under the temporary directory.
func RuntimeDir() string {
	if dir := os.Getenv("XDG_RUNTIME_DIR"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "meridian-demo")
	}
	return filepath.Join(os.TempDir(), fmt.Sprintf("meridian-demo-%d", os.Getuid()))
}

// zoneName is the demo's zone, and serviceName is the profile that routes to its
// gateways.
const (
	zoneName    = "gtm.test."
	serviceName = "contoso"
)

// Demo is a running demo.
type Demo struct {
	options  Options
	dir      string  // holds the configuration, data and logs
	service  string  // path of the service document
	sites    []*site // in the same order as places()
	control  *control
	watching sync.WaitGroup
	end      context.CancelFunc // cancels the background goroutines

	grace      time.Duration // extra time allowed by every check; only tests set it
	touring    atomic.Bool
	actionLock chan struct{} // lock that is held while nodes are killed or started
	homes      []netip.Addr  // the gateway of each sample client while all locations are up
}

// New writes the demo's configuration to a temporary directory and starts the sample
// backends, but not the nodes. It cleans up after itself if it fails.
func New(o Options) (d *Demo, err error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	if err := checkNotRunning(o.Runtime, o.DNSPort); err != nil {
		return nil, err
	}
	if err := choosePorts(&o); err != nil {
		return nil, err
	}
	d = &Demo{options: o, actionLock: make(chan struct{}, 1), end: func() {}}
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

// build creates the sites and writes their configuration.
func (d *Demo) build() (err error) {
	if d.dir, err = os.MkdirTemp("", "meridian-demo-"); err != nil {
		return fmt.Errorf("creating the demo's directory: %w", err)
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

// Start runs the nodes, and returns when they have formed a cluster, share a plan and
// see every gateway as healthy. If a node fails, the error includes the end of its log.
func (d *Demo) Start(ctx context.Context) error {
	for _, s := range d.sites {
		if _, err := s.node.start(); err != nil {
			return err
		}
	}
	g, starting := errgroup.WithContext(ctx) // if one node fails, the others would wait forever
	for _, s := range d.sites {
		g.Go(func() error { return s.await(starting, readyTimeout, "waiting for the first health checks", s.isReady) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	_, err := d.sites[0].api.SetSecret(ctx, "ops-key", newKey(), api.ChangeOptions{Reason: "signs the playbook's calls"})
	if err != nil {
		return fmt.Errorf("creating the playbook's signing key: %w", err)
	}
	if d.homes, err = sweep(d.sites[0], sampleClients()); err != nil {
		return err
	}
	lasting, cancel := context.WithCancel(context.Background())
	d.end = cancel
	d.control.serve(lasting)
	d.watching.Go(func() { d.followEvents(lasting) })
	return nil
}

// readyTimeout is how long a node may take to see every target as healthy.
const readyTimeout = 2 * time.Minute

// runningSites lists the sites whose node is running.
func (d *Demo) runningSites() []*site {
	return slices.DeleteFunc(slices.Clone(d.sites), func(s *site) bool { return !s.node.alive() })
}

// poll calls holds at the given interval until it returns true or an error, or until
// ctx is canceled.
func poll(ctx context.Context, every time.Duration, holds func() (bool, error)) error {
	for range backoff.Polls(ctx.Done(), every) {
		if ok, err := holds(); ok || err != nil {
			return err
		}
	}
	return ctx.Err()
}

// sleep waits for d, or until ctx is canceled.
func sleep(ctx context.Context, d time.Duration) error {
	if !backoff.Sleep(ctx.Done(), d) {
		return ctx.Err()
	}
	return nil
}

// printLine writes a line of progress to w.
func printLine(w io.Writer, format string, args ...any) { fmt.Fprintf(w, format+"\n", args...) }

func clock(t time.Time) string { return t.Local().Format("15:04:05.000") }

func seconds(d time.Duration) string { return fmt.Sprintf("%.2f s", d.Seconds()) }

func millis(d time.Duration) string { return fmt.Sprintf("%.0f ms", float64(d.Microseconds())/1000) }

// Shutdown stops everything and removes the demo's directory. It returns when that is
// done or ctx is canceled.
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
