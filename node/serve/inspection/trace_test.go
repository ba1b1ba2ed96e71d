package inspection

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/serve/relay"
)

// fakeTracers replies to every trace with the name of the node that was called.
type fakeTracers struct{ *members.Members }

func (fakeTracers) Connected() bool { return true }

func (fakeTracers) Gossip() map[cluster.NodeID]cluster.Member {
	return map[cluster.NodeID]cluster.Member{"dead": {State: cluster.Dead}, "left": {State: cluster.Left}, "busy": {State: cluster.Suspect}}
}

func (fakeTracers) Call(_ context.Context, to cluster.NodeID, _ string, _ []byte) ([]byte, error) {
	return json.Marshal(api.RequestResult{Node: string(to)})
}

func TestTraceSkipsUnreachableNodes(t *testing.T) {
	router := relay.New(relay.Options{Peers: fakeTracers{}})
	in := New(Options{Peers: fakeTracers{}, Router: router, RPC: rpc.Mux{}})
	router.SetNodeIDs(map[string]cluster.NodeID{"dead": "dead", "left": "left", "busy": "busy"})
	if got, err := in.traceRemotely(t.Context(), []string{"dead", "left", "busy"}, traceRequest{}); err != nil || got.Node != "busy" {
		t.Errorf("got a trace from %q and error %v, want one from busy", got.Node, err)
	}
	if _, err := in.traceRemotely(t.Context(), []string{"dead"}, traceRequest{}); err == nil || !strings.Contains(err.Error(), "node dead is unreachable") {
		t.Errorf("got error %v, want one that names the dead node", err)
	}
}
