package gateway

import (
	"errors"
	"maps"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// Limits for received data that is neither a request nor a body: pings,
// settings, window updates, padding. net/http limits the answers it queues for
// a client that does not read, but not those to a client that does.
const (
	maxDebt         = 2 << 20     // more than may be unread in HTTP/2's window, 1 MiB
	bareDebt        = 128 << 10   // in addition to two headers, if no body is expected
	doubt           = time.Second // for a handler to start reading a body
	streamWindow    = 1 << 20     // of net/http
	debtPerSecond   = 16 << 10    // paid by time: 963 pings
	frameRoom       = 64          // in addition to a piece of a body
	requestRoom     = 512         // in addition to the fields of a request
	answerPerUpdate = 32          // bytes sent for each byte of window updates
)

var errChatter = errors.New("the client sends much and asks nothing")

// debt is the amount of received data that did not belong to a request or a
// body. Its zero value is ready.
type debt struct {
	bytes    atomic.Int64
	forgiven atomic.Int64 // end of the time already paid for, in ns since the connection was opened
	waived   atomic.Bool
	bodies   atomic.Int64 // of HTTP/2 requests that have not been read to their end
	plain    atomic.Bool  // it is HTTP/1.1: there is nothing but requests
}

// owe adds received bytes, and reports whether there are too many.
func (d *debt) owe(n int64, opened time.Time, most int64) bool {
	if d.bytes.Add(n) <= most || d.waived.Load() {
		return false
	}
	age := int64(time.Since(opened))
	d.pay((age - d.forgiven.Swap(age)) * debtPerSecond / int64(time.Second))
	return d.bytes.Load() > most
}

// overdue adds received bytes, and reports whether there are too many: a large
// debt is allowed only while a body is expected.
func (c *conn) overdue(n int) bool {
	if !c.debt.owe(int64(n), c.opened, c.listener.bare()) {
		return false
	}
	return c.debt.owe(0, c.opened, c.listener.debt) || !c.debt.usual(c.listener.bare()) && !c.explained()
}

// usual reports whether the debt is within its normal limit.
func (d *debt) usual(bare int64) bool {
	return d.bodies.Load() > 0 || d.plain.Load() || d.waived.Load() || d.bytes.Load() <= bare
}

// explained waits for a handler that has not started yet to read the received
// data.
func (c *conn) explained() bool {
	tick := time.NewTicker(doubt / 100)
	defer tick.Stop()
	for begin := time.Now(); !c.debt.usual(c.listener.bare()); <-tick.C {
		if c.closed.Load() || time.Since(begin) > doubt {
			return false
		}
	}
	return true
}

// bare is the greatest debt of a connection without an expected body.
func (c *limitedListener) bare() int64 { return min(c.debt, bareDebt+2*int64(c.limits.HeaderBytes)) }

// pay subtracts data that belonged to a request or a body. There is no credit.
func (d *debt) pay(n int64) {
	if n > 0 && d.bytes.Load() > 0 && d.bytes.Add(-n) < 0 {
		d.bytes.Store(0)
	}
}

// grant is for a body that is not read to its end: the rest of it that the
// client may still send, up to a stream's window, does not count.
func (d *debt) grant() {
	if d.bytes.Add(-streamWindow) < -streamWindow {
		d.bytes.Store(-streamWindow)
	}
}

// waive is for a tunnel: its data does not count.
func (d *debt) waive() { d.waived.Store(true) }

// began subtracts the size of a request. Over HTTP/1.1 there is no debt at all.
func (c *conn) began(r *http.Request) {
	if r.ProtoMajor < 2 {
		c.debt.bytes.Store(0)
		c.debt.plain.Store(true)
		return
	}
	size := requestRoom + len(r.RequestURI)
	for name, values := range r.Header {
		for _, v := range values {
			size += len(name) + len(v) + 8
		}
	}
	c.debt.pay(int64(size))
}

// Limits for resets of requests that have hardly begun: a browser does it when
// it leaves a page, and so does an attacker who makes a server start work in
// vain (CVE-2023-44487).
const (
	quickReset  = time.Second
	freeResets  = 200
	resetsShare = 2 // one request in so many may be reset
)

// resets counts the resets of one HTTP/2 connection. Its zero value is ready.
type resets struct {
	requests, quick atomic.Int64
}

// ended closes the connection of a client that resets most of its requests.
func (x *exchange) ended(took time.Duration) {
	if x.in.ProtoMajor < 2 {
		return
	}
	all, reset := x.conn.resets.requests.Add(1), took < quickReset && x.in.Context().Err() != nil
	if !reset {
		return
	}
	quick := x.conn.resets.quick.Add(1)
	if quick > freeResets && quick*resetsShare > all {
		x.conn.expel(&x.conn.listener.all.resets)
	}
}

// expel closes the connection of an abusive client, and counts the reason. Several
// of its requests may ask for that at once.
func (c *conn) expel(reason *atomic.Uint64) {
	if !c.end() {
		return
	}
	if !c.trusted { // a proxy has other clients too
		c.listener.all.add(c.client.Addr(), time.Now())
	}
	reason.Add(1)
	_ = c.Conn.Close() // this also ends the other requests on it
}

// penalty is how long new connections from a network wait after one of its
// connections was closed for abuse. It makes reconnecting at once useless;
// other clients with the same address are delayed by the same time, and on new
// connections only.
const (
	penalty      = time.Second
	maxPenalties = 1024 // networks; others get no penalty
)

// penalties has the penalties in force. Its zero value is ready.
type penalties struct {
	mu    sync.Mutex
	until map[netip.Prefix]time.Time
}

// penalised returns the network that a penalty applies to: an IPv4 address, or
// an IPv6 link.
func penalised(a netip.Addr) netip.Prefix {
	bits := a.BitLen()
	if a.Is6() {
		bits = 64
	}
	p, _ := a.WithZone("").Prefix(bits) // no address has fewer bits
	return p
}

func (s *penalties) add(a netip.Addr, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.until == nil {
		s.until = map[netip.Prefix]time.Time{}
	}
	if len(s.until) >= maxPenalties {
		maps.DeleteFunc(s.until, func(_ netip.Prefix, until time.Time) bool { return !now.Before(until) })
	}
	if len(s.until) < maxPenalties {
		s.until[penalised(a)] = now.Add(penalty)
	}
}

// left is the remaining penalty of a network.
func (s *penalties) left(a netip.Addr, now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.until) == 0 {
		return 0
	}
	return max(0, s.until[penalised(a)].Sub(now))
}
