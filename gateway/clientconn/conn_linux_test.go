package clientconn

import (
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"meridian/gateway/sampling"
)

// TestUnsentIsLimited checks that the kernel queues only a little unsent data per
// connection.
func TestUnsentIsLimited(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := NewGroup(Options{Connections: 1, Stall: time.Minute}).Listen(l, false)
	defer c.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	got, err := c.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer got.Close()
	raw, err := got.(*Conn).Conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var most int
	if err := raw.Control(func(fd uintptr) {
		most, _ = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT)
	}); err != nil || most != maxUnsent {
		t.Errorf("got %d octets and %v, want %d", most, err, maxUnsent)
	}
}

// sampleLog is a sampling.Sink that lists its calls.
type sampleLog struct{ strings.Builder }

func (*sampleLog) Enabled() bool            { return true }
func (s *sampleLog) Skip(r sampling.Reason) { s.WriteString(r.String()) }

func (s *sampleLog) Record(client netip.Addr, roundTrip time.Duration) {
	if roundTrip <= 0 || roundTrip > time.Minute {
		s.WriteString("implausible time ")
	}
	s.WriteString(client.String())
}

// TestStreamIsSampledAgain checks that a connection without new requests is sampled
// again when it is written to.
func TestStreamIsSampledAgain(t *testing.T) {
	for _, direct := range []bool{true, false} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		client, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		log := &sampleLog{}
		accepted, err := NewGroup(Options{Connections: 1, Stall: time.Minute, Samples: log}).Listen(l, false).Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer accepted.Close()
		c := accepted.(*Conn)
		c.schedule.Due(log, 0) // as the first request does
		c.sampled.Store(direct)
		for _, wait := range []time.Duration{0, sampling.Interval, 0} {
			c.opened = c.opened.Add(-wait)
			// The client's reply acknowledges the data.
			c.Write([]byte("ping"))
			io.ReadFull(client, make([]byte, 4))
			client.Write([]byte("pong"))
			io.ReadFull(c, make([]byte, 4))
		}
		if got, want := log.String(), map[bool]string{true: "127.0.0.1"}[direct]; got != want {
			t.Errorf("direct client %v: got %q, want %q", direct, got, want)
		}
	}
}
