package externaldns

import (
	"testing"

	"meridian/admin/api"
)

func TestUncheckedEndpointCannotTakeOver(t *testing.T) {
	for status, want := range map[string]bool{"Online": true, "Unmonitored": true, "CheckingEndpoint": false} {
		other := api.Endpoint{Name: "external-dns.eu", Target: "192.0.2.2", Tier: "available", MonitorStatus: status}
		if got := (owner{"us", "us"}).summarize([]api.Endpoint{other}).otherUp; got != want {
			t.Errorf("%s: got %t, want %t", status, got, want)
		}
	}
}
