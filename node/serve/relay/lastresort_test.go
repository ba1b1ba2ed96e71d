package relay

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/gateway/disposition"
	"meridian/healthprobe"
	"meridian/node/base/members"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// reportingPeers is a cluster in which all nodes but one are reachable.
type reportingPeers struct {
	reachablePeers
	reports map[cluster.NodeID]members.Report
	silent  cluster.NodeID
}

func (p reportingPeers) Reaches(id cluster.NodeID) bool             { return id != p.silent }
func (p reportingPeers) Reports() map[cluster.NodeID]members.Report { return p.reports }

// withFailedProbes returns l with the health status down for the targets whose ID contains one of parts.
func withFailedProbes(l *snapshot.Live, parts ...string) *snapshot.Live {
	f := *l.Folding
	f.Statuses = map[healthprobe.TargetID]healthprobe.Decision{}
	for _, m := range l.Service.Monitors {
		status := healthprobe.Decision{Health: routing.Up}
		if slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(string(m.ID), part) }) {
			status.Health = routing.Down
		}
		f.Statuses[m.ID] = status
	}
	out := *l
	out.Folding, out.Snapshot = &f, f.Snapshot()
	return &out
}

func TestLastResorts(t *testing.T) {
	const endpoints = "endpoints: [{name: us, location: westus2}, {name: eu, location: westeurope}, {name: jp, location: japaneast}]"
	document := regionsDocument() + `
  - {name: shop, trafficRoutingMethod: Priority, ` + endpoints + `}
  - {name: own, trafficRoutingMethod: Priority, monitorConfig: {path: /own}, ` + endpoints + `}
  - {name: standby, trafficRoutingMethod: Priority, monitorConfig: {path: /db, failback: manual}, ` + endpoints + `}
  - name: pay
    trafficRoutingMethod: Geographic
    geographic: residency
    endpoints:
      - {name: us, location: westus2, geoMapping: [WORLD]}
      - {name: jp, location: japaneast, geoMapping: [WORLD]}
      - {name: eu, location: westeurope, geoMapping: [DE]}
`
	const gatewayInEU, both, healthy = "@westeurope/westeurope/192.0.2.2", "japaneast westeurope", "japaneast"
	force := override(intent.TargetObject(gatewayInEU), intent.Verdict, "down", "")
	type scenario struct {
		profile, failing string
		why              disposition.Reason
		overrides        []intent.Held
		peers            reportingPeers
		want             string
	}
	reports := map[cluster.NodeID]members.Report{"westeurope": {}, "japaneast": {}}
	noReport, noBackend := maps.Clone(reports), maps.Clone(reports)
	delete(noReport, "westeurope")
	var unusable members.Report
	unusable.Unusable = []string{"app"}
	noBackend["westeurope"] = unusable
	for name, edit := range map[string]func(*scenario){
		"no backend": func(s *scenario) { s.want = both },
		"stale":      func(s *scenario) { s.why, s.want = disposition.ReasonStale, both },
		"disabled here": func(s *scenario) {
			s.why, s.overrides, s.want = disposition.ReasonDisabled, switchOff("westus2", "disabled"), both
		},
		"all are down":    func(s *scenario) { s.failing, s.want = "@", "westeurope japaneast" },
		"service is down": func(s *scenario) { s.profile, s.failing, s.want = "own", "own/eu", both },
		"not ready":       func(s *scenario) { s.why = disposition.ReasonNotReady },
		"gateway down":    func(s *scenario) { s.why = disposition.ReasonGatewayDown },
		"distant backend": func(s *scenario) { s.why = disposition.ReasonDistantBackend },
		"silent":          func(s *scenario) { s.peers.silent = "westeurope" },
		"no report":       func(s *scenario) { s.peers.reports = noReport },
		"cannot serve":    func(s *scenario) { s.peers.reports = noBackend },
		"forced down":     func(s *scenario) { s.overrides = []intent.Held{force} },
		"disabled":        func(s *scenario) { s.overrides = switchOff("westeurope", "disabled") },
		"drain drill":     func(s *scenario) { s.overrides = switchOff("westeurope", "drain") },
		"outage drill":    func(s *scenario) { s.overrides = switchOff("westeurope", "outage") },
		"manual failback": func(s *scenario) { s.profile, s.failing = "standby", "standby/eu" },
		"residency":       func(s *scenario) { s.profile = "pay" },
		"endpoint disabled": func(s *scenario) {
			s.overrides = []intent.Held{override(intent.EndpointObject("shop", "eu"), intent.EndpointStatus, snapshot.Disabled, "")}
		},
	} {
		s := scenario{"shop", "@westeurope", disposition.ReasonNoBackend, nil, reportingPeers{reports: reports}, healthy}
		edit(&s)
		rt := routerAt(withFailedProbes(nodetest.Live(t, document, s.overrides...), s.failing), "westus2", false)
		rt.opts.Peers = s.peers
		hasApp := func(_ string, unusable map[string]bool) bool { return !unusable["app"] }
		var got []string
		for _, p := range rt.Alternatives(s.profile+".gtm.test", netip.MustParseAddr("8.8.8.8"), s.why, hasApp) {
			got = append(got, p.Node)
		}
		if strings.Join(got, " ") != s.want {
			t.Errorf("%s: got %v, want [%s]", name, got, s.want)
		}
	}
}
