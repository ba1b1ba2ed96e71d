package replica

import (
	"context"
	"slices"
	"testing"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/members/rpc"
)

// listen gives a node a transport on loopback, over which it can call the given peers.
func (n *testNode) listen(t *testing.T, peers ...cluster.Peer) cluster.Peer {
	t.Helper()
	handlers := rpc.Mux{}
	n.Register(handlers)
	c := must(n.Bind(cluster.Options{
		Bind: "127.0.0.1:0", Streams: "127.0.0.1:0", Keys: [][]byte{make([]byte, 32)}, Handlers: handlers,
		Roster: func() []cluster.Peer { return peers },
	}, func() []intent.Node { return nil }))
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Shutdown(context.Background()) })
	return cluster.Peer{ID: n.ID(), Streams: c.StreamsAddr()}
}

func TestPushOfMoreThanMaxPushRecords(t *testing.T) {
	sender, receiver := open(t, t.TempDir(), false, Policy{File: "texts"}), open(t, t.TempDir(), false, Policy{File: "texts"})
	messages := append(slices.Repeat([][]byte{sender.put("a", "1")}, 2*MaxPush), sender.put("b", "2"))
	sender.listen(t, receiver.listen(t))
	if reply, err := sender.texts.Any.pushTo(t.Context(), receiver.ID(), messages); err != nil || !reply.Applied {
		t.Errorf("got %+v, %v, want the records to be applied", reply, err)
	}
	receiver.want(t, "after the push", "a1b2")
}
