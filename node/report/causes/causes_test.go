package causes

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/admin/api"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

func regions() []string { return []string{"westus2", "westeurope", "japaneast"} }

// document has services with an endpoint in each region. In West Europe, all but the first share one
// load balancer. Service "images" has no health checks.
func document(services int) string {
	var b strings.Builder
	b.WriteString(nodetest.Header)
	b.WriteString("locations: [{name: West US 2, primary: true}, {name: West Europe}, {name: Japan East}]\nprofiles:\n")
	for i := range services + 1 {
		name, serve := fmt.Sprint("s", i), ""
		if i == services {
			name, serve = "images", ", alwaysServe: Enabled"
		}
		fmt.Fprintf(&b, "  - name: %s\n    trafficRoutingMethod: Weighted\n", name)
		b.WriteString("    monitorConfig: {protocol: TCP, port: 80}\n    endpoints:\n")
		for r, region := range regions() {
			address := fmt.Sprintf("10.%d.%d.%d", r, i/200, 1+i%200)
			if r == 1 && i > 0 {
				address = "192.0.2.1"
			}
			fmt.Fprintf(&b, "      - {name: %s, target: %s, location: %[1]s%[3]s}\n", region, address, serve)
		}
	}
	return b.String()
}

// scene is a cluster with some failures.
type scene struct {
	down   func(service int, region string) bool
	silent []string
}

// group returns the causes of a scene, and the problems that it has grouped.
func (s scene) group(healthy *snapshot.Live) ([]api.Cause, []api.Problem) {
	statuses := map[healthprobe.TargetID]healthprobe.Decision{}
	var problems []api.Problem
	for _, m := range healthy.Service.Monitors {
		var service int
		_, _ = fmt.Sscanf(string(m.Profile), "s%d", &service)
		statuses[m.ID] = healthprobe.Decision{Target: m.ID, Health: routing.Up}
		if s.down(service, string(m.Endpoint)) {
			statuses[m.ID] = healthprobe.Decision{Target: m.ID, Health: routing.Down}
			problems = append(problems, api.NewProblem(catalogue.TargetDown, "target/"+string(m.ID), "%s is down", m.ID))
		}
	}
	var nodes []Node
	for _, region := range regions() {
		n := Node{Name: region + "-1", Location: routing.LocationName(region)}
		if slices.Contains(s.silent, region) {
			n.Silent = time.Now()
			problems = append(problems, api.NewProblem(catalogue.NodeUnreachable, "node/"+n.Name, "%s is silent", n.Name))
		}
		nodes = append(nodes, n)
	}
	folding := healthy.Fold(healthy.Outcome, statuses, nil, nil, time.Now())
	l := &snapshot.Live{Folding: folding, Snapshot: folding.Snapshot(), Outcome: healthy.Outcome}
	return finderOf(nodes).Group(l, problems), problems
}

func finderOf(nodes []Node) *Finder {
	return New(Options{
		Nodes: func() []Node { return nodes }, Verdicts: func() []healthprobe.Verdict { return nil },
		BackendProfiles: func(name string) []string { return []string{strings.Split(name, "-")[0]} },
	})
}

func textsOf(causes []api.Cause) (texts []string) {
	for _, c := range causes {
		texts = append(texts, c.Text)
	}
	return texts
}

func TestCauses(t *testing.T) {
	const unchecked = "and 1 did not move because it has no health check."
	const sentTo = " Clients are now sent to "
	l := nodetest.Live(t, document(20))
	for name, tt := range map[string]struct {
		scene
		want []string
	}{
		"three unrelated failures": {
			scene{func(s int, r string) bool {
				return r == "japaneast" || r == "westeurope" && s > 0 || r == "westus2" && s == 0
			}, []string{"japaneast"}},
			[]string{
				"japaneast is unreachable. 20 services moved, " + unchecked + sentTo + "westeurope and westus2.",
				"the address 192.0.2.1 in westeurope is down. 19 services moved, " + unchecked + sentTo + "westus2.",
				"s0 is down in westus2. 1 service moved." + sentTo + "westeurope.",
			},
		},
		"seen from a node that is cut off": {
			scene{func(_ int, r string) bool { return r != "japaneast" }, []string{"westus2", "westeurope"}},
			[]string{
				"westus2 is unreachable from japaneast. In this node's view, 20 services moved, " + unchecked + sentTo + "japaneast.",
				"westeurope is unreachable from japaneast. In this node's view, 20 services moved, " + unchecked + sentTo + "japaneast.",
			},
		},
		"a node alone": {
			scene{func(int, string) bool { return false }, []string{"japaneast"}},
			[]string{"japaneast-1 is silent"},
		},
		"a node and a service in its location": {
			scene{func(s int, r string) bool { return s == 3 && r == "japaneast" }, []string{"japaneast"}},
			[]string{"s3 is down in japaneast. 1 service moved." + sentTo + "westeurope and westus2.", "japaneast-1 is silent"},
		},
		"two services behind a working load balancer": {
			scene{down: func(s int, r string) bool { return (s == 1 || s == 2) && r == "westeurope" }},
			[]string{
				"s1 is down in westeurope. 1 service moved." + sentTo + "japaneast and westus2.",
				"s2 is down in westeurope. 1 service moved." + sentTo + "japaneast and westus2.",
			},
		},
		"a service everywhere": {
			scene{down: func(s int, _ string) bool { return s == 5 }},
			[]string{"s5 is down in japaneast, westeurope, westus2. 1 service has no healthy alternative."},
		},
		"part of a location": {
			scene{down: func(s int, r string) bool { return s < 6 && r == "westus2" }},
			[]string{"several services are down in westus2. 6 services moved." + sentTo + "japaneast and westeurope."},
		},
		"a location whose node reports": {
			scene{down: func(_ int, r string) bool { return r == "westus2" }},
			[]string{"westus2 is down. 20 services moved, " + unchecked + sentTo + "japaneast and westeurope."},
		},
	} {
		got, _ := tt.group(l)
		if diff := cmp.Diff(tt.want, textsOf(got)); diff != "" {
			t.Errorf("%s: (-want +got)\n%s", name, diff)
		}
	}
}

// TestEveryProblemHasOneCause also checks that a cause names only locations in which a check fails.
func TestEveryProblemHasOneCause(t *testing.T) {
	l := nodetest.Live(t, document(12))
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 1))
		chances, failed := map[string]float64{}, map[string]bool{}
		for _, region := range regions() {
			chances[region] = []float64{0, 0, 0.1, 0.6, 1}[r.IntN(5)]
		}
		causes, problems := scene{func(_ int, region string) bool {
			down := r.Float64() < chances[region]
			failed[region] = failed[region] || down
			return down
		}, regions()[:r.IntN(3)]}.group(l)
		members := map[string]int{}
		for _, p := range problems {
			members[p.Cause]++
		}
		for _, c := range causes {
			blamesHealthy := slices.ContainsFunc(c.Locations, func(at string) bool { return !failed[at] })
			if members[c.ID] != c.Problems || blamesHealthy {
				t.Errorf("seed %d: got %+v, want %d problems and only locations of %v", seed, c, members[c.ID], failed)
			}
			delete(members, c.ID)
		}
		if len(members) > 0 {
			t.Errorf("seed %d: got problems with the unlisted causes %v", seed, members)
		}
	}
}

func TestBackendsShareTheirLoadBalancer(t *testing.T) {
	l := nodetest.Live(t, nodetest.Header+`locations: [{name: West Europe}]
backends:
  - {name: a-eu, url: "http://[2001:db8::1]:81", region: westeurope}
  - {name: b-eu, url: "http://[2001:db8::1]:82", region: westeurope}
  - {name: c-eu, url: "http://192.0.2.3", region: westeurope}
  - {name: a, type: Pool, pool: {services: [{id: a-eu}]}}
`)
	problems := []api.Problem{api.NewProblem(catalogue.BackendsOut, "pool/a", "pool a is empty")}
	for _, name := range []string{"a-eu", "b-eu", "c-eu"} {
		problems = append(problems, api.NewProblem(catalogue.BackendDown, "backend/"+name, "%s fails", name))
	}
	got := finderOf(nil).Group(l, problems)
	want := []string{"the address 2001:db8::1 in westeurope is down.", "c-eu fails"}
	if diff := cmp.Diff(want, textsOf(got)); diff != "" || got[0].Severity != catalogue.Critical {
		t.Errorf("got %+v, want a critical cause first (-want +got)\n%s", got, diff)
	}
}

func TestManyProblemsOfOneKindShareACause(t *testing.T) {
	var problems []api.Problem
	for i := range 10 {
		problems = append(problems, api.NewProblem(catalogue.CertificateExpires, fmt.Sprint("certificate/", i), "%d", i))
	}
	problems = append(problems, api.NewProblem(catalogue.Frozen, "service", "frozen"))
	if got := finderOf(nil).Group(nil, problems); len(got) != 2 || got[0].Problems != 10 {
		t.Errorf("got %+v, want two causes", got)
	}
}

func TestLocationFailureIsNotDatedByAnEarlierOne(t *testing.T) {
	cut := time.Now().Truncate(time.Second)
	earlier, restart := cut.Add(-time.Minute), cut.Add(time.Minute)
	for name, tt := range map[string]struct{ other, silent, gateway time.Time }{
		"a gateway failed earlier":          {earlier, cut, earlier},
		"after a restart":                   {cut.Add(-20 * time.Second), restart, cut},
		"after a restart, without gateways": {other: earlier, silent: restart},
	} {
		c := &cause{gateway: tt.gateway, onsets: []time.Time{cut.Add(3 * time.Second), tt.other, cut}}
		c.Kind = api.CauseLocation
		if got := c.began(c.floors(tt.silent)); !got.Equal(cut) {
			t.Errorf("%s: got %v, want %v", name, got, cut)
		}
	}
}

func TestTimeOfACauseHoldsForAllItsLocations(t *testing.T) {
	spread, c := time.Now().Truncate(time.Second), &cause{}
	c.addFailure("jp", spread.Add(-time.Minute))
	c.addFailure("us", spread.Add(time.Minute))
	c.addFailure("us", spread)
	if got := c.began(c.floors(time.Time{})); !got.Equal(spread) {
		t.Errorf("got %v, want %v", got, spread)
	}
}

func BenchmarkGroup(b *testing.B) {
	l := nodetest.Live(b, document(500))
	dark := scene{func(_ int, r string) bool { return r == "japaneast" }, []string{"japaneast"}}
	for b.Loop() {
		dark.group(l)
	}
}

func TestServicesThatFailTogether(t *testing.T) {
	now := time.Now()
	failing := func(name string, ago time.Duration) api.Problem {
		return api.NewProblem(catalogue.ServiceFailing, "profile/"+name, "%s is failing", name).From(new(now.Add(-ago)))
	}
	const afterChange = "s3 is down" + api.AfterChange + "a change"
	got := textsOf(finderOf(nil).Group(nodetest.Live(t, document(4)), []api.Problem{
		failing("s0", time.Hour), failing("s1", 0), failing("s2", 5*time.Second),
		api.NewProblem(catalogue.ServingBestEffort, "profile/s3", afterChange),
		api.NewProblem(catalogue.TargetDown, "target/s3/westus2", "down"),
		api.NewProblem(catalogue.RequestsFailing, "profileLocation/s2/westus2", "steering"),
		api.NewProblem(catalogue.CheckNeverPassed, "profile/s3", "wrong check"),
	}))
	want := []string{afterChange, "s0 is failing", "s1 and 1 other service are failing", "wrong check"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestServicesThatHaveNotMoved(t *testing.T) {
	healthy := nodetest.Live(t, nodetest.Header+`
locations:
  - {name: westus2, gateways: [{name: a, addresses: [192.0.2.1]}, {name: b, addresses: [192.0.2.2]}]}
  - {name: westeurope, gateways: [{name: c, addresses: [192.0.2.3]}]}
profiles: [{name: contoso, trafficRoutingMethod: Priority}]
`)
	for gateways, want := range map[int]string{1: api.EffectSameLocation, 3: api.EffectNoAlternative} {
		causes, _ := scene{down: func(int, string) bool { gateways--; return gateways >= 0 }}.group(healthy)
		for _, c := range causes {
			if len(c.Services) != 1 || c.Services[0].Effect != want {
				t.Errorf("got %q, want the effect %s", c.Text, want)
			}
		}
	}
}
