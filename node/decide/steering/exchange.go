package steering

import (
	"context"
	"errors"
	"slices"

	"meridian/cluster"
	"meridian/node/base/members/rpc"
	"meridian/routing"
	"meridian/routing/steering"
)

const (
	// callExchange sends a node's measurements to the owner, and returns the decisions.
	callExchange rpc.Method[measurements, *steering.Decisions] = "steering"
	// callForward asks another node to make that call, so that one broken link does not stop steering.
	callForward rpc.Method[measurements, *steering.Decisions] = "steering-forward"
)

// measurements is the request of both calls.
type measurements struct {
	From     cluster.NodeID       `json:"from,omitempty"` // set by a forwarding node
	To       cluster.NodeID       `json:"to,omitempty"`   // the owner, for a forwarding node
	Location routing.LocationName `json:"location"`
	Usage    usage                `json:"usage,omitempty"`
	Reports  []sentReport         `json:"reports,omitempty"`
	// Earlier holds the decisions that the node follows, if they are those of another owner.
	Earlier *steering.Decisions `json:"earlier,omitempty"`
}

// ownerRoute is the way to reach an owner.
type ownerRoute struct {
	owner cluster.NodeID
	via   cluster.NodeID // empty for direct calls
}

// callOwner exchanges measurements for decisions. It keeps a route for as long as it works. After
// failures, it alternates between a direct call and one through a random node.
func (s *Service) callOwner(owner cluster.NodeID, m measurements) (*steering.Decisions, error) {
	ctx, cancel := context.WithTimeout(s.opts.Group.Context(), callTimeout)
	defer cancel()
	if s.route.owner == owner && s.route.via != "" {
		m.To = owner
		d, err := callForward.Call(ctx, s.opts.Cluster.Call, s.route.via, m)
		if err != nil {
			s.route.via = ""
		}
		return d, err
	}
	s.route = ownerRoute{owner: owner}
	d, err := callExchange.Call(ctx, s.opts.Cluster.Call, owner, m)
	if _, reached := errors.AsType[*cluster.RemoteError](err); err != nil && !reached {
		others := slices.DeleteFunc(s.candidates(), func(id cluster.NodeID) bool { return id == owner || id == s.opts.Cluster.ID() })
		if len(others) > 0 {
			s.route.via = others[s.opts.Random.IntN(len(others))]
		}
	}
	return d, err
}

// forward serves callForward.
func (s *Service) forward(ctx context.Context, from cluster.NodeID, m measurements) (*steering.Decisions, error) {
	m.From = from
	return callExchange.Call(ctx, s.opts.Cluster.Call, m.To, m)
}
