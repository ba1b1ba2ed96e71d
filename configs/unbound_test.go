package configs_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestUnbound: whatever keeps sending clients to a disabled location is listed,
// and is a warning unless the document has disabled it.
func TestUnbound(t *testing.T) {
	s := mustCompile(t, `name: www
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [192.0.2.1]}, {name: ns2.example.net}]
locations:
  - {name: westus2, gateways: [{name: us, addresses: [192.0.2.1]}]}
  - {name: westeurope, gateways: [{name: eu, addresses: [eu.alb.example]}]}
profiles:
  - name: shop
    endpoints:
      - {name: it's us, target: 192.0.2.9, endpointLocation: West US 2}
      - {name: off, target: 192.0.2.8, endpointLocation: westus2, endpointStatus: Disabled}
      - {name: bound, location: westus2}
      - {name: elsewhere, target: 192.0.2.7, endpointLocation: Japan East}
      - {name: nested, profile: targets, endpointLocation: westeurope}
      - {name: nested-bound, profile: www, endpointLocation: westeurope}
      - {name: direct, profile: www-westus2-01.direct, endpointLocation: Japan East}
  - {name: targets, trafficRoutingMethod: Weighted, endpoints: [{name: a, target: 192.0.2.6}]}
  - {name: alias, trafficRoutingMethod: Priority, endpoints: [{name: a, target: eu.alb.example}]}
records: |
  old A 192.0.2.1
  lb CNAME eu.alb.example.
  test CNAME www-westus2-01.direct
  good CNAME www-westus2-01.regional
  other A 192.0.2.5
`)
	var got []string
	for _, u := range s.Unbound {
		subject, _, _ := strings.Cut(u.Subject, " (")
		got = append(got, string(u.Location)+": "+subject)
	}
	want := []string{
		"westus2: endpoint shop/it's us", "westus2: endpoint shop/off", "westeurope: endpoint shop/nested", "westus2: endpoint shop/direct",
		"westeurope: endpoint alias/a", "westus2: static record old.gtm.test. A", "westeurope: static record lb.gtm.test. CNAME",
		"westus2: static record test.gtm.test. CNAME",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	for i, advice := range map[int]string{0: `replace its endpointLocation with "location: westus2"`, 2: `with "location: westeurope"`, 3: `with "location: westus2"`, 4: `add "location: westeurope"`} {
		if u := s.Unbound[i]; !strings.Contains(u.Remedy, advice) {
			t.Errorf("%s: got %q, want %q in it", u.Subject, u.Remedy, advice)
		}
	}
	if text := s.Warnings.Error(); len(s.Warnings) != len(want)-1 || !strings.Contains(text, `meridian endpoint disable 'shop/it'\''s us'`) {
		t.Errorf("got warnings\n%s\nwant one for each that is enabled, with a command that a shell reads correctly", text)
	}
}
