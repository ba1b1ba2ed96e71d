package overrides

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/testing/clocktest"
	"meridian/node/nodetest"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/steering"
)

// openSteered returns a node on which DNS moves clients of contoso, pay and shop out of West Europe.
func openSteered(t *testing.T, f *nodetest.Fixture) *Overrides {
	t.Helper()
	o := openWith(t, f, strings.NewReplacer(
		"name: contoso,", "name: contoso, steering: apply,", "name: shop,", "name: shop, steering: apply,",
		"name: pay\n", "name: pay\n    steering: apply\n",
	).Replace(nodetest.Services), nil)
	p := o.opts.Publisher.(*publisher.Publisher)
	p.UpdateShares(steering.Shares{
		{Profile: "contoso", Location: "westeurope"}: {Slots: 100, Sticky: true},
		{Profile: "pay", Location: "westeurope"}:     {Slots: routing.Slots, FailOpen: true},
		{Profile: "shop", Location: "westeurope"}:    {Slots: 100},
	})
	p.Flush()
	return o
}

// moved lists the profiles whose DNS answers steering changes.
func moved(l *snapshot.Live) string {
	var names []string
	for id, p := range l.Service.Plan.Profiles {
		for e := range l.Endpoints(routing.ProfileID(id)) {
			if l.Snapshot.EndpointState(e).Steered != (routing.Steered{}) {
				names = append(names, string(p.Name))
			}
		}
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// stop stops the steering of a profile, or of all if it is empty. A lease of 0 does not expire.
func stop(profile string, lease time.Duration) api.Switch {
	s := api.Switch{Object: "service", Property: string(intent.SteeringStopped), Text: snapshot.True, For: lease}
	if profile != "" {
		s.Object = string(intent.ProfileSteeringObject(profile))
	}
	return s
}

func resume(profile string) api.Switch {
	s := stop(profile, 0)
	s.Text, s.Reset = "", true
	return s
}

func TestStopSteering(t *testing.T) {
	const all = "contoso pay shop-all"
	o := openSteered(t, nodetest.New(t))
	for i, step := range []struct {
		change      api.Switch
		says, moved string
	}{
		{stop("nobody", 0), "not in the plan", all},
		{resume("nobody"), "not in the plan", all},
		{stop("shop-all", 0), "name the profile that uses it (shop)", all},
		{stop("alias", 0), "meridian steering stop contoso", all},
		{resume("alias"), "", all},
		{api.Switch{Object: "service", Property: "frozen", Text: "true", For: time.Hour}, "", all},
		{stop("SHOP.gtm.test", 0), "", "contoso pay"},
		{stop("shop", time.Hour), "an earlier one has no expiry", "contoso pay"},
		{stop("", 0), "", ""},
		{resume("pay"), "it is stopped for all profiles", ""},
		{resume(""), "stays stopped for shop", "contoso pay"},
		{stop("pay", time.Hour), "", "contoso"},
		{resume("shop"), "", "contoso shop-all"},
		{resume("pay"), "", all},
	} {
		c, err := o.Switch(t.Context(), []api.Switch{step.change}, terms())
		said := fmt.Sprint(c.Notes, err)
		if !strings.Contains(said, step.says) || step.says == "" && (err != nil || len(c.Notes) > 0) {
			t.Errorf("step %d: got %s, want %q", i, said, step.says)
		}
		l := o.opts.Publisher.Load()
		simulated := &snapshot.Live{Folding: l.Folding, Snapshot: l.SnapshotWith(l.Generation, l.FoldInput(l.Overrides))}
		if got := moved(l); got != step.moved || moved(simulated) != got {
			t.Fatalf("step %d: got %q moved, and %q in a simulation, want %q", i, got, moved(simulated), step.moved)
		}
	}
}

func TestSteeringStopExpiresAndSurvivesRestart(t *testing.T) {
	dir := t.TempDir()
	clocktest.Bubble(t, func(t *testing.T) {
		f := nodetest.Open(t, dir)
		if _, err := openSteered(t, f).Switch(t.Context(), []api.Switch{stop("pay", 0), stop("", time.Minute)}, terms()); err != nil {
			t.Fatal(err)
		}
		f.Stop(t)
		o := openSteered(t, nodetest.Open(t, dir))
		for _, want := range []string{"", "contoso shop-all"} {
			if got := moved(o.opts.Publisher.Load()); got != want {
				t.Errorf("got %q moved, want %q", got, want)
			}
			time.Sleep(2 * time.Minute)
		}
	})
}

func TestSteeringStopWinsOverConcurrentResume(t *testing.T) {
	for _, object := range []intent.Object{intent.ServiceObject, intent.ProfileSteeringObject("contoso")} {
		stopped := nodetest.SteeringStop(object)
		resumed := intent.Held{Key: stopped.Key, ID: intent.ID{Time: 2, Node: "other"}, Clear: true}
		l := nodetest.Live(t, strings.Replace(document, "name: contoso,", "name: contoso, steering: apply,", 1), stopped, resumed)
		if id, _ := l.Structure.ProfileID("contoso"); l.SteeringMode(id) != routing.SteeringObserve || !l.SteeringStopped(id) {
			t.Errorf("%s: got the mode %s, want steering stopped", object, l.SteeringMode(id))
		}
	}
}
