package delegation

import (
	"testing"

	"meridian/internal/network/dnswire"
)

func TestReserved(t *testing.T) {
	for zone, want := range map[dnswire.Name]bool{
		"gtm.test.": true, "test.": true, "api.internal.": true, "x.home.arpa.": true,
		"gtm.example.com.": false, "test.example.com.": false, "latest.": false, "arpa.": false,
	} {
		if got := reserved(zone); got != want {
			t.Errorf("%s: got %v, want %v", zone, got, want)
		}
	}
}
