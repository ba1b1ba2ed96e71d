package clientconn

import (
	"testing"
	"time"

	"meridian/gateway/fairshare"
)

func TestStreamIsRefusedOnlyAfterTheGrace(t *testing.T) {
	g := NewGroup(Options{Connections: 10, Streams: 8})
	c, ledger := &Conn{listener: g.Listen(nil, false), opened: time.Now()}, fairshare.NewLedger(0, &g.Open)
	hung, healthy := ledger.Arrive(fairshare.ID{Name: "a"}, c.opened), ledger.Arrive(fairshare.ID{Name: "b"}, c.opened)
	for range 7 {
		c.Enter(hung)
	}
	for i, step := range []struct {
		service *fairshare.Service
		want    bool
	}{
		{hung, true}, {hung, true}, // the connection is not shared yet
		{healthy, true}, {hung, true}, {hung, false}, {healthy, true},
	} {
		if got := c.Admit(step.service, fairshare.Share); got != step.want {
			t.Errorf("step %d: got %v, want %v", i, got, step.want)
		}
		c.opened = c.opened.Add(-crowdedGrace)
	}
}
