package dnsserver

import (
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
)

// TestIdleLongestByAnyClock: the connection that gives way is the one that has
// been silent longest, also when the machine's clock was set back since.
func TestIdleLongestByAnyClock(t *testing.T) {
	start := time.Now()
	table := newConnTable(Limits{Connections: 2, PerSource: 2})
	quiet, busy := &connection{opened: start}, &connection{opened: start}
	table.add(quiet)
	table.add(busy)
	quiet.active(start.Add(time.Second))
	busy.active(clocktest.Set(start.Add(time.Minute), -time.Hour))
	if got := table.victim(networkOf(quiet.addr)); got != quiet {
		t.Error("got the connection that asked last, want the one that has been silent since")
	}
}
