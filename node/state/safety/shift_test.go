package safety

import (
	"log/slog"
	"net/netip"
	"strings"
	"testing"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/testing/longtest"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/geo/rtt"
)

const coasts = nodetest.Header + `
locations:
  - {name: East US, gateways: [{name: e1, addresses: [192.0.2.10]}]}
  - {name: West US 2, gateways: [{name: w1, addresses: [192.0.2.20]}]}
  - {name: Central US, gateways: [{name: c1, addresses: [192.0.2.30]}]}
  - {name: Canada Central, gateways: [{name: c2, addresses: [192.0.2.40]}]}
  - {name: West Europe, gateways: [{name: e2, addresses: [192.0.2.50]}]}
  - {name: Japan East, gateways: [{name: j1, addresses: [192.0.2.60]}]}
`

// compileOnWorld compiles a document with the built-in table and a learned table.
func compileOnWorld(t *testing.T, learned *rtt.Table, text string, prev *snapshot.Generation) *snapshot.Generation {
	t.Helper()
	c := &snapshot.Compiler{
		Atlas: snapshot.OpenAtlas,
		Log:   slog.New(slog.DiscardHandler), Learned: func() *rtt.Table { return learned },
	}
	b := must[*configs.Bundle](t)(configs.NewBundle("service.yaml", []byte(text), nil))
	return must[*snapshot.Generation](t)(c.Compile(b, "service.yaml", intent.PlanVersion{Term: 1, Seq: 1}, prev))
}

// TestShiftWeighsCountries disables the only location in Europe. The many groups of the
// United States must not outweigh the other countries.
func TestShiftWeighsCountries(t *testing.T) {
	longtest.Mark(t)
	before := served(t, compileOnWorld(t, nil, coasts, nil))
	text := strings.Replace(coasts, "West Europe,", "West Europe, disableGateway: true,", 1)
	after := served(t, compileOnWorld(t, nil, text, before.Generation))
	if got := Shift(before, after.Snapshot, after.Generation); got < 51 || got > 58 {
		t.Errorf("got a shift of %.1f %%, want between 51 and 58", got)
	}
}

// TestDifferenceOfOneNetwork moves one network in a country whose other clients stay.
// In one of the two tables it shares its class with them.
func TestDifferenceOfOneNetwork(t *testing.T) {
	longtest.Mark(t)
	learned := rtt.NewTable([]rtt.Entry{{
		Scope: rtt.Scope{Network: netip.MustParsePrefix("194.25.7.0/24")}, Prefer: []routing.LocationName{"eastus"},
	}})
	observing := served(t, compileOnWorld(t, learned, coasts+"geo: {learn: observe}", nil))
	for name, section := range map[string]string{
		"override": "geo: {learn: observe, overrides: [{cidr: 194.25.7.0/24, code: JP}]}",
		"learned":  "geo: {learn: apply}",
	} {
		moved := served(t, compileOnWorld(t, learned, coasts+section, observing.Generation))
		for direction, sides := range map[string][2]*snapshot.Live{"added": {observing, moved}, "removed": {moved, observing}} {
			before, after := sides[0], sides[1]
			if d := Compare(before, after.Generation); !strings.Contains(d.Text, "contoso: 194.25.7.0/24") {
				t.Errorf("%s %s: got %q, want the network as an example", name, direction, d.Text)
			}
			if got := Shift(before, after.Snapshot, after.Generation); got <= 0 || got > 0.01 {
				t.Errorf("%s %s: got a shift of %g %%, want a tiny one", name, direction, got)
			}
		}
	}
}
