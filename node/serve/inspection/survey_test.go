package inspection

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/redact"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
)

// otherGateway is a peer that responds unless it is silent.
type otherGateway struct {
	*members.Members
	handlers rpc.Mux
	silent   bool
}

func (*otherGateway) ID() cluster.NodeID                        { return "here" }
func (*otherGateway) Gossip() map[cluster.NodeID]cluster.Member { return nil }

func (*otherGateway) Others() []members.Registration {
	node := intent.Node{Name: "eu-1", State: intent.Active, Roles: []string{intent.RoleGateway}}
	return []members.Registration{{ID: "eu-1", Node: node}}
}

func (g *otherGateway) Call(ctx context.Context, _ cluster.NodeID, method string, body []byte) ([]byte, error) {
	if g.silent {
		return nil, errors.New("the response is too large")
	}
	return g.handlers[method](ctx, "here", body)
}

func TestSurveyNamesSilentGateways(t *testing.T) {
	peer, value := &otherGateway{handlers: rpc.Mux{}}, 0
	newSurvey(&Options{RPC: peer.handlers, Redactor: new(redact.Redactor)}, "states", func(time.Time) map[string]int {
		return map[string]int{"a": value, "b": value}
	})
	s := newSurvey(&Options{RPC: rpc.Mux{}, Peers: peer}, "states", func(time.Time) map[string]int { return nil })
	for i, step := range []struct {
		name   string
		silent bool
		a, b   []int
	}{
		{"", true, nil, nil},
		{"", false, []int{1}, []int{1}},
		{"a", false, []int{2}, []int{1}},
		{"", true, []int{2}, []int{1}},
	} {
		peer.silent, value = step.silent, i
		got := s.collect(t.Context(), step.name, 2)
		named := slices.Equal(got.silent, []string{"eu-1"})
		if named != step.silent || !slices.Equal(got.of("a"), step.a) || !slices.Equal(got.of("b"), step.b) {
			t.Errorf("step %d: got %+v, want %+v", i, got, step)
		}
	}
}
