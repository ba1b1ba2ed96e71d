package views

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"meridian/healthprobe"
	"meridian/routing"
)

func TestCheckConflicts(t *testing.T) {
	const document, gateway = `
locations: [{name: westus2, gateways: [{name: us, addresses: [192.0.2.1]}]}]
profiles: [{name: pay, monitorConfig: {port: 81}, endpoints: [{name: us, location: westus2}]}]
`, "@westus2/us/192.0.2.1"
	probed := func(reason healthprobe.Reason) healthprobe.Verdict {
		return healthprobe.Verdict{Observed: time.Now(), Last: healthprobe.Result{Reason: reason}}
	}
	for name, tt := range map[string]struct {
		gateway routing.Health
		own     healthprobe.Verdict
		want    string
	}{
		"both pass":      {routing.Up, probed(healthprobe.ReasonOK), ""},
		"both fail":      {routing.Down, probed(healthprobe.ReasonStatus), ""},
		"only own fails": {routing.Up, probed(healthprobe.ReasonStatus), "fails (status)"},
		"only own works": {routing.Down, probed(healthprobe.ReasonOK), "clients would stay there"},
		"just started":   {routing.Up, healthprobe.Verdict{}, "not been probed yet"},
		"inconclusive":   {routing.Up, healthprobe.Verdict{Trouble: healthprobe.Result{At: time.Now()}}, ""},
	} {
		// The profile's own target has no health status, because the other nodes do not vote on it.
		statuses := map[healthprobe.TargetID]healthprobe.Decision{gateway: {Health: tt.gateway}}
		tt.own.Target = "pay/us" + gateway
		got := liveView{servingDocument(t, document, statuses)}.checkConflicts([]healthprobe.Verdict{{Target: gateway}, tt.own})
		if (len(got) == 0) != (tt.want == "") || !strings.Contains(fmt.Sprint(got), tt.want) {
			t.Errorf("%s: got %v, want %q", name, got, tt.want)
		}
	}
}
