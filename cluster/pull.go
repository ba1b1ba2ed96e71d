package cluster

import (
	"context"
	"fmt"
	"slices"
)

// callPull is the method with which a node requests the records that it is missing. The
// request holds its digests, and the response holds the records.
const callPull = "cluster.pull"

// pullBytes limits the records in one response. Gossip delivers the rest.
const pullBytes = MaxBody / 2

// Pull fetches the records that another node has and this node is missing. If no kinds
// are given, it fetches all kinds. Unlike gossip, it is synchronous: it returns nil
// after Options.Changed has returned for everything that was merged.
func (c *Cluster) Pull(ctx context.Context, from NodeID, kinds ...Kind) error {
	if err := c.Prefetch(ctx, from, kinds...); err != nil {
		return err
	}
	return c.flushChanges(ctx)
}

// Prefetch is like Pull, but does not wait for Options.Changed, so it may be called before Start.
func (c *Cluster) Prefetch(ctx context.Context, from NodeID, kinds ...Kind) error {
	g := c.gossip
	if len(kinds) == 0 {
		kinds = g.kinds
	}
	request := digests{from: g.self}
	for _, k := range kinds {
		var digest []byte // if ages are estimated, an empty digest requests all records, so that the peer's ages can correct them
		if state := g.o.States[k]; !state.Estimated() {
			digest = state.Digest()
		}
		request.all = append(request.all, item{k, digest})
	}
	response, err := g.call(ctx, from, callPull, request.envelope()[1:])
	if err != nil {
		return err
	}
	if !g.readRecords(from, response, nil) {
		return fmt.Errorf("reading the records of node %s: %w", from, ErrMalformed)
	}
	return nil
}

// flushChanges waits until Options.Changed has returned for everything merged so far.
func (c *Cluster) flushChanges(ctx context.Context) error {
	notified := make(chan struct{})
	select {
	case c.gossip.changedFlush <- notified:
		<-notified
		return nil
	case <-c.stop:
		return ErrStopped
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// servePull returns the records that differ from the caller's digests. The
// stream is authenticated, so records of stream-only kinds are included.
func (g *gossip) servePull(_ context.Context, _ NodeID, request []byte) ([]byte, error) {
	d, ok := parseDigests(request)
	if !ok {
		return nil, ErrMalformed
	}
	known := slices.DeleteFunc(d.all, func(i item) bool { return g.o.States[i.kind] == nil })
	records, streamOnly := g.missing(known, pullBytes)
	return recordsEnvelope(append(streamOnly, records...)...)[1:], nil
}
