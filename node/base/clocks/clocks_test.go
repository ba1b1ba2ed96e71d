package clocks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/internal/drill"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
)

// failing is the offset of a fake node that fails the call.
const failing = time.Duration(-1)

// fakeMembers has a node for each offset, named b, c and so on.
type fakeMembers struct {
	otherMethods
	rpc.Mux
	ahead []time.Duration
	state cluster.MemberState
}

func (*fakeMembers) ID() cluster.NodeID { return "a" }

func (f *fakeMembers) Others() (out []members.Registration) {
	for i := range f.ahead {
		r := members.Registration{ID: cluster.NodeID(rune('b' + i))}
		r.Name = string(r.ID)
		out = append(out, r)
	}
	return out
}

func (f *fakeMembers) Gossip() map[cluster.NodeID]cluster.Member {
	out := map[cluster.NodeID]cluster.Member{}
	for _, r := range f.Others() {
		out[r.ID] = cluster.Member{State: f.state}
	}
	return out
}

func (f *fakeMembers) Call(_ context.Context, to cluster.NodeID, _ string, _ []byte) ([]byte, error) {
	ahead := f.ahead[to[0]-'b']
	if ahead == failing {
		return nil, errors.New("connection refused")
	}
	return json.Marshal(drill.StampOf(time.Now().Add(ahead)))
}

func measured(t *testing.T, ahead ...time.Duration) (*Clocks, *fakeMembers) {
	f := &fakeMembers{Mux: rpc.Mux{}, ahead: ahead, state: cluster.Alive}
	c := New("a", f)
	c.Measure(t.Context())
	return c, f
}

func rangeAt(c *Clocks, now time.Time) string {
	earliest, latest := c.Range(now)
	return fmt.Sprint(earliest.Sub(now), latest.Sub(now))
}

func TestClocks(t *testing.T) {
	const h = time.Hour
	for _, tt := range []struct {
		ahead           []time.Duration
		offsets, status string
		young, expiring bool // whether a certificate that begins in an hour, or ended an hour ago, counts as valid
	}{
		{nil, "0s 0s", "", false, false},
		{[]time.Duration{0, 0}, "0s 0s", "", false, false},
		{[]time.Duration{failing}, "0s 0s", "", false, false},
		{[]time.Duration{time.Minute}, "0s 1m0s", "info the clock of node a is 1m behind that of node b", false, false},
		{[]time.Duration{5 * h}, "0s 5h0m0s", "warning the clock of node a is 5h behind that of node b", true, false},
		{[]time.Duration{-5 * h}, "-5h0m0s 0s", "warning the clock of node b is 5h behind that of node a", false, true},
		{[]time.Duration{5 * h, 5 * h}, "5h0m0s 5h0m0s", "warning the clock of node a is 5h behind those of most", true, false},
		{[]time.Duration{0, 5 * h}, "0s 0s", "warning the clock of node c is 5h ahead of those of most", false, false},
	} {
		c, _ := measured(t, tt.ahead...)
		now, status := time.Now(), ""
		for _, p := range c.Problems(now) {
			status += p.Severity + " " + p.Text
		}
		if got := rangeAt(c, now); got != tt.offsets || !strings.HasPrefix(status, tt.status) || tt.status == "" && status != "" {
			t.Errorf("%v: got %s and %q, want %s and %q", tt.ahead, got, status, tt.offsets, tt.status)
		}
		young := c.TimeFor(now, now.Add(h), now.Add(100*h)).After(now.Add(h))
		expiring := c.TimeFor(now, now.Add(-100*h), now.Add(-h)).Before(now.Add(-h))
		if young != tt.young || expiring != tt.expiring {
			t.Errorf("%v: got valid %t and %t, want %t and %t", tt.ahead, young, expiring, tt.young, tt.expiring)
		}
	}
}

func TestOwnStepShowsImmediately(t *testing.T) {
	c, _ := measured(t, 0, 0)
	if got := rangeAt(c, clocktest.Set(time.Now(), -time.Hour)); got != "1h0m0s 1h0m0s" {
		t.Errorf("got %s, want the others to be an hour ahead", got)
	}
}

func TestLostNodeKeepsItsReading(t *testing.T) {
	c, f := measured(t, time.Hour)
	f.state = cluster.Dead
	c.Measure(t.Context())
	if got, found := rangeAt(c, time.Now()), c.Problems(time.Now()); got != "0s 1h0m0s" || len(found) > 0 {
		t.Errorf("got %s and %v, want the last reading and no problem", got, found)
	}
}

func TestCorrectedClockIsReadAgain(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		c, f := measured(t, time.Hour)
		f.ahead[0] = 0
		<-time.After(readInterval)
		c.Measure(t.Context())
		if got := rangeAt(c, time.Now()); got != "0s 0s" {
			t.Errorf("got %s, want no difference", got)
		}
	})
}

// otherMethods completes the fake with the methods that the tests do not call.
type otherMethods struct{ members.Peers }
