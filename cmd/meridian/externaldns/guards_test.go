package externaldns

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"meridian/admin/api"
)

func TestUncheckedEndpointCannotTakeOver(t *testing.T) {
	for status, want := range map[string]bool{"Online": true, "Unmonitored": true, "CheckingEndpoint": false} {
		other := api.Endpoint{Name: "external-dns.eu", Target: "192.0.2.2", Tier: "available", MonitorStatus: status}
		if got := (owner{"us", "us"}).summarize([]api.Endpoint{other}).otherUp; got != want {
			t.Errorf("%s: got %t, want %t", status, got, want)
		}
	}
}

func servedTargets(o owner, profile object, disabled map[string]bool) []string {
	served := slices.DeleteFunc(o.inUse(profile), func(e object) bool { return disabled[text(e, "name")] })
	return sortedTargets(served)
}

// Whatever Kubernetes asks for later, a disabled address stays out of DNS and all others are served.
// If all of a cluster's endpoints were disabled, none is served.
func TestOverridesSurviveAnyChanges(t *testing.T) {
	o := owner{"us", "us"}
	rapid.Check(t, func(t *rapid.T) {
		profile := synchronize(t, o, nil, drawService(t))
		names, addresses := map[string]bool{}, map[string]bool{}
		for _, e := range o.inUse(profile) {
			if rapid.Bool().Draw(t, "disabled") {
				names[text(e, "name")], addresses[text(e, "target")] = true, true
			}
		}
		all := len(names) > 0 && len(names) == len(o.inUse(profile))
		for range 8 {
			profile = synchronize(t, owner{"eu", "eu"}, profile, drawService(t))
			s, found := drawService(t), problems{}
			s.overridden = names
			profile = synchronize(t, o, profile, s)
			if o.desired(profile, s, found); found[reasonIPv6] != "" {
				s.targets = byType(s.targets)["A"]
			}
			want := slices.DeleteFunc(s.targets, func(target string) bool { return all || addresses[target] })
			if got := servedTargets(o, profile, names); !slices.Equal(got, want) {
				t.Fatalf("got %v from %v, want %v", got, profile, want)
			}
			targets := slices.Sorted(slices.Values(targetsOf(o.endpoints(profile))))
			if len(slices.Compact(targets)) != len(targets) {
				t.Fatalf("got %v, want each target once", profile)
			}
		}
	})
}

// After any rollback, the targets that are still wanted get the names that they would have had without it.
func TestTargetsGetTheirNamesBack(t *testing.T) {
	o := owner{"us", "us"}
	rapid.Check(t, func(t *rapid.T) {
		plans := []object{nil}
		for i := range 3 {
			plans = append(plans, synchronize(t, o, plans[i], drawService(t)))
		}
		s, profile := drawService(t), rapid.SampledFrom(plans).Draw(t, "rollback")
		s.previous = o.endpoints(plans[3])
		before := s.previous
		if rapid.Bool().Draw(t, "restarted") {
			s.previous = nil
		}
		for range 2 {
			profile = stored(t, o.desired(profile, s, problems{}))
			s.previous = o.endpoints(profile)
		}
		if got := servedTargets(o, profile, nil); !slices.Equal(got, s.targets) {
			t.Fatalf("got the targets %v, want %v", got, s.targets)
		}
		for _, e := range s.previous {
			name, target := text(e, "name"), text(e, "target")
			if want := text(find(before, "target", target), "name"); want != "" && name != want {
				t.Fatalf("%s: got the name %s, want %s", target, name, want)
			}
		}
	})
}

// A provider without any memory serves no disabled address, whichever earlier plan it finds.
// It serves all others, unless that plan has only disabled endpoints.
func TestOverridesSurviveRollbacksAndRestarts(t *testing.T) {
	o := owner{"us", "us"}
	rapid.Check(t, func(t *rapid.T) {
		plans, disabled := []object{nil}, map[string]bool{}
		for range 8 {
			s, profile := drawService(t), rapid.SampledFrom(plans).Draw(t, "plan")
			s.overridden = visibleOverrides(o, profile, disabled)
			all := len(s.overridden) > 0 && len(s.overridden) == len(o.endpoints(profile))
			next := synchronize(t, o, profile, s)
			want := slices.DeleteFunc(s.targets, func(target string) bool { return all || disabled[o.endpointName(target)] })
			if got := servedTargets(o, next, disabled); !slices.Equal(got, want) {
				t.Fatalf("got %v from %v, want %v", got, next, want)
			}
			toggleSome(t, o.inUse(next), disabled)
			plans = append(plans, next)
		}
	})
}

// If the provider is running, the loss of a profile makes no difference to what is served afterwards.
func TestLostProfileChangesNothing(t *testing.T) {
	o := owner{"us", "us"}
	rapid.Check(t, func(t *rapid.T) {
		var profile object
		disabled := map[string]bool{}
		step := func(from object, s service, previous object) object {
			s.overridden, s.previous = visibleOverrides(o, from, disabled), o.endpoints(previous)
			return stored(t, o.desired(from, s, problems{}))
		}
		for range 8 {
			s := drawService(t)
			want, restored := step(profile, s, profile), step(nil, s, profile)
			if got := step(restored, s, restored); len(s.targets) > 0 && !sameJSON(o.endpoints(got), o.endpoints(want)) {
				t.Fatalf("got %v, want %v", got, want)
			}
			profile = want
			toggleSome(t, o.inUse(profile), disabled)
		}
	})
}

func toggleSome(t *rapid.T, endpoints []object, disabled map[string]bool) {
	for _, e := range endpoints {
		if name := text(e, "name"); rapid.IntRange(0, 3).Draw(t, "toggle") == 3 {
			disabled[name] = !disabled[name]
		}
	}
}

// visibleOverrides leaves out the endpoints that are not in the plan, as the nodes do.
func visibleOverrides(o owner, profile object, disabled map[string]bool) map[string]bool {
	out := maps.Clone(disabled)
	maps.DeleteFunc(out, func(name string, is bool) bool { return !is || find(o.inUse(profile), "name", name) == nil })
	return out
}
