package views

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/gateway/backend/breaker"
	"meridian/healthprobe"
	"meridian/internal/testing/geotest"
	"meridian/node/serve/inspection"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/geo"
)

// TestMismatchesOfVotes checks that status reports, with advice, a target that only a minority
// finds down, and an observer that cannot reach what the others can.
func TestMismatchesOfVotes(t *testing.T) {
	t.Parallel()
	l := serving(t, `
      - {name: a, target: 192.0.2.1}
      - {name: b, target: 192.0.2.2}
`, map[healthprobe.TargetID]healthprobe.Decision{"shop/a": {Health: routing.Up}, "shop/b": {Health: routing.Up}})
	row := func(a, b routing.Health) []observerRow {
		return []observerRow{{row: healthprobe.Row{Entries: []healthprobe.Entry{{Target: "shop/a", Health: a, Age: time.Second}, {Target: "shop/b", Health: b, Age: time.Second}}}}}
	}
	tests := []struct {
		name string
		rows map[routing.LocationName][]observerRow
		code string
		want []string
	}{
		{"all agree", map[routing.LocationName][]observerRow{"eu": row(routing.Up, routing.Up), "us": row(routing.Up, routing.Up)}, "", nil},
		{
			"one that can be reached",
			map[routing.LocationName][]observerRow{"eu": row(routing.Down, routing.Up), "us": nil, "jp": nil},
			"down_unconfirmed",
			[]string{"shop/a is down for all reachable observers", "meridian health force shop/a down --for 1h --reason WHY"},
		},
		{
			"a broken path",
			map[routing.LocationName][]observerRow{"eu": row(routing.Down, routing.Up), "us": row(routing.Up, routing.Up)},
			"path_broken",
			[]string{"eu cannot reach shop/a, although other locations can"},
		},
	}
	for _, tt := range tests {
		got := liveView{l}.mismatches(decide(l, tt.rows), tt.rows)
		if tt.code == "" && len(got) == 0 {
			continue
		}
		if len(got) != 1 || got[0].Code != tt.code || slices.ContainsFunc(tt.want, func(w string) bool { return !strings.Contains(got[0].Text, w) }) {
			t.Errorf("%s: got %+v, want %s with %q", tt.name, got, tt.code, tt.want)
		}
	}
}

// decide returns the decisions of a quorum that found everything up before it received rows.
func decide(l *snapshot.Live, rows map[routing.LocationName][]observerRow) map[healthprobe.TargetID]healthprobe.Decision {
	var q healthprobe.Quorum
	now, out := time.Now(), map[healthprobe.TargetID]healthprobe.Decision{}
	for location, seen := range rows {
		for _, r := range seen {
			r.row.Observer, r.row.Location = string(location), location
			for i := range r.row.Entries {
				r.row.Entries[i].Held = routing.Up
			}
			_, _ = q.Receive(now, r.row)
		}
	}
	for _, d := range q.Decide(now, slices.Collect(maps.Keys(rows)), l.Subjects(nil, "")) {
		out[d.Target] = d
	}
	return out
}

// The location that has lost its public side votes against the only one that works.
func TestNoAdviceToDisableTheLastWorkingLocation(t *testing.T) {
	const us, eu = "@westus2/us/192.0.2.1", "@westeurope/eu/192.0.2.2"
	for _, tt := range []struct {
		other    routing.Health
		disputed bool
		want     string
	}{
		{routing.Up, false, "location disable westus2"},
		{routing.Down, false, "still sent there"},
		{routing.Down, true, "down themselves"},
	} {
		decisions := map[healthprobe.TargetID]healthprobe.Decision{
			us: {Health: routing.Up, Down: 1, Disputed: tt.disputed}, eu: {Health: tt.other},
		}
		l := servingDocument(t, `locations:
  - {name: westus2, gateways: [{name: us, addresses: [192.0.2.1]}]}
  - {name: westeurope, gateways: [{name: eu, addresses: [192.0.2.2]}]}
`, decisions)
		got := fmt.Sprint(liveView{l}.mismatches(decisions, nil))
		if !strings.Contains(got, tt.want) || strings.Contains(got, "disable") != (tt.other == routing.Up) {
			t.Errorf("%+v: got %s", tt, got)
		}
		state := liveView{l}.services()[0].Locations["westus2"]
		if (state == "degraded") != tt.disputed {
			t.Errorf("%+v: got the state %s", tt, state)
		}
	}
}

// seen returns a node's row with the health of one target.
func seen(node string, id healthprobe.TargetID, h routing.Health, age time.Duration) observerRow {
	return observerRow{node: node, age: age, row: healthprobe.Row{Entries: []healthprobe.Entry{{Target: id, Health: h, Reason: "timeout_connect"}}}}
}

// TestCells checks that a location's vote is the majority of its nodes, ignoring stale and
// abstaining ones.
func TestCells(t *testing.T) {
	const id, fresh = "shop/a", 10 * time.Second
	up, down := seen("1", id, routing.Up, 0), seen("2", id, routing.Down, time.Second)
	old, distrusted := seen("3", id, routing.Down, time.Minute), seen("4", id, routing.Down, 0)
	distrusted.row.Abstains = true
	tests := []struct {
		name    string
		rows    []observerRow
		verdict string
		fresh   bool
	}{
		{"nobody", nil, "silent", false},
		{"one", []observerRow{up}, "up", true},
		{"a tie", []observerRow{up, down}, "unchecked", true},
		{"most", []observerRow{up, down, down}, "down", true},
		{"old words", []observerRow{up, old, old}, "up", true},
		{"only old words", []observerRow{old}, "silent", false},
		{"no trust", []observerRow{distrusted}, "abstains", false},
		{"no trust in one", []observerRow{distrusted, up}, "up", true},
		{"of another target", []observerRow{seen("5", "shop/b", routing.Up, 0)}, "silent", false},
	}
	for _, tt := range tests {
		c := cell("us", id, tt.rows, fresh)
		if c.Verdict != tt.verdict || c.Fresh != tt.fresh || c.Observer != "us" {
			t.Errorf("%s: got %+v, want %s, fresh %v", tt.name, c, tt.verdict, tt.fresh)
		}
	}
}

// TestConclusions: a target that is down, a path that is broken and an observer
// that is cut off are told apart.
func TestConclusions(t *testing.T) {
	l := serving(t, `
      - {name: a, target: 192.0.2.1}
      - {name: b, target: 192.0.2.2}
      - {name: c, target: 192.0.2.3}
`, nil)
	say := func(node string, words map[healthprobe.TargetID]routing.Health) []observerRow {
		r := observerRow{node: node}
		for _, id := range []healthprobe.TargetID{"shop/a", "shop/b", "shop/c"} {
			if h, ordered := words[id]; ordered {
				r.row.Entries = append(r.row.Entries, healthprobe.Entry{Target: id, Health: h})
			}
		}
		return []observerRow{r}
	}
	type words = map[healthprobe.TargetID]routing.Health
	rows := map[routing.LocationName][]observerRow{
		"eu": say("eu-1", words{"shop/a": routing.Down, "shop/b": routing.Up, "shop/c": routing.Up}),
		"jp": say("jp-1", words{"shop/a": routing.Down, "shop/b": routing.Down, "shop/c": routing.Down}),
		"us": say("us-1", words{"shop/a": routing.Down, "shop/b": routing.Up, "shop/c": routing.Up}),
	}
	locations := []routing.LocationName{"eu", "jp", "us"}
	table := make([]observerTally, len(locations))
	want := map[healthprobe.TargetID]string{"shop/a": "target_down", "shop/b": "path_broken", "shop/c": "path_broken"}
	for id, conclusion := range want {
		m := liveView{l}.matrixTarget(id, decide(l, rows)[id], locations, rows)
		if m.Conclusion != conclusion || len(m.Cells) != 3 {
			t.Errorf("%s: got %+v, want %s", id, m, conclusion)
		}
		for i := range m.Cells {
			table[i].count(&m, &m.Cells[i])
		}
	}
	for i, at := range locations {
		want := "ok"
		if at == "jp" {
			want = "observer_cut_off"
		}
		if o := column(at, rows[at], table[i]); o.Conclusion != want || o.State != "voting" {
			t.Errorf("%s: got %+v, want %s", at, o, want)
		}
	}
	if m := (liveView{l}).matrixTarget("shop/a", healthprobe.Decision{}, locations, nil); m.Conclusion != "unknown" {
		t.Errorf("nobody looks: got %+v", m)
	}
}

// TestSingularMessages checks that messages about one item use the singular.
func TestSingularMessages(t *testing.T) {
	_, path := conclude(1, 1)
	for _, tt := range [][2]string{
		{path, "1 observer reaches it and 1 does not, so the target is up but a network path to it is broken"},
		{inspection.RuleText(&breaker.Rule{Count: 1}), "1 failure in 0s, open for 0s"},
	} {
		if tt[0] != tt[1] {
			t.Errorf("got %q, want %q", tt[0], tt[1])
		}
	}
}

// serving returns the live state for some endpoints and their health.
func serving(t *testing.T, endpoints string, verdicts map[healthprobe.TargetID]healthprobe.Decision) *snapshot.Live {
	t.Helper()
	return servingDocument(t, `
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    endpoints:`+endpoints, verdicts)
}

// servingDocument is like serving, but takes the body of a document.
func servingDocument(t *testing.T, document string, verdicts map[healthprobe.TargetID]healthprobe.Decision, leaving ...string) *snapshot.Live {
	t.Helper()
	b, err := configs.NewBundle("service.yaml", []byte(`name: contoso
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [127.0.0.1]}]
`+document), nil)
	if err != nil {
		t.Fatal(err)
	}
	small := func(geo.Options) (snapshot.Atlas, error) { return geotest.Atlas{}, nil }
	c := snapshot.Compiler{Atlas: small, Log: slog.New(slog.DiscardHandler)}
	g, err := c.Compile(b, "service.yaml", intent.PlanVersion{Term: 1, Seq: 1}, nil)
	if err != nil {
		t.Fatal(err)
	}
	outcome := intent.Fold(g.FoldInput(nil))
	nodes := map[string]bool{}
	for _, name := range leaving {
		nodes[name] = true
	}
	f := g.Fold(&outcome, verdicts, nil, nodes, time.Time{})
	return &snapshot.Live{Folding: f, Outcome: &outcome, Snapshot: f.Snapshot(), Durable: true}
}
