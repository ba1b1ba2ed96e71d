package relay

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/base/problems"
	"meridian/node/nodetest"
	"meridian/routing"
)

// fakeRelays accepts relay connections to one node only.
type fakeRelays struct {
	Peers
	reachable cluster.NodeID
	reports   map[cluster.NodeID]members.Report
}

func (*fakeRelays) Connected() bool { return true }

func (f *fakeRelays) Reports() map[cluster.NodeID]members.Report { return f.reports }

func (*fakeRelays) Registered() []members.Registration {
	gatewayNode := func(name string, location routing.LocationName) members.Registration {
		return members.Registration{
			ID: cluster.NodeID(name), Place: location,
			Name: name, State: intent.Active, Roles: []string{intent.RoleGateway},
		}
	}
	return []members.Registration{
		gatewayNode("us-2", "westus2"), gatewayNode("eu-1", "westeurope"), gatewayNode("eu-2", "westeurope"),
	}
}

func (f *fakeRelays) DialRelay(_ context.Context, to cluster.NodeID) (net.Conn, error) {
	if to != f.reachable {
		return nil, errors.New("connection refused")
	}
	c, other := net.Pipe()
	return c, other.Close()
}

func newCheck(t *testing.T, here routing.LocationName, peers *fakeRelays) Check {
	return Check{Location: here, HasGateway: true, Others: peers.Registered, Transport: peers, Group: nodetest.New(t).Group}
}

func wantRefusal(t *testing.T, what string, err error, want bool) {
	t.Helper()
	explained := err != nil && strings.Contains(err.Error(), "eu-1: connection refused") &&
		strings.Contains(err.Error(), "--bypass relay")
	if explained != want || !want && err != nil {
		t.Errorf("%s: got %v, want refused %t", what, err, want)
	}
}

func TestRelayCheck(t *testing.T) {
	l := nodetest.Live(t, twoLocations)
	for _, tt := range []struct {
		name      string
		here      routing.LocationName
		reachable cluster.NodeID
		refused   bool
	}{
		{"one relay accepts", "westus2", "eu-2", false},
		{"only a gateway in the same location accepts", "westus2", "us-2", true},
		{"this node is a gateway in another location", "westeurope", "", false},
	} {
		c := newCheck(t, tt.here, &fakeRelays{reachable: tt.reachable})
		wantRefusal(t, tt.name, c.Relayable(t.Context(), l, "westus2"), tt.refused)
	}
}

func TestOtherLocationsRefuseToDisableAGatewayThatCannotRelay(t *testing.T) {
	l, peers := nodetest.Live(t, twoLocations), &fakeRelays{}
	monitor := &Monitor{Check: newCheck(t, "westus2", peers), Node: "us-2", Problems: &problems.List{}}
	elsewhere := newCheck(t, "westeurope", peers)
	for _, step := range []struct {
		what      string
		reachable cluster.NodeID
		silence   time.Duration // of the gateways in westeurope
		polls     int
		refused   bool
	}{
		{"one relay accepts", "eu-2", 0, 20, false},
		{"a short failure", "us-2", 0, failuresToReport - 1, false},
		{"a lasting failure", "us-2", 0, 1, true},
		{"it continues", "us-2", 0, 5, true},
		{"repaired", "eu-1", 0, 1, false},
		{"the other location is lost", "", time.Minute, 20, false},
	} {
		seen := members.Report{LastSeen: time.Now().Add(-step.silence)}
		peers.reachable, peers.reports = step.reachable, map[cluster.NodeID]members.Report{"eu-1": seen, "eu-2": seen}
		for range step.polls {
			monitor.Poll(t.Context())
		}
		report := members.Report{LastSeen: time.Now()}
		for _, p := range monitor.Problems.All() {
			report.Own = append(report.Own, nodereport.OwnProblem{Code: p.Code, Text: p.Text})
		}
		peers.reports["us-2"] = report
		wantRefusal(t, step.what, elsewhere.Relayable(t.Context(), l, "westus2"), step.refused)
		wantRefusal(t, step.what+", another location", monitor.Check.Relayable(t.Context(), l, "eastus"), false)
	}
}
