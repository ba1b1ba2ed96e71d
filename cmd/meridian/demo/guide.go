package demo

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"
)

// Guide prints the demo's addresses and some commands to try.
func (d *Demo) Guide(w io.Writer) {
	printLine(w, "dashboard  http://%s", d.sites[0].admin)
	printLine(w, "\nA cluster of three locations is serving the zone %s and the service %s:", zoneName, serviceName)
	for _, s := range d.sites {
		printLine(w, "  %-12s process %d   dns %s   gateway http://%s   admin http://%s", s.Display, s.node.pid(), s.dns, s.gateway, s.admin)
	}
	printLine(w, "document   %s (the primary reloads it when you save it)", d.service)
	printLine(w, "logs       %s", d.dir)
	printLine(w, "socket     unix://%s (use it as --server if you have created a token)", d.sites[0].socket)
	printLine(w, "\nTry these commands in another terminal:")
	d.guideQueries(w)
	d.guideCommands(w)
}

// guideQueries prints commands that act as a client.
func (d *Demo) guideQueries(w io.Writer) {
	port, first, europe := d.options.DNSPort, d.sites[0].Addr, d.sites[1]
	for _, c := range sampleClients() {
		if c.Code == "US" || c.Code == "DE" || c.Code == "JP" || c.Code == "ZA" {
			printLine(w, "  dig @%s -p %d contoso.gtm.test +short +subnet=%s   # %s", first, port, c.Net, c.Country)
		}
	}
	printLine(w, "  dig @%s -p %d weighted.gtm.test +subnet=203.0.113.0/24   # or: priority, geographic, multivalue, subnet, nested, performance", europe.Addr, port)
	printLine(w, "  curl --resolve contoso.gtm.test:%d:%s http://contoso.gtm.test:%d/orders", d.options.GatewayPort, europe.Addr, d.options.GatewayPort)
}

// guideCommands prints commands that act as an operator.
func (d *Demo) guideCommands(w io.Writer) {
	ask, me := "", program()
	if d.options.AdminPort != DefaultAdminPort {
		ask = " --server " + d.sites[0].admin
	}
	printLine(w, "  %s resolve contoso --client 141.20.1.1 --explain%s", me, ask)
	printLine(w, "  %s health%s", me, ask)
	printLine(w, "  %s --server %s location disable westus2 --reason demo   # works on any node; late requests are relayed", me, d.sites[1].admin)
	printLine(w, "  %s --server %s location enable westus2", me, d.sites[2].admin)
	printLine(w, "  %s drill start --playbook leave-japan --dry-run%s   # or rehearse it in the dashboard", me, ask)
	printLine(w, "  %s demo stop westeurope%s   # kill a node and measure the failover", me, d.portFlag())
	printLine(w, "  %s demo start westeurope%s", me, d.portFlag())
	printLine(w, "  %s demo load japaneast%s   # scale up to three gateways and back", me, d.portFlag())
}

// program returns the command that runs this executable: its base name if that is on
// the PATH, and otherwise the path by which it was started.
func program() string {
	name := filepath.Base(os.Args[0])
	found, err := exec.LookPath(name)
	if err != nil {
		return os.Args[0]
	}
	there, err := os.Stat(found)
	own, _ := os.Executable() // on error, the empty path matches no file
	here, ownErr := os.Stat(own)
	if err == nil && ownErr == nil && os.SameFile(there, here) {
		return name
	}
	return os.Args[0]
}

// portFlag returns the flag that other commands need to find this demo, if any.
func (d *Demo) portFlag() string {
	if d.options.DNSPort == DefaultDNSPort {
		return ""
	}
	return " --dns-port " + strconv.Itoa(d.options.DNSPort)
}

// Ready prints the line that announces that the demo is ready.
func (d *Demo) Ready(w io.Writer, since time.Time) {
	printLine(w, "\nready after %s: the cluster has formed and all gateways are healthy. Press Ctrl-C to stop the demo.", seconds(time.Since(since)))
}
