//go:build linux

package disaster

import (
	"crypto/x509"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"meridian/admin/client"
	"meridian/internal/testing/hosttest"
)

// startTime limits every wait that is not a measurement.
const startTime = 2 * time.Minute

// trustStore is the file with the system roots of the nodes.
const trustStore = "trusted.pem"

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
	address     string // of the router; other regions can reach it
	uplink      string // name of the link to the internet, at both ends
	nodes       []*node
	backend     netip.AddrPort
	application *hosttest.Process
	database    *database // nil if the application has none
	behavior    behavior  // of the application when there is no fault
	affected    bool
	routed      []string // gateway addresses that are announced with BGP
}

// public returns the region's addresses that are reachable from the internet.
func (r *region) public() (addresses []string) {
	for _, n := range r.nodes {
		addresses = append(addresses, n.address)
	}
	if !r.backend.Addr().IsPrivate() {
		addresses = append(addresses, r.backend.Addr().String())
	}
	return append(addresses, r.routed...)
}

type node struct {
	*hosttest.Process
	region  *region
	address string
	private string // the address that it binds, if it is behind NAT
	machine hosttest.Namespace
	bgp     *speaker // nil without BGP
}

// prepareCluster runs init and follows the steps that it prints, except for starting the nodes.
func prepareCluster(t *testing.T, s setup) *cluster {
	command := s.command(t)
	c := &cluster{setup: s, host: serviceHost, dir: hosttest.Folder(t), regions: parseRegions(t, command), roots: x509.NewCertPool()}
	if s.witness {
		c.regions = append(c.regions, witnessRegion())
	}
	c.buildNetwork(t)
	conf := filepath.Join(c.dir, command[2])
	command[2] = conf
	for _, r := range c.regions {
		c.nodes = append(c.nodes, r.nodes...)
	}
	steps := hosttest.Run(t, c.internet.Command(command...)...)
	if s.services {
		c.addServices(t, conf)
	}
	if s.singleActive {
		c.prepareSingleActive(t, conf)
	}
	if s.bgp {
		steps = c.prepareBGP(t, conf, steps)
	}
	c.declareCapacity(t, conf)
	c.ttl = c.prepareTTL(t, conf)
	c.document, c.path = hosttest.Read(t, conf+"/service.yaml"), "/orders"
	hosttest.CopyFiles(t, c.dir, steps)
	if s.preferHTTP1 {
		c.setPreferHTTP1(t)
	}
	c.startDNS(t, hosttest.Delegation(steps))
	switch {
	case slices.Contains(command, "acme"):
		roots := c.internet.StartACME(t, acmeAddress, c.regions[0].client)
		c.roots.AppendCertsFromPEM(roots)
		hosttest.Write(t, c.dir, trustStore, string(roots))
	case !s.dnsOnly:
		c.roots.AppendCertsFromPEM([]byte(hosttest.Read(t, conf+"/ca.crt")))
	}
	if s.database != noDatabase {
		c.startDatabases(t)
	}
	for _, r := range c.regions {
		r.startApplication(t)
	}
	c.startServices(t)
	return c
}

// startCluster starts a setup. Its first node runs longest, and therefore owns steering.
func startCluster(t *testing.T, s setup) *cluster {
	c := prepareCluster(t, s)
	for i, n := range c.nodes {
		c.startNode(t, n)
		if i == 0 {
			hosttest.Eventually(t, startTime, "starting "+n.address, func() (bool, string) {
				_, err := n.admin(t).Status(t.Context())
				return err == nil, fmt.Sprint(err)
			})
		}
	}
	for _, n := range c.nodes {
		hosttest.Eventually(t, startTime, "joining the cluster", func() (bool, string) {
			status, err := n.admin(t).Status(t.Context())
			return err == nil && status.Serving && status.Nodes.Good == len(c.nodes), fmt.Sprint(err, status.Problems)
		})
	}
	return c
}

// dirOf returns the directory with the files of a node's machine.
func (c *cluster) dirOf(n *node) string { return filepath.Join(c.dir, n.address) }

// startNode starts a node, with its earlier data if it has run before.
func (c *cluster) startNode(t *testing.T, n *node) {
	p := hosttest.Machine{
		Namespace: n.machine, Dir: c.dirOf(n), Resolver: n.region.client,
		TrustStore: filepath.Join(c.dir, trustStore),
	}.StartNode(t)
	n.Process = p
	n.linkSocket(t)
	t.Cleanup(func() {
		if n.Process == p && !p.Alive() {
			t.Errorf("node %s exited: %v", n.address, p.Err)
		}
	})
}

func (n *node) socket() string { return hosttest.AdminSocket(n.Process) }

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
