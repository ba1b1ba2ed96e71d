package advertise

import (
	"encoding/json"
	"strings"
	"testing"

	"meridian/internal/kube"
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
