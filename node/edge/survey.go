package edge

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/members"
)

// surveyTime is how long another gateway may take to answer.
const surveyTime = time.Second

// survey asks all gateways for the state of something that each has, by name in
// lower case. A gateway's last report is kept while it cannot be reached.
type survey[T any] struct {
	members *members.Members
	call    string                           // that other nodes are asked by
	here    func(now time.Time) map[string]T // at this gateway; nil: this node has none
	mu      sync.Mutex
	last    map[string]map[string]T // by name of the node
}

func newSurvey[T any](m *members.Members, call string, here func(now time.Time) map[string]T) *survey[T] {
	return &survey[T]{members: m, call: call, here: here, last: map[string]map[string]T{}}
}

// all returns the states at all gateways.
func (s *survey[T]) all(ctx context.Context) []map[string]T {
	gateways := slices.DeleteFunc(s.members.Others(), func(r members.Registration) bool { return !r.Has(intent.RoleGateway) })
	answers, _ := members.AskAll[map[string]T](ctx, s.members, gateways, s.call, nil, surveyTime, s.answer)
	out := []map[string]T{s.here(time.Now())}
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.Copy(s.last, answers)
	for _, r := range gateways {
		if states, known := s.last[r.Name]; known {
			out = append(out, states)
		}
	}
	return out
}

// answer answers another node.
func (s *survey[T]) answer(context.Context, cluster.NodeID, []byte) ([]byte, error) {
	states := s.here(time.Now())
	if states == nil {
		return []byte("{}"), nil
	}
	return json.Marshal(states)
}
