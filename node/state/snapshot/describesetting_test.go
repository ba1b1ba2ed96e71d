package snapshot

import (
	"testing"

	"meridian/cluster/intent"
)

func TestDescribeSetting(t *testing.T) {
	for _, c := range []struct {
		name string
		p    intent.Property
		text string
		want string
	}{
		{"West US 2", intent.DisableGateway, "true", "West US 2 is disabled"},
		{"West US 2", intent.DisableGateway, "false", "West US 2 is enabled"},
		{"West US 2", intent.Shed, "819", "West US 2 has 20 % of its clients sent elsewhere"},
		{"West US 2", intent.Shed, "", "West US 2 receives all of its clients again"},
		{"endpoint/shop/a", intent.EndpointStatus, "Disabled", "endpoint shop/a is disabled"},
		{"service", intent.SteeringStopped, "true", "automatic steering was stopped"},
		{"profileSteering/shop", intent.SteeringStopped, "false", "automatic steering of profile shop was resumed"},
		{"service", intent.Frozen, "true", "automatic failover was paused"},
		{"target/shop/a", intent.Verdict, "down", "target shop/a is forced down"},
		{"target/shop/a", intent.Verdict, "", "target shop/a follows its health checks again"},
		{"backend/b", intent.Breaker, "open", "the circuit breaker of backend b is forced open"},
		{"node/eu-1", intent.Forgotten, "true", "node eu-1 is removed from the cluster"},
	} {
		if got := DescribeSetting(c.name, c.p, c.text); got != c.want {
			t.Errorf("%s %s %q: got %q, want %q", c.name, c.p, c.text, got, c.want)
		}
	}
}
