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

// Push is a message with records. The receiver puts them into service before it
// replies.
type Push struct {
	Kind     cluster.Kind `json:"kind"`
	Messages [][]byte     `json:"messages"`
}

// Reply is a node's reply to a push.
type Reply struct {
	Applied bool   `json:"applied"` // it is in service there
	Durable bool   `json:"durable"` // it is on the node's disk
	Why     string `json:"why,omitempty"`
}

// MaxPush is the most records of one push.
const MaxPush = 256

// callPush has a node accept records, publish them, and reply.
const callPush = "push"

// pushed handles a push from another node.
func (d *Delivery) pushed(ctx context.Context, from cluster.NodeID, body []byte) ([]byte, error) {
	var p Push
	if err := json.Unmarshal(body, &p); err != nil {
		return nil, fmt.Errorf("reading a push of node %s: %w", d.NameOf(from), err)
	}
	state := d.Replicas.States()[p.Kind]
	if state == nil || len(p.Messages) > MaxPush {
		return nil, fmt.Errorf("push of %d records of kind %.40q: want at most %d of a known kind", len(p.Messages), p.Kind, MaxPush)
	}
	var refused []error
	news := false
	for _, m := range p.Messages {
		changed, err := state.Merge(m)
		if err != nil {
			refused = append(refused, err)
		}
		news = news || changed
	}
	reply := d.apply(ctx, p.Kind, news) // apply what was accepted, even if some records were refused
	if err := errors.Join(refused...); err != nil {
		return nil, err
	}
	return json.Marshal(reply)
}

// NodeTime is how long a node may take to apply a push before it counts as
// unreachable.
const NodeTime = 2 * time.Second

// pushTo pushes records to one node.
func (d *Delivery) pushTo(ctx context.Context, to cluster.NodeID, body []byte, limit time.Duration) (r Reply, err error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	answer, err := d.Call(ctx, to, callPush, body)
	if err == nil {
		err = json.Unmarshal(answer, &r)
	}
	return r, err
}

// PushAll pushes records to every other node and waits until all have
// answered or ctx ends.
func (d *Delivery) PushAll(ctx context.Context, kind cluster.Kind, messages [][]byte) {
	body, err := json.Marshal(Push{kind, messages})
	if err != nil {
		return
	}
	var all sync.WaitGroup
	for _, peer := range d.Others() {
		all.Go(func() {
			if _, err := d.pushTo(ctx, peer.ID, body, NodeTime); err != nil {
				d.Log.Debug("push failed", "peer", peer.Name, "error", err)
			}
		})
	}
	all.Wait()
}
