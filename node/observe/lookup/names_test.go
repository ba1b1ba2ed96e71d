package lookup

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/healthprobe"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/porttest"
	"meridian/internal/testing/waittest"
	"meridian/node/base/members"
	"meridian/node/nodetest"
	"meridian/node/state/publisher"
)

const document = nodetest.Header + `
profiles:
  - name: flat
    trafficRoutingMethod: Priority
    flatten: true
    endpoints: [{name: a, target: a.example.net, alwaysServe: Enabled}]
  - name: fixed
    trafficRoutingMethod: Priority
    endpoints: [{name: b, target: b.example.net, alwaysServe: Enabled}]
`

// start returns a running Names whose resolver is served by answer.
func start(t *testing.T, f *nodetest.Fixture, answer func(name, rrtype string) dnstest.Answer) (*Names, *publisher.Publisher) {
	t.Helper()
	return startWith(t, f, document, nil, answer)
}

func startWith(
	t *testing.T, f *nodetest.Fixture, document string, peers members.Peers,
	answer func(name, rrtype string) dnstest.Answer,
) (*Names, *publisher.Publisher) {
	t.Helper()
	n, p := startResolver(t, f, document, peers, answer)
	n.StartTasks()
	return n, p
}

func startResolver(
	t *testing.T, f *nodetest.Fixture, document string, peers members.Peers,
	answer func(name, rrtype string) dnstest.Answer,
) (*Names, *publisher.Publisher) {
	t.Helper()
	server, err := dnstest.NewServer(porttest.Reserve(t, "127.0.0.1").String(), true, answer)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	p := f.Publisher(t, document, publisher.Hooks{})
	if peers == nil {
		peers = f.Members
	}
	n, err := New(Options{
		Servers: []netip.AddrPort{server.Addr()}, Live: p.Load, Publisher: p, Peers: peers,
		Group: f.Group, State: f.State, Logger: f.Logger, Registerer: f.Registry,
		Suspect: func(healthprobe.TargetID) {},
	})
	if err != nil {
		t.Fatal(err)
	}
	n.Start()
	if err := n.Follow(p.Load().Generation); err != nil {
		t.Fatal(err)
	}
	return n, p
}

// onlyA resolves a.example.net, and answers NXDOMAIN for other names.
func onlyA(name, rrtype string) dnstest.Answer {
	switch {
	case name != "a.example.net.":
		return dnstest.Answer{Rcode: "NXDOMAIN"}
	case rrtype == "A":
		return dnstest.Answer{Answer: []string{name + " 60 IN A 192.0.2.7"}}
	}
	return dnstest.Answer{}
}

func broken(string, string) dnstest.Answer { return dnstest.Answer{Rcode: "SERVFAIL"} }

func codes(list []api.Problem) string {
	var out []string
	for _, p := range list {
		out = append(out, p.Code+" "+p.Subject)
	}
	return strings.Join(out, ", ")
}

// TestAddressesSurviveRestart checks that a resolver failure after a restart does not
// empty the answers of a flattened profile.
func TestAddressesSurviveRestart(t *testing.T) {
	dir := t.TempDir()
	f := nodetest.Open(t, dir)
	_, p := start(t, f, onlyA)
	eventually(t, "the address", func() bool { return len(p.Load().Addresses["a.example.net."].Addrs) == 1 })
	if got := codes(AddressProblems(p.Load())); got != "" {
		t.Errorf("got %q, want no problems", got)
	}
	f.Stop(t)

	_, p = start(t, nodetest.Open(t, dir), broken)
	p.Flush()
	if got := fmt.Sprint(p.Load().Addresses["a.example.net."].Addrs); got != "[192.0.2.7]" {
		t.Errorf("after a restart: got %s, want the saved address", got)
	}
	if got, want := codes(AddressProblems(p.Load())), "address_stale name/a.example.net."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestUnknownAddress(t *testing.T) {
	_, p := start(t, nodetest.New(t), broken)
	if got, want := codes(AddressProblems(p.Load())), "address_unknown name/a.example.net."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestMissingName checks that a target which is not probed is reported if it does not exist.
func TestMissingName(t *testing.T) {
	n, p := start(t, nodetest.New(t), onlyA)
	eventually(t, "the problem", func() bool { return codes(n.Problems(p.Load())) == "name_missing name/b.example.net." })
	if got := n.Problems(p.Load())[0].Text; !strings.Contains(got, "fixed/b") || !strings.Contains(got, "NXDOMAIN") {
		t.Errorf("got %q, want the endpoint and the reason", got)
	}
}

var eventually = waittest.Poller{Timeout: 30 * time.Second, Interval: 5 * time.Millisecond}.Until
