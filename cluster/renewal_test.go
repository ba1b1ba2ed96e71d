package cluster

import (
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/simnet"
)

// renewFor lets every running node renew or rewrite its record once a second. It returns
// the longest time for which one of them had no news of another.
func (w *testCluster) renewFor(seconds int) (longest time.Duration) {
	for range seconds {
		for _, n := range w.nodes {
			pass(time.Second / time.Duration(len(w.nodes)))
			if !n.runs() {
				continue
			}
			if !n.ledger.Renew(n.host.IP()) {
				n.write(n.host.IP(), 1000)
			}
			n.cluster.Heartbeat()
			for _, other := range w.nodes {
				if other.runs() {
					longest = max(longest, n.silenceOf(other))
				}
			}
		}
	}
	return longest
}

func (n *testNode) silenceOf(other *testNode) time.Duration {
	if all := n.ledger.Of(other.host.IP()); len(all) > 0 {
		return all[0].Record.SinceRenewal()
	}
	return maxAge
}

func renewable(o *Options) { o.Renewable, o.Changed = []Kind{stampKind}, nil }

func TestRenewals(t *testing.T) {
	for name, setUp := range map[string]func(*testCluster){
		"slow links":           func(w *testCluster) { w.net.SetAll(simnet.Link{Delay: 150 * time.Millisecond}) },
		"no packets":           func(w *testCluster) { w.net.SetAll(simnet.Link{MTU: 1}) },
		"through a third node": func(w *testCluster) { w.net.Split(w.ips(1), w.ips(2)) },
		"pinned":               func(w *testCluster) { w.alter = func(o *Options) { renewable(o); o.StreamOnly = o.Renewable } },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 7, 4, func(t *testing.T, w *testCluster) {
				w.alter = renewable
				setUp(w)
				w.startAll()
				w.renewFor(40)
				if got := w.renewFor(90); got >= 3*time.Second {
					t.Errorf("got no news of a running node for %v, want less than 3s", got)
				}
				if got := w.nodes[0].top(w.nodes[1].host.IP()).version.Minor; got < 2 || got > 3 {
					t.Errorf("got %d versions in 130 s, want 2 or 3", got)
				}
				w.nodes[3].kill()
				w.renewFor(20)
				if got := w.nodes[0].silenceOf(w.nodes[3]); got < 19*time.Second || got > 23*time.Second {
					t.Errorf("got a silence of %v from a node that was killed 20 s ago", got)
				}
			})
		})
	}
}

func TestIdleClusterOfSixtyNodes(t *testing.T) {
	longtest.Mark(t)
	inBubble(t, 7, 60, func(t *testing.T, w *testCluster) {
		w.alter = renewable
		w.net.SetAll(simnet.Link{Delay: 80 * time.Millisecond, Jitter: 40 * time.Millisecond, Loss: 0.01})
		w.startAll()
		w.renewFor(45)
		before := w.nodes[7].host.Sent()
		if got := w.renewFor(30); got >= 5*time.Second {
			t.Errorf("got no news of a running node for %v, want less than 5s", got)
		}
		after := w.nodes[7].host.Sent()
		if got := (after.PacketBytes + after.StreamBytes - before.PacketBytes - before.StreamBytes) / 30; got > 10_000 {
			t.Errorf("got %d bytes a second from one node, want at most 10,000", got)
		}
	})
}

func TestPinnedNodesIgnoreRenewalsInGossip(t *testing.T) {
	inBubble(t, 7, 2, func(t *testing.T, w *testCluster) {
		w.alter = func(o *Options) { renewable(o); o.StreamOnly = o.Renewable }
		w.startAll()
		w.renewFor(10)
		pass(time.Minute + time.Second)
		n := w.nodes[0]
		forged := n.ledger.Renewals(maxAge)
		for i := renewalBytes - 2; i < len(forged); i += renewalBytes {
			forged[i] = 0xff
		}
		items := []item{{renewalPrefix + stampKind, forged}}
		n.cluster.gossip.read(hello{from: w.nodes[1].id.ID(), items: items}.envelope())
		n.cluster.gossip.read(recordsEnvelope(items...))
		if got := n.silenceOf(w.nodes[1]); len(forged) == 0 || got < time.Minute {
			t.Errorf("got a silence of %v after %d forged bytes, want a minute", got, len(forged))
		}
	})
}

func TestRenewalAfterSuspension(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		own, other := newTypedLedger("contoso", stampLaw()), newTypedLedger("contoso", stampLaw())
		message, _, err := own.Write(testIdentity(t, 1), "k", Version{Minor: 1}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := other.Merge(message); err != nil {
			t.Fatal(err)
		}
		if other.Renew("k") || !own.Renew("k") {
			t.Error("only the ledger that wrote a record must be able to renew it")
		}
		pass(20 * time.Second)
		own.epoch = own.epoch.Add(20 * time.Second) // its clock stood still
		author, third := testIdentity(t, 1).ID(), testIdentity(t, 2).ID()
		for i, from := range []NodeID{author, third, author} {
			pass(time.Second)
			own.Renew("k")
			other.MergeRenewals(from, own.Renewals(maxAge))
			r := other.Of("k")[0].Record
			if got, want := r.SinceRenewal() <= time.Second, i == 2; got != want {
				t.Errorf("renewal %d: got an age of %v, want recent: %v", i, r.SinceRenewal(), want)
			}
		}
	})
}
