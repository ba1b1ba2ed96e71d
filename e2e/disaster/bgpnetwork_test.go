//go:build linux

package disaster

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"meridian/internal/testing/hosttest"
)

// This file follows docs/dns/bgp.md. Each node is the backup for the previous region, and all nodes
// share the address of the first name server. BIRD runs on the nodes, on the regions' routers and
// in the internet namespace.

const (
	anycastAddress = "198.18.53.53"
	internetAS     = 64500
)

// routerConfig is the start of the configuration of a router, and sessionConfig is one of its sessions.
const (
	routerConfig = `router id %s;
log stderr all;
protocol device {}
protocol kernel { ipv4 { export all; }; }
protocol bfd { interface "*" { interval 300 ms; multiplier 3; }; }
`
	sessionConfig = `protocol bgp {
  local %s as %d; neighbor %s as %d; bfd on; connect delay time 1; connect retry time 1; error wait time 1, 2;
  ipv4 { import all; export %s; };
}
`
)

const bgpSection = `
bgp:
  routes:
    - {name: meridian_gateway, address: %s, kind: gateway}
    - {name: meridian_backup, address: %s, kind: backup}
    - {name: meridian_dns, address: %s, kind: nameServer}
`

// replace is strings.ReplaceAll for a text that must be present.
func replace(t *testing.T, text, old, with string) string {
	t.Helper()
	if !strings.Contains(text, old) {
		t.Fatalf("got no %q in:\n%s", old, text)
	}
	return strings.ReplaceAll(text, old, with)
}

// prepareBGP edits the files of init and starts the routers. It returns init's steps with the new delegation.
func (c *cluster) prepareBGP(t *testing.T, conf, steps string) string {
	hosttest.Need(t, "bird", "birdc")
	internet := fmt.Sprintf(routerConfig, backboneAddress)
	for i, r := range c.regions {
		r.routed = []string{fmt.Sprintf("198.18.%d.10", i+1)}
	}
	for i, r := range c.regions {
		n, gateway, as := r.nodes[0], fmt.Sprint("192.0.2.", 100+i), internetAS+10+i
		own, backup := r.routed[0], c.regions[(i+len(c.regions)-1)%len(c.regions)].routed[0]
		for _, address := range []string{own, backup, anycastAddress} {
			n.machine.IP(t, "address add %s dev lo", address)
		}
		name := strings.ReplaceAll(r.name, "-", "") + "-1.yaml"
		text := hosttest.Read(t, conf+"/"+name)
		text = replace(t, text, n.address+`:53"`, n.address+`:53", "`+anycastAddress+`:53"`)
		text = replace(t, text, `address: "`+n.address+":", `address: ":`)
		text = replace(t, text, "\ngateway:\n", "\ngateway:\n  advertise: ["+own+"]\n")
		hosttest.Write(t, conf, name, text+fmt.Sprintf(bgpSection, own, backup, anycastAddress))

		// BIRD accepts only neighbors that an address of the interface leads to.
		c.internet.IP(t, "address add %s peer %s dev %s noprefixroute", backboneAddress, gateway, r.uplink)
		r.router.IP(t, "address add %s peer %s dev %s", gateway, backboneAddress, r.uplink)
		r.router.IP(t, "address add %s peer %s dev node0 noprefixroute", gateway, n.address)
		internet += fmt.Sprintf(sessionConfig, backboneAddress, internetAS, gateway, as, "none")
		startRouter(t, r.router, fmt.Sprintf(routerConfig, gateway)+
			fmt.Sprintf(sessionConfig, gateway, as, backboneAddress, internetAS, "all")+
			fmt.Sprintf(sessionConfig, gateway, as, n.address, internetAS+1, "none"))

		hosttest.Write(t, conf, "bird-"+n.address+".conf", shippedBIRDConfig(t, map[string]any{
			"NODE_ADDRESS": n.address, "ROUTER_ADDRESS": gateway, "ROUTER_AS": as,
			"GATEWAY_PREFIX": prefixOf(own), "BACKUP_PREFIX": prefixOf(backup), "DNS_PREFIX": prefixOf(anycastAddress),
		}))
		n.bgp = &speaker{config: conf + "/bird-" + n.address + ".conf", dir: hosttest.Folder(t)}
		n.startBIRD(t)
		n.startAnnouncer(t)
	}
	startRouter(t, c.internet, internet)
	first := c.regions[0].nodes[0].address
	document := hosttest.Read(t, conf+"/service.yaml")
	hosttest.Write(t, conf, "service.yaml", replace(t, document, `["`+first+`"]`, `["`+anycastAddress+`"]`))
	return replace(t, steps, "IN A "+first, "IN A "+anycastAddress)
}

func prefixOf(address string) string { return address[:strings.LastIndex(address, ".")] + ".0/24" }

// shippedBIRDConfig returns the packaged configuration with other values for its constants.
func shippedBIRDConfig(t *testing.T, values map[string]any) string {
	text := hosttest.Read(t, root+"/packaging/bird/bird.conf")
	for name, value := range values {
		line := regexp.MustCompile(`define ` + name + ` = [^;]+`).FindString(text)
		if line == "" {
			t.Fatalf("the packaged bird.conf does not define %s", name)
		}
		text = replace(t, text, line, fmt.Sprintf("define %s = %v", name, value))
	}
	return text
}

func startRouter(t *testing.T, in hosttest.Namespace, config string) {
	dir := hosttest.Folder(t)
	hosttest.Write(t, dir, "bird.conf", config)
	runBIRD(t, in, dir+"/bird.conf", dir)
}

// runBIRD raises the priority of BIRD, so that a busy machine does not make BFD time out.
func runBIRD(t *testing.T, in hosttest.Namespace, config, dir string) *hosttest.Process {
	return hosttest.Start(t, nil, in.Command("nice", "-n", "-15", "bird", "-f", "-c", config, "-s", dir+"/bird.ctl")...)
}

// speaker holds the programs that announce the routes of a node.
type speaker struct {
	config, dir     string
	bird, announcer *hosttest.Process
}

func (n *node) startBIRD(t *testing.T) { n.bgp.bird = runBIRD(t, n.machine, n.bgp.config, n.bgp.dir) }

func (n *node) birdc(t *testing.T, command ...string) string {
	return hosttest.Run(t, append([]string{"birdc", "-s", n.bgp.dir + "/bird.ctl"}, command...)...)
}

// startAnnouncer runs the command of the packaged unit, with the paths of the node's sockets.
func (n *node) startAnnouncer(t *testing.T) {
	unit := hosttest.Read(t, root+"/packaging/meridian-bgp.service")
	command := replace(t, regexp.MustCompile(`ExecStart=.*`).FindString(unit), "ExecStart=/usr/bin/", "")
	command = replace(t, command, "/run/meridian", n.bgp.dir) + " --bird-socket " + n.bgp.dir + "/bird.ctl"
	n.bgp.announcer = hosttest.Start(t, nil, n.machine.Command(strings.Fields(command)...)...)
}

// linkSocket shows the announcer the admin socket, whose path changes with each start of the node.
func (n *node) linkSocket(t *testing.T) {
	if n.bgp == nil {
		return
	}
	link := filepath.Join(n.bgp.dir, "admin.sock")
	_ = os.Remove(link) // there is none before the first start
	if err := os.Symlink(strings.TrimPrefix(n.socket(), "unix://"), link); err != nil {
		t.Fatal(err)
	}
}

// awaitRoute waits until the internet routes the gateway address of a region to another, or to itself.
func (c *cluster) awaitRoute(t *testing.T, of, to *region) {
	t.Helper()
	hosttest.Eventually(t, startTime, "routing the address of "+of.name+" to "+to.name, func() (bool, string) {
		route := hosttest.Run(t, c.internet.Command("ip", "route", "show", prefixOf(of.routed[0]))...)
		return strings.Contains(route, " dev "+to.uplink+" "), route
	})
}
