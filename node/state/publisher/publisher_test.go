package publisher

import (
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"meridian/dnsserver"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/internal/testing/clocktest"
	"meridian/node/state/snapshot"
)

// testPublisher is a publisher without a node.
type testPublisher struct {
	*Publisher
	mu    sync.Mutex
	swaps int
	order []uint64 // numbers of the snapshots published, in order
}

func newTestPublisher(t *testing.T) *testPublisher {
	t.Helper()
	s := &testPublisher{Publisher: must[*Publisher](t)(New(Options{Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry()}))}
	s.hooks.Swap = func(*dnsserver.View) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.swaps++
	}
	s.hooks.Published = func(_, next *snapshot.Live) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.order = append(s.order, next.Number)
	}
	return s
}

func (s *testPublisher) swapped() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.swaps
}

const flat = head + `
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    flatten: true
    endpoints:
      - {name: a, target: a.example.net, alwaysServe: Enabled}
`

// TestPublisherIdles checks that a change causes one publish and one refinement, and that idle
// ticks cause none.
func TestPublisherIdles(t *testing.T) {
	g := compiled(t, plain("192.0.2.1"), nil)
	clocktest.Bubble(t, func(t *testing.T) {
		s := newTestPublisher(t)
		s.Start(s.hooks)
		s.wait(func(p *Publisher) { p.adopt(g, true, "") })
		synctest.Wait()
		if got := s.swapped(); got != 2 {
			t.Errorf("after the first change: got %d swaps, want 2: a publish and its refinement", got)
		}
		<-time.After(time.Hour)
		synctest.Wait()
		if got := s.swapped(); got != 2 {
			t.Errorf("an hour later: got %d swaps, want 2", got)
		}
		if got := testutil.ToFloat64(s.metrics.publishes); got != 1 {
			t.Errorf("publishes: got %v, want 1", got)
		}
		s.Stop()
	})
}

// TestChangesCoalesce checks that queued changes are published together, and notified in order.
func TestChangesCoalesce(t *testing.T) {
	g := compiled(t, flat, nil)
	clocktest.Bubble(t, func(t *testing.T) {
		s := newTestPublisher(t)
		for i := range 100 { // before anybody reads
			s.enqueue(func(p *Publisher) {
				if i == 0 {
					p.adopt(g, true, "")
				}
				p.setAddresses("a.example.net.", resolver.Answer{Addrs: []netip.Addr{netip.AddrFrom4([4]byte{192, 0, 2, byte(i)})}})
			})
		}
		s.Start(s.hooks)
		synctest.Wait()
		if got := testutil.ToFloat64(s.metrics.publishes); got != 1 {
			t.Errorf("100 changes: got %v publishes, want 1", got)
		}
		if got := s.current.Load().Snapshot.EndpointState(0).Addrs; len(got) != 1 || got[0] != netip.MustParseAddr("192.0.2.99") {
			t.Errorf("addresses: got %v, want those of the last change", got)
		}
		for i := range 20 { // one at a time
			s.wait(func(p *Publisher) {
				p.setAddresses("a.example.net.", resolver.Answer{Addrs: []netip.Addr{netip.AddrFrom4([4]byte{192, 0, 3, byte(i)})}})
			})
			if got := s.current.Load().Snapshot.EndpointState(0).Addrs[0]; got != netip.AddrFrom4([4]byte{192, 0, 3, byte(i)}) {
				t.Errorf("change %d: got %v when wait returned", i, got)
			}
		}
		s.Stop()
		if len(s.order) != 21 || !slices.IsSorted(s.order) || len(slices.Compact(slices.Clone(s.order))) != 21 {
			t.Errorf("reported: got %v, want 21 ascending", s.order)
		}
		s.enqueue(func(*Publisher) { t.Error("a change ran after the end") })
		s.wait(func(*Publisher) { t.Error("a change ran after the end") })
	})
}

// TestViewFails checks that the previous DNS view stays in service if a new one cannot be built,
// and that the next valid generation replaces it.
func TestViewFails(t *testing.T) {
	g := compiled(t, plain("192.0.2.1"), nil)
	source := compiled(t, plain("192.0.2.1"), nil)
	source.Service.Zones = []dnsserver.Zone{{Origin: "gtm.test.", Records: []dnswire.Record{{Name: "elsewhere.", Type: 1}}}}
	bad := source.WithVersion(g.Version, g.Source)
	clocktest.Bubble(t, func(t *testing.T) {
		s := newTestPublisher(t)
		s.Start(s.hooks)
		s.wait(func(p *Publisher) { p.adopt(bad, true, "") })
		if got := s.current.Load(); got != nil {
			t.Errorf("bad first generation: got %v, want nothing in service", got)
		}
		s.wait(func(p *Publisher) { p.adopt(g, true, "") })
		good := s.current.Load().View
		s.wait(func(p *Publisher) { p.adopt(bad, true, "") })
		<-time.After(time.Minute)
		if got := s.current.Load(); got.Generation != g || good == nil {
			t.Errorf("bad generation: got %v, want the good one still in service", got.Generation)
		}
		before := s.swapped()
		s.wait(func(p *Publisher) { p.adopt(g, true, "") })
		if s.swapped() == before {
			t.Error("good generation again: not swapped in")
		}
		s.Stop()
	})
}

// TestForgottenNames: addresses of names that a new plan does not flatten are
// forgotten.
func TestForgottenNames(t *testing.T) {
	one := compiled(t, flat, nil)
	two := compiled(t, strings.ReplaceAll(flat, "a.example.net", "b.example.net"), one)
	two.Version.Seq++
	s := newTestPublisher(t)
	s.adopt(one, true, "")
	s.setAddresses("a.example.net.", resolver.Answer{Addrs: []netip.Addr{netip.MustParseAddr("192.0.2.1")}})
	s.adopt(one, true, "")
	if len(s.addresses) != 1 {
		t.Errorf("same plan: got %v, want the address kept", s.addresses)
	}
	if s.adopt(two, true, ""); len(s.addresses) != 0 {
		t.Errorf("other plan: got %v, want nothing", s.addresses)
	}
}

// A publisher that has fallen behind counts only the newest of this node's rows.
func TestWaitingRowsAreCountedOnce(t *testing.T) {
	s := newTestPublisher(t)
	var counted []uint64
	for _, n := range []uint64{1, 2, 4, 3} {
		row := healthprobe.Row{Observer: "self", Location: "here", N: n}
		s.ObserveLocal(row, func(*healthprobe.Quorum) { counted = append(counted, n) })
	}
	s.Start(s.hooks)
	defer s.Stop()
	s.Flush()
	if want := []uint64{4}; !slices.Equal(counted, want) {
		t.Errorf("got rows %v counted, want %v", counted, want)
	}
}
