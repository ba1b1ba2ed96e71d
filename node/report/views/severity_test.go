package views

import (
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/gateway/backend"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/base/members/nodereport"
	"meridian/node/report/causes"
	"meridian/routing"
)

// TestRestartIsNotALoss checks that a gateway is given time to pass its probes.
func TestRestartIsNotALoss(t *testing.T) {
	l := servingDocument(t, `locations: [{name: West US 2, primary: true, gateways: [{name: w1, addresses: [192.0.2.10]}]}]`, nil)
	vw, start := &Views{}, time.Now()
	for _, step := range []struct {
		after, sinceArrival time.Duration
		want                string
	}{
		{0, restartTime, catalogue.Critical},
		{time.Second, 0, catalogue.Warning},
		{maxRestart, 0, catalogue.Critical}, // it has crashed and returned again
	} {
		problems, now := []api.Problem{api.NewProblem(catalogue.LocationLost, "location/westus2", "")}, start.Add(step.after)
		nodes := map[routing.LocationName]presence{"westus2": {arrived: now.Add(-step.sinceArrival)}}
		if vw.lowerPlanned(expectations{l, nodes}, problems, now); problems[0].Severity != step.want {
			t.Errorf("%+v: got %s", step, problems[0].Severity)
		}
	}
}

// TestShutdownBecomesALoss checks a location whose gateway has left in an orderly way, and does not return.
func TestShutdownBecomesALoss(t *testing.T) {
	l := servingDocument(t, `locations: [{name: West US 2, primary: true, gateways: [{name: w1, addresses: [192.0.2.10]}]}]`, nil, "w1")
	vw, start := &Views{}, time.Now()
	for i, want := range []string{catalogue.Warning, catalogue.Critical} {
		problems := []api.Problem{api.NewProblem(catalogue.LocationLost, "location/westus2", "")}
		if vw.lowerPlanned(expectations{Live: l}, problems, start.Add(time.Duration(i)*maxRestart)); problems[0].Severity != want {
			t.Errorf("poll %d: got %s, want %s", i, problems[0].Severity, want)
		}
	}
}

// TestTargetOutsideTheLocationsIsCritical checks an endpoint whose endpointLocation is not a location of the plan.
func TestTargetOutsideTheLocationsIsCritical(t *testing.T) {
	l := servingDocument(t, `
locations: [{name: West US 2, primary: true}]
profiles: [{name: shop, endpoints: [{name: us, target: 192.0.2.50, endpointLocation: East US}], trafficRoutingMethod: Performance}]
`, nil)
	problems := []api.Problem{api.NewProblem(catalogue.DownUnconfirmed, "target/shop/us", "")}
	if (&Views{}).lowerPlanned(expectations{Live: l}, problems, time.Now()); problems[0].Severity != catalogue.Critical {
		t.Errorf("got %+v", problems)
	}
}

// TestPlannedWorkIsNotCritical checks the severity of problems in locations that are taken out of service.
func TestPlannedWorkIsNotCritical(t *testing.T) {
	l := servingDocument(t, `
locations:
  - {name: West US 2, primary: true, gateways: [{name: w1, addresses: [192.0.2.10]}, {name: w2, addresses: [192.0.2.11]}]}
  - {name: West Europe, disableGateway: true, gateways: [{name: e1, addresses: [192.0.2.20]}]}
  - {name: Japan East, gateways: [{name: j1, addresses: [192.0.2.30]}]}
  - {name: East US, gateways: [{name: u1, addresses: [192.0.2.40]}]}
`, nil, "w1", "j1", "u1")
	expected := expectations{l, map[routing.LocationName]presence{"eastus": {hasGateway: true}}}
	service := &configs.Service{Backends: []backend.Backend{{Name: "lone"}}}
	for location, want := range map[string]string{
		"westus2":    catalogue.Critical, // one gateway was stopped, but not the other
		"westeurope": catalogue.Warning,  // disabled
		"japaneast":  catalogue.Warning,  // stopped
		"eastus":     catalogue.Critical, // it stands aside
		"uksouth":    catalogue.Warning,  // removed
	} {
		problems := []api.Problem{
			api.NewProblem(catalogue.LocationLost, "location/"+location, ""),
			api.NewProblem(catalogue.BackendServiceUnusable, "backend/lone", ""),
			api.NewProblem(catalogue.DNSSECKeyMissing, "zone/gtm.test", ""), // its name server still answers
		}
		(&Views{o: Options{Self: intent.Node{Location: location}}}).lowerPlanned(expected, problems, time.Now())
		if problems[0].Severity != want || problems[1].Severity != want || problems[2].Severity != catalogue.Critical {
			t.Errorf("%s: got %+v, want %s twice and then critical", location, problems, want)
		}
		got := outages(service, api.Breakers{Nodes: []api.BreakerNews{{Node: "one", Location: location}}},
			map[string]map[string]nodereport.Unreachable{"one": {"lone": {}}}, expected.toServe, time.Now())
		if len(got) != 1 || got[0].Severity != want {
			t.Errorf("%s: got %+v for a stopped backend, want %s", location, got, want)
		}
	}
}

// TestLocationWithoutGatewaysLost checks that one failed server is the loss of its location only if the
// node there is silent too.
func TestLocationWithoutGatewaysLost(t *testing.T) {
	l := servingDocument(t, `
locations: [{name: West US 2, primary: true}, {name: West Europe}]
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    endpoints: [{name: us, target: 192.0.2.10, location: westus2}, {name: eu, target: 192.0.2.20, location: westeurope}]
`, map[healthprobe.TargetID]healthprobe.Decision{"shop/us": {Health: routing.Up}, "shop/eu": {Health: routing.Down}})
	for silent, want := range map[time.Time]int{{}: 0, time.Now(): 1} {
		nodes := []causes.Node{{Name: "us-1", Location: "westus2"}, {Name: "eu-1", Location: "westeurope", Silent: silent}}
		vw := &Views{o: Options{Causes: causes.New(causes.Options{Nodes: func() []causes.Node { return nodes }})}}
		got := vw.lostWithoutGateways(l, liveView{l}.problems())
		if len(got) != want || want > 0 && (got[0].Subject != "location/westeurope" || got[0].Severity != catalogue.Critical) {
			t.Errorf("silent since %v: got %+v, want %d critical problems about westeurope", silent, got, want)
		}
	}
}
