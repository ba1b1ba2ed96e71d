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
