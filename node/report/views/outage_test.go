package views

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/gateway/backend"
	"meridian/gateway/backend/breaker"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/serve/inspection"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

func everywhere(routing.LocationName) bool { return true }

// TestOutages checks that a pool is reported, with place, time and cause, wherever all its members
// are unavailable.
func TestOutages(t *testing.T) {
	service := &configs.Service{
		Backends: []backend.Backend{{Name: "A", Breaker: &breaker.Rule{}}, {Name: "b"}, {Name: "lone"}},
		Pools:    []backend.Pool{{Name: "pool", Members: []backend.Member{{Backend: "A"}, {Backend: "b"}}}},
	}
	early, late := time.Unix(1000, 0).UTC(), time.Unix(2000, 0).UTC()
	opened := func(name string, since time.Time) api.OpenBreaker {
		return api.OpenBreaker{Backend: name, Breaker: api.Breaker{State: "open", Since: &since, Cause: "3 failures in 5m0s"}}
	}
	off := api.OpenBreaker{Backend: "b", Disabled: true, Breaker: api.Breaker{State: "closed"}}
	half := api.OpenBreaker{Backend: "A", Breaker: api.Breaker{State: "halfOpen"}}
	pool := api.Problem{
		Severity: "critical", Code: "backends_out", Subject: "pool/pool", Since: &late,
		Text: "pool pool is blocking all requests at one (westus): A is open (3 failures in 5m0s), b is open (3 failures in 5m0s)",
	}
	gateways := []string{"one", "two", "three", "four", "five"}
	for _, c := range []struct {
		name string
		shut map[string][]api.OpenBreaker // by gateway
		want []api.Problem
	}{
		{"nothing", nil, nil},
		{"one of two", map[string][]api.OpenBreaker{"one": {opened("A", early)}}, nil},
		{"one lets few pass", map[string][]api.OpenBreaker{"one": {half, opened("b", early)}}, nil},
		{"both, at two gateways", map[string][]api.OpenBreaker{"one": {opened("A", early)}, "two": {opened("b", early)}}, nil},
		{"both", map[string][]api.OpenBreaker{"one": {opened("A", early), opened("b", late)}}, []api.Problem{pool}},
		{"the backend in no pool", map[string][]api.OpenBreaker{"two": {opened("lone", early)}}, []api.Problem{{
			Severity: "critical", Code: "backends_out", Subject: "backend/lone", Since: &early,
			Text: "backend lone is blocking all requests at two (westus): lone is open (3 failures in 5m0s)",
		}}},
		{"everywhere", map[string][]api.OpenBreaker{
			"one": {{Backend: "A", Disabled: true}, off}, "two": {{Backend: "A", Disabled: true}, off}, "three": {{Backend: "A", Disabled: true}, off},
			"four": {{Backend: "A", Disabled: true}, off}, "five": {{Backend: "A", Disabled: true}, off},
		}, []api.Problem{{
			Severity: "warning", Code: "backends_out", Subject: "pool/pool",
			Text: "pool pool is blocking all requests at one (westus), two (westus), three (westus) and 2 more: A is disabled, b is disabled",
		}}},
	} {
		var all api.Breakers
		for _, g := range gateways {
			all.Nodes = append(all.Nodes, api.BreakerNews{Node: g, Location: "westus"})
			for _, b := range c.shut[g] {
				b.Node = g
				all.Breakers = append(all.Breakers, b)
			}
		}
		if diff := cmp.Diff(c.want, outages(service, all, nil, everywhere, late)); diff != "" {
			t.Errorf("%s: -want +got:\n%s", c.name, diff)
		}
	}
	unresponsive := opened("lone", early)
	unresponsive.Node, unresponsive.AgeSeconds = "one", members.ContactTime.Seconds()
	if got := outages(service, api.Breakers{Nodes: []api.BreakerNews{{Node: "one"}}, Breakers: []api.OpenBreaker{unresponsive}}, nil, everywhere, late); got != nil {
		t.Errorf("of a gateway that cannot be reached: got %+v, want nothing", got)
	}
}

// TestOpenBreakers checks that an open breaker is reported once per backend, even if its pool has
// other members.
func TestOpenBreakers(t *testing.T) {
	since := time.Unix(1000, 0).UTC()
	open := api.Breaker{State: "open", Since: &since, Cause: "3 failures in 5m0s"}
	all := api.Breakers{Breakers: []api.OpenBreaker{
		{Backend: "a", Node: "one", Location: "westus", Breaker: open},
		{Backend: "a", Node: "two", Location: "westeurope", Breaker: open},
		{Backend: "reported", Node: "one", Breaker: open},
		{Backend: "b", Node: "gone", Breaker: open, AgeSeconds: members.ContactTime.Seconds()},
		{Backend: "off", Node: "one", Disabled: true, Breaker: api.Breaker{State: "closed"}},
	}}
	want := []api.Problem{{
		Severity: "warning", Code: "breaker_open", Subject: "backend/a", Since: &since,
		Text: "the circuit breaker of backend a is open (3 failures in 5m0s) at one (westus), two (westeurope)",
	}}
	if diff := cmp.Diff(want, openBreakers(all, []api.Problem{{Subject: "backend/reported"}})); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// TestUnresponsiveBackends checks that unresponsive backends count towards an outage, like those
// with open breakers. In a pool with healthy members, they cause a warning unless a breaker removes
// them.
func TestUnresponsiveBackends(t *testing.T) {
	service := &configs.Service{
		Backends: []backend.Backend{{Name: "A", Breaker: &breaker.Rule{}}, {Name: "b"}, {Name: "lone"}},
		Pools:    []backend.Pool{{Name: "pool", Members: []backend.Member{{Backend: "A"}, {Backend: "b"}}}},
	}
	now := time.Unix(2000, 0).UTC()
	early, late := now.Add(-time.Minute), now.Add(-20*time.Second)
	row := func(name string, since time.Time) nodereport.Unreachable {
		return nodereport.Unreachable{Backend: name, SinceMs: now.Sub(since).Milliseconds(), LastMs: 1700, Attempts: 7, Why: "connection refused"}
	}
	opened := api.OpenBreaker{Backend: "A", Breaker: api.Breaker{State: "open", Since: &early, Cause: "3 failures in 5m0s"}}
	for _, c := range []struct {
		name         string
		shut         []api.OpenBreaker
		unresponsive []nodereport.Unreachable
		want         []api.Problem
	}{
		{"the backend in no pool", nil, []nodereport.Unreachable{row("lone", late)}, []api.Problem{{
			Severity: "critical", Code: "backends_out", Subject: "backend/lone", Since: &late,
			Text: "backend lone is not responding at one (westus): lone has not responded to any of 7 attempts since 1970-01-01T00:33:00Z (last tried 2s ago): connection refused",
		}}},
		{"a pool, one member with its breaker open", []api.OpenBreaker{opened}, []nodereport.Unreachable{row("b", late)}, []api.Problem{{
			Severity: "critical", Code: "backends_out", Subject: "pool/pool", Since: &late,
			Text: "pool pool is not responding at one (westus): A is open (3 failures in 5m0s), b has not responded to any of 7 attempts since 1970-01-01T00:33:00Z (last tried 2s ago): connection refused",
		}}},
		{"a member without a breaker", nil, []nodereport.Unreachable{row("b", late)}, []api.Problem{{
			Severity: "warning", Code: "backends_out", Subject: "backend/b", Since: &late,
			Text: "backend b is not responding at one (westus): b has not responded to any of 7 attempts since 1970-01-01T00:33:00Z (last tried 2s ago): connection refused; it has no circuit breaker, so its pools keep sending requests to it unless it fails a probe",
		}}},
		{"a member whose breaker is about to open", nil, []nodereport.Unreachable{row("A", late)}, nil},
		{"the node file's", nil, []nodereport.Unreachable{row(snapshot.NodeFileBackend, late)}, []api.Problem{{
			Severity: "critical", Code: "backends_out", Subject: "backend/gateway.backend", Since: &late,
			Text: "the node file's gateway.backend is not responding at one (westus): gateway.backend has not responded to any of 7 attempts since 1970-01-01T00:33:00Z (last tried 2s ago): connection refused",
		}}},
		{"a member that is disabled since", []api.OpenBreaker{{Backend: "b", Disabled: true}}, []nodereport.Unreachable{row("b", late)}, nil},
	} {
		all := api.Breakers{Nodes: []api.BreakerNews{{Node: "one", Location: "westus"}, {Node: "two", Location: "westus"}}}
		for _, b := range c.shut {
			b.Node = "one"
			all.Breakers = append(all.Breakers, b)
		}
		h := members.Report{Unresponsive: c.unresponsive, LastSeen: now}
		got := outages(service, all, map[string]map[string]nodereport.Unreachable{"one": inspection.UnresponsiveIn(&h, now)}, everywhere, now)
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s: -want +got:\n%s", c.name, diff)
		}
	}
}
