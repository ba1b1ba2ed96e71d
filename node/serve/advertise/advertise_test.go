package advertise

import (
	"encoding/json"
	"strings"
	"testing"

	"meridian/internal/kube"
	"meridian/node/nodetest"
)

func TestAdvertisementOf(t *testing.T) {
	for ingress, want := range map[string]string{
		`{"ip":"192.0.2.2"},{"hostname":"lb.test"},{"ip":"192.0.2.1"}`: "192.0.2.1 192.0.2.2",
		`{"hostname":"lb.test"}`: "lb.test",
		`{"ip":"invalid"}`:       "",
	} {
		var found []kube.Service
		if err := json.Unmarshal([]byte(`[{"status":{"loadBalancer":{"ingress":[`+ingress+`]}}}]`), &found); err != nil {
			t.Fatal(err)
		}
		a, err := advertisementOf(found)
		if got := strings.Join(a.addrs, " ") + a.host; got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q, %v; want %q", ingress, got, err, want)
		}
	}
}

func TestProbedName(t *testing.T) {
	for config, want := range map[string]string{
		`{}`: "contoso.gtm.test",
		`{customHeaders: [{name: Host, value: "api.example.com:443"}]}`: "api.example.com",
		`{protocol: TCP}`: "",
	} {
		l := nodetest.Live(t, nodetest.Header+`
locations: [{name: West US 2, gateways: [{name: w, addresses: [192.0.2.10]}]}]
profiles: [{name: contoso, trafficRoutingMethod: Performance, monitorConfig: `+config+`}]
`)
		if got := probedName(l); got != want {
			t.Errorf("%s: got %q, want %q", config, got, want)
		}
	}
}
