package reach

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// world is a cluster with one node in each location. Node i has the addresses 192.0.2.i and
// 2001:db8::i. The plan also lists 192.0.2.9, which is not a node.
type world struct {
	nodes    []members.Registration
	handlers map[cluster.NodeID]rpc.Mux
	lost     cluster.NodeID
	fault    fault
}

// fault returns the error of a query from one node to an address of another, or nil.
type fault func(from, to int, ipv6 bool) error

type worldNode struct {
	otherMethods
	*world
	rpc.Mux
	id cluster.NodeID
}

func (n worldNode) ID() cluster.NodeID                 { return n.id }
func (n worldNode) Registered() []members.Registration { return slices.Clone(n.nodes) }

func (n worldNode) Gossip() map[cluster.NodeID]cluster.Member {
	out := map[cluster.NodeID]cluster.Member{}
	for _, r := range n.nodes {
		out[r.ID] = cluster.Member{State: cluster.Alive}
	}
	out[n.lost] = cluster.Member{State: cluster.Dead}
	return out
}

func (n worldNode) Call(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error) {
	return n.handlers[to][method](ctx, n.id, body)
}

func (w *world) dial(from int, serial uint32) func(context.Context, string, string) (net.Conn, error) {
	return func(_ context.Context, _, address string) (net.Conn, error) {
		to := netip.MustParseAddrPort(address).Addr()
		number := int(to.As16()[15])
		if err := w.fault(from, number, to.Is6()); err != nil {
			return nil, err
		}
		if number == 9 {
			return serve(serial + 100), nil
		}
		return serve(serial), nil
	}
}

// serve returns a connection that answers one query with a SOA record.
func serve(serial uint32) net.Conn {
	client, server := net.Pipe()
	go func() {
		defer server.Close()
		msg := make([]byte, 512)
		n, err := server.Read(msg)
		if err != nil {
			return
		}
		msg[2], msg[7] = 0x84, 1                                                             // an authoritative reply with one answer
		msg = append(msg[:n], "\xc0\x0c\x00\x06\x00\x01\x00\x00\x00\x1e\x00\x16\x00\x00"...) // up to the serial
		msg = binary.BigEndian.AppendUint32(msg, serial)
		_, _ = server.Write(slices.Concat(msg, make([]byte, 16)))
	}()
	return client
}

func newWorld(t *testing.T, size int, registered bool) (*world, []*Checker) {
	t.Helper()
	w := &world{handlers: map[cluster.NodeID]rpc.Mux{}}
	document := "name: www\nzone: gtm.contoso.com\nnameServers:\n  - {name: other.gtm.contoso.com, addresses: [192.0.2.9]}\n"
	for i := 1; i <= size; i++ {
		document += fmt.Sprintf("  - {name: ns%d.gtm.contoso.com, addresses: [192.0.2.%[1]d, '2001:db8::%[1]d']}\n", i)
		name := fmt.Sprint(i)
		node := intent.Node{Name: name, State: intent.Active, Roles: []string{intent.RoleDNS}, Gossip: "10.0.0." + name + ":7946"}
		if registered {
			node.Gateways = []string{"192.0.2." + name, "2001:db8::" + name}
		}
		w.nodes = append(w.nodes, members.Registration{ID: cluster.NodeID(name), Place: routing.LocationName("region" + name), Node: node})
	}
	l := nodetest.Live(t, document+"records: www A 192.0.2.80\n")
	var checkers []*Checker
	for i, r := range w.nodes {
		w.handlers[r.ID] = rpc.Mux{}
		checkers = append(checkers, New(Options{
			Location: r.Place, Live: func() *snapshot.Live { return l },
			Peers: worldNode{world: w, Mux: w.handlers[r.ID], id: r.ID}, Dial: w.dial(i+1, l.Serial),
		}))
	}
	return w, checkers
}

func drop(matches func(from, to int, ipv6 bool) bool) fault {
	return func(from, to int, ipv6 bool) error {
		if matches(from, to, ipv6) {
			return context.DeadlineExceeded
		}
		return nil
	}
}

func TestBlockedPortIsReported(t *testing.T) {
	healthy := drop(func(int, int, bool) bool { return false })
	inbound := drop(func(from, to int, _ bool) bool { return to == 2 && from != 2 })
	bothWays := drop(func(from, to int, _ bool) bool { return (to == 2) != (from == 2) })
	noRoute := func(from, _ int, ipv6 bool) error {
		if from == 1 && ipv6 {
			return syscall.ENETUNREACH
		}
		return nil
	}
	const fromOne, fromThree = "1:192.0.2.2 1:2001:db8::2", " 3:192.0.2.2 3:2001:db8::2"
	for _, tt := range []struct {
		name             string
		size             int
		fault            fault
		later, behindNAT bool
		lost             cluster.NodeID
		want             string
	}{
		{name: "inbound", size: 2, fault: inbound, later: true, want: fromOne},
		{name: "inbound from the start", size: 2, fault: inbound, want: fromOne},
		{name: "both ways", size: 3, fault: bothWays, later: true, want: fromOne + fromThree},
		{name: "both ways from the start", size: 3, fault: bothWays, want: fromOne + fromThree},
		{name: "unregistered address", size: 2, fault: inbound, later: true, behindNAT: true, want: fromOne},
		{name: "only IPv6", size: 2, fault: drop(func(_, to int, ipv6 bool) bool { return to == 2 && ipv6 }), later: true, want: "1:2001:db8::2"},
		{name: "no hairpin", size: 2, fault: drop(func(from, to int, _ bool) bool { return from == to })},
		{name: "no hairpin, unregistered", size: 2, fault: drop(func(from, to int, _ bool) bool { return from == to }), behindNAT: true},
		{name: "no IPv6 route", size: 2, fault: noRoute},
		{name: "IPv6 is dropped", size: 2, fault: drop(func(from, _ int, ipv6 bool) bool { return from == 1 && ipv6 })},
		{name: "lost region", size: 3, fault: bothWays, later: true, lost: "2"},
		{name: "outbound everywhere", size: 3, fault: drop(func(int, int, bool) bool { return true })},
		{name: "outbound in one region", size: 3, fault: drop(func(from, _ int, _ bool) bool { return from == 1 }), later: true},
		{name: "not a node", size: 2, fault: drop(func(_, to int, _ bool) bool { return to == 9 }), later: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w, checkers := newWorld(t, tt.size, !tt.behindNAT)
			run := func(f fault, rounds int) string {
				w.fault = f
				var found []string
				for range rounds {
					found = nil
					for i, c := range checkers {
						c.Check(t.Context())
						for _, p := range c.Problems() {
							found = append(found, fmt.Sprint(i+1, ":", strings.TrimPrefix(p.Subject, "nameServer/")))
						}
					}
				}
				return strings.Join(found, " ")
			}
			if tt.later {
				run(healthy, 1)
			}
			w.lost = tt.lost
			if got := run(tt.fault, failuresToReport-1); got != "" {
				t.Errorf("too early: got %q", got)
			}
			if got := run(tt.fault, 1); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
			if got := run(healthy, 1); got != "" {
				t.Errorf("after the repair: got %q", got)
			}
		})
	}
}

// otherMethods completes the fake with the methods that the tests do not call.
type otherMethods struct{ members.Peers }
