package dnsserver

import (
	"testing"

	"github.com/miekg/dns"

	"meridian/routing"
)

func TestNoMajorityFailsOnlyItsProfile(t *testing.T) {
	for _, signed := range []bool{false, true} {
		w := aliasWorld(t, signed)
		plan := &routing.Plan{Profiles: []routing.Profile{
			profile("p", routing.Priority, 30, addressEndpoint("a", "198.51.100.1")),
			profile("named", routing.Priority, 30, addressEndpoint("a", "198.51.100.2")),
		}}
		structure, err := routing.Build(plan, testClients(t))
		if err != nil {
			t.Fatal(err)
		}
		state := structure.NewState()
		state.Endpoints[0].Role = routing.NoMajority
		w.content.Snapshot = structure.Publish(state, nil).Exact()
		w.publish()
		for query, want := range map[string]int{
			"A pay.gtm.test.": dns.RcodeServerFailure, "A gtm.test.": dns.RcodeServerFailure,
			"A named.gtm.test.": dns.RcodeSuccess, "MX gtm.test.": dns.RcodeSuccess,
		} {
			m := w.ask(query)
			if m.Rcode != want || (len(m.Answer)+len(m.Ns) == 0) != (want == dns.RcodeServerFailure) {
				t.Errorf("%s, signed %t: got %v, want %s", query, signed, m, dns.RcodeToString[want])
			}
		}
	}
}
