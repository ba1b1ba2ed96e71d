package replay

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"time"

	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/node/base/history"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	maxCached     = 2 // one plan for each side of a partition
	cacheTime     = time.Minute
	bundleTimeout = 3 * time.Second

	// unknownText stands for the value of a temporary TXT record.
	unknownText = "(value not recorded)"
)

// compiled is an earlier plan, or the reason why it cannot be compiled.
type compiled struct {
	plan    *planInputs
	latency string

	generation     *snapshot.Generation
	err            error
	geoDiffers     bool
	latencyMissing bool
	last           *snapshot.Live // the next state reuses its tables
}

// compile returns the plan of a name server, from the cache if possible.
// A node keeps every plan that it has served, so a document is lost only if all those nodes were rebuilt.
func (r *Replayer) compile(ctx context.Context, q *query, in *inputs) *compiled {
	for _, c := range r.cache {
		if c.latency == in.server.Latency && reflect.DeepEqual(c.plan, in.plan) {
			return c
		}
	}
	c := &compiled{plan: in.plan, latency: in.server.Latency}
	r.cache = append(slices.Delete(r.cache, 0, max(0, len(r.cache)+1-maxCached)), c)
	fetching, cancel := context.WithTimeout(ctx, bundleTimeout)
	defer cancel()
	bundle, err := r.opts.Bundle(fetching, in.plan.version())
	if err != nil {
		c.err = errors.New("no reachable node has the document of its plan")
		return c
	}
	past := in.plan.dnsInputs()
	if c.latency != "" {
		log, _ := r.opts.Refresh(ctx, history.Latency, q.At.Add(-latencyWindow), q.At.Add(time.Second))
		past.Learned = findRoutes(log, c.latency, q.At)
		c.latencyMissing = past.Learned == nil
	}
	if c.generation, err = r.opts.Compiler.CompilePast(bundle, past, q.active); err != nil {
		// The error may quote parts of the document that the caller must not see.
		c.err = errors.New("this release cannot compile its plan")
		return c
	}
	c.geoDiffers = !reflect.DeepEqual(geoIdentityOf(c.generation.DNSInputs()), in.plan.Geo)
	return c
}

// incomplete reports whether an input is missing, so that the next query should look for it again.
func (c *compiled) incomplete() bool { return c.generation == nil || c.latencyMissing || c.geoDiffers }

// publish builds the snapshot and the view that a name server served.
func (c *compiled) publish(in *inputs) (*snapshot.Live, error) {
	if c.err != nil {
		return nil, c.err
	}
	state, err := decodeState(c.generation.Structure, in.objects)
	if err != nil {
		return nil, err
	}
	l := &snapshot.Live{Folding: &snapshot.Folding{Generation: c.generation}, Isolated: in.server.Isolated}
	for _, t := range in.server.Texts {
		name, err := dnswire.ParseName(t.Name)
		if err != nil {
			return nil, errUnreadable
		}
		l.Texts = append(l.Texts, dnsserver.Text{Name: name, Text: unknownText, TTL: t.TTL})
	}
	var prev *routing.Snapshot
	if c.last != nil {
		prev = c.last.Snapshot
	}
	l.Snapshot = l.Structure.Publish(state, prev).Exact()
	if l.View, err = l.ViewAfter(c.last, nil); err != nil {
		return nil, errUnreadable
	}
	c.last = l
	return l, nil
}

// Expire frees the compiled plans if there has been no query for a while.
func (r *Replayer) Expire(now time.Time) {
	select {
	case r.busy <- struct{}{}:
		if now.Sub(r.lastQuery) > cacheTime {
			r.cache = nil
		}
		<-r.busy
	default:
	}
}
