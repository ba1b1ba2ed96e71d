package l4

import (
	"sync/atomic"
	"testing"
	"time"

	"meridian/gateway/fairshare"
)

func TestListenersShareDescriptors(t *testing.T) {
	shares := fairshare.NewLedger(64, new(atomic.Int64))
	p := &Proxy{flowTables: map[string]*flowTable{}, opts: Options{Shares: shares, Limits: Limits{Connections: 100}}}
	healthy, hung := p.flowTableFor("healthy"), p.flowTableFor("hung")
	for range 100 {
		f := &flow{owner: &connection{}, opened: time.Now()}
		if !healthy.add(f) {
			t.Fatal("the healthy listener was refused")
		}
		healthy.remove(f, OutcomeCheck, "")
		hung.add(&flow{owner: &connection{}, opened: time.Now()})
	}
	if got := len(hung.open); got != 21 {
		t.Errorf("got %d connections, want 21, which hold three quarters of 56 descriptors", got)
	}
}
