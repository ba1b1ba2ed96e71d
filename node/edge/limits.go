package edge

import (
	"context"
	"fmt"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/gateway/policy/limit"
)

const (
	// callLimits is the RPC method that sends a gateway's rate limit counters to
	// another gateway in the same location.
	callLimits = "limits"
	// limitsInterval is how often the counters are sent.
	limitsInterval = 200 * time.Millisecond
)

// sendLimits sends this gateway's rate limit counters to the other gateways
// in its location. A gateway that is unreachable enforces the limits with its own
// counters in the meantime.
func (ed *Edge) sendLimits() {
	if l := ed.opts.Snapshots.Load(); l == nil || !l.Service.LimitsRate || !ed.opts.Transport.Connected() {
		return
	}
	var peers []cluster.NodeID
	for _, r := range ed.opts.Registry.Reachable() {
		if r.Place == ed.opts.Location && r.Has(intent.RoleGateway) && r.State == intent.Active {
			peers = append(peers, r.ID)
		}
	}
	if len(peers) == 0 {
		return
	}
	usage := ed.apis.limiter.Usage(time.Now())
	ctx, cancel := context.WithTimeout(ed.opts.Group.Context(), limitsInterval)
	defer cancel()
	var all sync.WaitGroup
	for _, id := range peers {
		all.Go(func() { _, _ = ed.opts.Transport.Call(ctx, id, callLimits, usage) }) // an error loses nothing, because every message has the complete counters
	}
	all.Wait()
}

// receiveLimits handles callLimits by merging the counters of another gateway in this
// location.
func (ed *Edge) receiveLimits(_ context.Context, from cluster.NodeID, body []byte) ([]byte, error) {
	if ed.apis == nil {
		return nil, nil
	}
	if len(body) > limit.MaxUsage {
		return nil, fmt.Errorf("the rate limit counters are %d bytes long; the maximum is %d", len(body), limit.MaxUsage)
	}
	r, known := ed.opts.Registry.Directory().Node(intent.NodeID(from))
	if !known || r.Location != string(ed.opts.Location) {
		return nil, fmt.Errorf("the rate limit counters of node %s are rejected, because it is not registered in this location", ed.opts.Registry.NameOf(from))
	}
	return nil, ed.apis.limiter.Merge(string(from), body, time.Now())
}
