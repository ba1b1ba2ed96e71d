package apiproxy

import (
	"maps"
	"testing"

	"meridian/node/nodetest"
)

func TestRemoteBackends(t *testing.T) {
	l := nodetest.Live(t, nodetest.Header+`
locations:
  - {name: westus2, gateways: [{name: us-1, addresses: [192.0.2.10]}]}
  - {name: westeurope, gateways: [{name: eu-1, addresses: [192.0.2.20]}]}
backends:
  - {name: us, url: "http://us.test", region: westus2}
  - {name: eu, url: "http://eu.test", region: westeurope}
  - {name: any, url: "http://any.test"}
`)
	if got, want := remoteBackends(l.Generation, "westus2"), (map[string]bool{"us": false, "eu": true, "any": false}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
