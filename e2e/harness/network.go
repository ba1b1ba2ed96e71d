//go:build linux

package harness

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"meridian/internal/testing/hosttest"
)

// Numbers of the hosts that are not regions.
const (
	BackendHost   = 101
	TargetHost    = 102
	ReferenceHost = 103
)

// Internet is a router namespace with a link to each host. The router drops packets silently, like
// a real network.
type Internet struct {
	router hosttest.Namespace
	Hosts  map[int]hosttest.Namespace
	pref   int // priority of the next rule
}

// NewInternet makes a router without hosts.
func NewInternet(t *testing.T) *Internet {
	t.Helper()
	n := &Internet{router: hosttest.NewNamespace(t), Hosts: map[int]hosttest.Namespace{}, pref: 1000}
	hosttest.Run(t, n.router.Command("sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_forward")...)
	return n
}

// Host is the address of a host.
func Host(number int) netip.Addr { return netip.AddrFrom4([4]byte{10, 77, byte(number), 2}) }

// Attach links a host to the router, once.
func (n *Internet) Attach(t *testing.T, number int) (hosttest.Namespace, netip.Addr) {
	t.Helper()
	if ns, there := n.Hosts[number]; there {
		return ns, Host(number)
	}
	ns := hosttest.NewNamespace(t)
	n.Link(t, ns, number)
	n.Hosts[number] = ns
	return ns, Host(number)
}

// Link connects a host to the router.
func (n *Internet) Link(t *testing.T, ns hosttest.Namespace, number int) {
	t.Helper()
	link := fmt.Sprintf("h%d", number)
	hosttest.Run(t, "ip", "-n", string(n.router), "link", "add", link, "type", "veth", "peer", "name", "eth0", "netns",
		string(ns))
	gateway := fmt.Sprintf("10.77.%d.1", number)
	hosttest.Run(t, "ip", "-n", string(n.router), "address", "add", gateway+"/24", "dev", link)
	hosttest.Run(t, "ip", "-n", string(n.router), "link", "set", link, "up")
	hosttest.Run(t, "ip", "-n", string(ns), "address", "add", Host(number).String()+"/24", "dev", "eth0")
	hosttest.Run(t, "ip", "-n", string(ns), "link", "set", "eth0", "up")
	hosttest.Run(t, "ip", "-n", string(ns), "route", "add", "default", "via", gateway)
}

// Rule adds a routing rule. Earlier rules take precedence.
func (n *Internet) Rule(t *testing.T, words string) {
	t.Helper()
	n.pref++
	args := append([]string{"ip", "-n", string(n.router), "rule", "add", "pref", fmt.Sprint(n.pref)}, strings.Fields(words)...)
	hosttest.Run(t, args...)
}

// Drop discards packets from one host to another. words narrows the match, as in "ipproto udp dport
// 53".
func (n *Internet) Drop(t *testing.T, from, to int, words string) {
	t.Helper()
	n.Rule(t, fmt.Sprintf("from %s to %s %s blackhole", Host(from), Host(to), words))
}

// Split discards all packets between two groups of hosts.
func (n *Internet) Split(t *testing.T, left, right []int) {
	t.Helper()
	for _, l := range left {
		for _, r := range right {
			n.Drop(t, l, r, "")
			n.Drop(t, r, l, "")
		}
	}
}

// Heal removes all rules.
func (n *Internet) Heal(t *testing.T) {
	t.Helper()
	for pref := 1001; pref <= n.pref; pref++ {
		hosttest.Run(t, "ip", "-n", string(n.router), "rule", "delete", "pref", fmt.Sprint(pref))
	}
	n.pref = 1000
}
