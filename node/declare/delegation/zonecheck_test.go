package delegation

import (
	"cmp"
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"meridian/admin/api"
	"meridian/internal/network/resolver"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/porttest"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
)

// delegationSetup describes how the parent and the second name server of gtm.test answer.
type delegationSetup struct {
	parent, second func(name, rrtype string) dnstest.Answer
	notTCP         bool // the second server does not listen on TCP
}

const delegated = `name: contoso
zone: gtm.test
nameServers:
  - {name: ns1.gtm.test, addresses: [127.0.0.1]}
  - {name: ns2.gtm.test, addresses: [127.0.0.13]}
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    endpoints: [{name: a, target: 192.0.2.1, alwaysServe: Enabled}]
`

// newChecker returns a Checker for a document. It queries all name servers on one port.
func newChecker(t *testing.T, document string, recursive netip.AddrPort, o Options) *Checker {
	t.Helper()
	r, err := resolver.New(resolver.Options{Servers: []netip.AddrPort{recursive}, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Shutdown(context.Background()) })
	l := nodetest.Live(t, document)
	o.Resolver, o.Live = r, func() (*snapshot.Live, error) { return l, nil }
	if o.Done == nil {
		o.Done = func(bool) {}
	}
	return New(o)
}

func TestUncheckedDelegationIsNoted(t *testing.T) {
	public := strings.ReplaceAll(delegated, "gtm.test", "gtm.corp.zz")
	for document, want := range map[string]string{
		public:                                  "info delegation_unchecked",
		public + "allowedSources: [10.0.0.0/8]": "",
		delegated:                               "",
	} {
		got := ""
		for _, p := range newChecker(t, document, netip.MustParseAddrPort("127.0.0.1:1"), Options{}).Problems() { // sends no queries
			got += p.Severity + " " + p.Code
		}
		if got != want {
			t.Errorf("got %q, want %q for:\n%s", got, want, document)
		}
	}
}

// TestZoneCheck checks that each way in which the parent or a name server can differ from
// the plan has a finding, and the right severity.
func TestZoneCheck(t *testing.T) {
	ns := []string{"gtm.test. 86400 IN NS ns1.gtm.test.", "gtm.test. 86400 IN NS ns2.gtm.test."}
	glue := []string{"ns1.gtm.test. 86400 IN A 127.0.0.1", "ns2.gtm.test. 86400 IN A 127.0.0.13"}
	refer := func(ns, glue []string) func(string, string) dnstest.Answer {
		return func(string, string) dnstest.Answer { return dnstest.Answer{Authority: ns, Additional: glue} }
	}
	serve := func(serial string, ns []string) func(string, string) dnstest.Answer {
		return func(_, rrtype string) dnstest.Answer {
			if rrtype == "SOA" {
				return dnstest.Answer{Authoritative: true, Answer: []string{"gtm.test. 5 IN SOA ns1.gtm.test. h.gtm.test. " + serial + " 1 1 1 1"}}
			}
			return dnstest.Answer{Authoritative: true, Answer: ns}
		}
	}
	signed := func(name, rrtype string) dnstest.Answer {
		if rrtype == "DS" {
			return dnstest.Answer{Authoritative: true, Answer: []string{"gtm.test. 60 IN DS 20326 8 2 E06D44B80B8F1D39A95C0B0D7C65D08458E880409BBC683457104237C7F8EC8D"}}
		}
		return refer(ns, glue)(name, rrtype)
	}
	alias := func(string, string) dnstest.Answer {
		return dnstest.Answer{Authoritative: true, Answer: []string{"gtm.test. 60 IN CNAME www.example."}}
	}
	refuse := func(string, string) dnstest.Answer { return dnstest.Answer{Rcode: "REFUSED"} }
	tests := []struct {
		name    string
		world   delegationSetup
		lost    bool // the parent is not found
		want    []string
		problem string // severity and code; "warning delegation_differs" if empty
	}{
		{name: "all agree", world: delegationSetup{parent: refer(ns, glue), second: serve("1", ns)}},
		{
			name: "parent lists another server", world: delegationSetup{parent: refer([]string{ns[0], "gtm.test. 1 IN NS old.example."}, glue), second: serve("1", ns)},
			want: []string{"(udp) delegates gtm.test. to [ns1.gtm.test. old.example.], but the plan lists [ns1.gtm.test. ns2.gtm.test.]", "(tcp) delegates"},
		},
		{
			name: "parent has old glue", world: delegationSetup{parent: refer(ns, []string{glue[0], "ns2.gtm.test. 1 IN A 192.0.2.9"}), second: serve("1", ns)},
			want: []string{"(udp) has glue [192.0.2.9] for ns2.gtm.test., but the plan lists [127.0.0.13]", "(tcp) has glue"},
		},
		{
			name: "parent has no glue", world: delegationSetup{parent: refer(ns, nil), second: serve("1", ns)},
			want: []string{"has glue [] for ns1.gtm.test.", "has glue [] for ns2", "has glue [] for ns1", "has glue [] for ns2"},
		},
		{
			name: "parent has a DS record, the zone no key", world: delegationSetup{parent: signed, second: serve("1", ns)},
			want: []string{"error: parent 127.0.0.12"}, problem: "critical delegation_bogus",
		},
		{
			name: "parent has an alias in its place", world: delegationSetup{parent: alias, second: serve("1", ns)},
			want: []string{"(udp) has a CNAME record from gtm.test. to www.example.", "(tcp) has a CNAME"},
		},
		{
			name: "parent's TTL is short", world: delegationSetup{parent: refer([]string{"gtm.test. 5 IN NS ns1.gtm.test.", ns[1]}, glue), second: serve("1", ns)},
			want: []string{"(udp) delegates gtm.test. with a TTL of 5 s", "(tcp) delegates"},
		},
		{
			name: "parent refuses", world: delegationSetup{parent: refuse, second: serve("1", ns)},
			want: []string{"does not delegate gtm.test. (REFUSED)", "does not delegate gtm.test. (REFUSED)"}, problem: "critical delegation_differs",
		},
		{
			name: "parent not found", lost: true, world: delegationSetup{parent: refer(ns, glue), second: serve("1", ns)},
			want: []string{"cannot find the parent zone of gtm.test."},
		},
		{
			name: "server dead over TCP", world: delegationSetup{parent: refer(ns, glue), second: serve("1", ns), notTCP: true},
			want: []string{"does not answer over tcp"},
		},
		{name: "standalone server with another serial", world: delegationSetup{parent: refer(ns, glue), second: serve("7", ns)}},
		{
			name: "server lame", world: delegationSetup{parent: refer(ns, glue), second: refuse},
			want: []string{"(udp) is not authoritative for gtm.test. (REFUSED)", "(tcp) is not authoritative"},
		},
		{
			name: "server lists others", world: delegationSetup{parent: refer(ns, glue), second: serve("1", ns[:1])},
			want: []string{"(udp) lists the name servers [ns1.gtm.test.] for gtm.test., but the plan lists [ns1.gtm.test. ns2.gtm.test.]", "(tcp) lists"},
		},
	}
	var lost atomic.Bool
	recursive := newDNSServer(t, porttest.Reserve(t, "127.0.0.1").String(), true, func(name, rrtype string) dnstest.Answer {
		switch {
		case lost.Load():
			return dnstest.Answer{Rcode: "SERVFAIL"}
		case name == "test." && rrtype == "NS":
			return dnstest.Answer{Answer: []string{"test. 60 IN NS ns.elsewhere.example."}}
		case name == "ns.elsewhere.example." && rrtype == "A":
			return dnstest.Answer{Answer: []string{"ns.elsewhere.example. 60 IN A 127.0.0.12"}}
		}
		return dnstest.Answer{}
	})
	port := newDNSServer(t, porttest.Reserve(t, "127.0.0.1").String(), true, serve("1", ns)).Addr().Port()
	at := func(ip string) string { return ip + ":" + strconv.Itoa(int(port)) }
	var done bool
	checker := newChecker(t, delegated, recursive.Addr(), Options{Port: port, Done: func(ok bool) { done = ok }})
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			lost.Store(tt.lost)
			newDNSServer(t, at("127.0.0.12"), true, tt.world.parent)
			newDNSServer(t, at("127.0.0.13"), !tt.world.notTCP, tt.world.second)
			c := checker.Check(t.Context())
			if len(c.Text) != len(tt.want) || c.OK != (len(tt.want) == 0) || done != c.OK {
				t.Fatalf("got ok %t, reported as %t: %s\nwant %q", c.OK, done, strings.Join(c.Text, "\n"), tt.want)
			}
			hasSerial := func(p api.ZoneProbe) bool { return strings.HasSuffix(p.Detail, ", plan 7") }
			if shown := slices.ContainsFunc(c.Asked, hasSerial); shown != (tt.name == "standalone server with another serial") {
				t.Errorf("the other server's serial is shown: got %t: %+v", shown, c.Asked)
			}
			for i, want := range tt.want {
				if !strings.Contains(c.Text[i], want) {
					t.Errorf("finding %d: got %q, want %q", i, c.Text[i], want)
				}
			}
			var got, want []string
			for _, p := range checker.Problems() {
				got = append(got, p.Severity+" "+p.Code)
			}
			if !c.OK {
				want = []string{cmp.Or(tt.problem, "warning delegation_differs")}
			}
			if !slices.Equal(got, want) {
				t.Errorf("got problems %q, want %q", got, want)
			}
			z, err := checker.Zone(t.Context())
			if err != nil || !tt.lost && z.Parent != "test." || z.Check == nil || z.Serial != 1 || len(z.NameServers) != 2 {
				t.Errorf("zone: got %+v, %v", z, err)
			}
			if tt.name == "all agree" && len(c.Asked) != 3+2*2*2 {
				t.Errorf("got %d queries, want three to the parent and two to each server over both transports: %+v", len(c.Asked), c.Asked)
			}
		})
	}

	t.Run("private zone", func(t *testing.T) {
		newDNSServer(t, at("127.0.0.12"), true, refer(nil, nil))
		newDNSServer(t, at("127.0.0.13"), true, refuse)
		c := newChecker(t, delegated+"allowedSources: [10.0.0.0/8]", recursive.Addr(), Options{Port: port}).Check(t.Context())
		if !c.OK || len(c.Notes) != 2 {
			t.Errorf("got findings %q and notes %q, want only a note for each transport", c.Text, c.Notes)
		}
	})
	t.Run("clustered server with another serial", func(t *testing.T) {
		newDNSServer(t, at("127.0.0.12"), true, refer(ns, glue))
		newDNSServer(t, at("127.0.0.13"), true, serve("7", ns))
		c := newChecker(t, delegated, recursive.Addr(), Options{Port: port, Clustered: true}).Check(t.Context())
		if len(c.Text) != 2 || !strings.Contains(c.Text[0], "serves plan 7, but this node serves plan 1") {
			t.Errorf("got %q, want the different plan over UDP and TCP", c.Text)
		}
	})
}

// TestZoneCheckIPv6 checks that name servers are also queried over IPv6.
func TestZoneCheckIPv6(t *testing.T) {
	refuse := func(string, string) dnstest.Answer { return dnstest.Answer{Rcode: "REFUSED"} }
	first := newDNSServer(t, porttest.Reserve(t, "127.0.0.1").String(), true, refuse).Addr()
	newDNSServer(t, "[::1]:"+strconv.Itoa(int(first.Port())), true, refuse)
	document := strings.Replace(delegated, "addresses: [127.0.0.13]", `addresses: ["::1"]`, 1)
	c := newChecker(t, document, first, Options{Port: first.Port()}).Check(t.Context())
	answers := 0
	for _, p := range c.Asked {
		if strings.HasPrefix(p.Server, "[::1]:") && p.OK && p.Role == "nameServer" {
			answers++
		}
	}
	if answers != 2 || !strings.Contains(strings.Join(c.Text, "\n"), "REFUSED") {
		t.Errorf("got %d answers over IPv6, %+v, want UDP and TCP", answers, c)
	}
}

func TestNameServerBehindNAT(t *testing.T) {
	refuse := func(string, string) dnstest.Answer { return dnstest.Answer{Rcode: "REFUSED"} }
	first := newDNSServer(t, porttest.Reserve(t, "127.0.0.1").String(), true, refuse).Addr()
	for _, left := range []bool{false, true} {
		o := Options{Port: first.Port(), LeftToOthers: func(netip.Addr) bool { return left }}
		c := newChecker(t, delegated, first, o).Check(t.Context())
		reported := strings.Contains(strings.Join(c.Text, "\n"), "does not answer over")
		if noted := strings.Contains(strings.Join(c.Notes, "\n"), "behind NAT"); reported == left || noted != left {
			t.Errorf("left to other locations %t: got findings %q and notes %q", left, c.Text, c.Notes)
		}
	}
}

// newDNSServer serves at the address until the test ends.
func newDNSServer(t *testing.T, address string, tcp bool, answer func(name, rrtype string) dnstest.Answer) *dnstest.Server {
	t.Helper()
	s, err := dnstest.NewServer(address, tcp, answer)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}
