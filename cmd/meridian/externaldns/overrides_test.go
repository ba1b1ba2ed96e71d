package externaldns

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// servedTargets returns the targets of the endpoints without overrides.
func servedTargets(o owner, profile object, all overrides) []string {
	return sortedTargets(slices.DeleteFunc(o.inUse(profile), all.covers))
}

// Whatever Kubernetes asks for later, a disabled address stays out of DNS and all others are served.
// If all of a cluster's endpoints were disabled, none is served.
func TestOverridesSurviveAnyChanges(t *testing.T) {
	o := owner{"us", "us"}
	rapid.Check(t, func(t *rapid.T) {
		profile := synchronize(t, o, nil, drawService(t))
		names, everything := overrides{}, rapid.Bool().Draw(t, "everything")
		for _, e := range o.inUse(profile) {
			name := text(e, "name")
			if everything || name == o.targetName(text(e, "target")) && rapid.Bool().Draw(t, "disabled") {
				names[name] = disabled
			}
		}
		all := len(names) > 0 && len(names) == len(o.inUse(profile))
		for range 8 {
			profile = synchronize(t, owner{"eu", "eu"}, profile, drawService(t))
			s, found := drawService(t), problems{}
			s.overrides = names
			profile = synchronize(t, o, profile, s)
			if o.desired(profile, s, found); found[reasonIPv6] != "" {
				s.targets = byType(s.targets)["A"]
			}
			want := slices.DeleteFunc(s.targets, func(target string) bool { return all || names[o.targetName(target)] == disabled })
			if got := servedTargets(o, profile, names); !slices.Equal(got, want) {
				t.Fatalf("got %v from %v, want %v", got, profile, want)
			}
		}
	})
}

// checkHistories calls check after each synchronization. Each starts from any earlier plan, as after a rollback,
// with any overrides of earlier endpoints. Restarts need no cases, because the provider remembers no endpoints.
func checkHistories(t *testing.T, check func(t *rapid.T, o owner, s service, before, after object)) {
	o := owner{"us", "us"}
	rapid.Check(t, func(t *rapid.T) {
		kinds := rapid.SampledFrom([]override{noOverride, noOverride, restricted, forced, disabled})
		plans, all := []object{nil}, overrides{}
		for range 10 {
			s, before := drawService(t), rapid.SampledFrom(plans).Draw(t, "plan")
			s.overrides, s.online = all, targetsOf(o.inUse(before))
			after := synchronize(t, o, before, s)
			check(t, o, s, before, after)
			for _, e := range o.inUse(after) {
				all[text(e, "name")] = kinds.Draw(t, "override")
			}
			plans = append(plans, after)
		}
	})
}

func TestOverridesSurviveRollbacksAndRestarts(t *testing.T) {
	checkHistories(t, func(t *rapid.T, o owner, s service, before, after object) {
		hadIPv6 := slices.ContainsFunc(servedTargets(o, before, s.overrides), isIPv6)
		for _, e := range o.inUse(after) {
			target, main := text(e, "target"), s.overrides[o.mainName()]
			want := s.overrides[o.targetName(target)]
			switch {
			case !slices.Contains(s.targets, target):
				want = disabled
			case !isIPv6(target):
				want = max(want, main)
			case hadIPv6:
				want = max(want, s.overrides[o.ipv6Name()])
			default:
				want = max(want, s.overrides[o.ipv6Name()], min(main, restricted))
			}
			if got := s.overrides[text(e, "name")]; got < want {
				t.Fatalf("%v: got the override %d of %v, want at least %d", e, got, s.overrides, want)
			}
		}
	})
}

// An override that is left over from another address must not take a cluster out of service.
func TestOtherAddressesAreServed(t *testing.T) {
	checkHistories(t, func(t *rapid.T, o owner, s service, before, after object) {
		own := o.endpoints(before)
		allOverridden := len(own) > 1 && len(servedTargets(o, before, s.overrides)) == 0 &&
			find(own, "name", o.mainName()+vacant) == nil
		if allOverridden || s.overrides[o.mainName()] != noOverride {
			return
		}
		want := slices.DeleteFunc(s.targets, func(target string) bool {
			return s.overrides[o.targetName(target)] != noOverride || isIPv6(target) && s.overrides[o.ipv6Name()] != noOverride
		})
		if got := servedTargets(o, after, s.overrides); !slices.Equal(got, want) {
			t.Fatalf("got %v from %v with %v, want %v", got, after, s.overrides, want)
		}
	})
}

func TestMissingAddressesAreReported(t *testing.T) {
	checkHistories(t, func(t *rapid.T, o owner, s service, _, after object) {
		found := problems{}
		o.desired(after, s, found)
		if want := !slices.Equal(sortedTargets(o.inUse(after)), s.targets); want != (found[reasonHeld] != "") {
			t.Fatalf("got the problems %v for %v, want held: %t", found, after, want)
		}
	})
}

// If an override hid the IPv6 addresses of a cluster, the others would withdraw theirs.
func TestOverridesDoNotHideIPv6(t *testing.T) {
	checkHistories(t, func(t *rapid.T, _ owner, s service, _, after object) {
		if slices.ContainsFunc(s.targets, isIPv6) && (owner{"eu", "eu"}).clusterWithoutIPv6(after) != "" {
			t.Fatalf("got %v, want an IPv6 address", after)
		}
	})
}
