package delegation

import (
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
)

// TestNestedParent checks who is taken for the parent of eu.api.zz if the plan also has api.zz.
func TestNestedParent(t *testing.T) {
	const inner, outer = dnswire.Name("eu.api.zz."), dnswire.Name("api.zz.")
	const rootAddr, provider = "127.0.0.24", "127.0.0.25"
	ds := func(zone string, seed byte) string { return keyOf(zone, seed).ToDS(dns.SHA256).String() }
	ours := func(zone string) []string { return []string{zone + " NS ns1.gtm.test.", "ns1.gtm.test. A " + ns1} }
	direct := append(ours("eu.api.zz."), ds("eu.api.zz.", 7))
	theirs := []string{"api.zz. NS ns.provider.zz.", "ns.provider.zz. A " + provider}
	for _, tt := range []struct {
		name         string
		public       []string // the records of zz; nil if its server is down
		internal     []string // the records of the copy of zz that the resolver sees, if there is one
		noRoot       bool
		forwarded    bool // the resolver sends api.zz to our name servers
		parent       dnswire.Name
		own, certain bool
		unanchored   dnswire.Name
	}{
		{name: "delegated", public: append(ours("api.zz."), ds("api.zz.", 1)), parent: outer, own: true, certain: true},
		{name: "delegated without a DS record", public: ours("api.zz."), parent: outer, own: true, certain: true, unanchored: outer},
		{name: "delegated under another name", public: []string{"api.zz. NS a.zz.", "a.zz. A " + ns1}, parent: outer, own: true, certain: true, unanchored: outer},
		{name: "delegated, no root", public: ours("api.zz."), noRoot: true, forwarded: true, parent: outer, own: true, certain: true, unanchored: outer},
		{name: "not delegated", public: direct, parent: "zz.", certain: true},
		{name: "neither is delegated", public: []string{}, parent: "zz.", certain: true},
		{name: "delegated to another provider", public: theirs, parent: outer, certain: true},
		{name: "delegated to both", public: append(ours("api.zz."), theirs...), parent: outer, certain: true},
		{name: "our name at another address", public: []string{"api.zz. NS ns1.gtm.test.", "ns1.gtm.test. A " + provider}, parent: outer, certain: true},
		{name: "delegated only internally", public: direct, internal: ours("api.zz."), forwarded: true, parent: "zz.", certain: true},
		{name: "forwarded, no root", public: direct, noRoot: true, forwarded: true, parent: outer},
		{name: "parent down", parent: "zz."},
	} {
		t.Run(tt.name, func(t *testing.T) {
			checker, n, l := newSignedChecker(t)
			servers := l.Service.Zones[0].NameServers
			for _, origin := range []dnswire.Name{outer, inner} {
				l.Service.Zones = append(l.Service.Zones, dnsserver.Zone{Origin: origin, NameServers: servers, Signed: true})
			}
			n.sign(t, ns1, l, testKey(1))
			n[ns2] = n[ns1]
			n.serve(t, provider, zoneWith("api.zz.", 0, direct...))
			if !tt.noRoot {
				n.serve(t, rootAddr, zoneWith(".", 3, "zz. NS ns.zz.", "ns.zz. A "+parentA, ds("zz.", 2)))
			}
			if tt.public != nil {
				n.serve(t, parentA, zoneWith("zz.", 2, tt.public...))
			}
			known := []string{". NS a.root.", "a.root. A " + rootAddr, "zz. NS ns.zz.", ds("zz.", 2), "ns1.gtm.test. A " + ns1, "ns2.gtm.test. A " + ns2}
			if known = append(known, "ns.zz. A "+parentA); tt.internal != nil {
				known[len(known)-1] = "ns.zz. A " + parentB
				n.serve(t, parentB, zoneWith("zz.", 0, tt.internal...))
			}
			if tt.forwarded {
				known = append(known, "api.zz. NS ns1.gtm.test.")
			}
			delete(n, recursiveAddr)
			n.serve(t, recursiveAddr, func(m *dns.Msg) {
				m.Answer = slices.DeleteFunc(records(known...), func(rr dns.RR) bool {
					return rr.Header().Rrtype != m.Question[0].Qtype || !strings.EqualFold(rr.Header().Name, m.Question[0].Name)
				})
			})
			p, err := checker.ParentDS(t.Context(), inner)
			certain := err == nil && p.Proven && len(p.Failed) == 0
			if p.Parent != tt.parent || p.Own != tt.own || certain != tt.certain || p.Unanchored != tt.unanchored {
				t.Errorf("got %+v, %v, want %+v", p, err, tt)
			}
		})
	}
}
