//go:build linux

package worlds

import (
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/world"
)

const (
	zone        = "gtm.example.com"
	serviceHost = "www." + zone
	publicHost  = "api.example.net" // an alias of serviceHost in worlds where that has no certificate

	applicationPort = "9000"
)

// cluster is a running world.
type cluster struct {
	world.World
	dir               string
	internet, peering hosttest.Namespace
	regions           []*region

	host  string         // the name in the clients' requests
	roots *x509.CertPool // the CA of the gateways' certificates
}

type region struct {
	site
	node        *hosttest.Process // nil while a fault has killed it
	application *http.Server
}

// startCluster runs init, and follows the steps that it prints.
func startCluster(t *testing.T, w world.World) *cluster {
	c := &cluster{World: w, dir: hosttest.Folder(t), host: serviceHost, roots: x509.NewCertPool()}
	for i := range w.Regions {
		c.regions = append(c.regions, &region{site: newSite(i)})
	}
	c.buildNetwork(t)

	conf := filepath.Join(c.dir, "conf")
	steps := hosttest.Run(t, c.internet.Command(c.initCommand(conf)...)...)
	if w.Method == world.Geographic {
		c.mapCountries(t, conf)
	}
	hosttest.CopyFiles(t, c.dir, steps)
	c.startDNS(t, hosttest.Delegation(steps))
	switch f := w.NodeFamily(); {
	case w.NoCertificates:
		roots := c.internet.StartACME(t, acmeServer().in(f), publicResolver().in(f), serviceHost)
		hosttest.Write(t, c.dir, "trusted.pem", string(roots))
		c.roots.AppendCertsFromPEM(roots)
		c.host = publicHost
	case w.Gateways:
		c.roots.AppendCertsFromPEM([]byte(hosttest.Read(t, conf+"/ca.crt")))
	}
	for _, r := range c.regions {
		// init gives all nodes the same reference.
		replace(t, c.dirOf(r), "node.yaml", c.referenceOf(c.regions[0]), c.referenceOf(r))
		r.startApplication(t)
		c.startNode(t, r)
	}
	return c
}

func (c *cluster) initCommand(dir string) []string {
	command := []string{"meridian", "init", dir, "--zone", zone, "--reference", c.referenceOf(c.regions[0])}
	add := func(args ...string) { command = append(command, args...) }
	if c.Method != world.Geographic {
		add("--routing-method", string(c.Method))
	}
	if c.Method == world.Priority { // the laws are those of plain Priority, which fails over without a majority
		add("--tied-to-region", "no")
	}
	if c.Network == world.Peering {
		add("--private-peering")
	}
	switch {
	case c.NoCertificates:
		add("--tls", "acme", "--acme-agree-terms", "--hostname", publicHost)
	case c.Gateways:
		add("--tls", "private-ca")
	default:
		add("--port", applicationPort)
	}
	for _, r := range c.regions {
		add("--node", r.name+"="+c.nodeFlag(r))
		if c.Gateways {
			add("--backend", r.name+"=http://"+net.JoinHostPort(r.backend.in(c.NodeFamily()), applicationPort))
		} else {
			add("--target", r.name+"="+c.targetFlag(r))
		}
	}
	return command
}

// nodeFlag returns the addresses of a node in the syntax of init.
func (c *cluster) nodeFlag(r *region) string {
	value := r.public.in(c.NodeFamily())
	if c.hasNAT() {
		value += "/" + r.private
	}
	if c.Network == world.DualStack {
		value += "+" + r.public.v6
	}
	return value
}

// targetFlag returns the addresses of a target in the syntax of init.
func (c *cluster) targetFlag(r *region) string {
	var all []string
	for _, f := range c.Families() {
		all = append(all, r.target.in(f))
	}
	return strings.Join(all, "+")
}

// mapCountries changes the profile to the Geographic method, which init does not offer.
func (c *cluster) mapCountries(t *testing.T, conf string) {
	profile := "trafficRoutingMethod: Geographic\n    endpoints:\n"
	for _, r := range c.regions {
		profile += fmt.Sprintf("      - {name: %s, location: %s, geoMapping: [%s]}\n", r.id(), r.name, r.country)
	}
	replace(t, conf, "service.yaml", "trafficRoutingMethod: Performance\n", profile)
}

// replace edits a file that init wrote.
func replace(t *testing.T, dir, file, old, replacement string) {
	before, after, found := strings.Cut(hosttest.Read(t, filepath.Join(dir, file)), old)
	if !found {
		t.Fatalf("%s does not contain %q:\n%s", file, old, before)
	}
	hosttest.Write(t, dir, file, before+replacement+after)
}

// startDNS starts the root name server and the resolvers of the nodes.
func (c *cluster) startDNS(t *testing.T, delegation []string) {
	f := c.NodeFamily()
	root, public := rootServer().in(f), publicResolver().in(f)
	c.internet.StartRoot(t, root, append(delegation,
		hosttest.AddressRecord(hosttest.ACMEHost, acmeServer().in(f)),
		fmt.Sprintf("%s. 300 IN CNAME %s.", publicHost, serviceHost),
		fmt.Sprintf("_acme-challenge.%s. 300 IN CNAME %[1]s._acme-challenge.%s.", publicHost, zone))...)
	c.internet.StartResolver(t, hosttest.Resolver{Listen: public, Source: public, Root: root})
	if !c.ResolverInside {
		return
	}
	for _, r := range c.regions {
		r.edge.StartResolver(t, hosttest.Resolver{Listen: r.resolver.in(f), Source: r.router.in(f), Root: root})
	}
}

func (c *cluster) resolverOf(r *region) string {
	if c.ResolverInside {
		return r.resolver.in(c.NodeFamily())
	}
	return publicResolver().in(c.NodeFamily())
}

// referenceOf returns the address at which a node checks its own network.
func (c *cluster) referenceOf(r *region) string { return net.JoinHostPort(c.resolverOf(r), "53") }

// startNode starts a region's node, with its earlier data if it has run before.
func (c *cluster) startNode(t *testing.T, r *region) {
	r.node = hosttest.Machine{
		Namespace: r.machine, Dir: c.dirOf(r), Resolver: c.resolverOf(r),
		TrustStore: filepath.Join(c.dir, "trusted.pem"),
	}.StartNode(t)
}

// dirOf returns the directory into which hosttest.CopyFiles has put the files of a node.
func (c *cluster) dirOf(r *region) string { return filepath.Join(c.dir, r.public.in(c.NodeFamily())) }

// startApplication serves the region's target and backend.
func (r *region) startApplication(t *testing.T) {
	var listener net.Listener
	var err error
	r.edge.Inside(t, func() { listener, err = net.Listen("tcp", ":"+applicationPort) })
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, r.name)
	})}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	r.application = server
}
