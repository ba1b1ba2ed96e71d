package sampling

import (
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"meridian/internal/network/tcp"
)

// Sink receives samples. Its methods are called from many goroutines and must not
// block.
type Sink interface {
	// Enabled reports whether samples should be taken now.
	Enabled() bool
	// Record receives the round-trip time of a client's connection.
	Record(client netip.Addr, roundTrip time.Duration)
	// Skip counts a sample that was due but was not taken.
	Skip(Reason)
}

// Reason says why a sample was not taken.
type Reason uint8

// The reasons for skipping a sample.
const (
	Proxy      Reason = iota // the connection comes from a proxy or load balancer
	Relay                    // it comes from another node
	Probe                    // it is a health probe
	Unmeasured               // the kernel has no reliable measurement
	Reasons                  // the number of reasons
)

// String returns the reason as a metric label.
func (r Reason) String() string { return [Reasons]string{"proxy", "relay", "probe", "unmeasured"}[r] }

// Interval is the shortest time between two samples of one connection.
const Interval = time.Minute

// Schedule says when a connection is sampled. The zero Schedule is due immediately.
type Schedule struct {
	next atomic.Int64 // age of the connection at which the next sample is due
}

// Due reports whether a connection of this age should be sampled now, and if so
// schedules the next sample. It returns true to only one of several concurrent callers,
// and never if the sink is nil or disabled.
func (s *Schedule) Due(sink Sink, age time.Duration) bool {
	next := s.next.Load()
	return int64(age) >= next && sink != nil && sink.Enabled() && s.next.CompareAndSwap(next, int64(age+Interval))
}

// Take passes the round-trip time of a client's connection to the sink.
func Take(sink Sink, client netip.Addr, c net.Conn) {
	if socket, ok := c.(*net.TCPConn); ok {
		if roundTrip, ok := tcp.RoundTrip(socket); ok {
			sink.Record(client, roundTrip)
			return
		}
	}
	sink.Skip(Unmeasured)
}
