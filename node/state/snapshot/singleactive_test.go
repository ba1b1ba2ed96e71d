package snapshot

import (
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/healthprobe"
	"meridian/node/state/election"
	"meridian/routing"
)

// singleActivePlan has our own gateways if own is true, and otherwise lists servers at the same addresses.
func singleActivePlan(t *testing.T, own bool) *Generation {
	text := `
name: www
zone: gtm.test
nameServers: [{name: ns.example.net}]
profiles: [{name: www, trafficRoutingMethod: Priority, singleActive: true}]
`
	if !own {
		return compiled(t, text+`locations:
  - {name: westus2, gateways: [{name: us, addresses: [192.0.2.1]}]}
  - {name: westeurope, gateways: [{name: eu, addresses: [192.0.2.2]}]}`, nil)
	}
	text += "locations: [{name: westus2}, {name: westeurope}]"
	c := &Compiler{Atlas: smallAtlas, Log: slog.New(slog.DiscardHandler)}
	c.SetGateways([]configs.Gateway{
		{Location: "westus2", Name: "us", Addrs: []netip.Addr{netip.MustParseAddr("192.0.2.1")}, Port: 80},
		{Location: "westeurope", Name: "eu", Addrs: []netip.Addr{netip.MustParseAddr("192.0.2.2")}, Port: 80},
	})
	b := must[*configs.Bundle](t)(configs.NewBundle("service.yaml", []byte(text), nil))
	return must[*Generation](t)(c.Compile(b, "service.yaml", intent.PlanVersion{Term: 1, Seq: 1}, nil))
}

func TestCandidatesAndAnswersOfASingleActiveProfile(t *testing.T) {
	const us = "@westus2/us/192.0.2.1"
	for name, test := range map[string]struct {
		health   routing.Health // of the active location
		override intent.Target
		value    string
		want     election.Fitness
	}{
		"up":       {health: routing.Up, want: election.Fit},
		"down":     {health: routing.Down, want: election.Failed},
		"forced":   {routing.Up, intent.Target{Object: "target/" + us, Property: intent.Verdict}, "down", election.Withdrawn},
		"disabled": {routing.Up, intent.Target{Object: "location/westus2", Property: intent.DisableGateway}, True, election.Disabled},
	} {
		for _, own := range []bool{false, true} {
			g, statuses := singleActivePlan(t, own), map[healthprobe.TargetID]healthprobe.Decision{}
			for id, m := range g.Index.Monitor {
				statuses[id] = healthprobe.Decision{Health: routing.Up}
				if g.HomeOf(m) == "westus2" {
					statuses[id] = healthprobe.Decision{Health: test.health}
				}
			}
			outcome := &intent.Outcome{Effective: map[intent.Target]intent.Effective{test.override: {Text: test.value}}}
			l := &Live{Folding: g.Fold(outcome, statuses, nil, nil, time.Now()), Outcome: outcome}
			l.Active = ActiveLocations{"www": {Location: "westus2"}}
			l.Snapshot = l.Folding.Snapshot()
			id := g.SingleActiveProfiles()[0]

			got := l.ElectionView(id).Candidates
			standby := election.Candidate{Location: "westeurope", Fitness: election.Fit, Gateways: own, ExpectsNodes: own}
			if len(got) != 2 || got[0].Fitness != test.want || got[1] != standby {
				t.Errorf("%s, own gateways %t: got %+v, want the fitness %d and %+v", name, own, got, test.want, standby)
			}

			var d routing.Decision
			client := routing.Client{Addr: netip.MustParseAddr("203.0.113.9")}
			l.Snapshot.Decide(&routing.Query{Profile: id, Client: client}, &d)
			wantStandby := test.want == election.Disabled || own && test.want != election.Fit
			if answer := l.Snapshot.Set(d.Set).IPv4[0]; (answer.String() == "192.0.2.2") != wantStandby {
				t.Errorf("%s, own gateways %t: got the answer %s, want the standby: %t", name, own, answer, wantStandby)
			}
		}
	}
}

func TestForecastFailsOverUnlessDeposed(t *testing.T) {
	for deposed, want := range map[election.Locations]routing.LocationName{"": "westeurope", "westeurope": "westus2"} {
		for _, own := range []bool{false, true} {
			g, statuses := singleActivePlan(t, own), map[healthprobe.TargetID]healthprobe.Decision{}
			for _, id := range g.TargetsIn("westus2") {
				statuses[id] = healthprobe.Decision{Health: routing.Down}
			}
			l := &Live{Folding: g.Fold(&intent.Outcome{}, statuses, nil, nil, time.Now())}
			l.Active = ActiveLocations{"www": {Location: "westus2", Deposed: deposed}}
			got := l.AfterFailover(g, l.Folding.Snapshot(), nil).Chosen(g.SingleActiveProfiles()[0])
			if len(got) != 1 || g.Index.near[got[0]] != want {
				t.Errorf("deposed %q, own gateways %t: got endpoints %v, want %s", deposed, own, got, want)
			}
		}
	}
}

func TestReleaseNeverCausesFailback(t *testing.T) {
	g := singleActivePlan(t, true)
	for active, want := range map[ActiveLocation]bool{
		{}:                    false,
		{Location: "westus2"}: true,
		{Location: "westeurope", Deposed: "westus2"}: true,
	} {
		l := &Live{Folding: g.Fold(&intent.Outcome{}, nil, nil, nil, time.Now()), Outcome: &intent.Outcome{}}
		l.Active = ActiveLocations{"www": active}
		l.Snapshot = l.Folding.Snapshot()
		for _, id := range g.TargetsIn("westus2") {
			if got := l.MayRelease(id); got != want {
				t.Errorf("%+v, %s: got %t, want %t", active, id, got, want)
			}
		}
	}
}
