package members

import (
	"context"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/replica"
)

const (
	// pullTimeout limits the wait for other nodes' records. It allows for a new
	// connection around the world.
	pullTimeout = 1500 * time.Millisecond
	// catchUpGrace is how much longer CatchUp waits once a node of another
	// location has responded.
	catchUpGrace = 250 * time.Millisecond
	// catchUpRetry is the pause between attempts to catch up.
	catchUpRetry = 25 * time.Millisecond
)

// CatchUp fetches the records that the other nodes have and this node lacks. It
// keeps trying until one responds, because a new node first has to join and
// register, and the stored addresses may be outdated. It gives up after
// pullTimeout, or as soon as it is clear that no other node is running.
func (m *Members) CatchUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, pullTimeout)
	defer cancel()
	for !m.pullAll(ctx) && !m.transport.Load().Alone() {
		select {
		case <-time.After(catchUpRetry):
		case <-ctx.Done():
			return
		}
	}
}

// pullAll fetches the records of all registered nodes, and reports whether any
// of them responded.
func (m *Members) pullAll(ctx context.Context) (responded bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	grace := time.AfterFunc(pullTimeout, cancel)
	defer grace.Stop()
	others, shortened := m.Others(), false
	results := m.pull(ctx, others)
	for range others {
		r := <-results
		responded = responded || r.err == nil
		// A node in this location may have been down for the same reason as this one.
		if r.err == nil && r.node.Location != m.o.Self.Location && !shortened {
			grace.Reset(catchUpGrace)
			shortened = true
		}
	}
	return responded
}

// Refresh fetches the records of one kind from all registered nodes. It returns
// the sorted names of the nodes that did not respond, and so may hold records
// that this node has not seen.
func (m *Members) Refresh(ctx context.Context, kind cluster.Kind) (missing []string) {
	ctx, cancel := context.WithTimeout(ctx, pullTimeout)
	defer cancel()
	gossip := m.Gossip()
	var reachable []Registration
	for _, node := range m.Others() {
		if gossip[node.ID].State.Live() {
			reachable = append(reachable, node)
		} else {
			missing = append(missing, node.Name)
		}
	}
	results := m.pull(ctx, reachable, kind)
	for range reachable {
		if r := <-results; r.err != nil {
			missing = append(missing, r.node.Name)
		}
	}
	slices.Sort(missing)
	return missing
}

// bulkPullTimeout limits one transfer of FetchSubscriptions.
const bulkPullTimeout = 30 * time.Second

// FetchSubscriptions fetches the subscriptions that this node lacks from the first node
// that responds. They can take megabytes, which CatchUp may have no time for and gossip
// would need minutes to deliver.
func (m *Members) FetchSubscriptions(ctx context.Context) {
	for _, node := range m.Others() {
		for node.Supports(intent.FeatureSubscriptions) && m.Gossip()[node.ID].State.Live() {
			before := m.tables.Subscriptions.Revision()
			attempt, cancel := context.WithTimeout(ctx, bulkPullTimeout)
			result := <-m.pull(attempt, []Registration{node}, replica.KindSubscription)
			cancel()
			if result.err != nil {
				break
			}
			if m.tables.Subscriptions.Revision() == before {
				return
			}
		}
	}
}

// pullResult is the outcome of fetching one node's records.
type pullResult struct {
	node Registration
	err  error
}

// pull fetches records from nodes concurrently. The caller must receive one
// result for each node.
func (m *Members) pull(ctx context.Context, nodes []Registration, kinds ...cluster.Kind) <-chan pullResult {
	results := make(chan pullResult)
	for _, node := range nodes {
		go func() {
			err := m.transport.Load().Pull(ctx, node.ID, kinds...)
			if err != nil {
				m.o.Logger.Debug("records not fetched", "peer", node.Name, "error", err)
			}
			results <- pullResult{node, err}
		}()
	}
	return results
}
