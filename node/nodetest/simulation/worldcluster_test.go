package simulation

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/internal/filewatch"
	"meridian/internal/testing/certtest"
	"meridian/internal/testing/seedtest"
	"meridian/internal/testing/world"
	"meridian/node"
	"meridian/node/base"
	"meridian/node/state/snapshot"
	"meridian/routing/geo"
)

// worldCluster runs the nodes and applications of a generated world. Only the test's goroutine calls its methods.
type worldCluster struct {
	t     *testing.T
	world world.World
	dir   string
	net   *worldNetwork
	atlas snapshot.Atlas
	nodes []*worldProcess // by machine; nil while the node is down
	apps  []net.Listener  // by region; nil while the application is down
	kills []int           // by machine; names the data directory
	tasks sync.WaitGroup
	log   syncedBuffer

	editNodeFile  func(region int, text string) string // may be nil
	editSystem    func(machine int, s *base.System)    // may be nil
	beforeStart   func(*node.Node)                     // may be nil
	atlasLoadTime time.Duration                        // for nodes that start from now on

	appConnections             atomic.Int64 // accepted by all applications
	reloadsBegun, reloadsEnded atomic.Int64 // of service documents whose files have changed
}

func newWorldCluster(t *testing.T, w world.World, dir string, service worldService) *worldCluster {
	c := &worldCluster{t: t, world: w, dir: dir, net: newWorldNetwork(w), apps: make([]net.Listener, w.Regions)}
	c.nodes, c.kills = make([]*worldProcess, len(c.net.machines)), make([]int, len(c.net.machines))
	c.atlas = worldAtlas{sites: c.net.sites}
	files := map[string]string{
		"gossip.key":  strings.Repeat("5a", 32) + "\n",
		"secrets.key": strings.Repeat("6b", 32) + "\n",
	}
	if w.NoCertificates {
		// The only certificate is for another name, or comes from an authority that the probes do not trust.
		name := []string{"other.example", worldName}[w.Seed%2]
		bad := certtest.NewCA(t, "ca").Issue(name, func(c *x509.Certificate) { c.DNSNames = []string{name} })
		files["bad.crt"], files["bad.key"] = string(bad.PEM()), string(bad.KeyPEM())
	}
	for name, text := range files {
		c.check(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	c.runInit(service)
	return c
}

func (c *worldCluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("%v: %v", c.world, err)
	}
}

// setFaults repairs all faults except the given ones, and injects those.
func (c *worldCluster) setFaults(faults ...world.Fault) {
	w := c.world.With(faults...)
	c.logf("faults %v", faults)
	c.net.setFaults(w)
	for region := range w.Regions {
		c.setApp(region, !w.Has(region, world.AppDown))
		switch wanted := !w.Has(region, world.NodeKilled); {
		case wanted && c.nodes[region] == nil:
			c.start(region)
		case !wanted:
			c.kill(region)
		}
	}
}

func (c *worldCluster) logf(format string, args ...any) {
	fmt.Fprintf(&c.log, "%s %s\n", time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

func (c *worldCluster) dataDir(machine int) string {
	return filepath.Join(c.dir, fmt.Sprintf("data-%d-%d", machine, c.kills[machine]))
}

// start starts a machine's node in the background. The first machine of a region has that region's number.
func (c *worldCluster) start(machine int) {
	site, loadTime := c.net.machines[machine], c.atlasLoadTime
	p := &worldProcess{net: c.net, site: site, gossip: gossipAddress(c.world, site)}
	o := node.Options{
		Config: c.nodeConfig(machine), Version: "test",
		Test: node.TestOptions{
			Atlas: func(geo.Options) (snapshot.Atlas, error) {
				time.Sleep(loadTime)
				return c.atlas, nil
			},
			System: &base.System{
				Network: p, ProbeDialer: p, BackendDialer: p, ListenGateway: p.Listen, NoDNSSockets: true,
				WatchFiles: c.watchFiles, Root: c.dir, Random: seedtest.Sources(c.world.Seed, fmt.Sprint(machine)),
			},
		},
	}
	if c.editSystem != nil {
		c.editSystem(machine, o.Test.System)
	}
	if *simLogs {
		o.Logger = slog.New(slog.NewTextHandler(&c.log, nil)).With("node", site.name)
	}
	p.node = must[*node.Node](c.t)(node.New(o))
	if c.beforeStart != nil {
		c.beforeStart(p.node)
	}
	c.nodes[machine] = p
	p.started = make(chan struct{})
	c.tasks.Go(func() {
		defer close(p.started)
		if err := p.node.Start(); err != nil {
			c.t.Errorf("%v: starting node %d: %v", c.world, machine, err)
		}
	})
}

func (c *worldCluster) watchFiles(files func() []string, changed func()) *filewatch.Watcher {
	return filewatch.New(files, func() {
		c.reloadsBegun.Add(1)
		defer c.reloadsEnded.Add(1)
		changed()
	})
}

// kill closes a node's sockets and moves its data directory, so that nothing it does afterwards has any effect.
func (c *worldCluster) kill(machine int) {
	p := c.nodes[machine]
	if p == nil {
		return
	}
	<-p.started
	p.killed.Store(true)
	c.net.kill(p.site.nodeAddresses())
	c.nodes[machine] = nil
	old := c.dataDir(machine)
	c.kills[machine]++
	c.check(os.Rename(old, c.dataDir(machine)))
	c.check(os.Remove(filepath.Join(c.dataDir(machine), "lock")))
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	c.tasks.Go(func() { _ = p.node.Shutdown(ctx) }) // only ends its goroutines
}

// serving returns a machine's node, or nil if it is down or still starting.
func (c *worldCluster) serving(machine int) *node.Node {
	if p := c.nodes[machine]; p != nil {
		select {
		case <-p.started:
			return p.node
		default:
		}
	}
	return nil
}

// setApp starts or stops a region's application.
func (c *worldCluster) setApp(region int, up bool) {
	site := c.net.sites[region]
	if !up {
		c.net.kill(site.appAddresses())
		c.apps[region] = nil
	}
	if !up || c.apps[region] != nil {
		return
	}
	l, err := c.net.host(site.backend).Listen(fmt.Sprint(":", worldAppPort))
	c.check(err)
	c.apps[region] = l
	c.tasks.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			c.appConnections.Add(1)
			c.tasks.Go(func() { respondOK(conn) })
		}
	})
}

// respondOK responds to each request on a connection. A request must arrive in one piece.
func respondOK(conn net.Conn) {
	defer conn.Close()
	request := make([]byte, 2048)
	for {
		if _, err := conn.Read(request); err != nil {
			return
		}
		_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
	}
}

// stop ends all nodes and applications, and waits for their goroutines.
func (c *worldCluster) stop() {
	for machine := range c.nodes {
		c.kill(machine)
	}
	for region := range c.apps {
		c.setApp(region, false)
	}
	c.tasks.Wait()
	time.Sleep(time.Minute) // for the timers of streams whose other end is gone
	synctest.Wait()
}

// statuses returns the status of each running node.
func (c *worldCluster) statuses() (all []world.Status) {
	for machine, site := range c.net.machines {
		n := c.serving(machine)
		if n == nil {
			continue
		}
		status, err := n.API.Views.Status(c.t.Context())
		c.check(err)
		s := world.Status{Region: site.region}
		c.check(json.Unmarshal(must[[]byte](c.t)(json.Marshal(status)), &s))
		all = append(all, s)
	}
	return all
}

// reports returns the incident report of each node, with times since a start.
func (c *worldCluster) reports(start time.Time) (all []world.Report) {
	for region := range c.world.Regions {
		document, err := c.serving(region).Report.Incidents.IncidentReport(c.t.Context(), api.TrafficQuery{Since: start}, "json")
		c.check(err)
		var report drill.IncidentReport
		c.check(json.Unmarshal(document.Body, &report))
		one := world.Report{Region: region}
		for _, in := range report.Incidents {
			c.logf("node %d reports an incident with the faults %+v", region, in.Faults)
			found := world.Incident{Began: in.From.Time().Sub(start)}
			if in.FirstChanged.Known {
				found.Moved = in.FirstChanged.At.Time().Sub(start)
			}
			for _, location := range in.Locations {
				found.Locations = append(found.Locations, string(location))
			}
			one.Incidents = append(one.Incidents, found)
		}
		all = append(all, one)
	}
	return all
}

// execute runs a suggested command, and returns a function that undoes it. The node may refuse the command.
func (c *worldCluster) execute(command world.Command) (undo func()) {
	n, args := c.serving(command.Region), command.Args
	var change api.Switch
	switch args[0] + " " + args[1] {
	case "location disable", "location enable":
		disable := snapshot.BoolText(args[1] == "disable")
		change = api.Switch{Object: "location/" + args[2], Property: "disableGateway", Text: disable}
	case "health force":
		change = api.Switch{Object: "target/" + args[2], Property: "verdict", Text: args[3], Reset: args[3] == "auto"}
	case "health release":
		_, err := n.API.Views.Release(c.t.Context(), args[2])
		c.logf("node %d runs %v: %v", command.Region, args, err)
		return func() {}
	default:
		c.t.Fatalf("%v: the simulation cannot run the suggested command %v", c.world, args)
	}
	options := api.ChangeOptions{By: "operator", Reason: "as suggested", Wait: api.WaitNone}
	_, err := n.Declare.Overrides.Switch(c.t.Context(), []api.Switch{change}, options)
	c.logf("node %d runs %v: %v", command.Region, args, err)
	if err != nil {
		return func() {}
	}
	return func() {
		change.Text, change.Reset, options.Bypass = "", true, []string{catalogue.CheckDegraded}
		_, err := n.Declare.Overrides.Switch(c.t.Context(), []api.Switch{change}, options)
		c.check(err)
	}
}
