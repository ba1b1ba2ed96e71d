package replay

import (
	"fmt"
	"slices"
	"testing"

	"meridian/admin/api"
	"meridian/node/nodetest"
	"meridian/node/state/answer"
)

func TestAliasesAreFollowedWithinTheZone(t *testing.T) {
	l := nodetest.Live(t, nodetest.Header+`locations: [{name: westeurope}]
records: |
  www   60 IN CNAME store
  store 60 IN CNAME shop
  away  60 IN CNAME example.org.
profiles:
  - name: shop
    trafficRoutingMethod: Weighted
    endpoints:
      - {name: a, target: 192.0.2.1, weight: 3, alwaysServe: Enabled}
      - {name: b, target: 192.0.2.2, weight: 1, alwaysServe: Enabled}
`)
	for request, want := range map[[2]string][]string{
		{"www", "A"}:     {"0.75 192.0.2.1 true", "0.25 192.0.2.2 true"},
		{"www", "CNAME"}: {"1.00 store.gtm.test. false"},
		{"away", "A"}:    {"1.00 example.org. false"},
	} {
		q, _ := answer.Question(l.Service, api.ResolveRequest{Name: request[0], Type: request[1]})
		chances, err := oddsThroughAliases(l, q)
		var got []string
		for _, c := range chances {
			got = append(got, fmt.Sprintf("%.2f %s %t", c.Probability, c.Answers[len(c.Answers)-1].Data, c.Decided))
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%v: got %q, %v; want %q", request, got, err, want)
		}
	}
}
