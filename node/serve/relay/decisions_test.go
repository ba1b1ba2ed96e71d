package relay

import (
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/cluster/intent"
	"meridian/gateway/disposition"
	"meridian/node/nodetest"
	"meridian/node/observe/readiness"
	"meridian/node/state/snapshot"
)

// decisionsDocument has two gateways in westus2 and one in westeurope. The profile pay keeps
// American clients in westus2.
const decisionsDocument = nodetest.Header + `
safety: {minEnabledLocations: 0}
locations:
  - name: westus2
    gateways: [{name: westus2, addresses: [192.0.2.1]}, {name: eastus, addresses: [192.0.2.5]}]
  - {name: westeurope, gateways: [{name: westeurope, addresses: [192.0.2.2]}]}
profiles:
  - name: pay
    trafficRoutingMethod: Geographic
    geographic: residency
    noMatch: nodata
    endpoints:
      - {name: us, location: westus2, geoMapping: [US]}
      - {name: eu, location: westeurope, geoMapping: [DE]}
`

func anyBackend(string, map[string]bool) bool { return true }

// switchOff returns the overrides for a state such as "disabled" or "profile-loss".
func switchOff(location, state string) (out []intent.Held) {
	mode, ofProfile := strings.CutPrefix(state, "profile-")
	switch mode {
	case "on", "unassigned":
		return nil
	case "disabled":
		mode = ""
	}
	if !ofProfile {
		return []intent.Held{override(intent.LocationObject(location), intent.DisableGateway, snapshot.True, mode)}
	}
	for _, profile := range []string{"contoso", "pay"} {
		object := intent.ProfileLocationObject(profile, location)
		out = append(out, override(object, intent.DisableLocation, snapshot.True, mode))
	}
	return out
}

// forceDown returns the overrides that force the gateways with these addresses down, and the others up.
func forceDown(t *testing.T, addresses string) (out []intent.Held) {
	for _, m := range nodetest.Compile(t, decisionsDocument).Service.Monitors {
		status := "up"
		if slices.ContainsFunc(strings.Fields(addresses), func(a string) bool { return strings.Contains(string(m.ID), a) }) {
			status = "down"
		}
		out = append(out, override(intent.TargetObject(string(m.ID)), intent.Verdict, status, ""))
	}
	return out
}

// describeRoute lists everything that the gateway does with a route.
func describeRoute(rt *Router, host string, client netip.Addr) string {
	r := rt.Arrive(host, client)
	action, why, late, probe := r.Action, r.Reason, r.Reason.Late(), r.Reason.ProbeState()
	if action == disposition.Refuse {
		return fmt.Sprintf("%s %s late=%t probe=%s", action, r.Refusal(), late, probe)
	}
	if action == disposition.Serve {
		why = r.Then(disposition.NoBackend).Reason
	}
	var peers []string
	for _, p := range rt.Alternatives(host, client, why, anyBackend) {
		peers = append(peers, p.Node)
	}
	return fmt.Sprintf("%s %s late=%t probe=%s ttl=%v nodes=%v peers=%v", action, why.Code(), late, probe, r.TTL, r.Nodes, peers)
}

// decisionTable gives each distinct decision a letter.
type decisionTable struct{ legend []string }

const decisionLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

// row returns the decisions of the gateway westus2 in one state of the cluster.
func (d *decisionTable) row(l *snapshot.Live, unassigned bool) (out string) {
	for _, request := range [][2]string{
		{"contoso.gtm.test", "8.8.8.8"},
		{"pay.gtm.test", "8.8.8.8"},
		{"contoso-westus2-01.direct.gtm.test", "10.0.0.1"},
		{"contoso-westus2-01.direct.gtm.test", "8.8.8.8"},
	} {
		out += " "
		for i := range 6 {
			rt := routerAt(l, "westus2", i >= 3)
			rt.opts.Config.Direct = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
			state := &readiness.State{Gateway: []readiness.Reason{{}, {Text: "x"}, {Text: "x", Stale: true}}[i%3]}
			rt.opts.Readiness = func() *readiness.State { return state }
			if unassigned {
				rt.opts.Location = "japaneast"
			}
			text := describeRoute(rt, request[0], netip.MustParseAddr(request[1]))
			if !slices.Contains(d.legend, text) {
				d.legend = append(d.legend, text)
			}
			out += string(decisionLetters[slices.Index(d.legend, text)])
		}
	}
	return out
}

const decisionsHeader = `# Columns: the state of this location and of the other one, the gateways that are forced down, and
# the decisions for a service, a service with residency, and the direct name from an allowed and from
# another client. Each has six letters: ready, not ready and stale, and the same while stopping.
`

// TestDecisions compares the decisions for all combinations of facts with the recorded ones.
func TestDecisions(t *testing.T) {
	var table decisionTable
	got := decisionsHeader
	for _, down := range [][2]string{
		{"none", ""}, {"this", "192.0.2.1"}, {"here", "192.0.2.1 192.0.2.5"}, {"other", "192.0.2.2"}, {"all", "192.0.2."},
	} {
		health := forceDown(t, down[1])
		for here := range strings.FieldsSeq("on unassigned disabled drain loss outage " +
			"profile-disabled profile-drain profile-loss profile-outage") {
			for _, other := range []string{"on", "disabled", "loss"} {
				overrides := slices.Concat(health, switchOff("westus2", here), switchOff("westeurope", other))
				row := table.row(nodetest.Live(t, decisionsDocument, overrides...), here == "unassigned")
				got += fmt.Sprintf("%-16s %-8s %-5s%s\n", here, other, down[0], row)
			}
		}
	}
	noPlan := New(Options{Live: func() *snapshot.Live { return nil }})
	got += "\nwithout a plan: " + describeRoute(noPlan, "contoso.gtm.test", netip.Addr{}) + "\n"
	for i, text := range table.legend {
		got += fmt.Sprintf("%c: %s\n", decisionLetters[i], text)
	}
	const path = "testdata/decisions.txt"
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if diff := cmp.Diff(string(want), got); err != nil || diff != "" {
		t.Errorf("got error %v and these differences from %s (-want +got):\n%s", err, path, diff)
	}
}

func TestArriveDoesNotAllocate(t *testing.T) {
	rt, client := routerAt(nodetest.Live(t, twoLocations), "westus2", false), netip.MustParseAddr("8.8.8.8")
	if n := testing.AllocsPerRun(10, func() { rt.Arrive("contoso.gtm.test", client) }); n != 0 {
		t.Errorf("got %v allocations on the normal path, want 0", n)
	}
}

func BenchmarkArrive(b *testing.B) {
	rt, client := routerAt(nodetest.Live(b, twoLocations), "westus2", false), netip.MustParseAddr("8.8.8.8")
	b.ReportAllocs()
	for b.Loop() {
		rt.Arrive("contoso.gtm.test", client)
	}
}
