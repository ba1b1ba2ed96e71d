package drillrunner

import (
	"context"
	"fmt"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/internal/random"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
)

// The RPC methods that replicate stored reports.
const (
	callIndex rpc.Method[rpc.None, []indexEntry] = "drill-report-index" // list the stored reports
	callGet   rpc.Method[[]byte, []byte]         = "drill-report-get"   // return one record
	callPut   rpc.Method[[]byte, rpc.None]       = "drill-report-put"   // store a record if it is better
)

const (
	// fetchEvery is how often a node compares its reports with those of other nodes.
	fetchEvery = 30 * time.Second
	// fetchPeers is the number of nodes that it contacts each time.
	fetchPeers = 3
	// replicateTimeout is the timeout of one call.
	replicateTimeout = 2 * time.Second
)

// indexEntry announces a stored report.
type indexEntry struct {
	ID      string    `json:"id"`
	Began   time.Time `json:"began"`
	Summary summary   `json:"summary"`
}

func (d *Runner) serveIndex(context.Context, cluster.NodeID, rpc.None) ([]indexEntry, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var index []indexEntry
	for _, r := range slices.Backward(d.runs) {
		if r.Summary != nil {
			index = append(index, indexEntry{ID: r.spec.ID, Began: r.Began, Summary: *r.Summary})
		}
	}
	return index, nil
}

func (d *Runner) serveGet(_ context.Context, _ cluster.NodeID, id []byte) ([]byte, error) {
	r := d.findLocking(string(id))
	if r == nil {
		return nil, fmt.Errorf("drill %.80q is not known to this node", id)
	}
	data, _, err := d.storedReport(r)
	return data, err
}

func (d *Runner) servePut(_ context.Context, _ cluster.NodeID, data []byte) (rpc.None, error) {
	_, err := d.storeIfBetter(data)
	return rpc.None{}, err
}

// offer sends a record to the peers. A peer that misses it will fetch it later.
func (d *Runner) offer(ctx context.Context, peers []members.Registration, data []byte) {
	d.eachPeer(peers, func(peer cluster.NodeID) error {
		_, err := callPut.Call(ctx, d.transport(), peer, data)
		return err
	})
}

// fetchPeriodically fetches reports every fetchEvery, and from any peer that has become
// reachable. Only maintainReports calls it.
func (d *Runner) fetchPeriodically(ctx context.Context, peers []members.Registration) {
	asked := slices.DeleteFunc(slices.Clone(peers), func(p members.Registration) bool { return d.synced[p.ID] })
	if time.Since(d.fetched) >= fetchEvery {
		asked, d.fetched = peers, time.Now()
	}
	failed := d.fetch(ctx, asked)
	clear(d.synced)
	for _, p := range peers {
		d.synced[p.ID] = !slices.Contains(failed, p.ID)
	}
}

// fetch gets missing or better reports from a few of the peers, and returns the peers
// for which that failed.
func (d *Runner) fetch(ctx context.Context, peers []members.Registration) (failed []cluster.NodeID) {
	peers = slices.Clone(peers)
	random.Shuffle(d.opts.Random, peers)
	return d.eachPeer(peers[:min(len(peers), fetchPeers)], func(peer cluster.NodeID) error { return d.fetchFrom(ctx, peer) })
}

func (d *Runner) fetchFrom(ctx context.Context, peer cluster.NodeID) error {
	index, err := callIndex.Call(ctx, d.transport(), peer, rpc.None{})
	if err != nil {
		return err
	}
	for _, e := range index[:min(len(index), maxDrills)] {
		d.mu.Lock()
		wanted := d.wants(e)
		d.mu.Unlock()
		if !wanted {
			continue
		}
		data, err := callGet.Call(ctx, d.transport(), peer, []byte(e.ID))
		if err == nil {
			_, err = d.storeIfBetter(data)
		}
		if err != nil {
			return fmt.Errorf("fetching the report of drill %s: %w", e.ID, err)
		}
	}
	return nil
}

// eachPeer runs a function for all peers concurrently, and returns those for which it failed.
func (d *Runner) eachPeer(peers []members.Registration, do func(cluster.NodeID) error) (failed []cluster.NodeID) {
	_, errs := rpc.Each(peers, func(p members.Registration) (rpc.None, error) { return rpc.None{}, do(p.ID) })
	for i, err := range errs {
		if err != nil {
			d.opts.Logger.Debug("drill reports not replicated", "peer", peers[i].Name, "error", err)
			failed = append(failed, peers[i].ID)
		}
	}
	return failed
}

func (d *Runner) transport() rpc.Transport {
	return rpc.WithTimeout(d.opts.Peers.CallAlive, replicateTimeout)
}
