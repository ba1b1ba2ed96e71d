//go:build linux

package dns

import (
	"fmt"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/porttest"
)

// TestBuiltInTable asks a name server without a geo database for clients on
// both coasts of the United States.
func TestBuiltInTable(t *testing.T) {
	harness.Parallel(t)
	const east, west = "198.51.100.1", "198.51.100.2"
	const service = `name: contoso
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [192.0.2.1]}, {name: ns2.gtm.test, addresses: [192.0.2.2]}]
profiles:
  - name: nearest
    trafficRoutingMethod: Performance
    endpoints:
      - {name: east, target: ` + east + `, alwaysServe: Enabled, endpointLocation: us-east-1}
      - {name: west, target: ` + west + `, alwaysServe: Enabled, endpointLocation: us-west-2}
  - name: state
    trafficRoutingMethod: Geographic
    endpoints:
      - {name: east, target: ` + east + `, alwaysServe: Enabled, geoMapping: [US]}
      - {name: west, target: ` + west + `, alwaysServe: Enabled, geoMapping: [US-CA, US-WA]}
`
	at := porttest.Reserve(t, "127.0.0.1")
	n := harness.NewNode(t, "", fmt.Sprintf("node: {name: a, location: us-east-1, roles: [dns], dataDir: state}\ndns: {listen: [%q]}\nservice: service.yaml\n", at), service)
	n.Start(t)
	for client, want := range map[string]string{
		"128.32.1.0/24":  west, // UC Berkeley
		"128.95.1.0/24":  west, // University of Washington
		"2607:f140::/48": west, // UC Berkeley
		"18.9.22.0/24":   east, // MIT
		"128.59.1.0/24":  east, // Columbia
	} {
		harness.AwaitAnswer(t, harness.StartTime, at, "A nearest.gtm.test +subnet="+client, want)
		harness.AwaitAnswer(t, harness.StartTime, at, "A state.gtm.test +subnet="+client, want)
	}
}
