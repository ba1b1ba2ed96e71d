package udp

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"
)

const patience = 5 * time.Second

func options(addr string) Options {
	return Options{Addr: netip.MustParseAddrPort(addr), ReceiveBuffer: 1 << 20, MaxReply: 512}
}

// echo answers with the datagram, twice.
func echo(dst, datagram []byte, _ netip.AddrPort, _ time.Time) []byte {
	return append(append(dst, datagram...), datagram...)
}

// serve opens a socket and answers on it until the test ends.
func serve(t *testing.T, o Options, answer Answer) *Socket {
	t.Helper()
	s, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { s.Serve(answer) })
	t.Cleanup(func() {
		s.Stop()
		running.Wait()
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// dial returns a connected client socket, which accepts replies only from the given address.
func dial(t *testing.T, to netip.AddrPort) *net.UDPConn {
	t.Helper()
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	if err := errors.Join(conn.SetDeadline(time.Now().Add(patience)), conn.SetReadBuffer(1<<20)); err != nil {
		t.Fatal(err)
	}
	return conn
}

func exchange(t *testing.T, conn *net.UDPConn, datagram string) string {
	t.Helper()
	if _, err := conn.Write([]byte(datagram)); err != nil {
		t.Fatal(err)
	}
	return read(t, conn)
}

func read(t *testing.T, conn *net.UDPConn) string {
	t.Helper()
	reply := make([]byte, 2*maxDatagram)
	n, err := conn.Read(reply)
	if err != nil {
		t.Fatal(err)
	}
	return string(reply[:n])
}

// Concurrent clients each receive their own replies.
func TestAnswers(t *testing.T) {
	for _, at := range []string{"127.0.0.1:0", "[::1]:0"} {
		reported := make(chan netip.AddrPort, 1)
		s := serve(t, options(at), func(dst, datagram []byte, from netip.AddrPort, now time.Time) []byte {
			select {
			case reported <- from:
			default:
			}
			if string(datagram) == "silence" || time.Since(now) > time.Minute {
				return dst
			}
			return echo(dst, datagram, from, now)
		})
		var clients sync.WaitGroup
		for c := range 8 {
			conn := dial(t, s.Addr())
			clients.Go(func() {
				for i := range 200 {
					text := fmt.Sprint(c, "/", i)
					if _, err := conn.Write([]byte("silence")); err != nil {
						t.Error(err)
					}
					if got := exchange(t, conn, text); got != text+text {
						t.Errorf("got %q, want %q twice", got, text)
					}
				}
			})
		}
		clients.Wait()
		if from := <-reported; from.Addr() != s.Addr().Addr() || from.Port() == 0 {
			t.Errorf("got a client at %v, want one at %v", from, s.Addr().Addr())
		}
	}
}

// On a wildcard address, replies come from the address that was queried (RFC 2181 §4).
func TestReplySourceAddress(t *testing.T) {
	for at, asked := range map[string][]string{"0.0.0.0:0": {"127.0.0.1", "127.0.0.2", "127.1.2.3"}, "[::]:0": {"::1"}} {
		s := serve(t, options(at), echo)
		for _, addr := range asked {
			if got := exchange(t, dial(t, netip.AddrPortFrom(netip.MustParseAddr(addr), s.Addr().Port())), "x"); got != "xx" {
				t.Errorf("%s: got %q", addr, got)
			}
		}
	}
}

// A deferred reply has the right source and destination, even on a wildcard address.
func TestLater(t *testing.T) {
	var s *Socket
	late := make(chan func([]byte), 1)
	opened := make(chan struct{})
	s = serve(t, options("0.0.0.0:0"), func(dst, datagram []byte, from netip.AddrPort, now time.Time) []byte {
		<-opened
		if string(datagram) == "late" {
			late <- s.Later()
			return dst
		}
		return echo(dst, datagram, from, now)
	})
	close(opened)
	to := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.2"), s.Addr().Port())
	first, second := dial(t, to), dial(t, to)
	if _, err := first.Write([]byte("late")); err != nil {
		t.Fatal(err)
	}
	send := <-late
	if got := exchange(t, second, "b"); got != "bb" {
		t.Errorf("meanwhile: got %q, want bb", got)
	}
	send([]byte("at last"))
	if got := read(t, first); got != "at last" {
		t.Errorf("got %q, want the late reply", got)
	}
}

// An oversized reply is counted as unsent, and the rest of its batch is sent.
func TestLongReply(t *testing.T) {
	s := serve(t, options("127.0.0.1:0"), func(dst, datagram []byte, _ netip.AddrPort, _ time.Time) []byte {
		if string(datagram) == "long" {
			return append(dst, make([]byte, 1<<16)...)
		}
		return append(dst, datagram...)
	})
	conn := dial(t, s.Addr())
	for i := range 50 {
		if _, err := conn.Write([]byte("long")); err != nil {
			t.Fatal(err)
		}
		if got, want := exchange(t, conn, fmt.Sprint(i)), fmt.Sprint(i); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
	exchange(t, conn, "the loop has counted what came before")
	if got := s.Unsent(); got != 50 {
		t.Errorf("got %d replies unsent, want 50", got)
	}
}

// Queued datagrams are answered after Stop, even if none had been read yet.
func TestStopDrainsQueue(t *testing.T) {
	s, err := Open(options("127.0.0.1:0"))
	if err != nil {
		t.Fatal(err)
	}
	conn := dial(t, s.Addr())
	const sent = 100
	for range sent {
		if _, err := conn.Write([]byte("x")); err != nil {
			t.Fatal(err)
		}
	}
	s.Stop()
	s.Stop()
	s.Serve(echo)
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	for range sent {
		if got := read(t, conn); got != "xx" {
			t.Fatalf("got %q", got)
		}
	}
}

// An idle socket stops immediately.
func TestQuickStop(t *testing.T) {
	for _, at := range []string{"127.0.0.1:0", "0.0.0.0:0", "[::1]:0", "[::]:0"} {
		s, err := Open(options(at))
		if err != nil {
			t.Fatal(err)
		}
		served := make(chan struct{})
		go func() {
			defer close(served)
			s.Serve(echo)
		}()
		exchange(t, dial(t, netip.AddrPortFrom(loopback(s.Addr().Addr()), s.Addr().Port())), "it waits")
		s.Stop()
		select {
		case <-served:
		case <-time.After(patience):
			t.Fatalf("%s: still served", at)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}

func loopback(a netip.Addr) netip.Addr {
	if a.Is4() {
		return netip.MustParseAddr("127.0.0.1")
	}
	return netip.IPv6Loopback()
}
