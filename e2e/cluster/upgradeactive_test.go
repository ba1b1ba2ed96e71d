//go:build linux

package cluster

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

const (
	// writeTime is how long the applications take for a write. It is longer than writeInterval, so the
	// active location always has open requests.
	writeTime     = 300 * time.Millisecond
	writeInterval = 100 * time.Millisecond
	// mixedTime is how long both releases run together after each step. The previous one fails over after 10 s.
	mixedTime = 15 * time.Second
)

var allUpgrades = flag.Bool("all-upgrades", false, "run all cases of TestSingleActiveUpgrade")

// activeUpgrade is a case of TestSingleActiveUpgrade.
type activeUpgrade struct {
	name        string
	witness     bool
	pinned      bool // the operator takes the upgrade step of the changelog
	activeFirst bool // otherwise, the active location is upgraded last
	always      bool // it runs without -all-upgrades
}

// TestSingleActiveUpgrade upgrades gateways with a singleActive profile from the previous release, which has another
// election. Clients write through every gateway. The applications of two locations must never work at the same time,
// and all gateways must serve again after the last upgrade.
func TestSingleActiveUpgrade(t *testing.T) {
	released := hosttest.Release(t, harness.Root, previousRelease)
	for _, c := range []activeUpgrade{
		{name: "witness-pinned-active-first", witness: true, pinned: true, activeFirst: true},
		{name: "witness-pinned-active-last", witness: true, pinned: true},
		{name: "witness-unpinned-active-first", witness: true, activeFirst: true, always: true},
		{name: "witness-unpinned-active-last", witness: true},
		{name: "two-locations-pinned-active-first", pinned: true, activeFirst: true, always: true},
		{name: "two-locations-pinned-active-last", pinned: true},
		{name: "two-locations-unpinned-active-first", activeFirst: true},
		{name: "two-locations-unpinned-active-last"},
	} {
		if c.always || *allUpgrades {
			t.Run(c.name, func(t *testing.T) {
				harness.Parallel(t)
				c.run(t, released)
			})
		}
	}
}

func (c activeUpgrade) run(t *testing.T, released string) {
	var writes writeLog
	u := startActiveCluster(t, released, c.witness, &writes)
	if c.pinned {
		hosttest.Run(t, u.command(u.europe, "profile", "activate", "www", "westeurope", "--reason=upgrade", "--wait=all")...)
	}
	clients := u.startWriters(t)
	defer clients.stop()
	u.awaitWrites(t)
	order := slices.Clone(u.nodes)
	order[0], order[1] = u.europe, order[0]
	if !c.activeFirst {
		slices.Reverse(order)
	}
	for i, n := range order {
		clients.beginStep("upgrading " + n.location)
		u.replaceBinary(t, n)
		hosttest.Eventually(t, time.Minute, "starting "+n.location, func() (bool, string) {
			out, err := hosttest.Attempt(t, u.command(n, "status", "--ready")...)
			return err == nil, out
		})
		if i < len(order)-1 {
			clients.beginStep("after " + n.location)
			<-time.After(mixedTime)
		}
	}
	t.Logf("all gateways serve %.1f s after the last upgrade", u.awaitWrites(t).Seconds())
	if c.pinned {
		clients.beginStep("returning to auto")
		hosttest.Run(t, u.command(u.europe, "profile", "activate", "www", "auto", "--wait=all")...)
		<-time.After(localTTL)
		u.awaitWrites(t)
	}
	clients.stop()
	clients.report(t, c.pinned)

	// Without the upgrade step, the nodes of the previous release may fail over. Any further change is an overlap,
	// or a return to stale data.
	got := writes.locations()
	t.Logf("the applications worked in the order %v", got)
	if !slices.Equal(got, []string{"westeurope"}) && (c.pinned || !slices.Equal(got, []string{"westeurope", "westus2"})) {
		t.Errorf("got writes in the order %v, want them to stay in one location", got)
	}
}

// startActiveCluster starts the previous release, and makes the location with the lower priority active.
func startActiveCluster(t *testing.T, released string, witness bool, writes *writeLog) *upgradeCluster {
	u := &upgradeCluster{dir: hosttest.Folder(t), nodes: []*upgradeNode{
		{location: "westus2", subnet: "128.95.1.0/24"},
		{location: "westeurope", subnet: "129.187.1.0/24"},
	}}
	u.europe = u.nodes[1]
	command := []string{
		released, "init", u.dir, "--local", "--zone=gtm.test", "--tls=none",
		"--routing-method=Priority", "--tied-to-region=yes",
	}
	address := harness.ReserveAddresses(t)
	for _, n := range u.nodes {
		n.binary, n.address, n.backend = released, address, netip.AddrPortFrom(address.Next(), 9000)
		address = address.Next().Next()
		command = append(command, fmt.Sprintf("--node=%s=%s", n.location, n.address),
			fmt.Sprintf("--backend=%s=http://%s", n.location, n.backend))
		n.serveBackend(t, writes.application(n.location))
	}
	if witness {
		u.nodes = append(u.nodes, &upgradeNode{location: "japaneast", binary: released, witness: true})
		command = append(command, fmt.Sprintf("--witness=japaneast=%s", address))
	}
	hosttest.Run(t, command...)
	for _, n := range u.nodes {
		u.start(t, n)
	}
	for _, n := range u.nodes {
		hosttest.Eventually(t, time.Minute, "joining in "+n.location, func() (bool, string) {
			out, _ := hosttest.Attempt(t, u.command(n, "profile", "show", "www")...)
			return strings.Contains(out, "westus2 is the active location"), out
		})
	}
	u.switchOverToEurope(t, "www")
	return u
}

// gateways returns all nodes but the witness.
func (u *upgradeCluster) gateways() []*upgradeNode { return u.nodes[:2] }

// awaitWrites waits until every gateway has served more writes, and returns how long that took.
func (u *upgradeCluster) awaitWrites(t *testing.T) (took time.Duration) {
	t.Helper()
	for _, n := range u.gateways() {
		before := n.served.Load()
		took += hosttest.Eventually(t, time.Minute, "writing through "+n.location, func() (bool, string) {
			if n.served.Load() >= before+5 {
				return true, ""
			}
			status, _ := hosttest.Attempt(t, u.command(n, "status")...)
			return false, status
		})
	}
	return took
}

// writeLog is shared by the applications, which log the start and the end of each write.
type writeLog struct {
	mu    sync.Mutex
	lines []string // the location of each
}

func (l *writeLog) add(location string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, location)
}

// locations returns the location of each series of lines. An overlap adds series.
func (l *writeLog) locations() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Compact(slices.Clone(l.lines))
}

func (l *writeLog) application(location string) http.HandlerFunc {
	return func(_ http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			l.add(location)
			defer l.add(location)
			<-time.After(writeTime)
		}
	}
}

// writers send requests whether or not earlier ones were answered. One follows DNS, and each other uses one gateway.
type writers struct {
	stop func() // waits for the open requests

	mu    sync.Mutex
	steps []*upgradeStep
}

// upgradeStep counts the requests that the client which follows DNS has sent during one step.
type upgradeStep struct {
	name         string
	sent, failed atomic.Int64
	lastError    atomic.Pointer[error]
}

func (u *upgradeCluster) startWriters(t *testing.T) *writers {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	transport := &http.Transport{}
	client := &http.Client{Transport: transport, Timeout: 30 * time.Second}
	w := &writers{stop: func() { cancel(); running.Wait(); transport.CloseIdleConnections() }}
	w.beginStep("before the upgrade")
	resolver := &upgradeClient{nodes: u.gateways(), subnet: u.nodes[0].subnet}
	running.Go(func() {
		for ticks := time.Tick(writeInterval); ctx.Err() == nil; <-ticks {
			for _, n := range u.gateways() {
				running.Go(func() { _ = n.request(t.Context(), client, http.MethodPost) })
			}
		}
	})
	running.Go(func() {
		for ticks := time.Tick(writeInterval); ctx.Err() == nil; <-ticks {
			step := w.step()
			if err := resolver.refresh(); err != nil {
				step.record(err)
				continue
			}
			gateway := resolver.gateway
			running.Go(func() { step.record(gateway.request(t.Context(), client, http.MethodPost)) })
		}
	})
	return w
}

func (w *writers) beginStep(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.steps = append(w.steps, &upgradeStep{name: name})
}

func (w *writers) step() *upgradeStep {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.steps[len(w.steps)-1]
}

func (s *upgradeStep) record(err error) {
	if s.sent.Add(1); err != nil {
		s.failed.Add(1)
		s.lastError.Store(&err)
	}
}

// report logs the failures of the client that follows DNS. It must be called after stop. If the profile is pinned,
// requests may fail only around the restart of the active location, because the releases do not relay to each other.
func (w *writers) report(t *testing.T, pinned bool) {
	for _, s := range w.steps {
		text := fmt.Sprintf("%s: %d of %d requests that follow DNS failed", s.name, s.failed.Load(), s.sent.Load())
		if err := s.lastError.Load(); err != nil {
			text += fmt.Sprintf(", the last with: %v", *err)
		}
		if pinned && s.failed.Load() > 0 && !strings.HasSuffix(s.name, "westeurope") {
			t.Error(text)
		} else {
			t.Log(text)
		}
	}
}
