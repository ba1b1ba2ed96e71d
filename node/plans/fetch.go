package plans

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/configs"
	"meridian/node/current"
	"meridian/node/replica"
)

// errFetching tells a plan that no node has sent from one that does not compile.
var errFetching = errors.New("fetching plan")

// fetched returns the newest plan compiled: as it was compiled for its writer,
// from the history on disk, or from another node.
func (pl *Plans) fetched(ctx context.Context, h replica.Head, before *current.Live) (*current.Generation, error) {
	if g := pl.tried.Swap(nil); g != nil && g.Version.Hash == h.Hash && g.Current() && pl.Compiler.Lists(g) {
		return g.As(h.Version(), "cluster"), nil
	}
	if before != nil && before.Version.Hash == h.Hash {
		return before.As(h.Version(), before.Source), nil
	}
	b, err := pl.fetch(ctx, h)
	if err != nil {
		return nil, fmt.Errorf("%w %d: %w", errFetching, h.Seq, err)
	}
	return pl.Compiler.Compile(b, "cluster", h.Version(), before.Lend())
}

// fetch gets a plan's bundle from a node that has it, its writer first.
func (pl *Plans) fetch(ctx context.Context, h replica.Head) (*configs.Bundle, error) {
	if kept, err := pl.past(h.Version()); err == nil {
		return kept.bundle, nil
	}
	var sources []cluster.NodeID
	if h.Writer != "" && h.Writer != pl.members.Replicas.Id() {
		sources = append(sources, h.Writer)
	}
	for _, p := range append(pl.members.Reachable(), pl.members.Others()...) {
		if !slices.Contains(sources, p.ID) {
			sources = append(sources, p.ID)
		}
	}
	return pl.fetchFromAny(ctx, sources, h)
}

const (
	// hedgeDelay is how long a fetch waits for a node before it asks the next one
	// as well. A starting node cannot wait until gossip gives up on a lost primary.
	hedgeDelay = 300 * time.Millisecond
	// maxFetches limits how many nodes send one plan at the same time.
	maxFetches = 4
)

// fetchFromAny asks nodes for a plan in the given order, and returns the first
// bundle that arrives.
func (pl *Plans) fetchFromAny(ctx context.Context, sources []cluster.NodeID, h replica.Head) (*configs.Bundle, error) {
	type result struct {
		bundle *configs.Bundle
		err    error
	}
	var fetches sync.WaitGroup
	defer fetches.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan result, len(sources))
	var errs []error
	for started := 0; len(errs) < len(sources); {
		if started < len(sources) && started-len(errs) < maxFetches {
			id := sources[started]
			started++
			fetches.Go(func() {
				b, err := pl.fetchFrom(ctx, id, h)
				if err != nil {
					err = fmt.Errorf("node %s: %w", pl.members.NameOf(id), err)
				}
				results <- result{b, err}
			})
		}
		select {
		case r := <-results:
			if r.err == nil {
				return r.bundle, nil
			}
			errs = append(errs, r.err)
		case <-time.After(hedgeDelay):
		}
	}
	slices.SortFunc(errs, func(a, b error) int { return cmp.Compare(a.Error(), b.Error()) }) // a changed text is logged again
	return nil, cmp.Or(errors.Join(errs...), errors.New("there is no other node to fetch it from"))
}

// fetchTime is how long one node may take to send a plan.
const fetchTime = 10 * time.Second

func (pl *Plans) fetchFrom(ctx context.Context, id cluster.NodeID, h replica.Head) (*configs.Bundle, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTime)
	defer cancel()
	body, err := pl.members.CallAlive(ctx, id, callPlan, []byte(h.Hash))
	if err != nil {
		return nil, err
	}
	b, err := configs.DecodeBundle(sentPlan, body)
	if err != nil {
		return nil, err
	}
	if b.Hash != h.Hash {
		return nil, fmt.Errorf("plan with hash %.12s: want %.12s", b.Hash, h.Hash)
	}
	return b, nil
}

// handOver sends a plan's bundle to a node that requests it by its hash.
func (pl *Plans) handOver(_ context.Context, _ cluster.NodeID, body []byte) ([]byte, error) {
	hash := string(body)
	if l := pl.current.Load(); l != nil && l.Version.Hash == hash {
		return l.Bundle.Encode()
	}
	newest, _ := pl.members.Replicas.Newest() // it is on disk before it is in service
	for _, p := range append([]pastPlan{pl.entryFor(newest)}, pl.history()...) {
		if p.Hash != hash {
			continue
		}
		if kept, err := pl.past(p.version()); err == nil {
			return kept.bundle.Encode()
		}
	}
	return nil, fmt.Errorf("plan with hash %.12s: not here", hash)
}
