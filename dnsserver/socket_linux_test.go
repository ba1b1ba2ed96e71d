package dnsserver

import (
	"net"
	"testing"
	"time"

	"meridian/internal/testing/dnstest"
)

// TestReceiveOverflow overruns the queue of a server that does not read yet:
// what was lost is counted, and what follows is answered.
func TestReceiveOverflow(t *testing.T) {
	o := testOptions()
	o.Limits.ReceiveBuffer, o.Limits.Sockets = 4096, 1
	s, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	s.Publish(newWorld(t).view)
	query := mustQuery(t, "A single.gtm.test.")
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(s.Addrs()[0]))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for range 100 {
		if _, err := conn.Write(query); err != nil {
			t.Fatal(err)
		}
	}
	_ = conn.SetReadDeadline(time.Now().Add(10 * time.Millisecond))
	if _, err := conn.Read(make([]byte, 512)); err == nil {
		t.Fatal("a server that was not started answers")
	}
	s.Start()
	defer func() {
		if err := s.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	answered := false
	for range 20 { // the first may find the queue still full
		if _, err := dnstest.UDP(s.Addrs()[0], query, dnstest.Patience/20); err == nil {
			answered = true
			break
		}
	}
	if !answered {
		t.Fatal("got no reply")
	}
	if got := s.listeners[0].udp[0].Lost(); got == 0 || got > 100 {
		t.Errorf("got %d packets lost, want some of 100", got)
	}
}
