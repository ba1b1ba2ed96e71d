package plans

import (
	"context"
	"errors"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/node/members"
	"meridian/node/members/rpc"
	"meridian/node/plans/planhead"
)

// syncResponse is a node's response to callSync.
type syncResponse struct {
	Heads      [][]byte       `json:"heads,omitempty"` // its newest head, as a signed record
	Superseded []historyEntry `json:"superseded,omitempty"`
}

const (
	// maxSynced limits the superseded plans in a syncResponse to the newest ones.
	maxSynced = 64
	// syncTimeout is how long one node may take to respond to callSync.
	syncTimeout = 5 * time.Second
	// syncAllTimeout is how long a node waits when it calls all the others.
	syncAllTimeout = 2 * time.Second
)

// handleSync handles callSync.
func (pl *Plans) handleSync(context.Context, cluster.NodeID, rpc.None) (syncResponse, error) {
	pl.reviewHistory()
	var reply syncResponse
	for _, p := range slices.Backward(pl.history()) {
		if p.Superseded && len(reply.Superseded) < maxSynced {
			reply.Superseded = append(reply.Superseded, p)
		}
	}
	reply.Heads = pl.heads.Messages(planhead.Key)
	return reply, nil
}

// syncFrom gets another node's newest head and superseded plans without waiting for
// gossip. An error response is not a failure, because nodes of earlier releases do not
// know the method.
func (pl *Plans) syncFrom(ctx context.Context, id cluster.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	reply, err := callSync.Call(ctx, pl.opts.RPC.CallAlive, id, rpc.None{})
	if _, responded := errors.AsType[*cluster.RemoteError](err); responded {
		return nil
	}
	if err != nil {
		return err
	}
	_ = pl.heads.Receive(reply.Heads) // gossip reports invalid heads
	head, _ := pl.heads.Newest()
	older := slices.DeleteFunc(reply.Superseded, func(p historyEntry) bool { return p.version().Compare(head.Version()) >= 0 })
	if len(older) > 0 {
		pl.recordSuperseded(older[:min(len(older), maxSynced)]...)
	}
	return nil
}

// syncWith calls syncFrom for several nodes in parallel, and skips those that do
// not respond quickly.
func (pl *Plans) syncWith(ctx context.Context, peers []members.Registration) {
	ctx, cancel := context.WithTimeout(ctx, syncAllTimeout)
	defer cancel()
	rpc.Each(peers, func(peer members.Registration) (rpc.None, error) { return rpc.None{}, pl.syncFrom(ctx, peer.ID) })
}
