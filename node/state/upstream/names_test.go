package upstream

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/internal/network/dnswire"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/porttest"
	"meridian/internal/testing/waittest"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
)

const document = nodetest.Header + `
locations:
  - {name: West US 2, gateways: [{name: w, addresses: [192.0.2.10]}]}
  - {name: East US, gateways: [{name: e, addresses: [192.0.2.20]}]}
  - {name: West Europe, gateways: [{name: n, addresses: [192.0.2.30]}]}
profiles:
  - {name: shop, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1, alwaysServe: Enabled}]}
  - {name: alias, trafficRoutingMethod: Priority, endpoints: [{name: a, target: good.example.net, alwaysServe: Enabled}]}
`

// newNames returns a Names in westus2 whose resolver is served by answer.
func newNames(t *testing.T, o Options, answer func(name, rrtype string) dnstest.Answer) *Names {
	t.Helper()
	server, err := dnstest.NewServer(porttest.Reserve(t, "127.0.0.1").String(), true, answer)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	l := nodetest.Live(t, document)
	o.Location, o.Advertised, o.Servers = "westus2", netip.MustParseAddr("192.0.2.10"), []netip.AddrPort{server.Addr()}
	o.Live, o.Renew, o.Logger, o.Fresh = func() *snapshot.Live { return l }, func() {}, slog.New(slog.DiscardHandler), time.Second
	n, err := NewNames(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Shutdown(context.Background()) })
	return n
}

// onlyGood resolves good.example.net and no other name.
func onlyGood(name, rrtype string) dnstest.Answer {
	if name == "good.example.net." && rrtype == "A" {
		return dnstest.Answer{Answer: []string{name + " 3600 IN A 192.0.2.7"}}
	}
	return dnstest.Answer{}
}

func TestAddresses(t *testing.T) {
	n := newNames(t, Options{}, onlyGood)
	for _, tt := range []struct{ host, addrs, source string }{
		{"192.0.2.9", "[192.0.2.9]", "literal"},
		{"app.localhost", "[127.0.0.1 ::1]", "literal"},
		{"shop.gtm.test", "[192.0.2.1]", "zone"},
		{"alias.gtm.test", "[192.0.2.7]", "zone"},
		{"good.example.net", "[192.0.2.7]", "dns"},
		{"missing.example.net", "[]", "dns"},
	} {
		addrs, err := n.Addresses(t.Context(), tt.host)
		if source := n.Describe("http://" + tt.host).Source; err != nil || fmt.Sprint(addrs) != tt.addrs || source != tt.source {
			t.Errorf("%s: got %v from %s, %v; want %s from %s", tt.host, addrs, source, err, tt.addrs, tt.source)
		}
	}
}

// TestSavedAddresses checks that a node which starts without working DNS uses the
// addresses that its last run saved.
func TestSavedAddresses(t *testing.T) {
	var saved map[dnswire.Name][]netip.Addr
	saves := 0
	first := newNames(t, Options{Store: func(m map[dnswire.Name][]netip.Addr) error {
		saved, saves = m, saves+1
		return nil
	}}, onlyGood)
	eventually(t, "the address to be saved", func() bool {
		_, err := first.Addresses(t.Context(), "good.example.net")
		return err == nil && first.Save() == nil && len(saved) == 1
	})
	if before := saves; first.Save() != nil || saves != before {
		t.Error("unchanged addresses were saved again")
	}

	second := newNames(t, Options{Saved: saved}, func(string, string) dnstest.Answer { return dnstest.Answer{Rcode: "SERVFAIL"} })
	addrs, err := second.Addresses(t.Context(), "good.example.net")
	if host := second.Describe("http://good.example.net"); err != nil || fmt.Sprint(addrs) != "[192.0.2.7]" || host.Source != "kept" || !host.Stale {
		t.Errorf("got %v, %+v, %v; want the saved address, marked as stale", addrs, host, err)
	}
	if addrs, err := second.Addresses(t.Context(), "new.example.net"); err == nil {
		t.Errorf("a name that was not saved: got %v, want the resolver's error", addrs)
	}

	older := map[dnswire.Name][]netip.Addr{"good.example.net.": {netip.MustParseAddr("192.0.2.7")}}
	upgraded := newNames(t, Options{Saved: older}, func(string, string) dnstest.Answer { return dnstest.Answer{Rcode: "SERVFAIL"} })
	if addrs, err := upgraded.Addresses(t.Context(), "good.example.net"); err != nil || len(addrs) != 1 {
		t.Errorf("a name that an older release saved: got %v, %v; want its address", addrs, err)
	}
}

func TestNear(t *testing.T) {
	n := newNames(t, Options{}, onlyGood)
	here, east, europe, unknown := n.Near("westus2"), n.Near("eastus"), n.Near("westeurope"), n.Near("")
	if here != 0 || east <= here || europe <= east || unknown <= europe {
		t.Errorf("got %d, %d, %d, %d; want 0 and then increasing distances", here, east, europe, unknown)
	}
}

// TestNamesThatClientsChoose checks that names which do not exist are never watched,
// however many are requested, and that one is found once it has been created.
func TestNamesThatClientsChoose(t *testing.T) {
	t.Parallel()
	var created atomic.Bool
	n := newNames(t, Options{}, func(name, rrtype string) dnstest.Answer {
		if rrtype == "A" && name == "late.example.net." && created.Load() {
			return dnstest.Answer{Answer: []string{name + " 3600 IN A 192.0.2.1"}}
		}
		return onlyGood(name, rrtype)
	})
	watched := func() int { return len(*n.watched.Load()) }
	for i := range 40 {
		if found, err := n.Addresses(t.Context(), fmt.Sprintf("n%d.example.net", i)); err != nil || len(found) > 0 {
			t.Fatalf("got %v %v, want no addresses", found, err)
		}
	}
	if got := watched(); got != 0 {
		t.Errorf("%d names without addresses are watched, want none", got)
	}
	for range 2 {
		if found, err := n.Addresses(t.Context(), "good.example.net"); err != nil || len(found) != 1 {
			t.Fatalf("got %v %v, want an address", found, err)
		}
	}
	if found, err := n.Addresses(t.Context(), "late.example.net"); err != nil || len(found) > 0 || watched() != 1 {
		t.Fatalf("got %v %v and %d watched, want no addresses and good.example.net", found, err, watched())
	}
	created.Store(true)
	eventually(t, "the newly created name", func() bool {
		found, err := n.Addresses(t.Context(), "late.example.net")
		return err == nil && len(found) == 1
	})
	if got := watched(); got != 2 {
		t.Errorf("%d names are watched, want both that exist", got)
	}
}

var eventually = waittest.Poller{Timeout: 30 * time.Second, Interval: 5 * time.Millisecond}.Until

// TestNamesResolveAsOnTheHost checks that the hosts file and the search domains apply,
// except to a name with a final dot and to the target of an alias.
func TestNamesResolveAsOnTheHost(t *testing.T) {
	dir := t.TempDir()
	o := Options{ResolvConf: filepath.Join(dir, "resolv.conf"), HostsFile: filepath.Join(dir, "hosts")}
	for path, text := range map[string]string{o.ResolvConf: "search svc.local\noptions ndots:5\n", o.HostsFile: "192.0.2.9 legacy\n"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	n := newNames(t, o, func(name, rrtype string) dnstest.Answer {
		if strings.HasSuffix(name, ".svc.local.") && rrtype == "A" {
			return dnstest.Answer{Answer: []string{name + " 30 IN A 192.0.2.8"}}
		}
		return onlyGood(name, rrtype)
	})
	for host, want := range map[string]string{
		"legacy": "[192.0.2.9]", "orders": "[192.0.2.8]", "dns:Orders.shop": "[192.0.2.8]",
		"good.example.net": "[192.0.2.8]", "good.example.net.": "[192.0.2.7]", "alias.gtm.test": "[192.0.2.7]",
	} {
		if addrs, err := n.Addresses(t.Context(), host); err != nil || fmt.Sprint(addrs) != want {
			t.Errorf("%s: got %v, %v; want %s", host, addrs, err, want)
		}
	}
	eventually(t, "the address to be remembered", func() bool { return n.lastKnown("orders") != nil })
	if addrs, _ := n.Addresses(t.Context(), "orders."); len(addrs) > 0 {
		t.Errorf("orders.: got %v, want no addresses", addrs)
	}
}

// TestRefreshFollowsAliases checks that the outside name is looked up again if a backend
// reaches it through a name in our own zone.
func TestRefreshFollowsAliases(t *testing.T) {
	n := newNames(t, Options{}, onlyGood)
	if _, err := n.Addresses(t.Context(), "alias.gtm.test"); err != nil {
		t.Fatal(err)
	}
	if n.Refresh("alias.gtm.test") == nil {
		t.Error("got no lookup of the alias's target")
	}
	if n.Refresh("shop.gtm.test") != nil {
		t.Error("got a lookup of a name that the plan answers")
	}
}
