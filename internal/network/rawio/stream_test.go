package rawio

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"
)

func pair(t *testing.T) (ours, theirs *net.TCPConn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close(); server.Close() })
	return server.(*net.TCPConn), client.(*net.TCPConn)
}

func TestStreamCopiesMoreThanTheSocketBuffers(t *testing.T) {
	a, b := pair(t)
	want := bytes.Repeat([]byte("0123456789abcde"), 1<<20)
	go func() {
		if n, err := Stream(a).Write(want); n != len(want) || err != nil {
			t.Errorf("wrote %d bytes, %v, want %d", n, err, len(want))
		}
		a.Close()
	}()
	if got, err := io.ReadAll(Stream(b)); !bytes.Equal(got, want) || err != nil {
		t.Errorf("got %d bytes, %v, want the %d that were written", len(got), err, len(want))
	}
}

func TestStreamErrors(t *testing.T) {
	for want, cause := range map[error]func(ours, theirs *net.TCPConn){
		os.ErrDeadlineExceeded: func(ours, _ *net.TCPConn) { _ = ours.SetDeadline(time.Now().Add(time.Millisecond)) },
		net.ErrClosed:          func(ours, _ *net.TCPConn) { ours.Close() },
		syscall.ECONNRESET:     func(_, theirs *net.TCPConn) { _ = theirs.SetLinger(0); theirs.Close() },
	} {
		ours, theirs := pair(t)
		s := Stream(ours)
		cause(ours, theirs)
		_, err := s.Read(make([]byte, 1))
		if op, ok := errors.AsType[*net.OpError](err); !ok || op.Op != "read" || !errors.Is(err, want) {
			t.Errorf("got %#v, want a read error that wraps %v", err, want)
		}
		if _, err := s.Write([]byte("a")); err == nil {
			t.Errorf("a write succeeded after %v", want)
		}
	}
}

func TestQuiet(t *testing.T) {
	for name, act := range map[string]func(*net.TCPConn){
		"data":  func(c *net.TCPConn) { _, _ = c.Write([]byte("a")) },
		"close": func(c *net.TCPConn) { c.Close() },
	} {
		ours, theirs := pair(t)
		raw, _ := ours.SyscallConn()
		_ = raw.Control(func(fd uintptr) {
			if !Quiet(fd) {
				t.Error("a new connection is not quiet")
			}
		})
		act(theirs)
		_ = ours.SetReadDeadline(time.Now().Add(30 * time.Second))
		if err := raw.Read(func(fd uintptr) bool { return !Quiet(fd) }); err != nil {
			t.Errorf("the connection is still quiet after %s: %v", name, err)
		}
	}
}
