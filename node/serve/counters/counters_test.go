package counters

import (
	"testing"

	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
)

func TestLimitMetricsAreRegistered(t *testing.T) {
	f := nodetest.New(t)
	c := New(Options{Live: func() *snapshot.Live { return nil }, Peers: f.Members, Group: f.Group, State: f.State, Logger: f.Logger, Registerer: f.Registry})
	if _, err := c.Open(); err != nil {
		t.Fatal(err)
	}
	families, err := f.Registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	registered := map[string]bool{}
	for _, family := range families {
		registered[family.GetName()] = true
	}
	for _, name := range []string{"meridian_limit_keys", "meridian_limit_peers", "meridian_limit_evicted_keys_total", "meridian_quota_entries"} {
		if !registered[name] {
			t.Errorf("%s is not registered", name)
		}
	}
}
