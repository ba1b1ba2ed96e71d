package plans

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/node/members"
)

// syncReply is a node's response to callSync.
type syncReply struct {
	Heads      [][]byte   `json:"heads,omitempty"` // its newest head, as a signed record
	Superseded []pastPlan `json:"superseded,omitempty"`
}

const (
	// maxSynced limits the superseded plans in a syncReply to the newest ones.
	maxSynced = 64
	// syncTime is how long one node may take to respond to callSync.
	syncTime = 5 * time.Second
	// syncAllTime is how long a node waits when it asks all others.
	syncAllTime = 2 * time.Second
)

// serveSync handles callSync.
func (pl *Plans) serveSync(context.Context, cluster.NodeID, []byte) ([]byte, error) {
	pl.reviewHistory()
	var reply syncReply
	for _, p := range slices.Backward(pl.history()) {
		if p.Superseded && len(reply.Superseded) < maxSynced {
			reply.Superseded = append(reply.Superseded, p)
		}
	}
	reply.Heads = pl.headMessages()
	return json.Marshal(reply)
}

// headMessages returns the newest head as a message for other nodes.
func (pl *Plans) headMessages() (messages [][]byte) {
	for _, e := range pl.members.Replicas.Plans.Entries() {
		messages = append(messages, e.Message())
	}
	return messages
}

// syncFrom gets another node's newest head and superseded plans without waiting
// for gossip. It fails only if the node does not respond: one of an earlier
// release responds with an error.
func (pl *Plans) syncFrom(ctx context.Context, id cluster.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, syncTime)
	defer cancel()
	body, err := pl.members.CallAlive(ctx, id, callSync, nil)
	if _, responded := errors.AsType[*cluster.RemoteError](err); responded {
		return nil
	}
	if err != nil {
		return err
	}
	var reply syncReply
	if err := json.Unmarshal(body, &reply); err != nil {
		return fmt.Errorf("reading the plans of node %s: %w", pl.members.NameOf(id), err)
	}
	for _, message := range reply.Heads {
		if changed, _ := pl.members.Replicas.Plans.Merge(message); changed { // gossip reports heads that are refused
			pl.Wake()
		}
	}
	head, _ := pl.members.Replicas.Newest()
	older := slices.DeleteFunc(reply.Superseded, func(p pastPlan) bool { return p.version().Compare(head.Version()) >= 0 })
	if len(older) > 0 {
		pl.recordSuperseded(older[:min(len(older), maxSynced)]...)
	}
	return nil
}

// syncWith calls syncFrom for several nodes in parallel, and skips those that do
// not respond quickly.
func (pl *Plans) syncWith(ctx context.Context, peers []members.Registration) {
	ctx, cancel := context.WithTimeout(ctx, syncAllTime)
	defer cancel()
	var all sync.WaitGroup
	for _, peer := range peers {
		all.Go(func() { _ = pl.syncFrom(ctx, peer.ID) })
	}
	all.Wait()
}
