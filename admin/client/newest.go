package client

import (
	"context"
	"sync"

	"meridian/admin/api"
)

// PreferNewestPlan makes further calls start with the server that has the newest plan, and returns its status.
// current is the status of the server in use. Servers that do not respond before ctx ends are left out.
func (c *Client) PreferNewestPlan(ctx context.Context, current api.Status) api.Status {
	statuses := make([]*api.Status, len(c.servers))
	var calls sync.WaitGroup
	for i := range c.servers {
		calls.Go(func() {
			one := Client{servers: c.servers[i : i+1], timeout: c.timeout}
			if s, err := one.Status(ctx); err == nil {
				statuses[i] = &s
			}
		})
	}
	calls.Wait()
	for i, s := range statuses {
		if s != nil && hasNewerPlan(s, &current) {
			current = *s
			c.first.Store(uint32(i))
		}
	}
	return current
}

// hasNewerPlan does not follow another primary into the smaller part of a partition, because it may have been replaced.
func hasNewerPlan(s, than *api.Status) bool {
	return s.Plan.Serial > than.Plan.Serial && (s.Writer == than.Writer || s.Nodes.Good > than.Nodes.Good)
}
