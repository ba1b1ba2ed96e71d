package overrides

import (
	"context"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/node/current"
	"meridian/node/members"
	"meridian/node/overrides/overridetable"
	"meridian/node/replica"
	"meridian/routing"
)

// Options are the parameters of New. All are required.
type Options struct {
	Node      string // name of this node
	Table     *overridetable.Table
	Members   Members
	Delivery  Delivery
	Publisher Publisher

	// CheckRelay is the relay safety check. It returns an error if the clients that
	// still arrive at a location could not be relayed once it is disabled.
	CheckRelay func(ctx context.Context, l *current.Live, off routing.LocationName) error
	// IsActive reports whether a location has taken over a profile with singleActive.
	IsActive func(routing.ProfileName, routing.LocationName) bool
}

// Members lists the nodes.
type Members interface {
	NameOf(id cluster.NodeID) string
	Registered() []members.Registration
	Reports() map[cluster.NodeID]members.Report
}

// Delivery tracks the progress of the changes that this node has accepted.
type Delivery interface {
	Accepted(id string) *replica.Change
	Newest(limit int) []*replica.Change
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
	table    *overridetable.Table
	members  Members
	delivery Delivery
	current  Publisher

	mu sync.Mutex // serializes changes
}

// New returns the Overrides of a node.
func New(o Options) *Overrides {
	o.Table.Watch(replica.Watcher{Changed: o.Publisher.Republish, Applied: func(context.Context) error {
		o.Publisher.Flush()
		_, err := o.Publisher.Serving()
		return err
	}})
	return &Overrides{
		Describer: NewDescriber(o.Members.NameOf),
		opts:      o, table: o.Table, members: o.Members, delivery: o.Delivery, current: o.Publisher,
	}
}

// Change returns the delivery status of a change, after waiting for the nodes that t
// asks for.
func (o *Overrides) Change(ctx context.Context, id string, t api.ChangeOptions) (api.Change, error) {
	c := o.delivery.Accepted(id)
	if c == nil {
		return api.Change{}, api.Errorf(api.NotFound, "change %q was not found on node %s. Only the node that accepted a change tracks it, and only until it restarts", id, o.opts.Node)
	}
	deadline := time.Now().Add(t.Timeout)
	return o.awaitActive(ctx, c.Await(ctx, t.Wait, t.Timeout), t.Wait, deadline), nil
}

// Changes lists the most recent changes that this node accepted.
func (o *Overrides) Changes(_ context.Context, limit int) ([]api.Change, error) {
	var out []api.Change
	for _, c := range o.delivery.Newest(limit) {
		out = append(out, c.View(api.WaitReachable))
	}
	return out, nil
}
