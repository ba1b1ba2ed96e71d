package replication

import (
	"context"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"meridian/cluster"
	"meridian/node/base/members/rpc"
	"meridian/node/state/election"
)

// callRaft carries messages in both directions, so a response usually needs no call of its own.
const callRaft rpc.Method[packet, packet] = "active-raft"

const (
	callTimeout = 1500 * time.Millisecond
	// maxQueued limits the messages and the proposals for one node. The library repeats lost messages.
	maxQueued = 64
)

// packet holds messages for a replica, which its ID identifies in any group.
type packet struct {
	Messages  [][]byte `json:"m,omitempty"`
	Proposals [][]byte `json:"p,omitempty"`
}

// outbox holds what has not been sent to a node yet.
type outbox struct {
	packet
	sending bool
}

func (o *outbox) isEmpty() bool { return len(o.Messages)+len(o.Proposals) == 0 }

func (g *Group) send(messages []*pb.Message) {
	for _, m := range messages {
		if data, err := proto.Marshal(m); err == nil {
			g.enqueue(g.replica.nodeOf(m.GetTo()), packet{Messages: [][]byte{data}})
		}
		if m.GetType() == pb.MsgSnap { // if it is lost, the replica rejects the next entries
			g.replica.node.ReportSnapshot(m.GetTo(), raft.SnapshotFinish)
		}
	}
}

func (g *Group) enqueue(to election.NodeID, p packet) {
	if g.outbox[to] == nil {
		g.outbox[to] = &outbox{}
	}
	if o := g.outbox[to]; len(o.Messages)+len(o.Proposals) < maxQueued {
		o.Messages, o.Proposals = append(o.Messages, p.Messages...), append(o.Proposals, p.Proposals...)
	}
}

// flush starts a call to each node that has something in its outbox. There is one call at a time for each.
func (g *Group) flush() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for to, o := range g.outbox {
		switch {
		case o.sending:
		case o.isEmpty(), to == "":
			delete(g.outbox, to)
		default:
			p := o.packet
			*o = outbox{sending: true}
			g.opts.Tasks.Go(func() { g.call(to, o, p) })
		}
	}
}

func (g *Group) call(to election.NodeID, o *outbox, p packet) {
	reply, _ := callRaft.Call(g.opts.Tasks.Context(), rpc.WithTimeout(g.opts.Send, callTimeout), cluster.NodeID(to), p)
	g.update(func(time.Time) error {
		o.sending = false
		return g.receive(to, reply)
	})
}

func (g *Group) serve(_ context.Context, from cluster.NodeID, p packet) (reply packet, _ error) {
	g.locked(func(time.Time) error { return g.receive(election.NodeID(from), p) })
	g.mu.Lock()
	if o := g.outbox[election.NodeID(from)]; o != nil {
		reply, o.packet = o.packet, packet{}
	}
	g.mu.Unlock()
	g.flush()
	return reply, nil
}

func (g *Group) receive(from election.NodeID, p packet) error {
	if g.stop == nil {
		return nil
	}
	for _, data := range p.Proposals {
		_ = g.replica.node.Propose(data) // its author repeats it
	}
	for _, data := range p.Messages {
		if m := new(pb.Message); proto.Unmarshal(data, m) == nil {
			if err := g.replica.step(from, m); err != nil {
				return err
			}
		}
	}
	return nil
}
