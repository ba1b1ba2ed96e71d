package inspection

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/redact"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
)

// surveyTimeout is how long another gateway may take to respond.
const surveyTimeout = time.Second

// survey collects the state of backends or listeners from all gateways. Each gateway
// returns a map by name. If a gateway is unreachable, its last response is used.
type survey[T any] struct {
	peers    members.Peers
	method   rpc.Method[rpc.None, map[string]T] // the RPC method that returns a gateway's state
	local    func(now time.Time) map[string]T   // returns this gateway's state, or nil if the node has no gateway
	redactor *redact.Redactor
	mu       sync.Mutex
	last     map[string]map[string]T // the last response of each node, by node name
}

func newSurvey[T any](o *Options, method rpc.Method[rpc.None, map[string]T], local func(now time.Time) map[string]T) *survey[T] {
	s := &survey[T]{peers: o.Peers, redactor: o.Redactor, method: method, local: local, last: map[string]map[string]T{}}
	method.Handle(o.RPC, s.serve)
	return s
}

// all returns the states at all gateways.
func (s *survey[T]) all(ctx context.Context) []map[string]T {
	gateways := slices.DeleteFunc(s.peers.Others(), func(r members.Registration) bool { return !r.Has(intent.RoleGateway) })
	replies, _ := members.CallAll(ctx, s.peers, gateways, s.method, rpc.None{}, surveyTimeout, s.serve)
	out := []map[string]T{s.local(time.Now())}
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.Copy(s.last, replies)
	for _, r := range gateways {
		if states, known := s.last[r.Name]; known {
			out = append(out, states)
		}
	}
	return out
}

// serve handles the RPC method.
func (s *survey[T]) serve(context.Context, cluster.NodeID, rpc.None) (map[string]T, error) {
	states := s.local(time.Now())
	if states == nil {
		return map[string]T{}, nil
	}
	return redact.Value(s.redactor, states), nil // the caller may not have the secrets key
}
