//go:build linux

package applications

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"meridian/admin/client"
	"meridian/internal/testing/hosttest"
)

const (
	zone       = "gtm.example.com"
	publicHost = "www." + zone

	// settleTime limits the wait for a state of the cluster. It covers several probe intervals.
	settleTime = time.Minute
)

// cluster is a running application with its gateways.
type cluster struct {
	dir              string
	clients, servers hosttest.Namespace
	home, other      *location // clients connect to home
}

type location struct {
	name                 string
	gatewayIP, privateIP string // of the node
	backendIP            string

	machine hosttest.Namespace
	node    *hosttest.Process
	admin   *client.Client
}

func (c *cluster) locations() []*location { return []*location{c.home, c.other} }

// startCluster starts the application in dir, and then the nodes.
func startCluster(t *testing.T, dir string) *cluster {
	c := &cluster{
		dir:   dir,
		home:  &location{name: "westus2", gatewayIP: "203.0.113.10", privateIP: "10.0.1.4", backendIP: "10.0.1.5"},
		other: &location{name: "westeurope", gatewayIP: "203.0.113.20", privateIP: "10.0.2.4", backendIP: "10.0.2.5"},
	}
	c.buildNetwork(t)
	c.startServer(t)
	c.startNodes(t)
	return c
}

func (c *cluster) buildNetwork(t *testing.T) {
	c.clients, c.servers = hosttest.NewNamespace(t), hosttest.NewNamespace(t)
	c.clients.Batch(t, "link add internet up type bridge", "address add 203.0.113.100/24 dev internet")
	for _, l := range c.locations() {
		public, private := l.name+"0", l.name+"1"
		l.machine = hosttest.NewNamespace(t)
		hosttest.Connect(t, l.machine, c.clients, public)
		hosttest.Connect(t, l.machine, c.servers, private)
		c.clients.IP(t, "link set %s master internet", public)
		l.machine.IP(t, "address add %s/24 dev %s", l.gatewayIP, public)
		l.machine.IP(t, "address add %s/24 dev %s", l.privateIP, private)
		c.servers.IP(t, "address add %s/24 dev %s", l.backendIP, private)
	}
}

// command returns the arguments that run a program in the application's directory, without the
// user's environment. Its PID namespace ensures that its child processes end with it.
func (c *cluster) command(n hosttest.Namespace, args ...string) []string {
	return n.Command(append([]string{
		"unshare", "--pid", "--mount-proc", "--kill-child",
		"env", "--ignore-environment", "--chdir", c.dir,
		"PATH=" + os.Getenv("PATH"), "HOME=" + c.dir, "LC_ALL=C.UTF-8", "PUBLIC_HOST=" + publicHost,
	}, args...)...)
}

func (c *cluster) startServer(t *testing.T) {
	server := hosttest.Start(t, nil, c.command(c.servers, "bash", "server.sh")...)
	hosttest.Eventually(t, hosttest.CommandTime, "starting the server", func() (bool, string) {
		if !server.Alive() {
			t.Fatalf("the server exited: %v", server.Err)
		}
		conn, err := c.home.machine.DialFrom(t.Context(), &net.TCPAddr{}, net.JoinHostPort(c.home.backendIP, "80"))
		if err == nil {
			conn.Close()
		}
		return err == nil, fmt.Sprint(err)
	})
}

// startNodes runs init, and installs its files as it instructs.
func (c *cluster) startNodes(t *testing.T) {
	args := []string{"meridian", "init", filepath.Join(c.dir, "conf"), "--zone", zone, "--tls", "private-ca"}
	for _, l := range c.locations() {
		args = append(args, "--node", l.name+"="+l.gatewayIP, "--backend", l.name+"=http://"+l.backendIP)
	}
	hosttest.CopyFiles(t, c.dir, hosttest.Run(t, c.home.machine.Command(args...)...))
	for _, l := range c.locations() {
		dir := filepath.Join(c.dir, l.gatewayIP)
		l.node = hosttest.Machine{Namespace: l.machine, Dir: dir, Resolver: "127.0.0.1"}.StartNode(t)
		var err error
		if l.admin, err = client.New(client.Options{Servers: []string{hosttest.AdminSocket(l.node)}}); err != nil {
			t.Fatal(err)
		}
	}
}

// awaitHealthy waits until each node reports that all locations and backends are up. Successful
// requests do not prove that, because gateways use failing backends if there are no others.
func (c *cluster) awaitHealthy(t *testing.T) {
	for _, l := range c.locations() {
		hosttest.Eventually(t, settleTime, "healthy backends at "+l.name, func() (bool, string) {
			return l.backendsUp(t)
		})
		hosttest.Eventually(t, settleTime, "healthy locations at "+l.name, func() (bool, string) {
			status, err := l.admin.Status(t.Context())
			if err != nil || len(status.Services) == 0 {
				return false, fmt.Sprintf("no services, error %v", err)
			}
			states := status.Services[0].Locations
			up := states[c.home.name] == "up" && states[c.other.name] == "up"
			return up, fmt.Sprintf("%v, problems %+v", states, status.Problems)
		})
	}
}

// backendsUp reports whether the node sees both backends as up in their own locations.
func (l *location) backendsUp(t *testing.T) (ok bool, seen string) {
	backends, err := l.admin.Backends(t.Context())
	if err != nil {
		return false, err.Error()
	}
	up := 0
	for _, backend := range backends.Backends {
		for _, state := range backend.Nodes {
			if state.Location == backend.Region && state.Probe != nil && state.Probe.Health == "up" {
				up++
			}
			seen += fmt.Sprintf("\n%s at %s: %+v", backend.Name, state.Node, state.Probe)
		}
	}
	return up == 2, seen
}

func (c *cluster) disableHome(t *testing.T) {
	hosttest.Run(t, c.home.machine.Command("meridian", "location", "disable", c.home.name, "--reason", "maintenance",
		"--wait", "all", "--timeout", settleTime.String(), "--server", hosttest.AdminSocket(c.home.node))...)
}

// clientScript gives the client the gateway's address and CA. Its mounts are private to the client.
const clientScript = `
mount --bind hosts /etc/hosts
mount --bind conf/ca.crt /etc/ssl/certs/ca-certificates.crt
export SSL_CERT_FILE=$PWD/conf/ca.crt
exec bash -x client.sh`

func (c *cluster) runClient(t *testing.T, phase string) {
	hosttest.Write(t, c.dir, "hosts", c.home.gatewayIP+" "+publicHost+"\n")
	output, err := hosttest.Attempt(t, c.command(c.clients, "PHASE="+phase, "sh", "-ec", clientScript)...)
	if err != nil {
		t.Fatalf("client.sh: %v\n%s", err, hosttest.Tail(output))
	}
}

type requestCounts struct {
	local, relayed int // by the home gateway
	received       int // relayed requests at the other gateway
}

func (c *cluster) countRequests(t *testing.T) requestCounts {
	return requestCounts{
		local:    c.home.requests(t, "here"),
		relayed:  c.home.requests(t, "relayed"),
		received: c.other.requests(t, "relayed_in"),
	}
}

// awaitRequests waits until ok accepts the increase of the counts. A gateway may count a request
// after the client has received the response.
func (c *cluster) awaitRequests(t *testing.T, before requestCounts, what string, ok func(requestCounts) bool) {
	hosttest.Eventually(t, settleTime, what, func() (bool, string) {
		got := c.countRequests(t)
		got.local -= before.local
		got.relayed -= before.relayed
		got.received -= before.received
		return ok(got), fmt.Sprintf("%+v", got)
	})
}

// requests returns the gateway's number of requests with an outcome.
func (l *location) requests(t *testing.T, outcome string) int {
	metrics, err := l.admin.Metrics(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	series := fmt.Sprintf("meridian_gateway_requests_total{outcome=%q}", outcome)
	match := regexp.MustCompile(regexp.QuoteMeta(series) + ` (\d+)\n`).FindStringSubmatch(metrics)
	if match == nil {
		t.Fatalf("the node in %s has no metric %s", l.name, series)
	}
	count, _ := strconv.Atoi(match[1]) // the pattern matches only digits
	return count
}
