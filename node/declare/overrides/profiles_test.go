package overrides

import (
	"fmt"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

func setProfile(profile, location, text string) []api.Switch {
	return []api.Switch{{Object: string(intent.ProfileLocationObject(profile, location)), Property: string(intent.DisableLocation), Text: text}}
}

// disabledEndpoints lists the endpoints that are disabled by more than their location.
func disabledEndpoints(s *routing.Snapshot) string {
	var out []string
	for _, p := range s.Plan().Profiles {
		for _, e := range p.Endpoints {
			if id, _ := s.EndpointID(p.Name, e.Name); s.EndpointState(id).Switch == routing.Off {
				out = append(out, fmt.Sprint(p.Name, "/", e.Name))
			}
		}
	}
	return strings.Join(out, " ")
}

func TestProfileInLocation(t *testing.T) {
	o := openWith(t, nodetest.New(t), nodetest.Services, nil)
	endpoint := func(text string) []api.Switch {
		return []api.Switch{{Object: "endpoint/pay/eu", Property: "endpointStatus", Text: text}}
	}
	for i, step := range []struct {
		change         []api.Switch
		bypass         []string
		says, disabled string
	}{
		{setProfile("nobody", "westeurope", "true"), nil, "not in the plan", ""},
		{setProfile("pay", "mars", "true"), nil, "not in the plan", ""},
		{setProfile("alias", "westeurope", "true"), nil, "without also moving contoso", ""},
		{setProfile("loose", "westeurope", "true"), nil, "endpointLocation only", ""},
		{setProfile("PAY", "westeurope", "true"), nil, "", "pay/eu"},
		{endpoint("Enabled"), nil, "", "pay/eu"},
		{setProfile("pay", "westus2", "true"), nil, "--bypass minEnabledLocations", "pay/eu"},
		{disableLocation("westus2"), nil, "pay would have no endpoint", "pay/eu"},
		{endpoint("Disabled"), nil, "", "pay/eu"},
		{setProfile("pay", "westeurope", "false"), nil, "", "pay/eu"},
		{setProfile("pay", "westus2", "true"), nil, "last usable location", "pay/eu"},
		{endpoint("Enabled"), nil, "", ""},
		{setProfile("shop", "westeurope", "true"), nil, "", "shop-all/eu"},
		{setProfile("shop", "westus2", "true"), []string{catalogue.CheckMinEnabled}, "", "shop-all/us shop-all/eu"},
		{setProfile("shop", "westus2", "false"), nil, "", "shop-all/eu"},
		{disableLocation("westeurope"), nil, "for single, whose clients get no DNS answer", "shop-all/eu"},
		{setProfile("shop", "westeurope", "false"), nil, "disabled for all profiles", ""},
	} {
		c, err := o.Switch(t.Context(), step.change, terms(step.bypass...))
		if said := fmt.Sprint(c.Notes, err); !strings.Contains(said, step.says) || step.says == "" && err != nil {
			t.Errorf("step %d: got %s, want %q", i, said, step.says)
		}
		l := o.opts.Publisher.Load()
		if got, rebuilt := disabledEndpoints(l.Snapshot), disabledEndpoints(l.Folding.Snapshot()); got != step.disabled || rebuilt != got {
			t.Fatalf("step %d: got %q disabled, and %q from scratch, want %q", i, got, rebuilt, step.disabled)
		}
	}
}

// TestConcurrentOverridesKeepALocation merges overrides that two nodes accepted in a partition.
func TestConcurrentOverridesKeepALocation(t *testing.T) {
	var values []intent.Held
	for i, location := range []string{"westeurope", "westus2"} {
		key := intent.Key{Object: intent.ProfileLocationObject("pay", location), Property: intent.DisableLocation}
		values = append(values, intent.Held{Key: key, ID: intent.ID{Time: intent.Time(i + 1)}, Text: snapshot.True})
	}
	l := nodetest.Live(t, nodetest.Services, values...)
	if got := disabledEndpoints(l.Snapshot); got != "pay/eu" || len(l.Outcome.Holds) != 1 {
		t.Errorf("got %q disabled and holds %v, want the later override held", got, l.Outcome.Holds)
	}
	pay, _ := l.Structure.ProfileID("pay")
	if n := testing.AllocsPerRun(10, func() {
		if !l.AssessFor(pay, "westeurope").OutOfService() || l.HasProfileOverrides("westus2") || l.AssessFor(pay, "westeurope").Drill != "" || l.OffSinceFor(pay, "westeurope").IsZero() {
			t.Error("the request path does not see the same overrides")
		}
	}); n > 0 {
		t.Errorf("got %v allocations, want none", n)
	}
}
