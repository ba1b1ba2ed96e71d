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

// Orders accepts operators' orders and puts them into service at all nodes. It
// implements admin.Switches and admin.ChangeSource.
type Orders struct {
	*base.Base
	members  *members.Members
	delivery *delivery.Delivery
	current  *current.Publisher

	relayable func(ctx context.Context, l *current.Live, off routing.LocationName) error
	ordering  sync.Mutex // one command at a time
}

// New makes the orders of a node. relayable refuses to disable a location whose
// late clients could not be relayed.
func New(d *delivery.Delivery, c *current.Publisher, relayable func(ctx context.Context, l *current.Live, off routing.LocationName) error) *Orders {
	return &Orders{Base: d.Base, members: d.Members, delivery: d, current: c, relayable: relayable}
}

// Change returns a change, after waiting for as long as the terms demand.
func (o *Orders) Change(ctx context.Context, id string, t api.Terms) (api.Change, error) {
	c := o.delivery.Accepted(id)
	if c == nil {
		return api.Change{}, api.Errorf(api.NotFound, "change %q: node %s accepted no such change, or has restarted since", id, o.Config.Name)
	}
	return c.Await(ctx, t.Wait, t.Timeout), nil
}

// Changes lists the newest changes.
func (o *Orders) Changes(_ context.Context, limit int) ([]api.Change, error) {
	var out []api.Change
	for _, c := range o.delivery.Newest(limit) {
		out = append(out, c.View(api.WaitReachable))
	}
	return out, nil
}
