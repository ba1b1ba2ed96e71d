package lookup

import (
	"testing"
	"time"

	"meridian/internal/testing/dnstest"
	"meridian/node/base/members/rpc"
	"meridian/node/nodetest"
)

func TestUnresolvableAliases(t *testing.T) {
	const document = nodetest.Header + `
profiles:
  - {name: alias, trafficRoutingMethod: Priority, endpoints: [{name: a, target: a.example.net}]}
  - {name: flat, trafficRoutingMethod: Priority, flatten: true, endpoints: [{name: a, target: a.example.net}]}
`
	fails, denies := dnstest.Answer{Rcode: "SERVFAIL"}, dnstest.Answer{Rcode: "NXDOMAIN"}
	roots := dnstest.Answer{Answer: []string{". 60 IN NS a.root."}}
	for name, tt := range map[string]struct {
		target, root, other dnstest.Answer
		peer                func(name, rrtype string) dnstest.Answer
		want                bool
	}{
		"SERVFAIL":             {fails, roots, denies, broken, true},
		"NXDOMAIN":             {denies, roots, denies, broken, true},
		"empty answer":         {dnstest.Answer{}, roots, denies, broken, true},
		"a peer resolves it":   {fails, roots, denies, onlyA, false},
		"only the cache works": {fails, roots, fails, broken, false},
		"every name is denied": {denies, denies, denies, broken, false},
	} {
		calls := rpc.Mux{}
		peer, _ := startResolver(t, nodetest.New(t), document, loopbackPeers{Mux: calls, other: calls}, tt.peer)
		answer := func(name, _ string) dnstest.Answer {
			if a, ok := map[string]dnstest.Answer{"a.example.net.": tt.target, ".": tt.root}[name]; ok {
				return a
			}
			return tt.other
		}
		n, _ := startResolver(t, nodetest.New(t), document, loopbackPeers{Mux: rpc.Mux{}, other: calls}, answer)
		_, _ = peer.resolver.Lookup(t.Context(), "a.example.net.")
		_, _ = n.resolver.Lookup(t.Context(), "a.example.net.")
		if n.checkAliases(time.Now()); n.Unresolvable("alias/a") != nil {
			t.Errorf("%s: one failure was enough", name)
		}
		n.checkAliases(time.Now().Add(confirmTime))
		alias, flat, blame := n.Unresolvable("alias/a"), n.Unresolvable("flat/a"), codes(n.resolverProblems())
		if (alias != nil) != tt.want || flat != nil || (blame == "") != tt.want {
			t.Errorf("%s: got %v, %v if flattened, and %q, want an error: %v", name, alias, flat, blame, tt.want)
		}
	}
}

func TestRecoveredResolverMayHaveCachedFailures(t *testing.T) {
	f, now := aliasFailure{}, time.Now()
	f.update(now, false, false)
	for _, after := range []time.Duration{2 * confirmTime, recoveryTime} {
		if f.update(now.Add(after), false, true); f.confirmed != (after == recoveryTime) {
			t.Errorf("after %v: got %+v", after, f)
		}
	}
}
