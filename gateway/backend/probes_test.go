package backend_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/gateway/backend"
)

// TestProbes checks that a pool skips members whose probes fail, regardless of
// priority, unless no other is available. A backend outside a pool is used anyway.
func TestProbes(t *testing.T) {
	f := newFarm(t, nil, "a", "b", "c")
	f.config.Pools = []backend.Pool{{Name: "p", HealthOfLocation: true, Members: []backend.Member{
		{Backend: "a", Weight: 1}, {Backend: "b", Weight: 1}, {Backend: "c", Priority: 1, Weight: 1},
	}}}
	all := start(t, f.options())
	s := build(t, all, f.config)
	off := func(names ...string) map[string]backend.Override {
		out := map[string]backend.Override{}
		for _, name := range names {
			out[name] = backend.Override{Disabled: true}
		}
		return out
	}
	for _, x := range []struct {
		what     string
		probes   map[string]bool
		disabled map[string]backend.Override
		want     []string
		healthy  int
	}{
		{"no probes", nil, nil, []string{"a200", "b200"}, 3},
		{"one fails", map[string]bool{"A": false, "b": true}, nil, []string{"b200", "b200"}, 2},
		{"a priority fails", map[string]bool{"a": false, "b": false}, nil, []string{"c200", "c200"}, 1},
		{"all fail", map[string]bool{"a": false, "b": false, "c": false}, nil, []string{"a200", "b200"}, 0},
		{"the others are disabled", map[string]bool{"b": false}, off("a", "c"), []string{"b200", "b200"}, 0},
		{"the probe was removed", map[string]bool{"a": true}, nil, []string{"a200", "b200"}, 3},
	} {
		all.Probed(probed(x.probes))
		all.SetOverrides(x.disabled)
		target := find(t, s, "p")
		first := target.Explain(time.Now()).Chosen
		got := calls(t, target, 2)
		if first+"200" != got[0] {
			t.Errorf("%s: explained as %s, got %s", x.what, first, got[0])
		}
		if got[0] > got[1] {
			got[0], got[1] = got[1], got[0]
		}
		if diff := cmp.Diff(x.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", x.what, diff)
		}
		if healthy, of := target.Share(time.Now()); healthy != x.healthy || of != 3 {
			t.Errorf("%s: got %d of %d healthy, want %d", x.what, healthy, of, x.healthy)
		}
	}
	all.Probed(probed(map[string]bool{"a": false}))
	if got := calls(t, find(t, s, "a"), 1)[0]; got != "a200" {
		t.Errorf("by itself: got %s, want a200", got)
	}
	if got := calls(t, find(t, build(t, all, f.config), "p"), 1)[0]; got != "b200" {
		t.Errorf("after another plan: got %s, want b200", got)
	}
}

// probed returns probe results for backends, where true means success.
func probed(succeeding map[string]bool) map[string]backend.Probe {
	out := map[string]backend.Probe{}
	for name, ok := range succeeding {
		out[name] = backend.Probe{Failing: !ok}
	}
	return out
}

// TestPreferLatency checks that within a priority, requests go to the members that are
// about as fast as the fastest available one.
func TestPreferLatency(t *testing.T) {
	f := newFarm(t, nil, "a", "b", "c", "d")
	f.config.Pools = []backend.Pool{{Name: "p", PreferLatency: true, Sensitivity: 10 * time.Millisecond, Members: []backend.Member{
		{Backend: "a", Weight: 1}, {Backend: "b", Weight: 3}, {Backend: "c", Weight: 1}, {Backend: "d", Priority: 1},
	}}}
	all := start(t, f.options())
	target := find(t, build(t, all, f.config), "p")
	const ms = time.Millisecond
	at := time.Now()
	for _, x := range []struct {
		what     string
		took     map[string]time.Duration // 0: its probes fail
		disabled string
		want     map[string]int
	}{
		{"nothing is known", nil, "", map[string]int{"a200": 2, "b200": 6, "c200": 2}},
		{"one is far", map[string]time.Duration{"a": 20 * ms, "b": 25 * ms, "c": 40 * ms, "d": 1 * ms}, "", map[string]int{"a200": 2, "b200": 8}},
		{"the quickest is disabled", map[string]time.Duration{"a": 20 * ms, "b": 35 * ms, "c": 60 * ms, "d": 1 * ms}, "a", map[string]int{"b200": 10}},
		{"the quickest fails", map[string]time.Duration{"a": 20 * ms, "b": 0, "c": 60 * ms, "d": 1 * ms}, "a", map[string]int{"c200": 10}},
		{"all are far", map[string]time.Duration{"a": 0, "b": 0, "c": 0, "d": 300 * ms}, "", map[string]int{"d200": 10}},
	} {
		results := map[string]backend.Probe{}
		for range 50 { // until the averages are there
			at = at.Add(time.Second)
			for name, took := range x.took {
				results[name] = backend.Probe{Failing: took == 0, At: at, Took: took}
			}
			all.Probed(results)
		}
		all.SetOverrides(map[string]backend.Override{x.disabled: {Disabled: true}})
		if first, got := target.Explain(time.Now()).Chosen, calls(t, target, 1)[0]; first+"200" != got {
			t.Errorf("%s: explained as %s, got %s", x.what, first, got)
		}
		got := map[string]int{}
		for _, who := range calls(t, target, 10) {
			got[who]++
		}
		if diff := cmp.Diff(x.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", x.what, diff)
		}
	}
}

func TestAddedMemberWaitsForAProbe(t *testing.T) {
	f := newFarm(t, nil, "a", "b")
	f.config.Pools = []backend.Pool{{Name: "p", Members: []backend.Member{{Backend: "a"}, {Backend: "b", Priority: 1}}}}
	all := start(t, f.options())
	s, began := build(t, all, f.config), time.Now().Add(-time.Second)
	servedSince := func(at time.Time) bool { served, _ := s.ResponsesSince("a", at); return served }
	if servedSince(began) {
		t.Error("got a served request before the first")
	}
	for _, x := range []struct {
		probes map[string]backend.Probe
		want   string
	}{
		{map[string]backend.Probe{"a": {Added: true}}, "b200"},
		{map[string]backend.Probe{"a": {Added: true}, "b": {Failing: true}}, "a200"},
		{nil, "a200"},
	} {
		if all.Probed(x.probes); calls(t, find(t, s, "p"), 1)[0] != x.want {
			t.Errorf("%+v: got another member, want %s", x.probes, x.want)
		}
	}
	if !servedSince(began) || servedSince(time.Now().Add(time.Second)) {
		t.Error("got the wrong time for the latest served request")
	}
}
