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
		if s != nil && s.Plan.Serial > current.Plan.Serial { // a promotion makes the serial jump
			current = *s
			c.first.Store(uint32(i))
		}
	}
	return current
}
