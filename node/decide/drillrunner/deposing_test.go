package drillrunner

import (
	"fmt"
	"strings"
	"testing"

	"meridian/internal/drill"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
)

func TestDeposingDrills(t *testing.T) {
	const document = twoLocations + `  - {name: Japan East, gateways: [{name: j, addresses: [192.0.2.30]}]}
profiles:
  - name: db
    trafficRoutingMethod: Priority
    singleActive: true
    monitorConfig: {failback: %s}
    endpoints: [{name: eu, location: westeurope}, {name: us, location: westus2}%s]
drills:
  - {name: a, location: westeurope, for: 5m, window: {days: [Monday], start: "10:00", duration: 1h}}
  - {name: b, location: westeurope, for: 5m, window: {days: [Monday], start: "10:00", duration: 1h}, allowDeposing: true}
  - {name: c, location: westus2, for: 5m, window: {days: [Monday], start: "10:00", duration: 1h}}
`
	const third = ", {name: jp, location: japaneast}"
	for _, c := range []struct {
		name, failback, more string
		schedule             int
		attended             bool
		warning, refusal     string
	}{
		{name: "by an operator", failback: "manual", attended: true, warning: "leaves db without a standby"},
		{name: "scheduled", failback: "manual", refusal: "allowDeposing"},
		{name: "allowed", failback: "manual", schedule: 1, warning: "leaves db without a standby"},
		{name: "a standby remains", failback: "manual", more: third, warning: "location of db. Requests return"},
		{name: "of the standby", failback: "manual", schedule: 2},
		{name: "without deposing", failback: "auto"},
	} {
		l := *newTestNodeOf(t, nodetest.New(t), fmt.Sprintf(document, c.failback, c.more)).opts.Snapshots.Load()
		l.Active = snapshot.ActiveLocations{"db": {Location: "westeurope"}}
		spec := l.Service.Drills[c.schedule].Spec
		if c.attended {
			spec = drill.Spec{Location: "westeurope"}
		}
		findings, err := checkDeposing(&l, &spec)
		if (err != nil) != (c.refusal != "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%s: got the error %v, want %q", c.name, err, c.refusal)
		}
		if (findings != nil) != (c.warning != "") || !strings.Contains(spec.Context.Warning, c.warning) {
			t.Errorf("%s: got %+v, want the warning %q", c.name, findings, c.warning)
		}
	}
}
