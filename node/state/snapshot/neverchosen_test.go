package snapshot

import (
	"cmp"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"testing"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/internal/testing/longtest"
	"meridian/routing"
	"meridian/routing/geo/rtt"
)

// surrounded declares a location in the South Pacific with three others around it.
// Every client is nearer to one of those.
const surrounded = `locations:
  - {name: north, latitude: -43, longitude: -130, gateways: [{name: n1, addresses: [NET.1]}]}
  - {name: inner, latitude: -45, longitude: -130, gateways: [{name: i1, addresses: [NET.2]}]}
  - {name: west, latitude: -47, longitude: -133, gateways: [{name: w1, addresses: [NET.3]}]}
  - {name: east, latitude: -47, longitude: -127, gateways: [{name: e1, addresses: [NET.4]}]}
`

// between returns a Performance profile with an endpoint in each location.
func between(name string, locations ...string) string {
	out := "  - name: " + name + "\n    endpoints:\n"
	for i, l := range locations {
		out += fmt.Sprintf("      - {name: e%d, target: NET.%d, endpointLocation: %s}\n", i, 10+i, l)
	}
	return out
}

// compileWithTable compiles a document with the real built-in table. NET in it is
// replaced by network.
func compileWithTable(t *testing.T, document, network, latency string, learned *rtt.Table) *Generation {
	t.Helper()
	text := head + strings.ReplaceAll(document, "NET", network)
	b := must[*configs.Bundle](t)(configs.NewBundle("service.yaml", []byte(text), func(string) ([]byte, error) { return []byte(latency), nil }))
	node := &nodefile.Node{DataDir: t.TempDir()}
	c := &Compiler{Atlas: OpenAtlas, Node: node, Log: slog.New(slog.DiscardHandler), Learned: func() *rtt.Table { return learned }}
	return must[*Generation](t)(c.Compile(b, "service.yaml", intent.PlanVersion{Term: 1, Seq: 1}, nil))
}

func TestNeverChosen(t *testing.T) {
	longtest.Mark(t)
	const public, private = "192.0.2", "10.9.0"
	const never = "location inner is never chosen by profile contoso, because every client with a known position"
	prefersInner := rtt.NewTable([]rtt.Entry{{Scope: rtt.Scope{Network: netip.MustParsePrefix("8.8.8.0/24")}, Prefer: []routing.LocationName{"inner"}}})
	all := []string{"north", "inner", "west", "east"}
	gateways := "profiles:\n  - {name: contoso, trafficRoutingMethod: Priority}\n"
	coasts := "profiles:\n" + between("shop", "us-east-1", "us-west-2")
	for _, tt := range []struct {
		name, document, network string
		latency                 string
		learned                 *rtt.Table
		want                    string // a part of the only warning, or empty
	}{
		{name: "gateway profile", document: surrounded, want: "service.yaml:6:5: warning: locations[1]: " + never},
		{name: "rival and remedy", document: surrounded, want: "such as north. It only gets failover traffic"},
		{name: "not Performance", document: surrounded + gateways},
		{
			name: "nested profiles", document: surrounded + gateways + between("a", all...) + between("b", all...) +
				"  - {name: top, trafficRoutingMethod: Weighted, endpoints: [{name: a, profile: a}, {name: b, profile: b}]}\n",
			want: "warning: profiles[1].endpoints[1]: location inner is never chosen by profile a and 1 other profile,",
		},
		{name: "single endpoint", document: surrounded + gateways + between("a", "inner")},
		{name: "tie", document: strings.Replace(surrounded, "-45,", "-43.1,", 1)},
		{name: "disabled location", document: strings.Replace(surrounded, "name: inner,", "name: inner, disableGateway: true,", 1)},
		{name: "disabled rival", document: strings.Replace(surrounded, "name: north,", "name: north, disableGateway: true,", 1)},
		{name: "disabled endpoint", document: surrounded + gateways + strings.Replace(between("a", all...), "name: e1,", "name: e1, endpointStatus: Disabled,", 1)},
		{name: "disabled profile", document: surrounded + gateways + between("a", all...) + "    profileStatus: Disabled\n"},
		{name: "override", document: surrounded + "geo: {overrides: [{cidr: 198.51.100.0/24, location: inner}]}\n"},
		{name: "latency table", document: surrounded + "geo: {latency: l.csv}\n", latency: "DE,inner,5\nDE,east,200\n"},
		{name: "learned and applied", document: surrounded, learned: prefersInner},
		{name: "learned but only observed", document: surrounded + "geo: {learn: observe}\n", learned: prefersInner, want: never},
		{name: "private networks are spread evenly", document: surrounded, network: private},
		{
			name: "private networks with positions", network: private,
			document: surrounded + gateways + between("a", "north", "east") + "geo: {overrides: [{cidr: 10.1.0.0/16, location: east}]}\n",
			want:     "location north is never chosen by profile a, because every private network",
		},
		{name: "both coasts", document: coasts},
		{name: "remedy without a database", document: surrounded, want: "or add a city database"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			g := compileWithTable(t, tt.document, cmp.Or(tt.network, public), tt.latency, tt.learned)
			var got []string
			for _, w := range g.Service.Warnings {
				if strings.Contains(w.Message, "never chosen") {
					got = append(got, w.String())
				}
			}
			if want := min(len(tt.want), 1); len(got) != want || len(g.NeverChosen) != want || want == 1 && !strings.Contains(got[0], tt.want) {
				t.Errorf("got %d locations and warnings %q, want %q", len(g.NeverChosen), got, tt.want)
			}
		})
	}
}

func TestNeverChosenFollowsTheLearnedTable(t *testing.T) {
	g := compileWithTable(t, surrounded+"geo: {learn: apply}\n", "192.0.2", "", nil)
	learned := rtt.NewTable([]rtt.Entry{{Scope: rtt.Scope{Network: netip.MustParsePrefix("8.8.8.0/24")}, Prefer: []routing.LocationName{"inner"}}})
	l := must[*Live](t)(served(t, g).WithLearned(learned))
	if len(g.NeverChosen) != 1 || len(l.NeverChosen) != 0 {
		t.Errorf("got %v before and %v after learning, want one location and then none", g.NeverChosen, l.NeverChosen)
	}
}
