package replica

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/internal/backoff"
	"meridian/internal/random"
)

const (
	// pullTimeout limits the wait for other nodes' records. It allows for a new
	// connection around the world.
	pullTimeout = 1500 * time.Millisecond
	// catchUpGrace is how much longer CatchUp waits once a node of another
	// location has responded.
	catchUpGrace = 250 * time.Millisecond
	// catchUpRetry is the first pause between attempts to catch up.
	catchUpRetry = 25 * time.Millisecond
	// maxCatchUpPeers keeps nodes that start together from all connecting to each other.
	maxCatchUpPeers = 8
)

// CatchUp fetches the records that the other nodes have and this node lacks. It
// keeps trying until one responds, because a new node first has to join and
// register, and the stored addresses may be outdated. It gives up after
// pullTimeout, or as soon as it is clear that no other node is running.
func (s *Set) CatchUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, pullTimeout)
	defer cancel()
	for pause := catchUpRetry; ctx.Err() == nil; pause += catchUpRetry {
		responded := s.pullAll(ctx)
		if len(responded) > 0 || s.network.Load().cluster.Alone() {
			s.fetchLarge(ctx, responded)
			return
		}
		backoff.Sleep(ctx.Done(), pause)
	}
}

// pullAll fetches the small tables of several nodes, and returns the nodes that
// responded, fastest first.
func (s *Set) pullAll(ctx context.Context) (responded []peer) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	grace := time.AfterFunc(pullTimeout, cancel)
	defer grace.Stop()
	others, shortened := s.spread(maxCatchUpPeers), false
	results := s.pull(ctx, others, s.kinds(func(t *AnyTable) bool { return !t.Large })...)
	for range others {
		r := <-results
		if r.err != nil {
			continue
		}
		responded = append(responded, r.node)
		// A node in this location may have been down for the same reason as this one.
		if r.node.Location != string(s.o.Location) && !shortened {
			grace.Reset(catchUpGrace)
			shortened = true
		}
	}
	return responded
}

// spread picks up to n peers at random, from as many locations as possible. It prefers nodes
// that gossip has found.
func (s *Set) spread(n int) []peer {
	nodes := s.peers()
	random.Shuffle(s.o.Random, nodes)
	rank, seen := map[cluster.NodeID]int{}, map[string]int{}
	for _, p := range nodes {
		if rank[p.id] = seen[p.Location]; !p.gossip.State.Live() {
			rank[p.id] += len(nodes)
		}
		seen[p.Location]++
	}
	slices.SortStableFunc(nodes, func(a, b peer) int { return rank[a.id] - rank[b.id] })
	return nodes[:min(len(nodes), n)]
}

// fetchLarge fetches the large tables from one node after the other, so that each record is
// transferred once. Gossip continues if it runs out of time.
func (s *Set) fetchLarge(ctx context.Context, nodes []peer) {
	for _, p := range nodes[:min(len(nodes), maxSources)] {
		_ = s.fetch(ctx, p, s.kinds(func(t *AnyTable) bool { return t.Large }))
	}
}

func (s *Set) kinds(wanted func(*AnyTable) bool) (out []cluster.Kind) {
	for _, t := range s.tables {
		if wanted(t) {
			out = append(out, t.Kind)
		}
	}
	return out
}

// Prefetch fetches the table's records from the first node that responds within timeout, and
// reports whether one did. It sends no records, and may be called before the transport has started.
func (t *AnyTable) Prefetch(ctx context.Context, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var calls sync.WaitGroup
	var responded atomic.Bool
	for _, p := range t.set.spread(maxCatchUpPeers) {
		calls.Go(func() {
			if t.set.network.Load().cluster.Prefetch(ctx, p.id, t.Kind) == nil {
				responded.Store(true)
				cancel()
			}
		})
	}
	calls.Wait()
	return responded.Load()
}

// Refresh fetches the table's records from all registered nodes. It returns the sorted
// names of the nodes that did not respond, and so may hold records that this node has not
// seen.
func (t *AnyTable) Refresh(ctx context.Context) (missing []string) {
	return t.set.refresh(ctx, t.Kind)
}

func (s *Set) refresh(ctx context.Context, kinds ...cluster.Kind) (missing []string) {
	ctx, cancel := context.WithTimeout(ctx, pullTimeout)
	defer cancel()
	var reachable []peer
	for _, p := range s.peers() {
		if p.gossip.State.Live() {
			reachable = append(reachable, p)
		} else {
			missing = append(missing, p.Name)
		}
	}
	results := s.pull(ctx, reachable, kinds...)
	for range reachable {
		if r := <-results; r.err != nil {
			missing = append(missing, r.node.Name)
		}
	}
	slices.Sort(missing)
	return missing
}

// pullResult is the outcome of fetching one node's records.
type pullResult struct {
	node peer
	err  error
}

// pull fetches records from nodes concurrently. The caller must receive one
// result for each node.
func (s *Set) pull(ctx context.Context, nodes []peer, kinds ...cluster.Kind) <-chan pullResult {
	results := make(chan pullResult)
	for _, node := range nodes {
		go func() {
			err := s.network.Load().cluster.Pull(ctx, node.id, kinds...)
			if err != nil {
				s.o.Logger.Debug("records not fetched", "peer", node.Name, "error", err)
			}
			results <- pullResult{node, err}
		}()
	}
	return results
}

// keepCatchingUp does in the background what CatchUp may have had no time or no peer for.
func (s *Set) keepCatchingUp() {
	ctx, compared := s.o.Group.Context(), map[cluster.NodeID]bool{}
	for round, refusals := 0, 0; !s.Standalone(); round++ {
		if !s.Complete() {
			s.fetchAll(ctx, &refusals)
		}
		s.compareAges(ctx, compared)
		if !backoff.Sleep(ctx.Done(), backoff.Delay(catchUpRetry, time.Second, round)) {
			return
		}
	}
}

// compareAges gets the ages of records from one more node, as long as some are only
// estimated. Gossip does not do that, because digests do not cover ages.
func (s *Set) compareAges(ctx context.Context, compared map[cluster.NodeID]bool) {
	kinds := s.kinds(func(t *AnyTable) bool { return t.ledger.Estimated() })
	if len(kinds) == 0 {
		clear(compared)
		return
	}
	var left []peer
	for _, p := range s.peers() {
		if !p.gossip.State.Live() {
			delete(compared, p.id)
		} else if !compared[p.id] {
			left = append(left, p)
		}
	}
	if len(left) > 0 {
		ctx, cancel := context.WithTimeout(ctx, pullTimeout)
		defer cancel()
		id := left[s.o.Random.IntN(len(left))].id
		compared[id] = s.network.Load().cluster.Pull(ctx, id, kinds...) == nil
	}
}
