package backend

import (
	"net/http"
	"net/netip"
	"testing"
	"time"

	"meridian/gateway/record"
)

// closeCounter is a transport that counts how often its connections are closed.
type closeCounter struct {
	http.RoundTripper
	closes int
}

func (c *closeCounter) CloseIdleConnections() { c.closes++ }

func TestPinsAreBounded(t *testing.T) {
	table := newPinTable()
	transport, now := &closeCounter{}, time.Now()
	e := &endpoint{origin: &origin{config: dialConfig{timeouts: Timeouts{Idle: time.Minute}}, options: &Options{Transport: func(TransportOptions) http.RoundTripper { return transport }}}}
	a, other := &address{}, &address{}
	client := func(conn, port int) record.Client {
		return record.Client{Conn: record.ConnID{Number: uint64(conn)}, Addr: netip.AddrPortFrom(netip.IPv6Loopback(), uint16(port))}
	}
	check := func(step string, pins, closes int) {
		t.Helper()
		if table.len() != pins || transport.closes != closes {
			t.Errorf("%s: got %d pins and %d closes, want %d and %d", step, table.len(), transport.closes, pins, closes)
		}
		transport.closes = 0
	}
	for port := range maxPinsPerConn + 5 {
		table.obtain(client(1, port), e, a, http1, now)
	}
	check("many clients on one connection", maxPinsPerConn, 5)
	table.removeClient(record.ConnID{Number: 1})
	check("disconnect", 0, maxPinsPerConn)

	active := table.obtain(client(1, 0), e, a, http1, now)
	for conn := range maxPins + 9 {
		table.obtain(client(2+conn, 0), e, a, http1, now)
		if table.obtain(client(1, 0), e, a, http1, now) != active {
			t.Fatal("the most recently used pin was evicted")
		}
	}
	check("many connections", maxPins, 10)
	table.obtain(client(1, 0), e, other, http1, now).users.Add(1)
	check("another address", maxPins, 1)
	table.expire(now.Add(time.Minute))
	check("idle, except for one", 1, maxPins-1)
	other.removed.Store(true)
	table.expire(now.Add(time.Minute))
	check("address removed", 0, 1)
}
