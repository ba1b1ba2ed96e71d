package integration

import (
	"fmt"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/internal/testing/dnstest"
	"meridian/node"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const oneFlat = head + `
profiles:
  - name: flat
    trafficRoutingMethod: Priority
    flatten: true
    endpoints: [{name: a, target: a.example.net, alwaysServe: Enabled}]
`

// TestAddressesSurviveResolverFailures checks that an unresolved flattened name gets NODATA, not
// NXDOMAIN. Once resolved, its addresses survive a dead resolver, a negative answer and a restart
// without a resolver.
func TestAddressesSurviveResolverFailures(t *testing.T) {
	t.Parallel()
	w := newNodeDir(t, oneFlat)
	var answer atomic.Value
	answer.Store(dnstest.Answer{Answer: []string{"a.example.net. 1 IN A 192.0.2.7"}})
	fake := newFakeDNS(t, func(_, rrtype string) dnstest.Answer {
		if a := answer.Load().(dnstest.Answer); rrtype == "A" || a.Rcode != "" {
			return a
		}
		return dnstest.Answer{}
	})
	n := w.start(t, nil) // its resolver is dead
	if r := ask(t, n, "flat.gtm.test.", dnswire.TypeA); r.RcodeName != "NOERROR" || len(r.Answer) != 0 {
		t.Errorf("nothing known: got %s with %d answers, want NOERROR with none", r.RcodeName, len(r.Answer))
	}
	if problem(status(t, n), "address_unknown") == "" {
		t.Errorf("nothing known: want address_unknown in the status")
	}
	stop(t, n)

	n = w.start(t, func(o *node.Options) { o.Config.Resolver.Servers = []netip.AddrPort{fake.Addr()} })
	wait(t, "the name is answered", func() bool { return addrs(t, n, "flat.gtm.test.") == "192.0.2.7" })
	answer.Store(dnstest.Answer{Rcode: "NXDOMAIN"})
	wait(t, "the address is stale", func() bool {
		n.Observe.Names.Resolver().Refresh("a.example.net.")
		return n.State.Publisher.Load().Addresses["a.example.net."].Stale
	})
	if got := addrs(t, n, "flat.gtm.test."); got != "192.0.2.7" {
		t.Errorf("name denied: got %q, want 192.0.2.7", got)
	}
	stop(t, n)

	n = w.start(t, nil)
	if got := addrs(t, n, "flat.gtm.test."); got != "192.0.2.7" {
		t.Errorf("restart with a dead resolver: got %q, want 192.0.2.7", got)
	}
	if problem(status(t, n), "address_stale") == "" {
		t.Errorf("restart with a dead resolver: want address_stale in the status")
	}
}

// TestFlattenedTTL checks that the TTL of a flattened answer never exceeds that of its source
// records in the same address family, even after a refresh.
func TestFlattenedTTL(t *testing.T) {
	t.Parallel()
	w := newNodeDir(t, strings.Replace(oneFlat, "flatten: true", "flatten: true\n    ttl: 300", 1))
	var ttl, asked atomic.Int64
	ttl.Store(6)
	fake := newFakeDNS(t, func(_, rrtype string) dnstest.Answer {
		asked.Add(1)
		switch rrtype {
		case "A":
			return dnstest.Answer{Answer: []string{fmt.Sprintf("a.example.net. %d IN A 192.0.2.7", ttl.Load())}}
		case "AAAA":
			return dnstest.Answer{Answer: []string{"a.example.net. 3600 IN AAAA 2001:db8::7"}}
		}
		return dnstest.Answer{}
	})
	n := w.start(t, func(o *node.Options) { o.Config.Resolver.Servers = []netip.AddrPort{fake.Addr()} })
	defer stop(t, n)
	left := func(rrtype uint16) uint32 {
		r := ask(t, n, "flat.gtm.test.", rrtype)
		if len(r.Answer) != 1 {
			return 0
		}
		return r.Answer[0].TTL
	}
	wait(t, "the name is answered", func() bool { return left(dnswire.TypeA) > 0 })
	if a, aaaa := left(dnswire.TypeA), left(dnswire.TypeAAAA); a < 1 || a > 6 || aaaa != 300 {
		t.Errorf("got TTL %d for A and %d for AAAA, want 1 to 6, the target's, and 300, the profile's", a, aaaa)
	}
	ttl.Store(200)
	wait(t, "the same address lasts longer", func() bool { return left(dnswire.TypeA) > 6 })
	if a := left(dnswire.TypeA); a > 200 {
		t.Errorf("looked up again: got TTL %d, want at most 200", a)
	}
	if got := asked.Load(); got > 8 {
		t.Errorf("got %d questions for one name, want one for each family and one every few seconds", got)
	}
}

// TestSteeredName checks that a flattened name causes a warning if its addresses depend on the
// client's location. A client subnet scope alone causes none.
func TestSteeredName(t *testing.T) {
	t.Parallel()
	w := newNodeDir(t, strings.Replace(oneFlat, "alwaysServe: Enabled}", "alwaysServe: Enabled}, {name: b, target: b.example.net, alwaysServe: Enabled}", 1))
	fake := newFakeDNS(t, func(name, rrtype string) dnstest.Answer {
		if rrtype != "A" {
			return dnstest.Answer{}
		}
		record := name + " 60 IN A 192.0.2."
		return dnstest.Answer{Answer: []string{record + "7"}, For: func(client netip.Prefix) []string {
			if name == "a.example.net." {
				return []string{name + " 60 IN CNAME cdn.example.org.", fmt.Sprintf("cdn.example.org. 60 IN A 192.0.2.%d", client.Addr().As4()[0])}
			}
			return []string{record + "7"}
		}}
	})
	n := w.start(t, func(o *node.Options) { o.Config.Resolver.Servers = []netip.AddrPort{fake.Addr()} })
	defer stop(t, n)
	wait(t, "both names are known", func() bool { return len(n.State.Publisher.Load().Addresses) == 2 })
	n.Observe.Names.FindSteering(t.Context())
	var found []string
	for _, p := range status(t, n).Problems {
		if p.Code == "name_steered" {
			found = append(found, p.Subject)
		}
	}
	if got := strings.Join(found, " "); got != "name/a.example.net." {
		t.Errorf("got %q warned of, want a.example.net alone", got)
	}
	r, err := n.API.Views.Resolve(t.Context(), api.ResolveRequest{Name: "flat", Type: "A", Explain: true})
	if err != nil || !strings.Contains(r.TraceText, "a.example.net. resolves to different addresses") {
		t.Errorf("got %v and no word of it in\n%s", err, r.TraceText)
	}
}

// TestLifetimeLeft checks that the remaining TTL is never 0, never exceeds the target's TTL, and is
// bounded for stale addresses.
func TestLifetimeLeft(t *testing.T) {
	t.Parallel()
	now := time.Unix(1_000_000, 0)
	for _, tt := range []struct {
		name       string
		ttl, until time.Duration
		want       uint32
	}{
		{"just looked up", time.Minute, time.Minute, 60},
		{"a while ago", time.Minute, 20500 * time.Millisecond, 20},
		{"in its last second", time.Minute, time.Millisecond, 1},
		{"held longer than its TTL", 2 * time.Second, 5 * time.Second, 2},
		{"not to be kept at all", 0, 4 * time.Second, 1},
		{"expired, and no server answers", time.Minute, -time.Hour, snapshot.ExpiredTTL},
	} {
		var l snapshot.Lifetime
		l.Store(&[2]resolver.Lifetime{{TTL: tt.ttl, Until: now.Add(tt.until)}})
		if got := l.Left(routing.IPv4, now); got != tt.want {
			t.Errorf("%s: got %d s, want %d", tt.name, got, tt.want)
		}
	}
	if got := new(snapshot.Lifetime).Left(routing.IPv6, now); got != snapshot.ExpiredTTL {
		t.Errorf("addresses of the last run: got %d s, want %d", got, snapshot.ExpiredTTL)
	}
}

// TestTooManyTargets checks that Check and New reject a plan with more targets than the prober
// allows, and report the numbers.
func TestTooManyTargets(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	b.WriteString(head + "profiles:\n")
	for i := range healthprobe.MaxTargets/200 + 1 {
		fmt.Fprintf(&b, "  - {name: p%d, trafficRoutingMethod: Weighted, monitorConfig: {protocol: TCP, port: 9}, endpoints: [", i)
		for j := range 200 {
			fmt.Fprintf(&b, "{name: e%d, target: 127.%d.%d.%d}, ", j, 1+i/250, i%250, 1+j)
		}
		b.WriteString("]}\n")
	}
	w := newNodeDir(t, b.String())
	want := fmt.Sprintf("targets to probe, but the limit is %d", healthprobe.MaxTargets)
	if _, err := node.Check(w.path("service.yaml")); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("check: got %v, want %q", err, want)
	}
	if n, err := node.New(w.options(t)); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("new: got %v, %v, want %q", n, err, want)
	}
}
