package plansync

import (
	"context"
	"fmt"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/base/planhead"
	"meridian/node/declare/plans/planstore"
	"meridian/node/state/snapshot"
)

// RPC methods for copying plans.
const (
	callPlan rpc.Method[[]byte, []byte]         = "plan"      // fetch a plan by its hash
	callSync rpc.Method[rpc.None, syncResponse] = "plan.sync" // fetch the newest head and the list of superseded plans
)

// Options are the parameters of New.
type Options struct {
	Node    string // name of this node
	Heads   *planhead.Table
	History *planstore.History
	Members members.View
	RPC     RPC
	Live    func() *snapshot.Live
	Group   *lifecycle.Group
}

// RPC calls other nodes and receives their calls.
type RPC interface {
	CallAlive(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error)
	rpc.Registry
}

// Syncer copies heads and plans from other nodes, and responds to their requests.
type Syncer struct {
	o       Options
	history *planstore.History

	// State of CollectSuperseded.
	collected     map[supersededReport]bool // superseded plans copied from other nodes
	collectFailed time.Time                 // when a copy last failed
	collectDelay  time.Duration             // how long to wait after that failure
}

// New returns a Syncer and registers its RPC handlers.
func New(o Options) *Syncer {
	sy := &Syncer{o: o, history: o.History, collected: map[supersededReport]bool{}}
	callPlan.Handle(o.RPC, sy.handleFetch)
	callSync.Handle(o.RPC, sy.handleSync)
	return sy
}

// syncResponse is a node's response to callSync.
type syncResponse struct {
	Heads      [][]byte          `json:"heads,omitempty"` // its newest head, as a signed record
	Superseded []planstore.Entry `json:"superseded,omitempty"`
}

const (
	// maxSynced limits the superseded plans in a syncResponse to the newest ones.
	maxSynced = 64
	// syncTimeout is how long one node may take to respond to callSync.
	syncTimeout = 5 * time.Second
	// SyncAllTimeout is how long a node waits when it calls all the others.
	SyncAllTimeout = 2 * time.Second
)

// handleSync handles callSync.
func (sy *Syncer) handleSync(context.Context, cluster.NodeID, rpc.None) (syncResponse, error) {
	sy.history.Review()
	var reply syncResponse
	for _, p := range slices.Backward(sy.history.Entries()) {
		if p.Superseded && len(reply.Superseded) < maxSynced {
			reply.Superseded = append(reply.Superseded, p)
		}
	}
	reply.Heads = sy.o.Heads.Any.Messages(planhead.Key)
	return reply, nil
}

// SyncFrom gets another node's newest head and superseded plans without waiting for
// gossip.
func (sy *Syncer) SyncFrom(ctx context.Context, id cluster.NodeID) error {
	reply, err := callSync.Call(ctx, rpc.WithTimeout(sy.o.RPC.CallAlive, syncTimeout), id, rpc.None{})
	if err != nil {
		return err
	}
	_ = sy.o.Heads.Any.Receive(reply.Heads) // gossip reports invalid heads
	head, _ := sy.o.Heads.Newest()
	older := slices.DeleteFunc(reply.Superseded, func(p planstore.Entry) bool { return p.Version().Compare(head.Version()) >= 0 })
	if len(older) > 0 {
		sy.history.RecordSuperseded(older[:min(len(older), maxSynced)]...)
	}
	return nil
}

// SyncWith calls SyncFrom for several nodes in parallel, and skips those that do
// not respond quickly.
func (sy *Syncer) SyncWith(ctx context.Context, peers []members.Registration) {
	ctx, cancel := context.WithTimeout(ctx, SyncAllTimeout)
	defer cancel()
	rpc.Each(peers, func(peer members.Registration) (rpc.None, error) { return rpc.None{}, sy.SyncFrom(ctx, peer.ID) })
}

// CheckReachable checks that a node responds before a change is sent to it. If this
// check fails, the change was certainly not applied, whereas a failure while sending
// leaves the outcome unknown.
func (sy *Syncer) CheckReachable(ctx context.Context, id cluster.NodeID) error {
	if id == sy.o.Heads.Any.ID() {
		return nil
	}
	if m, known := sy.o.Members.Gossip()[id]; known && !m.State.Live() {
		return fmt.Errorf("it has been down or unreachable since %s", m.Since.UTC().Format(time.RFC3339))
	}
	return sy.SyncFrom(ctx, id)
}
