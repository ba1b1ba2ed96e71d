package edge

import (
	"context"
	"fmt"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/gateway/limit"
)

const (
	// callLimits sends this gateway's usage of rate limits and quotas to another
	// gateway of the location.
	callLimits = "limits"
	// limitsEvery is how often usage is sent.
	limitsEvery = 200 * time.Millisecond
)

// sendLimits sends this gateway's usage of limits to the other gateways of this
// location. Unreachable gateways count on their own meanwhile.
func (ed *Edge) sendLimits() {
	if ed.members.Cluster.Load() == nil {
		return
	}
	var peers []cluster.NodeID
	for _, r := range ed.members.Reachable() {
		if r.Place == ed.Config.Location && r.Has(intent.RoleGateway) && r.State == intent.Active {
			peers = append(peers, r.ID)
		}
	}
	if len(peers) == 0 {
		return
	}
	usage := ed.APIs.limiter.Usage(time.Now())
	ctx, cancel := context.WithTimeout(ed.Running(), limitsEvery)
	defer cancel()
	var all sync.WaitGroup
	for _, id := range peers {
		all.Go(func() { _, _ = ed.members.Call(ctx, id, callLimits, usage) }) // on an error nothing is lost: the next message has the complete usage
	}
	all.Wait()
}

// limitsReceived merges the usage of limits from another gateway of this
// location.
func (ed *Edge) limitsReceived(_ context.Context, from cluster.NodeID, body []byte) ([]byte, error) {
	if ed.APIs == nil {
		return nil, nil
	}
	if len(body) > limit.MaxUsage {
		return nil, fmt.Errorf("usage of limits of %d bytes: want at most %d", len(body), limit.MaxUsage)
	}
	r, known := ed.members.Directory().Node(intent.NodeID(from))
	if !known || r.Location != string(ed.Config.Location) {
		return nil, fmt.Errorf("usage of limits of node %s: it is of another location", ed.members.NameOf(from))
	}
	return nil, ed.APIs.limiter.Merge(string(from), body, time.Now())
}
