package delivery

import (
	"encoding/json"
	"log/slog"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/members"
	"meridian/node/replica"
	"meridian/node/support/lifecycle"
	"meridian/routing"
)

// Cluster lists and calls the other nodes.
type Cluster interface {
	members.Caller
	Others() []members.Registration
	NameOf(cluster.NodeID) string
}

// Options are the parameters of New. All are required.
type Options struct {
	Name     string               // of this node
	Location routing.LocationName // of this node
	Cluster  Cluster
	Group    *lifecycle.Group
	Logger   *slog.Logger
}

// Delivery pushes changes to the other nodes and tracks their progress.
type Delivery struct {
	o Options
	history
}

// New returns a Delivery.
func New(o Options) *Delivery { return &Delivery{o: o} }

// planTimeout is how long a node may take to compile and apply a plan.
const planTimeout = 20 * time.Second

// Deliver pushes a change that this node has applied to all other nodes, and retries in
// the background until each has applied it. durable says whether this node has stored
// it.
func (d *Delivery) Deliver(kind cluster.Kind, messages [][]byte, change api.Change, durable bool) (*Change, error) {
	body, err := json.Marshal(Push{kind, messages})
	if err != nil {
		return nil, err
	}
	now := time.Now()
	c := &Change{
		// Accepted is change.At with a monotonic clock reading.
		kind: kind, body: body, Accepted: now.Add(change.At.Sub(now)), timeout: NodeTimeout, change: change,
		nodes: map[cluster.NodeID]*progress{}, updated: make(chan struct{}),
	}
	if kind == replica.KindPlan {
		c.timeout = planTimeout
	}
	c.nodes[d.o.Cluster.ID()] = &progress{
		name: d.o.Name, location: d.o.Location, applied: true, durable: durable, tried: true, ms: api.Millis(time.Since(c.Accepted)),
	}
	peers := d.o.Cluster.Others()
	if kind == replica.KindChallenge { // only name servers apply TXT records; the other nodes get them by gossip
		peers = slices.DeleteFunc(peers, func(r members.Registration) bool { return !r.Has(intent.RoleDNS) })
	}
	if kind == replica.KindSubscription { // older nodes fetch them once they are upgraded
		peers = slices.DeleteFunc(peers, func(r members.Registration) bool { return !r.Supports(intent.FeatureSubscriptions) })
	}
	if kind == replica.KindZoneKeys {
		peers = slices.DeleteFunc(peers, func(r members.Registration) bool { return !r.Supports(intent.FeatureDNSSEC) })
	}
	gossip := d.o.Cluster.Gossip()
	for _, p := range peers {
		c.nodes[p.ID] = &progress{name: p.Name, location: p.Place}
		if m := gossip[p.ID]; m.State != cluster.Alive {
			c.nodes[p.ID].lost, c.nodes[p.ID].stopped = m.Since, p.State == intent.Leaving
		}
	}
	d.add(c)
	for _, p := range peers {
		d.o.Group.Go(func() { d.deliverTo(c, p.ID) })
	}
	return c, nil
}

const (
	firstRetry = 250 * time.Millisecond
	maxRetry   = 5 * time.Second
	// maxRetryAge is how long a change is retried. After that, gossip delivers it when the
	// node returns.
	maxRetryAge = 10 * time.Minute
)

// deliverTo pushes a change to one node until the node has applied it.
func (d *Delivery) deliverTo(c *Change, to cluster.NodeID) {
	pause := firstRetry
	for time.Since(c.Accepted) < maxRetryAge {
		reply, err := d.pushTo(d.o.Group.Context(), to, c.body, c.timeout)
		if d.o.Group.Context().Err() != nil {
			return
		}
		if c.record(to, reply, err); err == nil && reply.Applied {
			return
		}
		select {
		case <-time.After(pause):
		case <-d.o.Group.Context().Done():
			return
		}
		pause = min(2*pause, maxRetry)
	}
}
