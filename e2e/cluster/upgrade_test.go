//go:build linux

package cluster

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

const (
	// previousRelease is the commit of the only release that can run in a cluster with this build.
	previousRelease = "0234aa85"
	// localTTL is the TTL that init --local writes.
	localTTL = 5 * time.Second
	// brokenPath fails if it is requested from the gateway of West Europe, even if that relays it.
	brokenPath = "/shop/health"
)

// upgradeProfiles are added to the document of init. shop and blog prefer West Europe and have their own checks.
const upgradeProfiles = `
  - name: shop
    trafficRoutingMethod: Priority
    monitorConfig: {path: /shop/health}
    endpoints: &locations
      - {name: eu, location: westeurope}
      - {name: us, location: westus2}
      - {name: jp, location: japaneast}
  - name: blog
    trafficRoutingMethod: Priority
    monitorConfig: {path: /blog/health}
    endpoints: *locations
  - name: ledger
    trafficRoutingMethod: Priority
    singleActive: true
    monitorConfig: {protocol: TCP, port: 9000}
    endpoints: [{name: us, location: westus2, target: %s}, {name: eu, location: westeurope, target: %s}]
`

// TestRollingUpgrade upgrades three regions from the previous release under load, and changes the plan at every step.
// No request may fail, backends must see the same Host header, a service whose own check fails in one location
// must stay out of DNS there, and an active location must stay active.
func TestRollingUpgrade(t *testing.T) {
	released := hosttest.Release(t, harness.Root, previousRelease)
	for _, c := range []struct {
		name      string
		noEdition bool
		order     []int // the first node is the primary
	}{
		{"no-edition-primary-first", true, []int{0, 1, 2}},
		{"no-edition-primary-last", true, []int{2, 1, 0}},
		{"init-primary-last", false, []int{1, 2, 0}},
	} {
		t.Run(c.name, func(t *testing.T) {
			harness.Parallel(t)
			u := startReleasedCluster(t, released, c.noEdition)
			defer u.startClients(t)()
			u.awaitTraffic(t)
			for _, i := range c.order {
				u.upgrade(t, u.nodes[i])
				u.awaitTraffic(t)
				u.changePlan(t, "after-"+u.nodes[i].location)
				u.awaitTraffic(t)
			}
		})
	}
}

// upgradeCluster runs the files that init of the previous release writes.
type upgradeCluster struct {
	dir    string
	nodes  []*upgradeNode
	europe *upgradeNode
}

// upgradeNode is the only node of a location.
type upgradeNode struct {
	*hosttest.Process
	location   string
	subnet     string // of clients near the location
	address    netip.Addr
	backend    netip.AddrPort
	binary     string
	witness    bool
	restarting atomic.Bool
	served     atomic.Int64 // requests that succeeded at its gateway
}

func startReleasedCluster(t *testing.T, released string, noEdition bool) *upgradeCluster {
	u := &upgradeCluster{dir: hosttest.Folder(t), nodes: []*upgradeNode{
		{location: "westus2", subnet: "128.95.1.0/24"},
		{location: "westeurope", subnet: "129.187.1.0/24"},
		{location: "japaneast", subnet: "133.11.1.0/24"},
	}}
	u.europe = u.nodes[1]
	command := []string{released, "init", u.dir, "--local", "--zone=gtm.test", "--plan-source=api", "--tls=none"}
	address := harness.ReserveAddresses(t)
	for _, n := range u.nodes {
		n.binary, n.address, n.backend = released, address, netip.AddrPortFrom(address.Next(), 9000)
		address = address.Next().Next()
		command = append(command, fmt.Sprintf("--node=%s=%s", n.location, n.address),
			fmt.Sprintf("--backend=%s=http://%s", n.location, n.backend))
		n.startBackend(t, noEdition)
	}
	hosttest.Run(t, command...)
	profiles := fmt.Sprintf(upgradeProfiles, u.nodes[0].backend.Addr(), u.europe.backend.Addr())
	hosttest.Write(t, u.dir, "service.yaml", hosttest.Read(t, u.dir+"/service.yaml")+profiles)
	if noEdition {
		edition := regexp.MustCompile(`(?m)^edition:.*\n`)
		for _, file := range []string{"service.yaml", "westus2-1.yaml", "westeurope-1.yaml", "japaneast-1.yaml"} {
			hosttest.Write(t, u.dir, file, edition.ReplaceAllString(hosttest.Read(t, u.dir+"/"+file), ""))
		}
	}

	for _, n := range u.nodes {
		u.start(t, n)
	}
	u.awaitAnswer(t, "blog", u.europe.address)
	u.awaitAnswer(t, "shop", u.nodes[0].address)
	u.awaitAnswer(t, "ledger", u.nodes[0].backend.Addr())
	u.switchOverToEurope(t, "ledger")
	u.awaitAnswer(t, "ledger", u.europe.backend.Addr())
	return u
}

func (u *upgradeCluster) switchOverToEurope(t *testing.T, profile string) {
	hosttest.Eventually(t, time.Minute, "switching over", func() (bool, string) {
		out, err := hosttest.Attempt(t, u.command(u.europe, "profile", "switchover", profile, "westeurope")...)
		return err == nil, out
	})
}

// startBackend starts a server that checks the Host header, also that of probes. Without an edition, the previous
// release sends the backend's own address.
func (n *upgradeNode) startBackend(t *testing.T, wantOwnHost bool) {
	europe := fmt.Sprintf("meridian-%.6x", sha256.Sum256([]byte("westeurope/westeurope-1"))) // its gateway's pseudonym
	var reported sync.Once
	n.serveBackend(t, func(w http.ResponseWriter, r *http.Request) {
		if isOwn := r.Host == n.backend.String(); isOwn != wantOwnHost {
			reported.Do(func() {
				t.Errorf("%s: got Host %q for %s, want the backend's address: %t", n.location, r.Host, r.URL, wantOwnHost)
			})
		}
		passed := r.Header.Get("Via") + r.Header.Get("Cdn-Loop")
		if r.URL.Path == brokenPath && strings.Contains(passed, europe) {
			w.WriteHeader(http.StatusInternalServerError)
		}
	})
}

func (n *upgradeNode) serveBackend(t *testing.T, handler http.HandlerFunc) {
	listener, err := net.Listen("tcp", n.backend.String())
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: handler}
	var serving sync.WaitGroup
	serving.Go(func() { server.Serve(listener) })
	t.Cleanup(func() { server.Close(); serving.Wait() })
}

// name is the one that init gives the node and its files.
func (n *upgradeNode) name() string {
	if n.witness {
		return n.location + "-witness"
	}
	return n.location + "-1"
}

func (u *upgradeCluster) start(t *testing.T, n *upgradeNode) {
	n.Process = hosttest.Start(t, nil, n.binary, "serve", "-c", u.dir+"/"+n.name()+".yaml")
}

// command returns a command line for a node, with the binary that the node runs.
func (u *upgradeCluster) command(n *upgradeNode, args ...string) []string {
	return append([]string{n.binary, "--server", "unix://" + u.dir + "/" + n.name() + ".sock"}, args...)
}

func (u *upgradeCluster) upgrade(t *testing.T, n *upgradeNode) {
	n.restarting.Store(true)
	u.replaceBinary(t, n)
	u.awaitAnswer(t, "blog", u.europe.address)
	n.restarting.Store(false)
}

// replaceBinary stops a node, and starts it with this build.
func (u *upgradeCluster) replaceBinary(t *testing.T, n *upgradeNode) {
	t.Logf("%s: upgrading %s", time.Now().Format(time.StampMilli), n.location)
	n.Signal(t, syscall.SIGTERM)
	hosttest.Eventually(t, time.Minute, "stopping "+n.location, func() (bool, string) {
		return !n.Alive(), hosttest.Tail(n.Log.String())
	})
	n.binary = "meridian"
	u.start(t, n)
}

// changePlan adds a record through each node.
func (u *upgradeCluster) changePlan(t *testing.T, prefix string) {
	for _, n := range u.nodes {
		name, values := prefix+"-at-"+n.location, fmt.Sprintf("values=[%s]", n.address)
		hosttest.Run(t, u.command(n, "recordset", "create", name+":A", values, "--wait=all", "--timeout=1m")...)
		u.awaitAnswer(t, name, n.address)
	}
}

// awaitTraffic waits until every gateway has served more requests, and the service whose check passes is in Europe.
func (u *upgradeCluster) awaitTraffic(t *testing.T) {
	t.Helper()
	for _, n := range u.nodes {
		before := n.served.Load()
		hosttest.Eventually(t, 2*time.Minute, "serving requests in "+n.location, func() (bool, string) {
			return n.served.Load() >= before+100, hosttest.Tail(n.Log.String())
		})
	}
	u.awaitAnswer(t, "blog", u.europe.address)
}

// awaitAnswer waits until every name server gives an address for a name.
func (u *upgradeCluster) awaitAnswer(t *testing.T, name string, want netip.Addr) {
	t.Helper()
	for _, n := range u.nodes {
		hosttest.Eventually(t, 2*time.Minute, fmt.Sprintf("%s being %s at %s", name, want, n.location), func() (bool, string) {
			got, err := n.resolve(name, n.subnet)
			return got == want, fmt.Sprint(got, err, "\n", hosttest.Tail(n.Log.String()))
		})
	}
}

// resolve asks the node's name server for the address of a name.
func (n *upgradeNode) resolve(name, subnet string) (netip.Addr, error) {
	reply, err := harness.Ask(netip.AddrPortFrom(n.address, 5300), "A "+name+".gtm.test +subnet="+subnet)
	if err != nil {
		return netip.Addr{}, err
	}
	if answers := reply.Answers(); len(answers) == 1 {
		return netip.ParseAddr(answers[0])
	}
	return netip.Addr{}, fmt.Errorf("got %q, want one address", reply.Text)
}

// startClients sends requests from each region and watches each name server. A client stops at its first error.
func (u *upgradeCluster) startClients(t *testing.T) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	repeat := func(interval time.Duration, do func() error) {
		running.Go(func() {
			for ticks := time.Tick(interval); ctx.Err() == nil; <-ticks {
				if err := do(); err != nil {
					t.Errorf("%s: %v", time.Now().Format(time.StampMilli), err)
					return
				}
			}
		})
	}
	for _, n := range u.nodes {
		repeat(100*time.Millisecond, func() error { return u.checkAnswers(n) })
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			transport := &http.Transport{}
			t.Cleanup(transport.CloseIdleConnections)
			client := &upgradeClient{
				nodes: u.nodes, subnet: n.subnet, method: method,
				http: &http.Client{Transport: transport, Timeout: 30 * time.Second},
			}
			repeat(20*time.Millisecond, func() error { return client.request(t.Context()) })
		}
	}
	return func() {
		cancel()
		running.Wait()
		for _, n := range u.nodes {
			t.Logf("%s served %d requests", n.location, n.served.Load())
		}
	}
}

// checkAnswers checks the answers of one name server. Only a node that is restarting may give none.
func (u *upgradeCluster) checkAnswers(n *upgradeNode) error {
	for _, name := range []string{"shop", "ledger"} {
		restarting := n.restarting.Load()
		got, err := n.resolve(name, n.subnet)
		switch {
		case err != nil && (restarting || n.restarting.Load()):
		case err != nil:
			return fmt.Errorf("resolving %s at %s: %w", name, n.location, err)
		case name == "shop" && got == u.europe.address:
			return fmt.Errorf("%s sends shop to West Europe, where its check fails", n.location)
		case name == "ledger" && got != u.europe.backend.Addr():
			return fmt.Errorf("%s sends ledger to %s, which is not its active location", n.location, got)
		}
	}
	return nil
}

// upgradeClient caches the address of a gateway for one TTL, and has no retries of its own.
type upgradeClient struct {
	nodes          []*upgradeNode
	subnet, method string
	http           *http.Client
	gateway        *upgradeNode
	expires        time.Time
}

// refresh tries each name server, as a resolver does, if the cached answer has expired.
func (c *upgradeClient) refresh() (err error) {
	if time.Now().Before(c.expires) {
		return nil
	}
	for _, n := range c.nodes {
		var got netip.Addr
		asked := time.Now()
		if got, err = n.resolve("www", c.subnet); err == nil {
			c.expires = asked.Add(localTTL)
			c.gateway = c.nodes[slices.IndexFunc(c.nodes, func(n *upgradeNode) bool { return n.address == got })]
			return nil
		}
	}
	return fmt.Errorf("resolving www: %w", err)
}

func (c *upgradeClient) request(ctx context.Context) error {
	if err := c.refresh(); err != nil {
		return err
	}
	return c.gateway.request(ctx, c.http, c.method)
}

// request sends a request to the node's gateway.
func (n *upgradeNode) request(ctx context.Context, client *http.Client, method string) error {
	var body io.Reader
	if method == http.MethodPost {
		body = strings.NewReader("an order")
	}
	url := "http://" + netip.AddrPortFrom(n.address, 8080).String() + "/orders"
	request, err := http.NewRequestWithContext(ctx, method, url, body)
	if err != nil {
		return err
	}
	request.Host = "www.gtm.test"
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s at %s: got %s, reason %q, want 200",
			method, n.location, response.Status, response.Header.Get("Meridian-Reason"))
	}
	n.served.Add(1)
	return nil
}
