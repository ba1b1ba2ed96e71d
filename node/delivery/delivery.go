package delivery

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/members"
	"meridian/node/replica"
)

// Delivery delivers changes to all nodes.
type Delivery struct {
	*members.Members
	apply Apply
	changes
}

// Apply puts received records into service. news is false if this node already
// had all of them; they may not be in service yet.
type Apply func(ctx context.Context, kind cluster.Kind, news bool) Reply

// New makes the delivery of a node.
func New(m *members.Members, apply Apply) *Delivery {
	d := &Delivery{Members: m, apply: apply}
	m.Handle(callPush, d.pushed)
	return d
}

// planTime is how long a node may take to compile a plan and apply it.
const planTime = 20 * time.Second

// Deliver sends a change that is in service here to every other node, and
// repeats that until each has applied it.
func (d *Delivery) Deliver(kind cluster.Kind, messages [][]byte, ordered api.Change, durable bool) (*Change, error) {
	body, err := json.Marshal(Push{kind, messages})
	if err != nil {
		return nil, err
	}
	now := time.Now()
	c := &Change{
		// The time of the order, with a monotonic clock reading.
		kind: kind, body: body, Accepted: now.Add(ordered.At.Sub(now)), limit: NodeTime, ordered: ordered,
		nodes: map[cluster.NodeID]*delivery{}, news: make(chan struct{}),
	}
	if kind == replica.KindPlan {
		c.limit = planTime
	}
	here := d.Config
	c.nodes[d.Replicas.Id()] = &delivery{
		name: here.Name, location: here.Location, applied: true, durable: durable, tried: true, ms: api.Millis(time.Since(c.Accepted)),
	}
	peers := d.Others()
	if kind == replica.KindChallenge { // only name servers put it into service; the others get it by gossip
		peers = slices.DeleteFunc(peers, func(r members.Registration) bool { return !r.Has(intent.RoleDNS) })
	}
	gossip := d.Gossip()
	for _, p := range peers {
		c.nodes[p.ID] = &delivery{name: p.Name, location: p.Place}
		if m := gossip[p.ID]; m.State != cluster.Alive {
			c.nodes[p.ID].lost, c.nodes[p.ID].stopped = m.Since, p.State == intent.Leaving
		}
	}
	d.add(c)
	for _, p := range peers {
		d.Spawn(func() { d.bring(c, p.ID) })
	}
	return c, nil
}

const (
	firstRetry = 250 * time.Millisecond
	lastRetry  = 5 * time.Second
	// giveUp is when a change is no longer pushed to an unreachable node: gossip
	// delivers it when the node is back.
	giveUp = 10 * time.Minute
)

// bring delivers a change to one node.
func (d *Delivery) bring(c *Change, to cluster.NodeID) {
	pause := firstRetry
	for time.Since(c.Accepted) < giveUp {
		reply, err := d.pushTo(d.Running(), to, c.body, c.limit)
		if d.Running().Err() != nil {
			return
		}
		if c.note(to, reply, err); err == nil && reply.Applied {
			return
		}
		select {
		case <-time.After(pause):
		case <-d.Running().Done():
			return
		}
		pause = min(2*pause, lastRetry)
	}
}
