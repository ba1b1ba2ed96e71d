package l4

import (
	"testing"
	"time"
)

// noting is a flowOwner that records the calls to it.
type noting struct {
	ended   Reason
	watches int
}

func (w *noting) end(why Reason)   { w.ended = why }
func (w *noting) enableKeepAlive() { w.watches++ }
func (w *noting) sample(time.Time) {}

// TestSweep checks when the sweep ends a flow and when it enables keep-alive.
func TestSweep(t *testing.T) {
	t.Parallel()
	const period = 6 * time.Second
	begin := time.Unix(1e9, 0)
	l := &listener{Idle: time.Minute, Drain: 10 * time.Minute, flowTable: newFlowTable(10)}
	enter := func(opened time.Time, share float64) (*flow, *noting) {
		w := &noting{}
		f := &flow{listener: l, owner: w, opened: opened}
		if !l.add(f) {
			t.Fatal("too many flows")
		}
		f.jitter = share
		return f, w
	}
	busy, busyOwner := enter(begin, 0.5)
	_, idle := enter(begin, 0)
	off := locationState{}
	at := func(d time.Duration) {
		busy.received.Add(1)
		l.sweep(begin.Add(d), off, period)
	}
	at(period - time.Second)
	if idle.watches != 0 {
		t.Error("watched though it may end soon")
	}
	at(period)
	at(59 * time.Second)
	if idle.ended != "" || idle.watches != 1 {
		t.Errorf("got reason %q and %d watches after 59 s, want none and 1", idle.ended, idle.watches)
	}
	at(time.Minute)
	if idle.ended != ReasonIdle || busyOwner.ended != "" {
		t.Errorf("got %q and %q after a minute, want idle for the one on which nothing moved", idle.ended, busyOwner.ended)
	}

	off = locationState{Off: true, changed: begin.Add(2 * time.Minute), spread: 10 * time.Second}
	_, later := enter(begin.Add(3*time.Minute), 0)
	l.Idle = 0
	at(12*time.Minute + 4*time.Second)
	if busyOwner.ended != "" {
		t.Errorf("got %q before its place among those that are drained", busyOwner.ended)
	}
	at(12*time.Minute + 5*time.Second)
	if busyOwner.ended != ReasonDrained || later.ended != "" {
		t.Errorf("got %q and %q, want the older one drained, and not the one that came later", busyOwner.ended, later.ended)
	}
	if got := l.counts(); got.Received != 6 || got.Open != 3 {
		t.Errorf("got %+v, want 6 octets and 3 flows", got)
	}
}
