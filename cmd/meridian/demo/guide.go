package demo

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"
)

// Guide writes what is running where and what to try.
func (d *Demo) Guide(w io.Writer) {
	say(w, "dashboard  http://%s   (what is up, where clients go and why, and buttons to take a location out)", d.sites[0].admin)
	say(w, "\nthree locations, a process each, one cluster; zone %s, service %s", zoneName, serviceName)
	for _, s := range d.sites {
		say(w, "  %-12s process %d   dns %s   gateway http://%s   admin http://%s", s.Display, s.node.pid(), s.dns, s.gateway, s.admin)
	}
	say(w, "documents  %s (edit it and save: the primary reads it again)", d.service)
	say(w, "logs       %s", d.dir)
	say(w, "\ntry, in another terminal:")
	d.guideAnswers(w)
	d.guideOrders(w)
}

// guideAnswers explains how to send queries as a client.
func (d *Demo) guideAnswers(w io.Writer) {
	port, first, europe := d.options.DNSPort, d.sites[0].Addr, d.sites[1]
	for _, c := range sampleClients() {
		if c.Code == "US" || c.Code == "DE" || c.Code == "JP" || c.Code == "ZA" {
			say(w, "  dig @%s -p %d contoso.gtm.test +short +subnet=%s   # %s", first, port, c.Net, c.Country)
		}
	}
	say(w, "  dig @%s -p %d weighted.gtm.test +subnet=203.0.113.0/24   # also priority geographic multivalue subnet nested performance", europe.Addr, port)
	say(w, "  curl --resolve contoso.gtm.test:%d:%s http://contoso.gtm.test:%d/orders", d.options.GatewayPort, europe.Addr, d.options.GatewayPort)
}

// guideOrders explains how to read and change the state as an operator.
func (d *Demo) guideOrders(w io.Writer) {
	ask, me := "", program()
	if d.options.AdminPort != DefaultAdminPort {
		ask = " --server " + d.sites[0].admin
	}
	say(w, "  %s resolve contoso --client 141.20.1.1 --explain%s", me, ask)
	say(w, "  %s health%s", me, ask)
	say(w, "  %s --server %s location disable westus2 --reason demo   # at any node; its late clients are carried elsewhere", me, d.sites[1].admin)
	say(w, "  %s --server %s location enable westus2", me, d.sites[2].admin)
	say(w, "  %s demo stop westeurope%s   # kills the process; shows the failover with numbers", me, d.move())
	say(w, "  %s demo start westeurope%s", me, d.move())
	say(w, "  %s demo load japaneast%s   # until it has three gateways; then it shrinks again", me, d.move())
}

// program is what a user types to run this program: its name alone if the shell
// finds it.
func program() string {
	name := filepath.Base(os.Args[0])
	found, err := exec.LookPath(name)
	if err != nil {
		return os.Args[0]
	}
	there, err := os.Stat(found)
	own, _ := os.Executable() // "" matches no file
	here, ownErr := os.Stat(own)
	if err == nil && ownErr == nil && os.SameFile(there, here) {
		return name
	}
	return os.Args[0]
}

// move is the flag with which a command in another terminal finds this demo.
func (d *Demo) move() string {
	if d.options.DNSPort == DefaultDNSPort {
		return ""
	}
	return " --dns-port " + strconv.Itoa(d.options.DNSPort)
}

// Ready writes the line which reports that everything answers.
func (d *Demo) Ready(w io.Writer, since time.Time) {
	say(w, "\nready after %s: one cluster, and all gateways are up by the verdict of all nodes; Ctrl-C ends the demo", seconds(time.Since(since)))
}
