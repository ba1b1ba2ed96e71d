package snapshot

import (
	"net/url"
	"testing"

	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/gateway/backend"
	"meridian/gateway/pipeline"
)

func TestBackendsThatLeadToGatewaysKeepTheirHost(t *testing.T) {
	s := compiled(t, severalServices+`
  - {name: servers, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 203.0.113.3}]}
backends:
  - {name: gateways, url: "http://plain.gtm.test"}
  - {name: servers, url: "http://servers.gtm.test"}
  - {name: outside, url: "http://app.example"}
`, nil).Service
	for _, b := range PipelineOf(s, &nodefile.Node{Gateway: &nodefile.Gateway{}}).Backends.Backends {
		if got, want := b.HostHeader.KeepsClients(b.URL), b.Name != "gateways"; got != want {
			t.Errorf("%s keeps the client's Host: got %t, want %t", b.Name, got, want)
		}
	}
}

// A URL could match a backend of the document, and the API would then send that backend's credentials.
func TestHostHeaderDoesNotChangeTheBackendOfAnAPI(t *testing.T) {
	s := &configs.Service{APIs: []pipeline.API{{HostHeader: backend.HostByScheme}, {}}}
	u := &url.URL{Scheme: "http", Host: "10.0.0.1"}
	got := PipelineOf(s, &nodefile.Node{Gateway: &nodefile.Gateway{Backend: u}}).APIs
	if got[0].Backend != NodeFileBackend || got[1].Backend != NodeFileBackend {
		t.Errorf("got %+v, want the node's backend by name", got)
	}
}
