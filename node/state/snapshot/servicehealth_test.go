package snapshot

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/routing"
)

const severalServices = `
name: www
zone: gtm.test
nameServers: [{name: ns.example.net}]
locations:
  - {name: westus2, gateways: [{name: us, addresses: [192.0.2.1]}]}
  - {name: westeurope, gateways: [{name: eu, addresses: [192.0.2.2]}]}
profiles:
  - {name: www, trafficRoutingMethod: Priority, monitorConfig: {path: /status-0123456789abcdef, intervalInSeconds: 7}}
  - {name: plain, trafficRoutingMethod: Priority, endpoints: &both [{name: us, location: westus2}, {name: eu, location: westeurope}]}
  - {name: own, trafficRoutingMethod: Priority, monitorConfig: {path: /app}, endpoints: *both}
  - name: bound
    trafficRoutingMethod: Priority
    monitorConfig: {path: /app, port: 81}
    endpoints:
      - {name: us, location: westus2, target: 198.51.100.1, monitorConfig: {host: health.example.net, port: 82}}
      - {name: eu, location: westeurope, target: 198.51.100.2, monitorConfig: {protocol: TCP}}
  - {name: mixed, trafficRoutingMethod: Priority, monitorConfig: {path: /static}, endpoints: [{name: us, location: westus2}, {name: spare, target: 203.0.113.2}]}
`

const servicePools = `
backends: [{name: b, url: "http://10.0.0.1"}, {name: p, type: Pool, pool: {healthOf: location, services: [{id: b}]}}]
apis: [{name: a, hosts: [plain.gtm.test], backend: p}]
`

// residentService returns a profile whose second endpoint is mapped to code.
func residentService(code string) string {
	return `
  - name: resident
    trafficRoutingMethod: Geographic
    geographic: residency
    endpoints:
      - {name: us, location: westus2, geoMapping: [WORLD], monitorConfig: {path: /app}}
      - {name: eu, location: westeurope, geoMapping: [` + code + `], monitorConfig: {path: /app}}
      - {name: jp, target: 198.51.100.3, endpointLocation: japaneast, geoMapping: [JP]}
`
}

func TestHealthPerProfile(t *testing.T) {
	const us, eu = "@westus2/us/192.0.2.1", "@westeurope/eu/192.0.2.2"
	type states = map[healthprobe.TargetID]routing.Health
	residentDown := states{us: routing.Down, "resident/us" + us: routing.Down, "resident/eu" + eu: routing.Down}
	for name, test := range map[string]struct {
		extra    string
		health   states // all other targets are up
		override intent.Target
		value    string
		moved    string // the profiles that answer with their second endpoint
	}{
		"healthy":                {},
		"own check fails":        {health: states{"own/us" + us: routing.Down}, moved: "own"},
		"shared check fails":     {health: states{us: routing.Down}, moved: "www plain mixed"},
		"no own status yet":      {health: states{us: routing.Down, "own/us" + us: routing.Unchecked}, moved: "www plain own mixed"},
		"down everywhere":        {health: states{"own/us" + us: routing.Down, "own/eu" + eu: routing.Down}},
		"and a region is lost":   {health: states{us: routing.Down, "own/us" + us: routing.Down, "own/eu" + eu: routing.Down}, moved: "www plain own mixed"},
		"pool fails":             {extra: servicePools, health: states{"plain/us" + us + "/backends": routing.Down}, moved: "plain"},
		"new pool check fails":   {extra: servicePools, health: states{"plain/us" + us + "/backends": routing.Failing}, moved: "plain"},
		"bound to a lost region": {health: states{us: routing.Down, "bound/us": routing.Down, "bound/eu": routing.Down}, moved: "www plain bound mixed"},
		"lost within a boundary": {extra: residentService("WORLD"), health: residentDown, moved: "www plain mixed resident"},
		"whole boundary is lost": {extra: residentService("GEO-EU"), health: residentDown, moved: "www plain mixed"},
		"forced":                 {override: intent.Target{Object: "target/" + us, Property: intent.Verdict}, value: "down", moved: "www plain own mixed"},
		"disabled":               {override: intent.Target{Object: "location/westus2", Property: intent.DisableGateway}, value: True, moved: "www plain own bound mixed"},
		"drained":                {override: intent.Target{Object: "location/westus2", Property: intent.Shed}, value: "4096", moved: "www plain own bound mixed"},
	} {
		g := compiled(t, severalServices+test.extra, nil)
		statuses := map[healthprobe.TargetID]healthprobe.Decision{}
		for id := range g.Index.Monitor {
			statuses[id] = healthprobe.Decision{Health: routing.Up}
		}
		for id, h := range test.health {
			statuses[id] = healthprobe.Decision{Health: h}
		}
		outcome := &intent.Outcome{Effective: map[intent.Target]intent.Effective{test.override: {Text: test.value}}}
		f := g.Fold(outcome, statuses, nil, nil, time.Now())
		s := f.Snapshot()
		var moved []string
		for _, id := range g.Service.Services {
			var d routing.Decision
			s.Decide(&routing.Query{Profile: id, Client: routing.Client{Addr: netip.MustParseAddr("203.0.113.9")}}, &d)
			if s.Set(d.Set).IPv4[0].As4()[3] == 2 {
				moved = append(moved, string(g.Service.Plan.Profiles[id].Name))
			}
		}
		if got := strings.Join(moved, " "); got != test.moved {
			t.Errorf("%s: got %q moved, want %q", name, got, test.moved)
		}
	}
}

func TestInheritedChecks(t *testing.T) {
	g := compiled(t, severalServices, nil)
	for id, want := range map[healthprobe.TargetID]string{
		"own/us@westus2/us/192.0.2.1": "HTTP :80/app host=own.gtm.test every 7s",
		"bound/us":                    "HTTP health.example.net:82/app host= every 10s",
		"bound/eu":                    "TCP :80 host= every 10s",
	} {
		m := g.Index.Monitor[id]
		if got := fmt.Sprintf("%s %s:%d%s host=%s every %s", m.Check.Protocol, m.Host, m.Check.Port, m.Check.Path, m.Check.Host, m.Check.Interval); got != want {
			t.Errorf("%s: got %s, want %s", id, got, want)
		}
	}
}

func TestPoolChecksShareTheGatewayProbe(t *testing.T) {
	shared := map[healthprobe.TargetID]healthprobe.TargetID{}
	for _, target := range compiled(t, severalServices+servicePools, nil).Targets() {
		shared[target.ID] = target.Shared
	}
	const us = "@westus2/us/192.0.2.1"
	if shared[us] == "" || shared["plain/us"+us+"/backends"] != shared[us] || shared["own/us"+us] != "" {
		t.Errorf("got %q, want only the checks of pools to share the probe of the gateway", shared)
	}
}

func TestPeersOfTargets(t *testing.T) {
	peers := map[healthprobe.TargetID]string{}
	for _, target := range compiled(t, severalServices+servicePools, nil).Targets() {
		peers[target.ID] = target.Peers
	}
	const us = "@westus2/us/192.0.2.1"
	if peers[us] == "" || peers[us] == "own" || peers["own/us"+us] != "own" {
		t.Errorf("got %q, want the gateways and each profile's checks to be peers only among themselves", peers)
	}
}
