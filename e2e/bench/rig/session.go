//go:build linux

package rig

import (
	"errors"
	"io"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Session is the client side of a protocol that keeps state for each connection,
// such as TLS or HTTP/2. Its streams are numbered from 0, and each has at most
// one outstanding request.
type Session interface {
	// Send sends a request on a stream.
	Send(stream int) error

	// Receive reads until the connection returns an error, and returns that error.
	// It calls done for each complete response. When no more data has arrived, the
	// error is os.ErrDeadlineExceeded and the session remains usable.
	Receive(done func(stream int, right bool)) error
}

// ErrReconnect is returned by Session.Receive if the server has ended the session gracefully. It has
// not processed the outstanding requests, so they are sent again on a new connection.
var ErrReconnect = errors.New("the server has asked for a new connection")

// socket adapts a non-blocking socket for a Session. Load owns and closes the
// file descriptor.
type socket struct {
	net.Conn // nil, because sessions only read and write
	fd       int
	blocking bool // whether Read waits for data, as a handshake requires
}

// Read implements io.Reader.
func (s *socket) Read(p []byte) (int, error) {
	for {
		n, err := unix.Read(s.fd, p)
		switch {
		case err == nil && n == 0:
			return 0, io.EOF
		case !errors.Is(err, unix.EAGAIN):
			return max(n, 0), err
		case !s.blocking || !s.await(unix.POLLIN):
			return 0, os.ErrDeadlineExceeded
		}
	}
}

// Write implements io.Writer.
func (s *socket) Write(p []byte) (int, error) {
	sent := 0
	for sent < len(p) {
		n, err := unix.Write(s.fd, p[sent:])
		sent += max(n, 0)
		if err != nil && (!errors.Is(err, unix.EAGAIN) || !s.await(unix.POLLOUT)) {
			return sent, err
		}
	}
	return sent, nil
}

// await reports whether the socket became ready in time.
func (s *socket) await(events int16) bool {
	n, err := unix.Poll([]unix.PollFd{{Fd: int32(s.fd), Events: events}}, int(patience.Milliseconds()))
	return n > 0 || errors.Is(err, unix.EINTR)
}

// startSession performs the handshake on a new connection.
func (l *Load) startSession(f *flow) (err error) {
	s := &socket{fd: f.fd, blocking: true}
	f.session, err = l.NewSession(s)
	s.blocking = false
	return err
}

// sendOnSession sends the request of a flow over the connection that it shares.
func (l *Load) sendOnSession(f *flow) error {
	if f.first.session.Send(f.place-f.first.place) != nil {
		return l.restartSession(f.first)
	}
	return nil
}

// receiveOnSession counts the responses that have arrived on a connection.
func (l *Load) receiveOnSession(first *flow) error {
	err := first.session.Receive(func(stream int, right bool) { l.count(l.flows[first.place+stream], right) })
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	if errors.Is(err, ErrReconnect) {
		return l.moveSession(first)
	}
	return l.restartSession(first)
}

// moveSession replaces a connection and repeats its outstanding requests.
func (l *Load) moveSession(first *flow) error {
	l.end(first)
	err := l.open(first)
	for _, f := range l.flows {
		if err == nil && f.first == first && !f.due.IsZero() {
			err = l.sendOnSession(f)
		}
	}
	return err
}

// restartSession replaces a failed connection and counts its outstanding requests
// as lost.
func (l *Load) restartSession(first *flow) error {
	for _, f := range l.flows {
		if f.first == first && !f.due.IsZero() {
			l.tally.Lost++
			f.due = time.Time{}
			l.free = append(l.free, f)
		}
	}
	l.end(first)
	return l.open(first)
}
