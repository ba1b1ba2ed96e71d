package active

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/node/base/members/rpc"
	"meridian/node/state/election"
	"meridian/routing"
)

type exchangeNode struct {
	status, heard *election.Status
	exchange      exchange
	mux           rpc.Mux
	calls, bytes  int // that it has handled
}

func startExchangeNode(at int) *exchangeNode {
	n := &exchangeNode{mux: rpc.Mux{}, status: &election.Status{
		Started: time.Unix(int64(at), 0).UTC(), Profiles: map[routing.ProfileName]election.ProfileStatus{},
	}}
	serve := func(_ cluster.NodeID, theirs *election.Status) (election.Reply, error) {
		n.heard = theirs
		return election.Reply{Status: n.status, Lease: time.Second}, nil
	}
	(&exchangeServer{serve: serve}).register(n.mux)
	return n
}

// setTerm publishes a new status. A negative term removes the profile.
func (n *exchangeNode) setTerm(profile, term int) {
	next, name := *n.status, routing.ProfileName(fmt.Sprint("p", profile))
	next.Sequence, next.Leaving, next.Profiles = next.Sequence+1, term == 1, maps.Clone(next.Profiles)
	if delete(next.Profiles, name); term >= 0 {
		next.Profiles[name] = election.ProfileStatus{Record: election.Record{Version: uint64(term)}}
	}
	n.status = &next
}

func (n *exchangeNode) call(ctx context.Context, send rpc.Transport) (*election.Status, error) {
	reply, err := n.exchange.call(ctx, send, "b", n.status)
	return reply.Status, err
}

func (n *exchangeNode) handle(ctx context.Context, _ cluster.NodeID, method string, body []byte) ([]byte, error) {
	n.calls++
	if handler := n.mux[method]; handler != nil {
		if reply, err := handler(ctx, "a", body); err == nil {
			n.bytes += len(body) + len(reply)
			return reply, nil
		}
	}
	return nil, &cluster.RemoteError{}
}

// Calls are lost, delayed and repeated, and nodes restart.
func TestDeltasEqualWholeStatuses(t *testing.T) {
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 0))
		nodes := [2]*exchangeNode{startExchangeNode(0), startExchangeNode(0)}
		var requests []func() ([]byte, error)
		var lost bool
		send := func(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error) {
			sent := nodes[0].status
			deliver := func() ([]byte, error) {
				nodes[1].heard = nil
				reply, err := nodes[1].handle(ctx, to, method, body)
				if err == nil && !reflect.DeepEqual(nodes[1].heard, sent) {
					t.Fatalf("seed %d: the callee got %v, want %v", seed, nodes[1].heard, sent)
				}
				return reply, err
			}
			requests = append(requests[max(0, len(requests)-4):], deliver)
			if lost = random.IntN(6) == 0; lost {
				return nil, context.DeadlineExceeded
			}
			return deliver()
		}
		for step := 1; step < 400; step++ {
			switch i, action := random.IntN(2), random.IntN(20); {
			case action == 0:
				nodes[i] = startExchangeNode(step)
			case action < 4 && len(requests) > 0:
				_, _ = requests[random.IntN(len(requests))]() // the reply is lost
			case action < 11:
				nodes[i].setTerm(random.IntN(4), random.IntN(4)-1)
			default:
				got, err := nodes[0].call(t.Context(), send)
				want := map[bool]*election.Status{false: nodes[1].status}[lost]
				if !reflect.DeepEqual(got, want) {
					t.Fatalf("seed %d: the caller got %v and %v, want %v", seed, got, err, want)
				}
			}
		}
	}
}

func TestCallsCarryOnlyChanges(t *testing.T) {
	for _, c := range []struct{ changes, maxBytes int }{{0, 150}, {1, 400}} {
		a, b := startExchangeNode(0), startExchangeNode(0)
		for _, changes := range []int{200, c.changes} {
			for i := range changes {
				a.setTerm(i, changes)
				b.setTerm(i, changes)
			}
			b.calls, b.bytes = 0, 0
			if _, err := a.call(t.Context(), b.handle); err != nil {
				t.Fatal(err)
			}
		}
		if b.calls != 1 || b.bytes > c.maxBytes {
			t.Errorf("%+v: got %d calls with %d bytes, want one call", c, b.calls, b.bytes)
		}
	}
}
