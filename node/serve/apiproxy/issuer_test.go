package apiproxy

import (
	"testing"

	"meridian/gateway/policy/jwt"
)

func TestSeverityOfIssuerMismatch(t *testing.T) {
	for _, tt := range []struct {
		rejected, upgrading bool
		want                string
	}{{false, false, "info"}, {false, true, "warning"}, {true, false, "critical"}} {
		c := jwt.APIConflict{API: "a", Rejected: tt.rejected}
		c.Issuer, c.Published = "https://a.test", "https://b.test"
		if got := issuerProblems([]jwt.APIConflict{c}, tt.upgrading); len(got) != 1 || got[0].Severity != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}

func TestAnyTenantFailsStatusOnlyDuringAnUpgrade(t *testing.T) {
	for upgrading, want := range map[bool]string{false: "info", true: "warning"} {
		if got := issuerProblems([]jwt.APIConflict{{API: "a"}}, upgrading); len(got) != 1 || got[0].Severity != want {
			t.Errorf("upgrading = %t: got %v, want %s", upgrading, got, want)
		}
	}
}
