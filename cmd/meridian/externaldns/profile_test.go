package externaldns

import (
	"encoding/json"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func drawService(t *rapid.T) service {
	pool := []string{"192.0.2.1", "192.0.2.2", "192.0.2.3", "2001:db8::1", "2001:db8::2", "lb.example.net"}
	s := service{host: "shop.gtm.test"}
	s.targets = mergeTargets([]record{{Targets: rapid.SliceOfN(rapid.SampledFrom(pool), 0, 4).Draw(t, "targets")}})
	s.settings, _ = defaultSettings().with(map[string]string{
		"routing-method": rapid.SampledFrom([]string{"performance", "Weighted", "Priority"}).Draw(t, "method"),
		"weight":         rapid.SampledFrom([]string{"1", "100"}).Draw(t, "weight"),
	})
	return s
}

// stored returns a profile as the admin API would.
func stored(t *rapid.T, profile object) (out object) {
	data, err := json.Marshal(profile)
	if err == nil {
		err = json.Unmarshal(data, &out)
	}
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// synchronize checks that a cluster changes only its own endpoints, and needs only one step.
func synchronize(t *rapid.T, o owner, profile object, s service) object {
	before := stored(t, profile)
	next := stored(t, o.desired(profile, s, problems{}))
	others := func(p object) []object { return append([]object{}, slices.DeleteFunc(endpointsOf(p), o.owns)...) }
	if !sameJSON(profile, before) || !sameJSON(others(before), others(next)) {
		t.Fatalf("%s changed %v to %v, want only its own endpoints changed in a copy", o.cluster, before, next)
	}
	own := o.endpoints(next)
	for i, e := range own {
		if find(own[:i], "name", text(e, "name")) != nil || find(own[:i], "target", text(e, "target")) != nil {
			t.Fatalf("got %v, want each name and target once", next)
		}
	}
	if again := o.desired(next, s, problems{}); !sameJSON(again, next) {
		t.Fatalf("got %v after %v, want no further change", again, next)
	}
	return next
}

// Whatever the clusters ask for, the profile is final after two rounds, and has all their targets.
func TestClustersConverge(t *testing.T) {
	owners := []owner{{"us", "us"}, {"us-2", "us"}, {"eu", "eu"}}
	rapid.Check(t, func(t *rapid.T) {
		var profile object
		wanted := map[owner]service{}
		for range rapid.IntRange(1, 8).Draw(t, "changes") {
			o := rapid.SampledFrom(owners).Draw(t, "cluster")
			wanted[o] = drawService(t)
			profile = synchronize(t, o, profile, wanted[o])
		}
		for _, o := range owners {
			profile = synchronize(t, o, profile, wanted[o])
		}
		for o, s := range wanted {
			found := problems{}
			if next := o.desired(profile, s, found); !sameJSON(next, profile) {
				t.Fatalf("%s changed %v to %v, want no further change", o.cluster, profile, next)
			}
			disagrees := len(s.targets) > 0 && s.settings.method != text(profile, "trafficRoutingMethod")
			if disagrees != (found[reasonConflict] != "") {
				t.Fatalf("%s: got the problems %v, want a conflict: %t", o.cluster, found, disagrees)
			}
			if found[reasonIPv6] != "" {
				s.targets = byType(s.targets)["A"]
			}
			got := targetsOf(slices.DeleteFunc(o.endpoints(profile), isPlaceholder))
			if !slices.Equal(slices.Sorted(slices.Values(got)), s.targets) {
				t.Fatalf("%s: got the targets %v, want %v", o.cluster, got, s.targets)
			}
		}
	})
}

func TestOtherProfilesAreLeftAlone(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		for _, endpoints := range [][]any{
			nil,
			{object{"name": "us", "location": "us"}},
			{object{"name": "external-dns.us", "location": "eu", "target": "192.0.2.9"}},
		} {
			profile, found := object{"name": "shop", "endpoints": endpoints}, problems{}
			if got := (owner{"us", "us"}).desired(profile, drawService(t), found); !sameJSON(got, profile) || !found.blocking() {
				t.Fatalf("got %v and the problems %v, want %v and a problem", got, found, profile)
			}
		}
	})
}
