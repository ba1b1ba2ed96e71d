//go:build linux

package rig

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"
)

const (
	patience = 5 * time.Second // after which a response counts as missing
	backlog  = 1 << 16         // requests that are due and do not have a connection yet
)

// Exchange is a request and the check of its response.
type Exchange struct {
	Request []byte
	Space   int // for the response, more octets than it has

	// Judge reports whether a response is complete, and whether it is the right
	// one.
	Judge func(received []byte) (complete, right bool)

	// IsLast reports whether a response announces that the server closes the connection. It may be nil.
	IsLast func(response []byte) bool

	// Once gives each exchange a connection of its own, which the server has to
	// close after its response.
	Once bool

	// Datagrams sends the request as one UDP datagram.
	Datagrams bool

	// TLS selects the server's TLS address. NewSession performs the handshake.
	TLS bool

	// Relayed sends the request to the server's Relay. The cost is that of both nodes.
	Relayed bool

	// NewSession, if set, starts a protocol on a new connection. The session then
	// replaces Request, Space and Judge.
	NewSession func(net.Conn) (Session, error)

	// Streams is the number of concurrent requests in a session. The default is 1.
	Streams int
}

// Tally is the result of one run.
type Tally struct {
	Sent, Answered, Wrong, Lost uint64
	Elapsed                     time.Duration
	Latency                     Histogram
}

// add adds the result of another run.
func (t *Tally) add(other *Tally) {
	t.Sent += other.Sent
	t.Answered += other.Answered
	t.Wrong += other.Wrong
	t.Lost += other.Lost
	t.Elapsed += other.Elapsed
	t.Latency.total += other.Latency.total
	for i, n := range &other.Latency.counts {
		t.Latency.counts[i] += n
	}
}

// check returns an error if any response was wrong, or if one in a thousand was missing.
func (t *Tally) check() error {
	if t.Wrong > 0 || t.Lost*1000 > t.Sent || t.Answered == 0 {
		return fmt.Errorf("%d wrong, %d of %d missing", t.Wrong, t.Lost, t.Sent)
	}
	return nil
}

// Load is a load generator with one thread and many connections, each with at
// most one outstanding request per stream.
type Load struct {
	Exchange
	to    netip.AddrPort
	flows []*flow
	polls []unix.PollFd
	free  []*flow
	due   []time.Time // requests that wait for a connection
	tally *Tally
}

// NewLoad opens connections. The caller closes it.
func NewLoad(to netip.AddrPort, connections int, x Exchange) (*Load, error) {
	l := &Load{Exchange: x, to: to, tally: &Tally{}}
	streams := max(x.Streams, 1)
	for i := range connections * streams {
		f := &flow{place: i, fd: -1, buf: make([]byte, x.Space)}
		l.flows = append(l.flows, f)
		f.first = l.flows[i-i%streams]
		l.free = append(l.free, f)
		l.polls = append(l.polls, unix.PollFd{Fd: -1})
		if x.Once || f != f.first {
			continue
		}
		if err := l.open(f); err != nil {
			l.Close()
			return nil, err
		}
	}
	return l, nil
}

// Close closes all connections.
func (l *Load) Close() {
	for _, f := range l.flows {
		l.end(f)
	}
}

// Run sends requests for the duration d: rate a second, or with rate 0 as many
// as the connections and the server allow.
func (l *Load) Run(d time.Duration, rate int) (*Tally, error) {
	l.tally = &Tally{}
	if rate == 0 {
		return l.closed(d)
	}
	return l.paced(d, rate)
}

// closed keeps one request outstanding on every connection for the duration d.
func (l *Load) closed(d time.Duration) (*Tally, error) {
	start := time.Now()
	for end := start.Add(d); time.Now().Before(end); {
		for len(l.free) > 0 {
			if err := l.post(time.Now()); err != nil {
				return l.tally, err
			}
		}
		if err := l.turn(10 * time.Millisecond); err != nil {
			return l.tally, err
		}
	}
	return l.tally, l.drain(start)
}

// paced sends rate requests per second at fixed times, or as soon as a
// connection is free after that. Latency counts from the scheduled time.
func (l *Load) paced(d time.Duration, rate int) (*Tally, error) {
	start, interval := time.Now(), time.Second/time.Duration(rate)
	next, end := start, start.Add(d)
	for next.Before(end) {
		for now := time.Now(); !next.After(now) && next.Before(end); next = next.Add(interval) {
			l.due = append(l.due, next)
		}
		if len(l.due) > backlog {
			return l.tally, fmt.Errorf("%d requests are due and not sent: the rate is too high", len(l.due))
		}
		if err := l.postDue(); err != nil {
			return l.tally, err
		}
		if err := l.turn(max(0, time.Until(next))); err != nil {
			return l.tally, err
		}
	}
	return l.tally, l.drain(start)
}

func (l *Load) postDue() error {
	for len(l.due) > 0 && len(l.free) > 0 {
		if err := l.post(l.due[0]); err != nil {
			return err
		}
		l.due = l.due[1:]
	}
	return nil
}

// drain waits for the outstanding responses.
func (l *Load) drain(start time.Time) error {
	for end := time.Now().Add(patience); time.Now().Before(end) && len(l.due)+len(l.flows) > len(l.free); {
		if err := errors.Join(l.postDue(), l.turn(10*time.Millisecond)); err != nil {
			return err
		}
	}
	l.tally.Elapsed = time.Since(start)
	l.tally.Lost += uint64(len(l.due) + len(l.flows) - len(l.free))
	return nil
}

// post sends one request over the connection that has been free for longest.
func (l *Load) post(due time.Time) error {
	f := l.free[0]
	l.free = l.free[1:]
	if f.first.fd < 0 {
		if err := l.open(f.first); err != nil {
			return err
		}
	}
	f.due, f.got, f.unsent = due, 0, l.Request
	l.tally.Sent++
	if l.NewSession != nil {
		return l.sendOnSession(f)
	}
	return l.send(f)
}

// send writes as much of the request as the connection takes.
func (l *Load) send(f *flow) error {
	n, err := unix.Write(f.fd, f.unsent)
	switch {
	case errors.Is(err, unix.EPIPE) || errors.Is(err, unix.ECONNRESET):
		return l.reopen(f)
	case err != nil && !errors.Is(err, unix.EAGAIN):
		return fmt.Errorf("sending a request: %w", err)
	}
	f.unsent = f.unsent[max(n, 0):]
	l.polls[f.place].Events = unix.POLLIN
	if len(f.unsent) > 0 {
		l.polls[f.place].Events |= unix.POLLOUT
	}
	return nil
}

// turn waits until connections are ready, at most for the given time, and uses
// them.
func (l *Load) turn(wait time.Duration) error {
	timeout := unix.NsecToTimespec(int64(wait))
	n, err := unix.Ppoll(l.polls, &timeout, nil)
	if n <= 0 || errors.Is(err, unix.EINTR) {
		return nil
	}
	for i := range l.polls {
		ready := l.polls[i].Revents
		if ready&unix.POLLOUT != 0 {
			if err := l.send(l.flows[i]); err != nil {
				return err
			}
		}
		if ready&^unix.POLLOUT != 0 {
			if err := l.take(l.flows[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// take reads from one connection and counts its response when it is complete.
func (l *Load) take(f *flow) error {
	if l.NewSession != nil {
		return l.receiveOnSession(f)
	}
	n, err := unix.Read(f.fd, f.buf[f.got:])
	if errors.Is(err, unix.EAGAIN) {
		return nil
	}
	f.got += max(n, 0)
	complete, right := l.Judge(f.buf[:f.got])
	switch {
	case n <= 0 && l.Once && complete && err == nil:
		l.end(f)
	case n <= 0:
		if !f.due.IsZero() {
			l.tally.Lost++
		}
		return l.reopen(f)
	case !complete || l.Once:
		return nil
	}
	l.count(f, right)
	return l.reopenAfterLast(f)
}

// reopenAfterLast replaces a connection if the response that it has just received was its last.
func (l *Load) reopenAfterLast(f *flow) error {
	if l.IsLast != nil && l.IsLast(f.buf[:f.got]) {
		return l.reopen(f)
	}
	return nil
}

// count records a complete response and frees its flow.
func (l *Load) count(f *flow, right bool) {
	l.tally.Answered++
	l.tally.Latency.Add(time.Since(f.due))
	if !right {
		l.tally.Wrong++
	}
	f.due = time.Time{}
	l.free = append(l.free, f)
}

// reopen replaces a connection that the server has closed.
func (l *Load) reopen(f *flow) error {
	l.end(f)
	if !f.due.IsZero() {
		l.free = append(l.free, f)
	}
	f.due = time.Time{}
	if l.Once {
		return nil
	}
	return l.open(f)
}

// flow is one connection, or one stream of a session.
type flow struct {
	place  int // index in Load.flows
	fd     int
	due    time.Time // of the outstanding request; zero: none
	unsent []byte
	buf    []byte
	got    int

	first   *flow // of the flows that share a connection; only that one has fd and session
	session Session
}

func (l *Load) open(f *flow) (err error) {
	kind := unix.SOCK_STREAM
	if l.Datagrams {
		kind = unix.SOCK_DGRAM
	}
	if f.fd, err = connect(l.to, kind, !l.Once); err != nil {
		return err
	}
	l.polls[f.place] = unix.PollFd{Fd: int32(f.fd), Events: unix.POLLIN}
	if l.NewSession != nil {
		return l.startSession(f)
	}
	return nil
}

func (l *Load) end(f *flow) {
	if f.fd >= 0 {
		_ = unix.Close(f.fd) // an error does no harm here
	}
	f.fd = -1
	l.polls[f.place].Fd = -1
}

// connect returns a non-blocking socket. With reset it resets its connection when
// it is closed, so that no port stays in use.
func connect(to netip.AddrPort, kind int, reset bool) (int, error) {
	fd, err := unix.Socket(unix.AF_INET, kind|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}
	err = unix.Connect(fd, &unix.SockaddrInet4{Port: int(to.Port()), Addr: to.Addr().As4()})
	if err != nil {
		_ = unix.Close(fd) // never used
		return -1, fmt.Errorf("connecting to %s: %w", to, err)
	}
	err = unix.SetNonblock(fd, true)
	if kind == unix.SOCK_STREAM {
		err = errors.Join(err, unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1))
	}
	if kind == unix.SOCK_STREAM && reset {
		err = errors.Join(err, unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1}))
	}
	if err != nil {
		_ = unix.Close(fd) // never used
		return -1, err
	}
	return fd, nil
}
