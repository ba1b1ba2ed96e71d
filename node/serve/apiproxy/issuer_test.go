package apiproxy

import (
	"testing"

	"meridian/gateway/policy/jwt"
)

func TestSeverityOfIssuerMismatch(t *testing.T) {
	for _, tt := range []struct {
		rejected bool
		want     string
	}{{false, "info"}, {true, "critical"}} {
		c := jwt.APIConflict{API: "a", Rejected: tt.rejected}
		c.Issuer, c.Published = "https://a.test", "https://b.test"
		if got := issuerProblems([]jwt.APIConflict{c}); len(got) != 1 || got[0].Severity != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}

func TestAnyTenantIsOnlyANote(t *testing.T) {
	if got := issuerProblems([]jwt.APIConflict{{API: "a"}}); len(got) != 1 || got[0].Severity != "info" {
		t.Errorf("got %v, want one note", got)
	}
}
