package current

import (
	"testing"

	"meridian/configs"
)

func TestBackendsThatLeadToGatewaysKeepTheirHost(t *testing.T) {
	s := compiled(t, severalServices+`
  - {name: servers, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 203.0.113.3}]}
edition: 2
backends:
  - {name: gateways, url: "http://plain.gtm.test"}
  - {name: servers, url: "http://servers.gtm.test"}
  - {name: outside, url: "http://app.example"}
`, nil).Service
	for _, b := range PipelineOf(s, &configs.Node{Gateway: &configs.NodeGateway{}}).Backends.Backends {
		if got, want := b.HostHeader.KeepsClients(b.URL), b.Name != "gateways"; got != want {
			t.Errorf("%s keeps the client's Host: got %t, want %t", b.Name, got, want)
		}
	}
}
