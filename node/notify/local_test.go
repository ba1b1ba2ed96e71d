package notify

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/node/replica"
)

// TestDivide: what one node alone has in its status goes into its report, in short.
func TestDivide(t *testing.T) {
	own, shared := splitProblems([]api.Problem{
		{Severity: "critical", Code: "listener_missing", Subject: "listener/[::]:53", Text: strings.Repeat("é", 200)},
		{Severity: "warning", Code: "certificate_not_renewed", Subject: "certificate/www.shop.test"},
		{Severity: "warning", Code: "certificate_expires", Subject: "certificate/cert.pem"},
		{Severity: "warning", Code: "target_down", Subject: "target/shop/a"},
	}, []string{"www.shop.test"})
	want := []replica.OwnProblem{
		{Severity: "critical", Code: "listener_missing", Subject: "listener/[::]:53", Text: strings.Repeat("é", replica.MaxScalingText/2)},
		{Severity: "warning", Code: "certificate_expires", Subject: "certificate/cert.pem"},
	}
	if diff := cmp.Diff(want, own); diff != "" || len(shared) != 2 {
		t.Errorf("got %d shared ones, want 2; its own (-want +got):\n%s", len(shared), diff)
	}
}

// TestSettingText: orders in words.
func TestSettingText(t *testing.T) {
	for _, c := range []struct {
		name string
		p    intent.Property
		text string
		want string
	}{
		{"West US 2", intent.DisableGateway, "true", "West US 2 is disabled"},
		{"West US 2", intent.DisableGateway, "false", "West US 2 is enabled"},
		{"West US 2", intent.Shed, "819", "West US 2: 20 % of its clients are sent elsewhere"},
		{"West US 2", intent.Shed, "", "West US 2 gets all of its clients again"},
		{"endpoint/shop/a", intent.EndpointStatus, "Disabled", "endpoint shop/a is disabled"},
		{"service", intent.Frozen, "true", "verdicts are frozen: probes change no answer"},
		{"target/shop/a", intent.Verdict, "down", "target shop/a counts as down"},
		{"target/shop/a", intent.Verdict, "", "target shop/a is what probes find"},
		{"backend/b", intent.Breaker, "open", "the breaker of backend b is held open"},
		{"node/eu-1", intent.Forgotten, "true", "node eu-1 is gone for good"},
	} {
		if got := settingText(c.name, c.p, c.text); got != c.want {
			t.Errorf("%s %s %q: got %q, want %q", c.name, c.p, c.text, got, c.want)
		}
	}
}
