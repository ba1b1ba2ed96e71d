package clientconn

import (
	"testing"
	"time"
)

// TestSpread checks that connections are closed evenly between one and two TTLs, and
// that a further change does not postpone this.
func TestSpread(t *testing.T) {
	const ttl = 30 * time.Second
	now := time.Now()
	var p recycler
	conns := make([]*Conn, 1000)
	for i := range conns {
		conns[i] = &Conn{opened: now.Add(ttl - time.Duration(i+1)*time.Second), recycleOrder: float64(i) / 1000}
	}
	asked := func(at time.Duration) int {
		n := 0
		for _, c := range conns {
			if p.shouldClose(c, func() time.Time { return now.Add(at) }) {
				n++
			}
		}
		return n
	}
	p.schedule(now, ttl, ttl)
	if n := asked(ttl - 1); n != 0 {
		t.Errorf("%d were asked to close before the TTL", n)
	}
	if n := asked(ttl + ttl/2); n < 400 || n > 600 {
		t.Errorf("%d of 1000 were asked to close in the first half of the spread, want about 500", n)
	}
	p.schedule(now.Add(50*time.Second), ttl, ttl)
	if n := asked(2 * ttl); n < 400 || n > 600 {
		t.Errorf("%d were asked to close, want the rest of 1000, each once", n)
	}
	if n := asked(2 * time.Hour); n != 0 {
		t.Errorf("%d were asked to close twice", n)
	}
}

func TestBackupClosesConnectionsBeforeTheRouteReturns(t *testing.T) {
	g := &Group{}
	for _, tt := range []struct {
		age                     time.Duration
		backup, returning, want bool
	}{
		{time.Hour, false, false, false},
		{0, true, false, false},
		{0, true, true, true},
		{backupConnAge, true, false, true},
	} {
		c := &Conn{opened: time.Now().Add(-tt.age)}
		if tt.backup {
			c.Backup = &Backup{}
			c.Backup.Returning.Store(tt.returning)
		}
		if got := g.routeMayMove(c); got != tt.want {
			t.Errorf("%+v: got %t", tt, got)
		}
	}
}

func TestHasGoAwayBug(t *testing.T) {
	for userAgent, want := range map[string]bool{
		"Java-http-client/11.0.28":   true,
		"Java-http-client/17":        true,
		"Java-http-client/17.0.16":   true,
		"Java-http-client/17.0.17":   false,
		"Java-http-client/17.0.21.1": false,
		"Java-http-client/21.0.7":    true,
		"Java-http-client/21.0.8":    false,
		"Java-http-client/23.0.2":    true,
		"Java-http-client/24":        false,
		"Java-http-client/26-ea":     false,
		"Java-http-client/":          false,
		"Go-http-client/2.0":         false,
		"":                           false,
	} {
		if got := hasGoAwayBug(userAgent); got != want {
			t.Errorf("%q: got %t, want %t", userAgent, got, want)
		}
	}
}
