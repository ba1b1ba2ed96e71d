package delivery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"meridian/cluster"
)

// Push is a request that carries records. The receiver applies them before it replies.
type Push struct {
	Kind     cluster.Kind `json:"kind"`
	Messages [][]byte     `json:"messages"`
}

// Reply is a node's reply to a push.
type Reply struct {
	Applied bool   `json:"applied"` // the node has applied the records
	Durable bool   `json:"durable"` // the node has written the records to disk
	Why     string `json:"why,omitempty"`
}

// MaxPush is the maximum number of records in one push.
const MaxPush = 256

// Method is the name of the cluster method that receives a Push.
const Method = "push"

// Apply applies records that another node has pushed. changed is false if this node
// already had all of them, although they may not have been applied yet.
type Apply func(ctx context.Context, kind cluster.Kind, changed bool) Reply

// Handler returns the handler of Method. It merges the pushed records into states, and
// then calls apply.
func (d *Delivery) Handler(states map[cluster.Kind]cluster.State, apply Apply) cluster.Handler {
	return func(ctx context.Context, from cluster.NodeID, body []byte) ([]byte, error) {
		var p Push
		if err := json.Unmarshal(body, &p); err != nil {
			return nil, fmt.Errorf("reading a push from node %s: %w", d.o.Cluster.NameOf(from), err)
		}
		state := states[p.Kind]
		if state == nil || len(p.Messages) > MaxPush {
			return nil, fmt.Errorf("invalid push of %d records of kind %.40q; the kind must be known and the limit is %d records", len(p.Messages), p.Kind, MaxPush)
		}
		var rejected []error
		anyChanged := false
		for _, m := range p.Messages {
			changed, err := state.Merge(m)
			if err != nil {
				rejected = append(rejected, err)
			}
			anyChanged = anyChanged || changed
		}
		reply := apply(ctx, p.Kind, anyChanged) // apply the accepted records even if others were rejected
		if err := errors.Join(rejected...); err != nil {
			return nil, err
		}
		return json.Marshal(reply)
	}
}

// NodeTimeout is how long a node may take to apply a push before it is considered
// unreachable.
const NodeTimeout = 2 * time.Second

// pushTo pushes records to one node.
func (d *Delivery) pushTo(ctx context.Context, to cluster.NodeID, body []byte, timeout time.Duration) (r Reply, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	reply, err := d.o.Cluster.Call(ctx, to, Method, body)
	if err == nil {
		err = json.Unmarshal(reply, &r)
	}
	return r, err
}

// PushAll pushes records to all other nodes once, and waits until all have replied or
// ctx is canceled.
func (d *Delivery) PushAll(ctx context.Context, kind cluster.Kind, messages [][]byte) {
	body, err := json.Marshal(Push{kind, messages})
	if err != nil {
		return
	}
	var all sync.WaitGroup
	for _, peer := range d.o.Cluster.Others() {
		all.Go(func() {
			if _, err := d.pushTo(ctx, peer.ID, body, NodeTimeout); err != nil {
				d.o.Logger.Debug("push failed", "peer", peer.Name, "error", err)
			}
		})
	}
	all.Wait()
}
