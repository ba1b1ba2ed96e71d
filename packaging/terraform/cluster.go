package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/internal/backoff"
	"meridian/internal/network/dnswire"
)

// cluster is the connection to the admin API, with the settings of the provider block.
type cluster struct {
	client           *client.Client // nil until the settings are known
	options          api.ChangeOptions
	retryTimeout     time.Duration
	discardOverrides bool

	served struct { // see zones
		sync.Once
		zones []dnswire.Name
		err   error
	}
}

var errNotConfigured = errors.New("the provider block depends on values that are not known yet; apply their resources first with -target")

// call makes a request, and retries it after temporary errors that guarantee that nothing was changed.
func call[T any](ctx context.Context, c *cluster, request func(context.Context) (T, error)) (out T, err error) {
	if c.client == nil {
		return out, errNotConfigured
	}
	deadline := time.Now().Add(c.retryTimeout)
	for attempt := 0; ; attempt++ {
		out, err = request(ctx)
		temporary := slices.Contains([]api.Kind{api.Busy, api.TooMany, api.Unavailable}, client.KindOf(err))
		delay := backoff.Delay(250*time.Millisecond, 2*time.Second, attempt)
		if !temporary || !time.Now().Before(deadline) || !backoff.Sleep(ctx.Done(), delay+rand.N(delay)) {
			return out, err
		}
	}
}

// resource reads an entry from a node's copy of the plan. Its Value is nil if it does not exist there.
func (c *cluster) resource(ctx context.Context, kind, name string) (api.Resource, error) {
	found, err := call(ctx, c, func(ctx context.Context) (api.Resource, error) { return c.client.TaggedResource(ctx, kind, name) })
	if client.KindOf(err) == api.NotFound {
		return found, nil
	}
	return found, err
}

// remove deletes an entry of the plan. It is not an error if the primary no longer has it.
func (c *cluster) remove(ctx context.Context, kind, name, etag string) (api.Change, error) {
	change, err := c.edit(ctx, api.ResourceChange{Action: api.ActionDelete, Kind: kind, Name: name, IfMatch: etag})
	if code := client.KindOf(err); code == api.NotFound || code == api.Precondition {
		if exists, askErr := c.primaryHas(ctx, kind, name, anyETag); askErr == nil && !exists {
			return change, nil
		}
	}
	return change, err
}

// edit changes one entry of the plan. Unlike PUT, this route accepts entries above 64 KiB.
func (c *cluster) edit(ctx context.Context, change api.ResourceChange) (api.Change, error) {
	return call(ctx, c, func(ctx context.Context) (api.Change, error) {
		return c.client.EditResources(ctx, api.ResourceEdit{Changes: []api.ResourceChange{change}}, c.options)
	})
}
