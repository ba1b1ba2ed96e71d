package overrides

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/nodetest"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
)

// withGateway adds a gateway in westeurope, which is in contact.
type withGateway struct{ members.View }

func (v withGateway) Registered() []members.Registration {
	r := members.Registration{ID: "e1", Place: "westeurope"}
	r.Roles = []string{intent.RoleGateway}
	return append(v.View.Registered(), r)
}

func (withGateway) Reports() map[cluster.NodeID]members.Report {
	return map[cluster.NodeID]members.Report{"e1": {LastSeen: time.Now()}}
}

func TestEnablingRunsTheChecksOfServices(t *testing.T) {
	const document = nodetest.Header + `
locations:
  - {name: westus2, gateways: [{name: w1, addresses: [192.0.2.10]}]}
  - {name: westeurope, gateways: [{name: e1, addresses: [192.0.2.20]}]}
profiles:
  - name: shop
    monitorConfig: {protocol: HTTP, path: /shop-health}
    endpoints: [{name: us, location: westus2}, {name: eu, location: westeurope}]
backends: [{name: eu, url: "http://10.0.2.1", region: westeurope}]
apis: [{name: default, path: /, backend: eu}]
`
	const passes, fails, silent = healthprobe.ReasonOK, healthprobe.ReasonStatus, healthprobe.ReasonTimeoutConnect
	type broken = map[snapshot.Deployment]snapshot.Application
	shopEU, shopUS := snapshot.Deployment{Profile: "shop", Location: "westeurope"}, snapshot.Deployment{Profile: "shop", Location: "westus2"}
	contosoUS := snapshot.Deployment{Profile: "contoso", Location: "westus2"}
	const down = snapshot.BackendsDown
	for name, tt := range map[string]struct {
		probe   healthprobe.Reason
		apps    broken
		command intent.Command // only its options
		want    string
	}{
		"it works":              {probe: passes},
		"its check fails":       {probe: fails, want: "refused"},
		"its backends are down": {probe: passes, apps: broken{shopEU: down}, want: "refused"},
		"old failed requests":   {probe: passes, apps: broken{shopEU: snapshot.RequestsFail}},
		"no backends there":     {probe: fails, apps: broken{shopEU: snapshot.NoBackends}},
		"no response":           {probe: silent, want: "could not be run"},
		"it fails everywhere":   {probe: fails, apps: broken{shopUS: down}, want: "fail in westeurope"},
		"bypass":                {probe: fails, command: intent.Command{Bypass: []string{catalogue.CheckDegraded}}},
		"end of a drill":        {probe: fails, command: intent.Command{Drill: true}},
		"another one needs it":  {probe: fails, apps: broken{contosoUS: down}, want: "fail in westeurope"},
	} {
		for object, property := range map[intent.Object]intent.Property{
			"location/westeurope": intent.DisableGateway, "profileLocation/shop/westeurope": intent.DisableLocation,
		} {
			o := openWith(t, nodetest.New(t), document, nil)
			o.opts.Members = withGateway{o.opts.Members}
			o.opts.Probe = func(_ context.Context, target healthprobe.Target) healthprobe.Result {
				if target.Check.Path != "/shop-health" {
					return healthprobe.Result{Reason: passes}
				}
				return healthprobe.Result{Reason: tt.probe}
			}
			disable := intent.Command{Object: object, Property: property, Text: snapshot.True, By: "alice"}
			if _, err := o.Execute(t.Context(), []intent.Command{disable}, terms()); err != nil {
				t.Fatal(err)
			}
			o.opts.Publisher.(*publisher.Publisher).UpdateApplications(snapshot.Applications{In: tt.apps})
			o.opts.Publisher.Flush()
			c, want := tt.command, tt.want
			c.Object, c.Property, c.Reset, c.By, c.Reason = object, property, true, "alice", "test"
			if name == "another one needs it" && property == intent.DisableLocation {
				want = "refused" // only shop is enabled
			}
			change, err := o.Execute(t.Context(), []intent.Command{c}, terms())
			got := ""
			if err != nil {
				got = "refused: " + err.Error()
			} else if i := slices.IndexFunc(change.Findings, func(f api.Finding) bool { return f.Rule == catalogue.CheckDegraded }); i >= 0 {
				got = change.Findings[i].Text
			}
			if !strings.Contains(got, want) || (got == "") != (want == "") || (err != nil) != (want == "refused") {
				t.Errorf("%s, %s: got %q, want %q", name, object, got, want)
			}
		}
	}
}
