package simulation

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"meridian/configs/nodefile"
	"meridian/internal/filewatch"
	"meridian/internal/random"
	"meridian/internal/testing/seedtest"
	"meridian/internal/testing/simnet"
	"meridian/node"
	"meridian/node/base"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
)

// This file runs the nodes of a simulation. Unless a comment says otherwise,
// methods of simulation are called with its mutex held.

const (
	simReference = "198.51.100.1" // the probe reference, outside of all regions
	simHoldDown  = 40 * time.Second
)

func simLocations() []string {
	return []string{"westus2", "westeurope", "japaneast", "brazilsouth", "australiaeast"}
}

// simRegion is a location with one node and one gateway. The gateway is only a
// TCP port to probe, and fails independently of the node.
type simRegion struct {
	index   int
	name    string // of the location and of its node
	dir     string
	host    *simnet.Host
	gateway *simnet.Host
	port    net.Listener // of the gateway; nil while it is down
	process *simProcess  // nil while the node is down
	runs    int          // names the data directory of the next process

	rebuilt bool // it has lost its disk at some time
}

func (r *simRegion) addresses() []string { return []string{r.host.IP(), r.gateway.IP()} }

func (r *simRegion) dataDir() string { return filepath.Join(r.dir, fmt.Sprint("data-", r.runs)) }

// serving reports whether the region's node answers queries and accepts changes.
func (r *simRegion) serving() bool { return r.process != nil && r.process.serving }

// simProcess is one run of a node. It is also the node's network, which stops
// working when the process ends.
type simProcess struct {
	node   *node.Node
	region *simRegion
	ended  atomic.Bool

	serving      bool      // Start has returned, and Shutdown has not been called
	calls        int       // operator calls in progress
	crashPending bool      // crash when the next change is published
	answers      simAnswer // from the last snapshot
}

func (p *simProcess) ListenPacket(addr string) (net.PacketConn, error) {
	return p.region.host.ListenPacket(addr)
}

func (p *simProcess) Listen(addr string) (net.Listener, error) { return p.region.host.Listen(addr) }

func (p *simProcess) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if p.ended.Load() {
		return nil, net.ErrClosed
	}
	c, err := p.region.host.Dial(ctx, addr)
	if err == nil && p.ended.Load() {
		c.Close()
		return nil, net.ErrClosed
	}
	return c, err
}

func (p *simProcess) DialContext(ctx context.Context, _, addr string) (net.Conn, error) {
	return p.Dial(ctx, addr)
}

// addRegion creates a region whose node has not been started yet.
func (s *simulation) addRegion(root, name string) {
	i := len(s.regions)
	r := &simRegion{
		index: i, name: name, dir: filepath.Join(root, name),
		host: s.net.Host(fmt.Sprint("10.0.0.", i+1)), gateway: s.net.Host(fmt.Sprint("192.0.2.", i+1)),
	}
	s.regions = append(s.regions, r)
	s.noError(os.Mkdir(r.dir, 0o700))
	s.writeFile(r, "gossip.key", strings.Repeat("5a", 32)+"\n")
}

func (s *simulation) writeFile(r *simRegion, name, text string) {
	path := filepath.Join(r.dir, name)
	s.noError(os.WriteFile(path+".new", []byte(text), 0o600))
	s.noError(os.Rename(path+".new", path))
}

// document returns a service document. The number is served as a TXT record, and
// so identifies the plan in a node's answers. Each region has a profile
// that answers it unless it is down or disabled.
func (s *simulation) document(number int) string {
	var locations, profiles strings.Builder
	for _, r := range s.regions {
		fmt.Fprintf(&locations, "  - {name: %s, primary: %t, gateways: [{name: gw-%[1]s, addresses: [%[3]s]}]}\n", r.name, r.index == 0, r.gateway.IP())
		fmt.Fprintf(&profiles, "  - name: prefer-%s\n    trafficRoutingMethod: Priority\n    endpoints:\n", r.name)
		for _, e := range slices.Concat(s.regions[r.index:], s.regions[:r.index]) {
			fmt.Fprintf(&profiles, "      - {name: %s, location: %[1]s}\n", e.name)
		}
	}
	return nodetest.Header + fmt.Sprintf(`locations:
%sprofiles:
  - name: contoso
    trafficRoutingMethod: Performance
    monitorConfig: {protocol: TCP, port: 80, intervalInSeconds: 1, timeoutInSeconds: 1, toleratedNumberOfFailures: 1, holdDown: %s}
%ssafety: {minEnabledLocations: 1}
records: |
  plan 1 TXT "%d"
`, &locations, simHoldDown, &profiles, number)
}

func (s *simulation) nodeFile(r *simRegion) string {
	return fmt.Sprintf(`
node: {name: %[1]s, location: %[1]s, roles: [probe], dataDir: %[2]q}
resolver: {servers: ["127.0.0.1:9"]}
probe: {references: ["%[3]s:443"]}
gateway: {peer: "%[4]s:7947"}
cluster: {bind: "%[4]s:7946", join: ["10.0.0.1:7946", "10.0.0.2:7946"], keyFile: gossip.key}
planSource: %[5]s
service: service.yaml
`, r.name, r.dataDir(), simReference, r.host.IP(), s.planSource)
}

func (s *simulation) config(r *simRegion) *nodefile.Node {
	config, err := nodefile.Parse(filepath.Join(r.dir, "node.yaml"), []byte(s.nodeFile(r)), func(string) (string, bool) { return "", false })
	return must[*nodefile.Node](s.t)(config, err)
}

// start starts a region's node in the background, from its data directory.
func (s *simulation) start(r *simRegion) {
	if r.process != nil {
		return
	}
	s.logf("%s starts", r.name)
	p := &simProcess{region: r}
	o := node.Options{
		Config: s.config(r), Version: "test", Logger: s.logger(r),
		Test: node.TestOptions{
			Atlas:     smallAtlas,
			System:    p.system(seedtest.Sources(s.seed, fmt.Sprint(r.name, r.runs))),
			Published: func(prev, next *snapshot.Live) { s.locked(func() { s.published(p, prev, next) }) },
		},
	}
	var err error
	if p.node, err = node.New(o); !s.noError(err) {
		return
	}
	r.process = p
	began, peers := time.Now(), s.answersOfPeers(r)
	s.tasks.Go(func() {
		err := p.node.Start()
		s.locked(func() {
			s.noError(err)
			p.serving = true
			s.recordTopology()
			s.logf("%s serves %v", r.name, p.answers)
			s.checkFirstAnswers(p, began, peers)
		})
	})
}

// system returns the simulated machine of the process.
func (p *simProcess) system(sources func(component string) random.Source) *base.System {
	return &base.System{Network: p, ProbeDialer: p, WatchFiles: filewatch.New, Random: sources}
}

// logger returns the log of a node, which is discarded unless -logs is given.
func (s *simulation) logger(r *simRegion) *slog.Logger {
	if !*simLogs {
		return nil
	}
	return slog.New(slog.NewTextHandler(&s.transcript, &slog.HandlerOptions{Level: slog.LevelDebug})).With("node", r.name)
}

// crash kills a region's node. Its sockets are closed and its data directory is
// moved away in one step, so that nothing it does afterwards has any effect.
func (s *simulation) crash(r *simRegion) {
	if !r.serving() {
		return
	}
	s.logf("%s crashes", r.name)
	p := r.process
	s.end(p)
	s.tasks.Go(func() { _ = shutDown(p.node) }) // only ends its goroutines
}

// stop shuts a region's node down cleanly, in the background.
func (s *simulation) stop(r *simRegion) {
	if !r.serving() || r.process.calls > 0 {
		return
	}
	s.logf("%s shuts down", r.name)
	p := r.process
	p.serving = false
	s.recordTopology()
	s.tasks.Go(func() {
		err := shutDown(p.node)
		s.locked(func() {
			s.noError(err)
			s.end(p)
		})
	})
}

func shutDown(n *node.Node) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return n.Shutdown(ctx)
}

// end disconnects a process from the network and from the disk.
func (s *simulation) end(p *simProcess) {
	r := p.region
	p.ended.Store(true)
	p.serving, r.process = false, nil
	r.host.Kill()
	old := r.dataDir()
	r.runs++
	s.noError(os.Rename(old, r.dataDir()))
	s.noError(os.Remove(filepath.Join(r.dataDir(), "lock"))) // the old process may still hold it
	s.recordTopology()
}

// setGateway opens or closes the port of a region's gateway.
func (s *simulation) setGateway(r *simRegion, up bool) {
	if up == (r.port != nil) {
		return
	}
	defer s.recordTopology()
	if !up {
		s.logf("the gateway of %s goes down", r.name)
		r.gateway.Kill()
		r.port = nil
		return
	}
	s.logf("the gateway of %s comes up", r.name)
	port, err := r.gateway.Listen(":80")
	if !s.noError(err) {
		return
	}
	r.port = port
	s.tasks.Go(func() {
		for c, err := port.Accept(); err == nil; c, err = port.Accept() {
			c.Close()
		}
	})
}

// cut drops all traffic from one region to another.
func (s *simulation) cut(from, to *simRegion) {
	if from != to {
		s.net.Cut(from.addresses(), to.addresses())
		s.blocked[from.index] |= only(to)
		s.recordTopology()
	}
}

// heal restores all links.
func (s *simulation) heal() {
	s.logf("all links work")
	s.net.Heal()
	clear(s.blocked[:])
	s.recordTopology()
}
