package counters

import (
	"context"
	"fmt"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/gateway/policy/limit"
	"meridian/node/base/members/rpc"
)

const (
	// callLimits is the RPC method that sends a gateway's rate limit counters to
	// another gateway in the same location.
	callLimits rpc.Method[[]byte, rpc.None] = "limits"
	// limitsInterval is how often the counters are sent.
	limitsInterval = 200 * time.Millisecond
)

// sendLimits sends this gateway's rate limit counters to the other gateways
// in its location. A gateway that is unreachable enforces the limits with its own
// counters in the meantime.
func (c *Counters) sendLimits() {
	if l := c.opts.Live(); l == nil || !l.Service.LimitsRate || !c.opts.Peers.Connected() {
		return
	}
	var peers []cluster.NodeID
	for _, r := range c.opts.Peers.Reachable() {
		if r.Place == c.opts.Location && r.Has(intent.RoleGateway) && r.State == intent.Active {
			peers = append(peers, r.ID)
		}
	}
	if len(peers) == 0 {
		return
	}
	usage := c.counters.Rates.Usage(time.Now())
	ctx, cancel := context.WithTimeout(c.opts.Group.Context(), limitsInterval)
	defer cancel()
	// An error loses nothing, because every message has the complete counters.
	rpc.Each(peers, func(id cluster.NodeID) (rpc.None, error) { return callLimits.Call(ctx, c.opts.Peers.Call, id, usage) })
}

// receiveLimits handles callLimits by merging the counters of another gateway in this
// location.
func (c *Counters) receiveLimits(_ context.Context, from cluster.NodeID, body []byte) (rpc.None, error) {
	if c.counters.Rates == nil {
		return rpc.None{}, nil
	}
	if len(body) > limit.MaxUsage {
		return rpc.None{}, fmt.Errorf("the rate limit counters are %d bytes long; the maximum is %d", len(body), limit.MaxUsage)
	}
	r, known := c.opts.Peers.Directory().Node(intent.NodeID(from))
	if !known || r.Location != string(c.opts.Location) {
		return rpc.None{}, fmt.Errorf("the rate limit counters of node %s are rejected, because it is not registered in this location", c.opts.Peers.NameOf(from))
	}
	return rpc.None{}, c.counters.Rates.Merge(string(from), body, time.Now())
}
