package usage

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs/plandiff"
	"meridian/gateway/l4"
	"meridian/node/base/members"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
)

// withPeer adds one gateway to a standalone node. Calls to it return response and err.
type withPeer struct {
	members.Peers
	response string
	err      error
}

func (withPeer) Others() []members.Registration {
	peer := members.Registration{ID: "peer"}
	peer.Name, peer.Roles = "peer", []string{intent.RoleGateway}
	return []members.Registration{peer}
}

func (p withPeer) Call(context.Context, cluster.NodeID, string, []byte) ([]byte, error) {
	return []byte(p.response), p.err
}

const withAPI = nodetest.Header + "locations: [{name: West US 2, primary: true}]\napis:\n  - {name: rest, path: /rest}\n  - {name: page, path: /page}\n"

// checkRemoval returns the message of the check for removing the API "page", or "".
func checkRemoval(t *testing.T, tracker *Tracker) string {
	t.Helper()
	next := strings.Replace(withAPI, "  - {name: page, path: /page}\n", "", 1)
	for _, d := range tracker.Check(t.Context(), nodetest.Compile(t, withAPI), nodetest.Compile(t, next)) {
		return d.Text
	}
	return ""
}

// options describes a node whose gateway reports traffic for the given APIs.
func options(t *testing.T, f *nodetest.Fixture, usedAPIs ...string) Options {
	t.Helper()
	l := nodetest.Live(t, withAPI)
	return Options{
		Node: nodetest.Name, DNS: true, Gateway: true, Members: f.Members, State: f.State, Group: f.Group, Logger: f.Logger,
		Live:      func() *snapshot.Live { return l },
		Listeners: func() []l4.ListenerStatus { return nil },
		APIs: func(used func(api, operation string, worked bool)) {
			for _, name := range usedAPIs {
				used(name, "", true)
			}
		},
	}
}

func TestTrafficSurvivesRestart(t *testing.T) {
	dir := t.TempDir()
	f := nodetest.Open(t, dir)
	if got := checkRemoval(t, New(options(t, f, "rest"))); got != "" {
		t.Errorf("removing an unused API: got %q, want no objection", got)
	}
	New(options(t, f, "page")).Start()
	f.Stop(t)
	if got := checkRemoval(t, New(options(t, nodetest.Open(t, dir)))); !strings.Contains(got, "removes API page, which had traffic") {
		t.Errorf("after a restart: got %q, want the earlier traffic to count", got)
	}
}

func TestTrafficOnOtherNodes(t *testing.T) {
	used, err := json.Marshal([]plandiff.TrafficKey{plandiff.APITraffic("page", "")})
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name         string
		peer         withPeer
		localGateway bool
		want         string
	}{
		{"peer has traffic", withPeer{response: string(used)}, true, "which had traffic"},
		{"peer has none", withPeer{response: "[]"}, false, ""},
		{"one of two gateways is down", withPeer{err: errors.New("down")}, true, ""},
		{"the only gateway is down", withPeer{err: errors.New("down")}, false, "whose traffic is unknown"},
	} {
		o := options(t, nodetest.New(t))
		tt.peer.Peers = o.Members
		o.Members, o.Gateway = tt.peer, tt.localGateway
		if got := checkRemoval(t, New(o)); (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
