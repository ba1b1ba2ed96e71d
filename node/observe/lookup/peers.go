package lookup

import (
	"context"
	"maps"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
)

// callAddresses returns the fresh addresses that a node's resolver has for some names.
const callAddresses rpc.Method[[]dnswire.Name, sharedAddresses] = "addresses"

type sharedAddresses map[dnswire.Name][2]resolver.Shared

const (
	borrowEvery   = time.Second
	borrowTimeout = 2 * time.Second
	namesPerCall  = 256
)

func (n *Names) shareAddresses(_ context.Context, _ cluster.NodeID, names []dnswire.Name) (sharedAddresses, error) {
	out := sharedAddresses{}
	for _, name := range names[:min(len(names), namesPerCall)] {
		if shared, found := n.resolver.Share(name); found {
			out[name] = shared
		}
	}
	return out, nil
}

// AskPeers asks the other nodes for the flattened names that this node has not resolved. Without
// their addresses, it would deny those names or return a standby endpoint. It returns within
// two seconds.
func (n *Names) AskPeers() {
	flattened := n.flattened.Load()
	if flattened == nil {
		return
	}
	wanted := slices.DeleteFunc(slices.Clone(*flattened), func(name dnswire.Name) bool { return !n.resolver.Wants(name) })
	ctx, cancel := context.WithTimeout(n.opts.Group.Context(), borrowTimeout)
	defer cancel()
	batches := slices.Collect(slices.Chunk(wanted, namesPerCall))
	rpc.Each(batches, func(names []dnswire.Name) (rpc.None, error) {
		n.borrow(ctx, names)
		return rpc.None{}, nil
	})
}

// borrow takes the addresses of each name from the first node, in the order of their names, that
// has any. A fixed order keeps the addresses stable if the nodes get different ones.
func (n *Names) borrow(ctx context.Context, names []dnswire.Name) {
	replies, _ := members.CallAll(ctx, n.opts.Peers, n.opts.Peers.Reachable(), callAddresses, names, borrowTimeout, nil)
	nodes := slices.Sorted(maps.Keys(replies))
	for _, name := range names {
		for _, node := range nodes {
			if shared, found := replies[node][name]; found {
				n.resolver.Borrow(name, shared)
				break
			}
		}
	}
}
