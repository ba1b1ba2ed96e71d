//go:build linux

package disaster

import (
	"crypto/x509"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"meridian/admin/client"
	"meridian/internal/testing/hosttest"
)

// startTime limits every wait that is not a measurement.
const startTime = 2 * time.Minute

// cluster is a running setup.
type cluster struct {
	setup
	host     string     // the name that clients look up
	others   []*cluster // the same nodes, with the applications and clients of another service
	dir      string
	document string // the service document of init
	path     string // requested by the HTTP clients
	ttl      time.Duration
	internet hosttest.Namespace
	regions  []*region
	nodes    []*node
	roots    *x509.CertPool // the CA of the gateways' certificates

	requests, answers recorder
}

type region struct {
	place
	router      hosttest.Namespace
	uplink      string // name of the link to the internet, at both ends
	nodes       []*node
	backend     netip.AddrPort
	application *hosttest.Process
	behavior    behavior // of the application when there is no fault
	affected    bool
}

// public returns the region's addresses that are reachable from the internet.
func (r *region) public() (addresses []string) {
	for _, n := range r.nodes {
		addresses = append(addresses, n.address)
	}
	if !r.backend.Addr().IsPrivate() {
		addresses = append(addresses, r.backend.Addr().String())
	}
	return addresses
}

type node struct {
	*hosttest.Process
	region  *region
	address string
	machine hosttest.Namespace
	binary  string // empty for the current build
}

// prepareCluster runs init and follows the steps that it prints, except for starting the nodes.
func prepareCluster(t *testing.T, s setup) *cluster {
	command := s.command(t)
	c := &cluster{setup: s, host: serviceHost, dir: hosttest.Folder(t), regions: parseRegions(t, command), roots: x509.NewCertPool()}
	c.buildNetwork(t)
	conf := filepath.Join(c.dir, command[2])
	command[2] = conf
	steps := hosttest.Run(t, c.internet.Command(command...)...)
	if s.services {
		c.addServices(t, conf)
	}
	c.declareCapacity(t, conf)
	c.ttl = c.prepareTTL(t, conf)
	c.document, c.path = hosttest.Read(t, conf+"/service.yaml"), "/orders"
	hosttest.CopyFiles(t, c.dir, steps)
	c.startDNS(t, regexp.MustCompile(`\S+ \d+ IN (NS|A) \S+`).FindAllString(steps, -1))
	switch {
	case slices.Contains(command, "acme"):
		c.roots.AppendCertsFromPEM(c.startACME(t))
	case !s.dnsOnly:
		c.roots.AppendCertsFromPEM([]byte(hosttest.Read(t, conf+"/ca.crt")))
	}
	for _, r := range c.regions {
		r.startApplication(t)
		c.nodes = append(c.nodes, r.nodes...)
	}
	c.startServices(t)
	return c
}

// startCluster starts a setup. Its first node runs longest, and therefore owns steering.
func startCluster(t *testing.T, s setup) *cluster {
	c := prepareCluster(t, s)
	c.startNode(t, c.nodes[0])
	hosttest.Eventually(t, startTime, "starting the first node", func() (bool, string) {
		_, err := c.nodes[0].admin(t).Status(t.Context())
		return err == nil, fmt.Sprint(err)
	})
	for _, n := range c.nodes[1:] {
		c.startNode(t, n)
	}
	for _, n := range c.nodes {
		hosttest.Eventually(t, startTime, "joining the cluster", func() (bool, string) {
			status, err := n.admin(t).Status(t.Context())
			return err == nil && status.Serving && status.Nodes.Good == len(c.nodes), fmt.Sprint(err, status.Problems)
		})
	}
	return c
}

// bootScript runs in the mount namespace that `ip netns exec` creates. /etc/resolv.conf
// may be a link to a file under /run.
const bootScript = `
mkdir -p lib
mount --bind lib /var/lib
mount -t tmpfs tmpfs /run
mkdir /run/meridian
resolv=$(readlink -m /etc/resolv.conf)
case $resolv in /run/*) install -D /dev/null "$resolv"; esac
mount --bind resolv.conf "$resolv"
exec "${1:-meridian}" serve -c node.yaml`

// dirOf returns the directory with the files of a node's machine.
func (c *cluster) dirOf(n *node) string { return filepath.Join(c.dir, n.address) }

// startNode starts a node, with its earlier data if it has run before.
func (c *cluster) startNode(t *testing.T, n *node) {
	dir := c.dirOf(n)
	hosttest.Write(t, dir, "resolv.conf", "nameserver "+n.region.client+"\n", "boot", bootScript)
	args := n.machine.Command("sh", "-e", dir+"/boot", n.binary)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "SSL_CERT_FILE=" + filepath.Join(c.dir, trustStore)}
	p := hosttest.StartCommand(t, cmd)
	n.Process = p
	t.Cleanup(func() {
		if n.Process == p && !p.Alive() {
			t.Errorf("node %s exited: %v", n.address, p.Err)
		}
		if line := regexp.MustCompile(`.*panic.*`).FindString(p.Log.String()); line != "" {
			t.Errorf("node %s panicked: %s", n.address, line)
		}
	})
	// Until the script has mounted /run, the path of the socket leads to the host's.
	hosttest.Eventually(t, startTime, "starting node "+n.address, func() (bool, string) {
		program, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", cmd.Process.Pid))
		return filepath.Base(program) == "meridian", p.Log.String()
	})
}

func (n *node) socket() string {
	return fmt.Sprintf("unix:///proc/%d/root/run/meridian/admin.sock", n.Cmd.Process.Pid)
}

// run runs a meridian command on the node.
func (n *node) run(t *testing.T, args ...string) string {
	t.Helper()
	return hosttest.Run(t, n.machine.Command(append([]string{"meridian", "--server", n.socket()}, args...)...)...)
}

func (n *node) admin(t *testing.T) *client.Client {
	admin, err := client.New(client.Options{Servers: []string{n.socket()}})
	if err != nil {
		t.Fatal(err)
	}
	return admin
}
