package clientconn

import (
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"meridian/internal/network/rawio"
)

const (
	// QuietCloseDelay is how long a connection must be idle before it is closed without GOAWAY.
	// The client needs that time to consume its last response.
	QuietCloseDelay = 250 * time.Millisecond
	// QuietCloseTimeout is how long to wait for such a pause. A busier connection gets GOAWAY after all.
	QuietCloseTimeout = 5 * time.Second
)

// quietCloser recycles the HTTP/2 connection of a client that aborts its open requests when it
// receives GOAWAY. net/http can only send that frame ahead of a response, so the connection is
// closed between two requests instead. The zero value closes nothing.
type quietCloser struct {
	deadline atomic.Pointer[time.Time] // nil until the connection is to be closed
	timer    *time.Timer               // used only by TrackState, whose calls for one connection do not overlap
}

func (q *quietCloser) start() { q.deadline.Store(new(time.Now().Add(QuietCloseTimeout))) }

// overdue reports whether the connection has had no pause in time.
func (q *quietCloser) overdue() bool {
	deadline := q.deadline.Load()
	return deadline != nil && time.Now().After(*deadline)
}

// TrackState implements http.Server.ConnState for HTTP/2 connections.
func TrackState(nc net.Conn, state http.ConnState) {
	c, ok := rawio.Innermost(nc).(*Conn)
	if !ok || c.quiet.deadline.Load() == nil {
		return
	}
	if c.quiet.timer != nil {
		c.quiet.timer.Stop()
	}
	if state == http.StateIdle {
		c.quiet.timer = time.AfterFunc(QuietCloseDelay, func() { _ = nc.Close() })
	}
}

// abortsOnGoAway reports whether the connection's peer is a version of Java's HttpClient that has
// the bug JDK-8335181. A proxy only passes the User-Agent header on.
func (c *Conn) abortsOnGoAway(r *http.Request) bool {
	return r.ProtoMajor == 2 && !c.Trusted && hasGoAwayBug(r.UserAgent())
}

func hasGoAwayBug(userAgent string) bool {
	var feature, interim, update int
	// The first version of a feature release has only one number.
	if n, _ := fmt.Sscanf(userAgent, "Java-http-client/%d.%d.%d", &feature, &interim, &update); n == 0 {
		return false
	}
	fixed := feature >= 24 || feature == 21 && update >= 8 || feature == 17 && update >= 17
	return !fixed
}
