package journal

import (
	"testing"

	"meridian/cluster/intent"
)

func TestDescribeDefault(t *testing.T) {
	for _, tt := range []struct {
		property   intent.Property
		plan, want string
	}{
		{intent.BackendStatus, "Enabled", "Enabled, as set in the plan"},
		{intent.Breaker, "", "controlled by its circuit breaker rule"},
		{intent.Verdict, "", "determined by health checks"},
	} {
		if got := DescribeDefault(tt.property, tt.plan); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.property, got, tt.want)
		}
	}
}

func TestSettingText(t *testing.T) {
	by := &intent.Held{}
	by.By, by.Reason = "socket:0", "canary"
	for _, tt := range []struct {
		object   intent.Object
		property intent.Property
		value    string
		by       *intent.Held
		want     string
	}{
		{"location/eu", intent.Shed, "3891", by, "location eu is set to receive 5% of its clients, by local user root: canary"},
		{"location/eu", intent.DisableGateway, "false", nil, "location eu is enabled, as set in the plan"},
		{"profileLocation/shop/eu", intent.DisableLocation, "true", by, "location eu (profile shop) is disabled, by local user root: canary"},
		{"target/shop/a", intent.Verdict, "", nil, "target shop/a follows its health checks again"},
	} {
		if got := settingText(intent.Target{Object: tt.object, Property: tt.property}, tt.value, tt.by); got != tt.want {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}

func TestCallersAreReadable(t *testing.T) {
	for name, want := range map[string]string{"socket:0": "local user root", "socket:7": "local user 7", "loopback": "a local user", "token:ci": "token:ci"} {
		h := &intent.Held{}
		h.By, h.Reason = name, "test"
		if got := ByWhom(h); got != ", by "+want+": test" {
			t.Errorf("%s: got %q, want it to name %q", name, got, want)
		}
	}
}
