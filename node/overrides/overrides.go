package overrides

import (
	"context"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/current"
	"meridian/node/delivery"
	"meridian/node/members"
	"meridian/node/replica"
	"meridian/node/support/lifecycle"
	"meridian/routing"
)

// Options are the parameters of New. All are required.
type Options struct {
	Node      string // name of this node
	Tables    *replica.Set
	Members   Members
	Delivery  Delivery
	Publisher Publisher
	Group     *lifecycle.Group

	// CheckRelay is the relay safety check. It returns an error if the clients that
	// still arrive at a location could not be relayed once it is disabled.
	CheckRelay func(ctx context.Context, l *current.Live, off routing.LocationName) error
}

// Members stores records and shares them with the other nodes.
type Members interface {
	NameOf(id cluster.NodeID) string
	Registered() []members.Registration
	Tick(now time.Time) intent.Time
	Refresh(ctx context.Context, kind cluster.Kind) (missing []string)
	Prepare(file string, l members.Ledger, bypass []string, drafts ...members.Draft) error
	Store(kind cluster.Kind) error
	Broadcast(kind cluster.Kind, messages ...[]byte)
}

// Delivery pushes changes to the other nodes and tracks their progress.
type Delivery interface {
	Deliver(kind cluster.Kind, messages [][]byte, change api.Change, durable bool) (*delivery.Change, error)
	Accepted(id string) *delivery.Change
	Newest(limit int) []*delivery.Change
}

// Publisher provides the active plan, and rebuilds the DNS answers on request.
type Publisher interface {
	Load() *current.Live
	Serving() (*current.Live, error)
	Republish()
	Flush()
}

// Overrides accepts overrides and applies them on all nodes. It implements
// admin.Switches and admin.ChangeSource.
type Overrides struct {
	Describer
	opts     Options
	tables   *replica.Set
	members  Members
	delivery Delivery
	current  Publisher
	group    *lifecycle.Group

	mu sync.Mutex // serializes changes
}

// New returns the Overrides of a node.
func New(o Options) *Overrides {
	return &Overrides{
		Describer: NewDescriber(o.Members.NameOf),
		opts:      o, tables: o.Tables, members: o.Members, delivery: o.Delivery, current: o.Publisher, group: o.Group,
	}
}

// Change returns the delivery status of a change, after waiting for the nodes that t
// asks for.
func (o *Overrides) Change(ctx context.Context, id string, t api.Terms) (api.Change, error) {
	c := o.delivery.Accepted(id)
	if c == nil {
		return api.Change{}, api.Errorf(api.NotFound, "change %q was not found on node %s. Only the node that accepted a change tracks it, and only until it restarts", id, o.opts.Node)
	}
	return c.Await(ctx, t.Wait, t.Timeout), nil
}

// Changes lists the most recent changes that this node accepted.
func (o *Overrides) Changes(_ context.Context, limit int) ([]api.Change, error) {
	var out []api.Change
	for _, c := range o.delivery.Newest(limit) {
		out = append(out, c.View(api.WaitReachable))
	}
	return out, nil
}
