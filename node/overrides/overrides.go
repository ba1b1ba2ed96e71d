package overrides

import (
	"context"
	"sync"

	"meridian/admin/api"
	"meridian/node/base"
	"meridian/node/current"
	"meridian/node/delivery"
	"meridian/node/members"
	"meridian/routing"
)

// Overrides accepts overrides and applies them on all nodes. It implements
// admin.Switches and admin.ChangeSource.
type Overrides struct {
	*base.Base
	members  *members.Members
	delivery *delivery.Delivery
	current  *current.Publisher

	relayable func(ctx context.Context, l *current.Live, off routing.LocationName) error
	mu        sync.Mutex // serializes changes
}

// New makes the orders of a node. relayable refuses to disable a location whose
// late clients could not be relayed.
func New(d *delivery.Delivery, c *current.Publisher, relayable func(ctx context.Context, l *current.Live, off routing.LocationName) error) *Overrides {
	return &Overrides{Base: d.Base, members: d.Members, delivery: d, current: c, relayable: relayable}
}

// Change returns the delivery status of a change, after waiting for the nodes that t
// asks for.
func (o *Overrides) Change(ctx context.Context, id string, t api.Terms) (api.Change, error) {
	c := o.delivery.Accepted(id)
	if c == nil {
		return api.Change{}, api.Errorf(api.NotFound, "change %q was not found on node %s. Only the node that accepted a change tracks it, and only until it restarts", id, o.Config.Name)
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
