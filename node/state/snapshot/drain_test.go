package snapshot

import (
	"fmt"
	"testing"
	"time"
)

func TestHopelessTTLOfOneProfileDoesNotDelayRestarts(t *testing.T) {
	for _, tt := range []struct{ shared, own, want int }{
		{30, 10, 30}, {30, 900, 900}, {30, 86400, 30}, {3600, 30, 3600},
	} {
		g := compiled(t, fmt.Sprintf(`
name: www
zone: gtm.test
nameServers: [{name: ns.example.net}]
locations: [{name: westus2, gateways: [{name: us, addresses: [192.0.2.1]}]}]
profiles:
  - {name: www, trafficRoutingMethod: Priority, ttl: %d}
  - {name: pay, trafficRoutingMethod: Priority, ttl: %d, endpoints: [{name: us, location: westus2}]}
`, tt.shared, tt.own), nil)
		if got := g.Index.DrainTTL; got != time.Duration(tt.want)*time.Second {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}
