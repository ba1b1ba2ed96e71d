package edge

import (
	"testing"

	"meridian/gateway/policy/limit"
	"meridian/node/current"
	"meridian/node/support/nodetest"
)

func TestLimitMetricsAreRegistered(t *testing.T) {
	f := nodetest.New(t)
	ed := New(options(f, f.Publisher(t, twoLocations, current.Hooks{})))
	if _, err := ed.openCounters(limit.New(limit.Options{})); err != nil {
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
