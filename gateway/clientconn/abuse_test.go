package clientconn

import (
	"net/netip"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
)

// TestOverheadWithoutBody checks that a lot of unread data is tolerated only while a body
// is expected, even if its handler starts late. Without a body the limit is much
// lower.
func TestOverheadWithoutBody(t *testing.T) {
	for name, c := range map[string]struct {
		bytes int
		says  func(*frameBudget) // what a handler says in time
		late  bool               // that is after all
		want  bool               // closed
	}{
		"a little":                     {bytes: MaxOverheadNoBody},
		"much":                         {bytes: 4 * MaxOverheadNoBody, want: true},
		"much, and a body, known late": {bytes: 4 * MaxOverheadNoBody, says: func(d *frameBudget) { d.openBodies.Add(1) }},
		"much, and a body, too late": {
			bytes: 4 * MaxOverheadNoBody, says: func(d *frameBudget) { d.openBodies.Add(1) },
			late: true, want: true,
		},
		"more than a body":              {bytes: MaxOverhead + 1, says: func(d *frameBudget) { d.openBodies.Add(1) }, want: true},
		"many fields of requests":       {bytes: 4 * MaxOverheadNoBody, says: func(d *frameBudget) { d.credit(3 * MaxOverheadNoBody) }},
		"pipelined HTTP/1.1":            {bytes: 4 * MaxOverheadNoBody, says: func(d *frameBudget) { d.http1.Store(true) }},
		"a tunnel that begins to speak": {bytes: 4 * MaxOverheadNoBody, says: (*frameBudget).disable},
	} {
		t.Run(name, func(t *testing.T) {
			clocktest.Bubble(t, func(t *testing.T) {
				con := &Conn{listener: &Listener{
					group:         NewGroup(Options{HeaderBytes: 64 << 10}),
					OverheadLimit: MaxOverhead,
				}, opened: time.Now()}
				after := handlerStartGrace / 2
				if c.late {
					after = 2 * handlerStartGrace
				}
				if c.says != nil {
					time.AfterFunc(after, func() { c.says(&con.budget) })
				}
				if got := con.overBudget(c.bytes); got != c.want {
					t.Errorf("got %t, want %t", got, c.want)
				}
			})
		})
	}
}

// TestPenalties checks that penalties apply per network, expire, and are bounded in
// number.
func TestPenalties(t *testing.T) {
	now := time.Now()
	var p penalties
	for i := range maxPenalties + 1 {
		p.add(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), now)
	}
	if n := len(p.until); n != maxPenalties {
		t.Errorf("%d penalties are kept, want at most %d", n, maxPenalties)
	}
	later := now.Add(Penalty)
	p.add(netip.MustParseAddr("2001:db8::1"), later)
	for addr, want := range map[string]time.Duration{"2001:db8::2": Penalty, "2001:db8:0:1::1": 0, "10.0.0.1": 0} {
		if got := p.remaining(netip.MustParseAddr(addr), later); got != want {
			t.Errorf("%s waits %v, want %v", addr, got, want)
		}
	}
	if len(p.until) != 1 {
		t.Errorf("%d penalties are kept, want those that are over gone", len(p.until))
	}
}

// TestFrameBudget checks that useful data is credited, and that a little overhead is forgiven
// each second.
func TestFrameBudget(t *testing.T) {
	var d frameBudget
	now := time.Now()
	for range 1000 {
		if d.charge(1<<20, now, MaxOverhead) {
			t.Fatal("a body is taken for chatter")
		}
		d.credit(1<<20 + 1)
	}
	for sent := 0; sent <= MaxOverhead; sent += 1 << 10 {
		if d.charge(1<<10, now, MaxOverhead) && sent < MaxOverhead-1<<10 {
			t.Fatalf("closed after %d bytes", sent)
		}
	}
	if !d.charge(1<<10, now, MaxOverhead) {
		t.Error("more than the limit is not too much")
	}
	if d.charge(1<<10, now.Add(-time.Hour), MaxOverhead) {
		t.Error("an hour forgives nothing")
	}
	d.disable()
	if d.charge(1<<40, now, MaxOverhead) {
		t.Error("a tunnel owes")
	}
}

func TestOneByteFramesLeaveNoOverhead(t *testing.T) {
	const n, frame = 1000, 10
	var c Conn
	c.budget.overhead.Store(n * frame)
	c.CreditBody(n)
	if got := c.budget.overhead.Load(); got != 0 {
		t.Errorf("got an overhead of %d bytes, want none", got)
	}
}
