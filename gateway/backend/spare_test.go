package backend_test

import (
	"testing"
	"time"

	"meridian/gateway/backend"
)

func TestSpares(t *testing.T) {
	f := newFarm(t, nil, "a", "next", "b", "c")
	f.config.Backends[2].Region = "eu"
	f.config.Pools = []backend.Pool{
		{Name: "p", Members: []backend.Member{
			{Backend: "a"}, {Backend: "next", Priority: 1}, {Backend: "b", Priority: 2}, {Backend: "c", Priority: 2},
		}},
		pool("q", "c"),
	}
	all := start(t, f.options())
	s := build(t, all, f.config)
	expect := func(when string, later time.Duration, want bool) {
		t.Helper()
		if got := all.Spares(time.Now().Add(later)); got["a"] > 0 || got["next"] > 1 || got["b"] > 1 != want || got["c"] > 0 {
			t.Errorf("%s: got %v, want b %t and no others", when, got, want)
		}
	}
	expect("at the start", 0, true)
	all.Probed(map[string]backend.Probe{"a": {Suspected: true}})
	expect("a is suspected", 0, false)
	all.Probed(map[string]backend.Probe{"next": {Failing: true}})
	expect("the next one fails", 0, false)
	all.Probed(nil)
	all.SetOverrides(map[string]backend.Override{"a": {Disabled: true}})
	expect("a is disabled", 0, false)
	all.SetOverrides(nil)
	calls(t, find(t, s, "b"), 1)
	expect("b has had a request", 0, false)
	expect("later", time.Hour, true)
}
