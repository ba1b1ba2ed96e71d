package backend

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"net/url"
	"testing"
	"time"
)

// steps is a Names whose results the test sets.
type steps struct{ now []netip.Addr }

func (s *steps) Addresses(context.Context, string) ([]netip.Addr, error) { return s.now, nil }
func (s *steps) Refresh(string) <-chan struct{}                          { return nil }

func open(t *testing.T, n Names) *Backends {
	t.Helper()
	b, err := New(Options{Names: n, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Shutdown(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return b
}

// TestURLsAreBounded checks that only the 256 most recently used ad hoc origins are
// retained, and that evicted ones close their connections.
func TestURLsAreBounded(t *testing.T) {
	b := open(t, &steps{})
	s, err := b.Build(Config{})
	if err != nil {
		t.Fatal(err)
	}
	target := func(i int) *origin {
		return s.At(&url.URL{Scheme: "http", Host: fmt.Sprintf("192.0.2.1:%d", i)}).single.origin
	}
	first, second := target(1), target(2)
	for i := 3; i <= maxAdhocOrigins+1; i++ {
		target(i)
		if target(1) != first {
			t.Fatalf("after %d: the first was forgotten though it is in use", i)
		}
	}
	if n := b.adhoc.byKey.Len(); n != maxAdhocOrigins {
		t.Errorf("got %d origins, want %d", n, maxAdhocOrigins)
	}
	if !second.retired.Load() || first.retired.Load() || target(2) == second {
		t.Error("the second was to give way, and nobody else")
	}
}

// TestRecordsAreBounded checks that an ejection record outlives its address by an
// hour, and that there are at most 512.
func TestRecordsAreBounded(t *testing.T) {
	o := &origin{
		options:    &Options{Names: &steps{}, Logger: slog.New(slog.DiscardHandler), Allowed: func(netip.Addr) error { return nil }},
		lookupName: "app.example", counts: &counters{}, ejections: map[netip.AddrPort]*ejection{},
	}
	now := time.Unix(1_700_000_000, 0)
	see := func(list ...netip.Addr) {
		o.options.Names.(*steps).now = list
		o.resolve(context.Background(), now)
		o.expire(now)
	}
	a, b := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	see(a, b)
	bad := o.current.Load().all[0].ejection
	bad.start(now, nil)
	see(b)
	now = now.Add(ejectionRetention - time.Second)
	see(a, b)
	if o.current.Load().all[0].ejection != bad {
		t.Error("back within the hour: the record is another")
	}
	see(b)
	now = now.Add(ejectionRetention)
	see(b)
	see(a, b)
	if o.current.Load().all[0].ejection == bad {
		t.Error("back after the hour: the record is the old one")
	}
	for i := range 40 {
		list := make([]netip.Addr, maxAddresses)
		for j := range list {
			list[j] = netip.AddrFrom4([4]byte{10, 0, byte(i), byte(j)})
		}
		see(list...)
	}
	if n := len(o.ejections); n > maxEjectionRecords {
		t.Errorf("records: got %d, want at most %d", n, maxEjectionRecords)
	}
}
