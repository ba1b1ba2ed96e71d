package plans

import (
	"context"
	"maps"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs/plandiff"
	"meridian/internal/catalogue"
	"meridian/internal/testing/clocktest"
	"meridian/node/nodetest"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

func TestRemovalKeepsWhatLocationAddDidNotWrite(t *testing.T) {
	const document = `
name: www
zone: gtm.test
nameServers:
  - {name: ns1.gtm.test, addresses: [192.0.2.1, 192.0.2.2]}
  - {name: ns2.gtm.test, addresses: [192.0.2.3]}
  - {name: ns.example.net}
locations: [{name: westus2, primary: true}, {name: japaneast}]
profiles:
  - name: shop
    trafficRoutingMethod: Weighted
    endpoints:
      - {name: us, target: 192.0.2.4}
      - {name: japaneast, location: japaneast, target: 192.0.2.5}
      - {name: japaneast-2, location: japaneast, target: 192.0.2.6}
      - {name: partner, location: japaneast, target: 192.0.2.7}
  - name: geo
    trafficRoutingMethod: Geographic
    endpoints:
      - {name: us, target: 192.0.2.4, geoMapping: [US]}
      - {name: japaneast, location: japaneast, target: 192.0.2.5, geoMapping: [WORLD]}
`
	g := nodetest.Compile(t, document)
	plan := plandiff.Compiled{Service: g.Service, Bundle: g.Bundle}
	changes, err := locationDeletions(plan, "japaneast", func(a any) bool { return a != "192.0.2.1" })
	var names []string
	for _, c := range changes {
		names = append(names, c.Name)
	}
	const want = "shop/japaneast-2 shop/japaneast ns2.gtm.test japaneast"
	if got := strings.Join(names, " "); got != want || err != nil {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

const threeLocations = nodetest.Header + `
locations: [{name: westus2, primary: true}, {name: westeurope}, {name: japaneast}]
profiles: [{name: www, trafficRoutingMethod: Performance}]
backends:
  - {name: us, url: "http://192.0.2.1", region: westus2}
  - {name: eu, url: "http://192.0.2.2", region: westeurope}
`

// markForRemoval gives a node the overrides that `location remove` writes.
func (n *testNode) markForRemoval(t *testing.T, locations ...string) {
	t.Helper()
	var held []intent.Held
	for _, name := range locations {
		for _, property := range []intent.Property{intent.DisableGateway, intent.Removing} {
			key := intent.Key{Object: intent.LocationObject(name), Property: property}
			value := intent.Value{Key: key, ID: intent.ID{Time: 1}, Text: snapshot.True, By: "token:alice"}
			held = append(held, intent.Held{Value: value})
		}
	}
	n.marks.Store(&held)
	n.publisher.Republish()
	n.publisher.Flush()
}

func TestHeldRemovalIsRetriedLaterAndDelaysNoOther(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		start, attempts, withBackends := time.Now(), 0, map[routing.LocationName]bool{}
		n := startNode(t, t.TempDir(), threeLocations, func(o *Options) {
			o.Source = "api"
			o.SafeToRemove = func(_ context.Context, _ *snapshot.Live, name routing.LocationName, backends bool) bool {
				withBackends[name] = backends
				return name == "westeurope" || time.Since(start) > time.Minute
			}
			o.CheckTraffic = func(_ context.Context, _, next *snapshot.Generation) []safety.Violation {
				if next.Declares("westeurope") {
					return nil
				}
				if attempts++; attempts > 1 {
					return nil
				}
				return []safety.Violation{{Rule: catalogue.CheckLiveLocation, Text: "requests would fail"}}
			}
		})
		n.markForRemoval(t, "westeurope", "japaneast")
		wantAfter := func(elapsed time.Duration, wantAttempts, wantLocations int) {
			t.Helper()
			for ; time.Since(start) < elapsed; time.Sleep(time.Second) {
				n.removals.finishRemovals(t.Context())
			}
			if got := len(n.publisher.Load().Service.Plan.Locations); attempts != wantAttempts || got != wantLocations {
				t.Errorf("after %v: got %d attempts and %d locations, want %d and %d",
					elapsed, attempts, got, wantAttempts, wantLocations)
			}
		}
		wantAfter(2*time.Minute, 1, 2)
		wantAfter(SafeQuiet-time.Second, 1, 2)
		wantAfter(SafeQuiet+2*removalInterval, 2, 1)
		if want := map[routing.LocationName]bool{"westeurope": true, "japaneast": false}; !maps.Equal(withBackends, want) {
			t.Errorf("waited for backends: got %v, want %v", withBackends, want)
		}
	})
}

func TestRemovalWaitsOnlyForBackendsThatItDeletes(t *testing.T) {
	onlyEU := strings.Replace(threeLocations, "region: westus2", "region: westeurope", 1)
	for document, want := range map[string]string{
		threeLocations: "eu",
		onlyEU:         "", // the last backends are kept
	} {
		n := startNode(t, t.TempDir(), document, nil)
		if got := strings.Join(n.removals.deletedBackends(n.publisher.Load(), "westeurope"), " "); got != want {
			t.Errorf("got %q, want %q for:\n%s", got, want, document)
		}
	}
}

// warningOverrides accepts every command, and warns about those that set one property.
type warningOverrides struct {
	Overrides
	property intent.Property
}

func (o warningOverrides) Execute(_ context.Context, commands []intent.Command, _ api.ChangeOptions) (api.Change, error) {
	findings := []api.Finding{{Rule: api.FindingOutOfContact}}
	if commands[0].Property == o.property {
		findings = append(findings, api.Finding{Rule: api.FindingLastRegion, Text: "clients would fail"})
	}
	return api.Change{Findings: findings}, nil
}

func TestRemovalOfTheLastWorkingLocation(t *testing.T) {
	for _, test := range []struct {
		harmful      intent.Property
		bypass       []string
		now, refused bool
	}{
		{"", nil, true, false},
		{intent.DisableGateway, nil, true, true},
		{intent.DisableGateway, []string{catalogue.CheckLiveLocation}, true, false},
		{intent.DisableGateway, []string{catalogue.CheckMinEnabled}, true, false},
		{intent.BackendStatus, nil, true, true},
		{intent.BackendStatus, []string{catalogue.CheckLiveLocation}, true, false},
		{intent.BackendStatus, nil, false, true},
	} {
		n := startNode(t, t.TempDir(), threeLocations, func(o *Options) {
			o.Source, o.Overrides = "api", warningOverrides{property: test.harmful}
			o.SafeToRemove = func(context.Context, *snapshot.Live, routing.LocationName, bool) bool { return true }
		})
		if o := terms(); test.now {
			o.Bypass = test.bypass
			_, err := n.Editor.EditPlan(t.Context(), api.PlanEdit{Remove: "westeurope", Now: true}, "", o)
			if (err != nil) != test.refused {
				t.Errorf("%+v: got %v", test, err)
			}
		} else {
			_, err := n.Editor.EditPlan(t.Context(), api.PlanEdit{Remove: "westeurope"}, "", o)
			if (err != nil) != test.refused {
				t.Errorf("%+v: starting the removal: got %v", test, err)
			}
			n.markForRemoval(t, "westeurope") // as if the pool had failed later
			n.removals.finishRemovals(t.Context())
		}
		if kept := n.publisher.Load().Declares("westeurope"); kept != test.refused {
			t.Errorf("%+v: the location is kept: %t", test, kept)
		}
	}
}
