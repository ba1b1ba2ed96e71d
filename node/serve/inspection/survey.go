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

// These limit how long another gateway may take to respond.
const (
	surveyTimeout          = time.Second
	surveyTimeoutPerObject = 200 * time.Microsecond
)

// surveyMethod returns the states at a gateway by name. The request is one name, or empty for all.
type surveyMethod[T any] = rpc.Method[[]byte, map[string]T]

// survey collects the state of backends or listeners from all gateways. If a gateway is
// unreachable, its last response is used.
type survey[T any] struct {
	peers    members.Peers
	method   surveyMethod[T]
	local    func(now time.Time) map[string]T // returns this gateway's state, or nil if the node has no gateway
	redactor *redact.Redactor
	mu       sync.Mutex
	last     map[string]map[string]T // the last states of each node, by node name
}

// surveyResult holds the states of objects at all gateways.
type surveyResult[T any] struct {
	states []map[string]T
	silent []string // the active gateways that have not responded
}

// of returns the states of one object.
func (r surveyResult[T]) of(name string) (out []T) {
	for _, byName := range r.states {
		if state, known := byName[name]; known {
			out = append(out, state)
		}
	}
	return out
}

func newSurvey[T any](o *Options, method surveyMethod[T], local func(now time.Time) map[string]T) *survey[T] {
	s := &survey[T]{peers: o.Peers, redactor: o.Redactor, method: method, local: local, last: map[string]map[string]T{}}
	method.Handle(o.RPC, s.serve)
	return s
}

// collect asks all gateways for the state of the named object, or of all objects if name is empty.
func (s *survey[T]) collect(ctx context.Context, name string, objects int) surveyResult[T] {
	gateways := slices.DeleteFunc(s.peers.Others(), func(r members.Registration) bool { return !r.Has(intent.RoleGateway) })
	timeout := surveyTimeout + time.Duration(objects)*surveyTimeoutPerObject
	replies, _ := members.CallAll(ctx, s.peers, gateways, s.method, []byte(name), timeout, s.serve)
	out := surveyResult[T]{states: []map[string]T{s.local(time.Now())}}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range gateways {
		reply, responded := replies[r.Name]
		switch earlier := s.last[r.Name]; {
		case responded && name != "" && earlier != nil:
			s.last[r.Name] = maps.Clone(earlier) // other callers may be reading it
			delete(s.last[r.Name], name)
			maps.Copy(s.last[r.Name], reply)
		case responded:
			s.last[r.Name] = reply
		case r.State == intent.Active:
			out.silent = append(out.silent, r.Name)
		}
		out.states = append(out.states, s.last[r.Name])
	}
	slices.Sort(out.silent)
	return out
}

// serve handles the RPC method.
func (s *survey[T]) serve(_ context.Context, _ cluster.NodeID, name []byte) (map[string]T, error) {
	states := s.local(time.Now())
	if states == nil {
		return map[string]T{}, nil
	}
	maps.DeleteFunc(states, func(key string, _ T) bool { return len(name) > 0 && key != string(name) })
	return redact.Value(s.redactor, states), nil // the caller may not have the secrets key
}
