package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"meridian/cluster"
	"meridian/node/base/members/rpc"
)

// Push is a request that carries records. The receiver applies them before it replies.
type Push struct {
	Kind     cluster.Kind `json:"kind"`
	Messages [][]byte     `json:"messages"`
}

// Reply is a node's reply to a push.
type Reply struct {
	Applied bool   `json:"applied"`          // the node has applied the records
	Durable bool   `json:"durable"`          // the node has written the records to disk
	Saving  bool   `json:"saving,omitempty"` // it is still waiting for its disk
	Why     string `json:"why,omitempty"`
}

const (
	methodPush rpc.Method[Push, Reply] = "push"

	// MaxPush is the maximum number of records in one push.
	MaxPush = 256
	// NodeTimeout is how long a node may take to apply a push before it is considered
	// unreachable.
	NodeTimeout = 2 * time.Second
)

func (s *Set) handlePush(ctx context.Context, _ cluster.NodeID, p Push) (Reply, error) {
	t := s.table(p.Kind)
	if t == nil || len(p.Messages) > MaxPush {
		return Reply{}, fmt.Errorf("invalid push of %d records of kind %.40q; the kind must be known and the limit is %d records", len(p.Messages), p.Kind, MaxPush)
	}
	_, rejected := t.merge(p.Messages)
	saving := t.changed() // gossip may have delivered the records without having applied them yet
	applyErr := t.applied(ctx)
	saveErr := saving.wait(s.diskPatience(saveGrace))
	reply := Reply{Applied: true, Durable: saveErr == nil, Saving: errors.Is(saveErr, errSlowDisk)}
	if applyErr != nil {
		reply.Applied, reply.Durable, reply.Why = errors.Is(applyErr, ErrNotSaved), false, applyErr.Error()
	}
	return reply, rejected
}

// Receive merges records that a trusted node has sent in a call, and starts to apply and
// save them. It keeps the valid ones even if it rejects others.
func (t *AnyTable) Receive(messages [][]byte) error {
	changed, rejected := t.merge(messages)
	if changed {
		t.changed()
	}
	return rejected
}

func (t *AnyTable) merge(messages [][]byte) (anyChanged bool, rejected error) {
	for _, m := range messages {
		changed, err := t.ledger.MergeVouched(m)
		anyChanged, rejected = anyChanged || changed, errors.Join(rejected, err)
	}
	return anyChanged, rejected
}
