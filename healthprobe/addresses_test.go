package healthprobe

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
	"meridian/routing"
)

// scriptedName is a Resolver and a Dialer for one name whose addresses change and fail.
type scriptedName struct {
	mu             sync.Mutex
	addrs, failing []netip.Addr
}

func (n *scriptedName) LookupAddrs(context.Context, string) ([]netip.Addr, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.addrs, nil
}

func (n *scriptedName) DialContext(_ context.Context, _, address string) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if slices.Contains(n.failing, netip.MustParseAddrPort(address).Addr()) {
		return nil, syscall.ECONNREFUSED
	}
	c, other := net.Pipe()
	return c, other.Close()
}

// transmit returns a row as another node receives it.
func transmit(t *testing.T, r Row, known TargetID) Row {
	t.Helper()
	out, err := DecodeRow(r.Encode(60_000)[0], func(hash uint64) (TargetID, bool) { return known, hash == TargetHash(known) })
	if err != nil {
		t.Fatal(err)
	}
	out.Observer, out.Boot, out.N = r.Observer, r.Boot, r.N
	return out
}

// TestEachAddress follows the addresses of a name from the probes to the quorum.
func TestEachAddress(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		a, b, c := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2"), netip.MustParseAddr("192.0.2.3")
		name := &scriptedName{}
		m, err := New(Options{Node: "n", Location: "here", Prober: NewNetProber(ProberOptions{Resolver: name, Dialer: name})})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Shutdown(context.Background())
		check := Check{Protocol: TCP, Port: 80, Interval: time.Second, Timeout: time.Second, Tolerated: 2, Failback: FailbackAuto}
		if err := m.SetTargets([]Target{{ID: "t", Host: "www.example.com", Check: check, EachAddress: true}}); err != nil {
			t.Fatal(err)
		}
		m.Start()
		q := Quorum{Here: "here"}
		for _, step := range []struct {
			name           string
			addrs, failing []netip.Addr
			seconds        int
			health         routing.Health
			down           []netip.Addr
		}{
			{"all respond", []netip.Addr{a, b}, nil, 5, routing.Up, nil},
			{"a failure is tolerated", []netip.Addr{a, b}, []netip.Addr{b}, 1, routing.Up, nil},
			{"one fails", []netip.Addr{a, b}, []netip.Addr{b}, 5, routing.Up, []netip.Addr{b}},
			{"it recovers", []netip.Addr{a, b}, nil, 2, routing.Up, nil},
			{"a new address never responds", []netip.Addr{a, c}, []netip.Addr{c}, 2, routing.Up, []netip.Addr{c}},
			{"all fail", []netip.Addr{a, c}, []netip.Addr{a, c}, 5, routing.Down, []netip.Addr{a, c}},
		} {
			name.mu.Lock()
			name.addrs, name.failing = step.addrs, step.failing
			name.mu.Unlock()
			time.Sleep(time.Duration(step.seconds) * time.Second)
			var listed, failing []netip.Addr
			for _, v := range m.Verdicts()[0].Addresses {
				if listed = append(listed, v.Addr); v.Failing() {
					failing = append(failing, v.Addr)
				}
			}
			if !slices.Equal(listed, step.addrs) || !slices.Equal(failing, step.down) {
				t.Errorf("%s: got %v with %v failing, want %v with %v", step.name, listed, failing, step.addrs, step.down)
			}
			if _, err := q.Receive(time.Now(), transmit(t, m.Row(), "t")); err != nil {
				t.Fatal(err)
			}
			d := q.Decide(time.Now(), []routing.LocationName{"here"}, []Subject{{Target: "t", Interval: time.Second, Addresses: step.addrs}})[0]
			if d.Health != step.health || !slices.Equal(d.DownAddresses, step.down) {
				t.Errorf("%s: got %s with %v down, want %s with %v", step.name, d.Health, d.DownAddresses, step.health, step.down)
			}
		}
	})
}

func TestUsableAddresses(t *testing.T) {
	a, b, six := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2"), netip.MustParseAddr("2001:db8::1")
	all := []netip.Addr{a, b, six}
	for _, tc := range []struct{ down, want []netip.Addr }{
		{nil, all}, {[]netip.Addr{a}, all[1:]}, {[]netip.Addr{a, six}, all[1:]}, {all, all},
	} {
		if got := (Decision{DownAddresses: tc.down}).UsableAddresses(all); !slices.Equal(got, tc.want) {
			t.Errorf("with %v down: got %v, want %v", tc.down, got, tc.want)
		}
	}
}
