package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"meridian/internal/testing/simnet"
)

// regionSize is the number of nodes behind each of the two load balancers. Any further node
// has a routable address.
const regionSize = 3

func balancerOf(node int) string {
	if node >= 2*regionSize {
		return ""
	}
	return fmt.Sprintf("192.0.2.%d:7946", 1+node/regionSize)
}

// podAddress gives both regions the same addresses.
func podAddress(node int) string {
	if node >= 2*regionSize {
		return fmt.Sprintf("10.0.0.%d", node+1)
	}
	return fmt.Sprintf("10.244.0.%d", 1+node%regionSize)
}

// podNetwork is a host's network, on which pod addresses lead to the host's own region.
type podNetwork struct {
	*simnet.Host
	region int
}

func (n podNetwork) translate(address string) string {
	var pod, port int
	if _, err := fmt.Sscanf(address, "10.244.0.%d:%d", &pod, &port); err != nil || n.region > 1 {
		return address
	}
	return fmt.Sprintf("10.0.0.%d:%d", n.region*regionSize+pod, port)
}

func (n podNetwork) Dial(ctx context.Context, address string) (net.Conn, error) {
	return n.Host.Dial(ctx, n.translate(address))
}

func (n podNetwork) ListenPacket(address string) (net.PacketConn, error) {
	c, err := n.Host.ListenPacket(address)
	return podPackets{c, n}, err
}

type podPackets struct {
	net.PacketConn
	network podNetwork
}

func (c podPackets) WriteTo(b []byte, to net.Addr) (int, error) {
	at, _ := net.ResolveUDPAddr("udp", c.network.translate(to.String()))
	return c.PacketConn.WriteTo(b, at)
}

// balance runs a round-robin TCP proxy that has no health checks.
func balance(ctx context.Context, host *simnet.Host, backends []string) {
	l, _ := host.Listen(":7946")
	context.AfterFunc(ctx, host.Kill)
	for i := 0; ; i++ {
		client, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer client.Close()
			if server, err := host.Dial(ctx, backends[i%len(backends)]+":7946"); err == nil {
				defer server.Close()
				go pipe(server, client)
				pipe(client, server)
			}
		}()
	}
}

// inRegions runs a test with two regions that have no route between them, and one other node.
func inRegions(t *testing.T, f func(t *testing.T, w *testCluster)) {
	inBubble(t, 1, 2*regionSize+1, func(t *testing.T, w *testCluster) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go balance(ctx, w.net.Host("192.0.2.1"), w.ips(0, 1, 2))
		go balance(ctx, w.net.Host("192.0.2.2"), w.ips(3, 4, 5))
		w.net.Split(w.ips(0, 1, 2), w.ips(3, 4, 5))
		var roster []Peer
		for i, n := range w.nodes {
			roster = append(roster, Peer{ID: n.id.ID(), Gossip: podAddress(i) + ":7946", Streams: podAddress(i) + ":7947", LoadBalancer: balancerOf(i)})
		}
		w.alter = func(o *Options) {
			i := slices.IndexFunc(roster, func(p Peer) bool { return p.ID == o.Identity.ID() })
			o.Advertise, o.LoadBalancer, o.Join = roster[i].Gossip, balancerOf(i), []string{balancerOf(0), balancerOf(regionSize)}
			o.Network, o.Roster = podNetwork{w.nodes[i].host, i / regionSize}, func() []Peer { return roster }
			o.Handlers["who"] = func(context.Context, NodeID, []byte) ([]byte, error) {
				pass(300 * time.Millisecond)
				return []byte(roster[i].ID), nil
			}
		}
		w.startAll()
		w.within(10*time.Second, "whole", w.whole)
		f(t, w)
	})
}

func (w *testCluster) checkCall(from, to int) {
	w.t.Helper()
	id := w.nodes[to].id.ID()
	if got, err := w.nodes[from].cluster.Call(w.t.Context(), id, "who", nil); err != nil || NodeID(got) != id {
		w.t.Errorf("call from node %d to node %d: got %q, %v, want %q", from, to, got, err, id)
	}
}

func TestClusterBehindLoadBalancers(t *testing.T) {
	inRegions(t, func(t *testing.T, w *testCluster) {
		w.nodes[1].write("small", 10)
		w.nodes[5].write("big", 40_000)
		w.within(2*time.Second, "equal", w.equal)
		for from := range w.nodes {
			for to := range w.nodes {
				w.checkCall(from, to)
			}
		}
		pass(time.Minute)
		for i, n := range w.nodes {
			for _, m := range n.cluster.Members() {
				if m.UDP != udpOK {
					t.Errorf("node %d: got member %+v, want packets to reach it", i, m)
				}
			}
			if absent := n.cluster.gossip.absent(nil); len(absent) > 0 {
				t.Errorf("node %d keeps joining %v", i, absent)
			}
		}
		if suspicions, _, _ := w.tally(); suspicions > 0 {
			t.Errorf("got %d suspicions, want none", suspicions)
		}
	})
}

// The writer stops before the partition heals, so its record could only come from a closed tunnel.
func TestSilentTunnelDeliversNothingAfterAPartition(t *testing.T) {
	inRegions(t, func(t *testing.T, w *testCluster) {
		writer := w.ips(6)
		pass(2 * time.Second)
		w.net.Split(writer, []string{"192.0.2.1", "192.0.2.2"})
		w.net.Split(writer, w.ips(0, 1, 2, 3, 4, 5))
		w.nodes[6].write("stale", 10)
		pass(tunnelSilence + time.Second)
		if err := w.nodes[6].cluster.Shutdown(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.nodes[6].cluster = nil
		w.net.Change(writer, []string{"192.0.2.1", "192.0.2.2"}, func(l *simnet.Link) { l.Cut = false })
		pass(10 * time.Second)
		if got := w.holding("stale"); got != 0 {
			t.Errorf("got the record on %d nodes, want none", got)
		}
	})
}

func TestRestartingForwardersFailsNoCall(t *testing.T) {
	inRegions(t, func(t *testing.T, w *testCluster) {
		var done atomic.Bool
		for range 6 {
			go func() {
				for !done.Load() {
					w.checkCall(0, 5)
				}
			}()
		}
		for _, n := range w.nodes[3:5] {
			pass(2 * time.Second)
			start := time.Now()
			if err := errors.Join(n.cluster.Leave(t.Context()), n.cluster.Shutdown(t.Context())); err != nil {
				t.Error(err)
			}
			if took := time.Since(start); took > 5*time.Second {
				t.Errorf("stopping took %v, want the callers to close their connections sooner", took)
			}
			pass(2 * time.Second)
			n.start()
			w.within(20*time.Second, "whole", w.whole)
		}
		done.Store(true)
		pass(time.Second)
	})
}

func TestForwarderWaitsForRelay(t *testing.T) {
	inRegions(t, func(t *testing.T, w *testCluster) {
		target := w.nodes[5]
		go func(l net.Listener) {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				go func() { io.Copy(c, c); c.Close() }()
			}
		}(target.cluster.Relays())
		var retired atomic.Int32
		var conns []net.Conn
		for range 4 * regionSize {
			c, err := w.nodes[0].cluster.DialRelay(t.Context(), target.id.ID())
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			OnRetire(c, func() { retired.Add(1) })
			conns = append(conns, c)
		}
		working := func() (n int) {
			for _, c := range conns {
				c.Write([]byte{1})
				if _, err := c.Read(make([]byte, 1)); err == nil {
					n++
				}
			}
			return n
		}
		w.nodes[3].cluster.Leave(t.Context())
		go w.nodes[3].cluster.Shutdown(context.Background())
		pass(forwardDrain / 2)
		if got := working(); got != len(conns) || retired.Load() == 0 {
			t.Errorf("while draining: got %d working and %d retired connections, want %d and some", got, retired.Load(), len(conns))
		}
		pass(forwardDrain)
		if got, want := working(), len(conns)-int(retired.Load()); got != want {
			t.Errorf("after draining: got %d working connections, want %d", got, want)
		}
	})
}

func TestSilentForwarderTakesNoOtherNodeDown(t *testing.T) {
	for dead := 3; dead < 6; dead++ {
		inRegions(t, func(t *testing.T, w *testCluster) {
			pass(20 * time.Second)
			w.net.Split(w.ips(dead), append(w.ips(0, 1, 2, 3, 4, 5, 6), "192.0.2.1", "192.0.2.2"))
			w.nodes[dead].kill()
			pass(time.Minute)
			if _, failures, _ := w.tally(); !w.whole() || failures != len(w.nodes)-1 {
				t.Errorf("got %d failures, want one seen by each node: %s", failures, w.summary())
			}
			w.checkCall(0, 3+(dead+1)%regionSize)
		})
	}
}

func TestRegionsRejoinThroughLoadBalancers(t *testing.T) {
	inRegions(t, func(t *testing.T, w *testCluster) {
		w.nodes[6].kill()
		w.net.Split(append(w.ips(0, 1, 2), "192.0.2.1"), append(w.ips(3, 4, 5), "192.0.2.2"))
		failure := func() error { return w.nodes[0].cluster.LoadBalancerError(balancerOf(3)) }
		w.within(30*time.Second, "reporting the load balancer", func() bool { return failure() != nil })
		pass(3 * time.Minute)
		w.nodes[4].write("during", 10)
		w.net.Heal()
		w.net.Split(w.ips(0, 1, 2), w.ips(3, 4, 5))
		w.within(45*time.Second, "whole and equal", func() bool { return w.whole() && w.equal() && failure() == nil })
	})
}

func TestForwarderRefuses(t *testing.T) {
	inRegions(t, func(t *testing.T, w *testCluster) {
		own, target := w.nodes[0].cluster.transport.guard, w.nodes[4].id.ID()
		otherKey, _ := newKeyRing([][]byte{make([]byte, 32)})
		for _, c := range []struct {
			name       string
			sent, want []byte // want is the status, if there is a reply
		}{
			{"another key", (&guard{label: own.label, keys: otherKey}).sealForwardRequest(forwardRequest{forwardStream, target}), nil},
			{"another label", (&guard{label: "other", keys: own.keys}).sealForwardRequest(forwardRequest{forwardStream, target}), nil},
			{"truncated request", []byte{wireForward, 1}, nil},
			{"unknown service", own.sealForwardRequest(forwardRequest{9, target}), nil},
			{"unknown node", own.sealForwardRequest(forwardRequest{forwardStream, testIdentity(t, 99).ID()}), []byte{forwardDeclined}},
			{"unencrypted packet", append(own.sealForwardRequest(forwardRequest{service: forwardPackets}), packetFrame(target, []byte("hello"))...), []byte{forwardAccepted}},
		} {
			conn, err := w.nodes[6].host.Dial(t.Context(), balancerOf(4))
			if err != nil {
				t.Fatal(err)
			}
			conn.Write(c.sent)
			got, _ := io.ReadAll(conn)
			conn.Close()
			if !bytes.HasPrefix(got, c.want) || len(got) != len(c.want)*(1+nodeIDSize) {
				t.Errorf("%s: got %q before the connection ended, want the status %v", c.name, got, c.want)
			}
		}
	})
}

// A gateway allows three seconds for opening a relay connection.
func TestDialPassesSilentForwarders(t *testing.T) {
	inRegions(t, func(t *testing.T, w *testCluster) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		w.net.Split([]string{"192.0.2.3"}, w.ips(3, 4))
		go balance(ctx, w.net.Host("192.0.2.3"), w.ips(3, 4, 3, 5))
		pass(time.Millisecond)
		conn, err := w.nodes[0].cluster.streams.router.dial(ctx, "", "192.0.2.3:7946", forwardRequest{forwardStream, w.nodes[5].id.ID()})
		if err != nil {
			t.Fatal(err)
		}
		conn.Close()
	})
}

func TestFrozenNodeEndsItsConnections(t *testing.T) {
	const forwarder, target, count = 3, 5, 4 * regionSize
	for _, tt := range []struct {
		name        string
		frozen      int
		pause       time.Duration
		least, most int32 // calls and relays that fail
	}{
		{"forwarder", forwarder, 15 * time.Second, 1, count - 1},
		{"target", target, 15 * time.Second, count, count},
		{"short pause", forwarder, 3 * time.Second, 0, 0},
	} {
		inRegions(t, func(t *testing.T, w *testCluster) {
			from, to := w.nodes[0].cluster, w.nodes[target]
			go func(l net.Listener) {
				for c, err := l.Accept(); err == nil; c, err = l.Accept() {
					go func() { io.Copy(io.Discard, c); c.Close() }()
				}
			}(to.cluster.Relays())
			pass(20 * time.Second)
			var relays, calls, returned atomic.Int32
			for range count {
				c, err := from.DialRelay(t.Context(), to.id.ID())
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
				go func() { io.Copy(io.Discard, c); relays.Add(1) }()
			}
			for range count {
				go func() {
					defer returned.Add(1)
					if _, err := from.Call(t.Context(), to.id.ID(), "who", nil); err != nil {
						calls.Add(1)
					}
				}()
			}
			pass(290 * time.Millisecond) // the calls are still running
			w.nodes[tt.frozen].host.Freeze()
			time.AfterFunc(tt.pause, w.nodes[tt.frozen].host.Thaw)
			pass(14 * time.Second)
			if r, c := relays.Load(), calls.Load(); min(r, c) < tt.least || max(r, c) > tt.most || returned.Load() != count {
				t.Errorf("%s: got %d failed relays, %d failed calls and %d hanging calls, want %d to %d failures of each and none hanging",
					tt.name, r, c, count-returned.Load(), tt.least, tt.most)
			}
			w.within(time.Minute, "whole", w.whole)
			w.checkCall(0, target)
		})
	}
}
