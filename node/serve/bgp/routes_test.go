package bgp

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs/nodefile"
	"meridian/healthprobe"
	"meridian/node/base/members"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	ownAddress, backupAddress, sharedAddress = "198.18.1.10", "2001:db8:2::10", "198.18.53.53"

	locations = nodetest.Header + `safety: {minEnabledLocations: 0}
locations:
  - {name: westus2, gateways: [{name: us, addresses: [198.18.1.10]}]}
  - {name: westeurope, gateways: [{name: eu, addresses: [198.18.2.10]}]}
profiles:
  - {name: contoso}
`
	geographic = `  - name: shop
    trafficRoutingMethod: Geographic
    geographic: MODE
    noMatch: nodata
    endpoints:
      - {name: us, location: westus2, geoMapping: [US]}
      - {name: eu, location: westeurope, geoMapping: [DE]}
`
	singleActive = `  - name: db
    trafficRoutingMethod: Priority
    singleActive: true
    endpoints: [{name: eu, location: westeurope}, {name: us, location: westus2}]
`
)

// world is a cluster of the nodes us and eu, as us sees it. Each is the backup of the other.
type world struct {
	members.View
	document    string // empty if there is no plan
	overrides   []intent.Held
	nodes       []members.Registration
	unreachable bool
	leaving     bool
	aside       []string
	silent      bool   // the BGP speaker of eu announces nothing
	unassigned  string // an address that us does not have
}

func newWorld() *world {
	routed := []netip.Addr{
		netip.MustParseAddr(ownAddress), netip.MustParseAddr(backupAddress), netip.MustParseAddr(sharedAddress),
	}
	node := func(name string, at routing.LocationName, gossip, gateway string) members.Registration {
		return members.Registration{
			ID: cluster.NodeID(name), Place: at,
			Name: name, State: intent.Active, Gossip: gossip, Gateways: []string{gateway}, Routed: routed,
		}
	}
	return &world{document: locations, nodes: []members.Registration{
		node("us", "westus2", "192.0.2.1:7946", ownAddress), node("eu", "westeurope", "192.0.2.2:7946", backupAddress),
	}}
}

func (w *world) Known() []members.Registration { return w.nodes }
func (w *world) Reaches(cluster.NodeID) bool   { return !w.unreachable }

func (w *world) Reports() map[cluster.NodeID]members.Report {
	var report members.Report
	if !w.silent && len(w.nodes) > 1 {
		report.Announced = w.nodes[1].Routed
	}
	return map[cluster.NodeID]members.Report{"eu": report}
}

func (w *world) disable(location string) {
	key := intent.Key{Object: intent.LocationObject(location), Property: intent.DisableGateway}
	w.overrides = append(w.overrides, intent.Held{Key: key, Text: snapshot.True})
}

func (w *world) routes(t *testing.T) *Routes {
	var live *snapshot.Live
	if w.document != "" {
		live = nodetest.Live(t, w.document, w.overrides...)
	}
	return New(Options{
		Node: "us", Location: "westus2", Peers: w,
		Routes: []nodefile.BGPRoute{
			{Name: "own", Address: netip.MustParseAddr(ownAddress), Kind: nodefile.BGPGateway},
			{Name: "backup", Address: netip.MustParseAddr(backupAddress), Kind: nodefile.BGPBackup},
			{Name: "dns", Address: netip.MustParseAddr(sharedAddress), Kind: nodefile.BGPNameServer},
		},
		Live: func() *snapshot.Live { return live }, Leaving: func() bool { return w.leaving },
		IsAssigned: func(a netip.Addr) bool { return a.String() != w.unassigned },
		StandsAside: func(node string) (bool, bool) {
			return slices.Contains(w.aside, node), slices.Contains(w.aside, node)
		},
	})
}

func announced(r *Routes) string {
	var names []string
	for _, route := range r.BGPRoutes().Routes {
		if route.Announce {
			names = append(names, route.Name)
		}
	}
	return strings.Join(names, " ")
}

func TestDecisions(t *testing.T) {
	mode := func(m string) string { return strings.Replace(geographic, "MODE", m, 1) }
	for _, tt := range []struct {
		name    string
		change  func(*world)
		want    string
		covered bool // the gateway's own address
	}{
		{"healthy", func(*world) {}, "own backup dns", true},
		{"no plan", func(w *world) { w.document = "" }, "", false},
		{"neighbor lost", func(w *world) { w.unreachable = true }, "own backup dns", false},
		{"neighbor stopped", func(w *world) { w.nodes[1].State = intent.Left }, "own backup dns", false},
		{"neighbor forgotten", func(w *world) { w.nodes = w.nodes[:1] }, "own dns", false},
		{"neighbor without routes", func(w *world) { w.nodes[1].Routed = nil }, "own backup dns", false},
		{"neighbor announces nothing", func(w *world) { w.silent = true }, "own backup dns", false},
		{"neighbor rebuilt", func(w *world) {
			w.silent, w.nodes[1].Gateways, w.nodes[1].RoutedGateways = true, nil, w.nodes[1].Routed[1:2]
		}, "own backup dns", false},
		{"own address missing", func(w *world) { w.unassigned = ownAddress }, "backup dns", true},
		{"backup address missing", func(w *world) { w.unassigned = backupAddress }, "own dns", true},
		{"stopping", func(w *world) { w.leaving = true }, "own", true},
		{"both stopping", func(w *world) { w.leaving, w.nodes[1].State = true, intent.Leaving }, "own dns", false},
		{"not ready", func(w *world) { w.aside = []string{"us"} }, "", true},
		{"neither ready", func(w *world) { w.aside = []string{"us", "eu"} }, "own dns", false},
		{"disabled", func(w *world) { w.disable("westus2") }, "own dns", true},
		{"neighbor disabled", func(w *world) { w.disable("westeurope") }, "own backup dns", false},
		{"standby", func(w *world) { w.document += singleActive }, "own backup dns", true},
		{"residency", func(w *world) { w.document += mode("residency") }, "own dns", false},
		{"strict", func(w *world) { w.document += mode("strict") }, "own dns", false},
		{"common boundary", func(w *world) {
			w.document += strings.Replace(mode("residency"), "[US]", "[DE]", 1)
		}, "own backup dns", true},
	} {
		w := newWorld()
		tt.change(w)
		r := w.routes(t)
		if got, covered := announced(r), r.gatewayCovered(); got != tt.want || covered != tt.covered {
			t.Errorf("%s: got %q and covered %t, want %q and %t", tt.name, got, covered, tt.want, tt.covered)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if r.Close(ctx); announced(r) != "" {
			t.Errorf("%s: got %q after Close, want no routes", tt.name, announced(r))
		}
	}
}

func TestOnlyTheSpeakerSaysWhatIsAnnounced(t *testing.T) {
	r := newWorld().routes(t)
	if r.BGPRoutes(); len(r.Announced()) > 0 {
		t.Errorf("without a speaker: got %v", r.Announced())
	}
	enabled := map[string]bool{"own": true, "backup": false, "misspelt": true}
	r.NoteSpeaker(api.BGPSpeaker{Routes: enabled, SessionDown: []string{"own"}})
	early, late := r.speakerProblems(time.Now()), r.speakerProblems(time.Now().Add(2*sessionTimeout))
	if len(r.Announced()) > 0 || len(early) > 0 || len(late) != 1 || late[0].Code != "bgp_session_down" {
		t.Errorf("without a session: got %v, and the problems %v and later %v", r.Announced(), early, late)
	}
	r.NoteSpeaker(api.BGPSpeaker{Routes: enabled})
	if got := r.Announced(); len(got) != 1 || got[0].String() != ownAddress {
		t.Errorf("got %v, want only %s", got, ownAddress)
	}
}

func TestIsAssigned(t *testing.T) {
	if !IsAssigned(netip.MustParseAddr("127.0.0.1")) || IsAssigned(netip.MustParseAddr("198.18.200.77")) {
		t.Error("want only the loopback address to be assigned")
	}
}

func TestProbeAddress(t *testing.T) {
	const other = "198.18.3.10"
	var (
		gateway = healthprobe.Check{Gateway: true, Protocol: healthprobe.HTTPS}
		tcp     = healthprobe.Check{Gateway: true, Protocol: healthprobe.TCP}
		service = healthprobe.Check{Protocol: healthprobe.HTTPS}
	)
	w := newWorld()
	w.nodes[1].Routed = append(w.nodes[1].Routed, netip.MustParseAddr(other))
	w.nodes = append(w.nodes, members.Registration{
		Name: "jp", Gossip: "[2001:db8::3]:7946", Gateways: []string{other, "198.18.4.10"},
	})
	r := w.routes(t)
	for _, tt := range []struct {
		check         healthprobe.Check
		address, want string
	}{
		{gateway, backupAddress, "192.0.2.2"},
		{service, backupAddress, "192.0.2.2"},
		{gateway, other, other},
		{tcp, other, "2001:db8::3"},
		{service, other, "2001:db8::3"},
		{tcp, "198.18.4.10", "198.18.4.10"},
		{tcp, ownAddress, ownAddress},
		{tcp, sharedAddress, sharedAddress},
	} {
		if got, err := r.ProbeAddress(&tt.check, netip.MustParseAddr(tt.address)); err != nil || got.String() != tt.want {
			t.Errorf("%v probe of %s: got %v, %v, want %s", tt.check.Protocol, tt.address, got, err, tt.want)
		}
	}
	w.nodes = w.nodes[:1]
	if got, err := r.ProbeAddress(&gateway, netip.MustParseAddr(backupAddress)); err == nil {
		t.Errorf("without an owner: got %v, want an error", got)
	}
}

func TestFollowingTheOwner(t *testing.T) {
	w := newWorld()
	r, now := w.routes(t), time.Now()
	backup := r.backups[netip.MustParseAddr(backupAddress)]
	arrive := func() { backup.NoteArrival(now) }
	for i, step := range []struct {
		after     time.Duration
		change    func()
		returning bool
		problems  string
	}{
		{0, func() {}, true, ""},
		{0, arrive, true, ""}, // the route has not moved back yet
		{2 * moveTime, func() {}, false, ""},
		{0, func() { w.unreachable = true }, false, ""}, // a partition
		{0, arrive, false, "bgp_backup_in_use"},
		{time.Hour, func() {}, false, "bgp_backup_in_use"},
		{0, func() { w.unreachable = false }, true, ""},
		{2 * moveTime, arrive, false, "bgp_backup_in_use"}, // only the BGP session is down
		{recentTime, func() {}, false, ""},
		{0, func() { w.nodes[1].State = intent.Left; arrive() }, true, ""},
		{0, func() { w.nodes = w.nodes[:1] }, false, "bgp_backup_unusable"},
		{0, func() { w.nodes, r.speaker["dns"] = newWorld().nodes, speakerState{} }, true, "bgp_not_followed"},
		{0, func() { w.unassigned = sharedAddress }, true, "bgp_address_missing"},
	} {
		now = now.Add(step.after)
		for name := range r.speaker {
			r.speaker[name] = speakerState{enabled: true, at: now}
		}
		step.change()
		r.Update(now)
		var problems []string
		for _, p := range r.Problems(now) {
			problems = append(problems, p.Code)
		}
		returning := backup.Returning.Load()
		if got := strings.Join(problems, " "); got != step.problems || returning != step.returning {
			t.Errorf("step %d: got %q and returning %t, want %q and %t", i, got, returning, step.problems, step.returning)
		}
	}
}
