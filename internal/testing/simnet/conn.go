package simnet

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"meridian/internal/await"
)

// conn is one end of a stream.
type conn struct {
	host        *Host
	local, peer *net.TCPAddr
	in, out     *pipe
	done        chan struct{}
	once        sync.Once
	discard     atomic.Bool // see SetLinger

	reading, writing *deadline
}

// connect creates both ends of a stream from near to a port of far.
func connect(near, far *Host, port int) (a, b *conn) {
	near.mu.Lock()
	near.port++
	from := &net.TCPAddr{IP: net.ParseIP(near.ip), Port: near.port}
	near.mu.Unlock()
	to := &net.TCPAddr{IP: net.ParseIP(far.ip), Port: port}
	f := flow{unmapped(from.AddrPort()), unmapped(to.AddrPort())}
	there, back := newPipe(near, far, f), newPipe(far, near, f)
	return newConn(near, from, to, back, there), newConn(far, to, from, there, back)
}

func newConn(h *Host, local, peer *net.TCPAddr, in, out *pipe) *conn {
	c := &conn{
		host: h, local: local, peer: peer, in: in, out: out, done: make(chan struct{}),
		reading: newDeadline(), writing: newDeadline(),
	}
	h.mu.Lock()
	h.conns[c] = true
	h.mu.Unlock()
	return c
}

func (c *conn) Read(b []byte) (int, error) {
	n, err := c.in.read(b, c.reading.wait(), c.done)
	return n, c.failed("read", err)
}

func (c *conn) Write(b []byte) (int, error) {
	n, err := c.out.write(b, c.writing.wait(), c.done)
	c.host.count(func(t *Traffic) { t.StreamBytes += n })
	return n, c.failed("write", err)
}

// SetLinger with 0 makes Close drop the data that waits for a retransmission, as with net.TCPConn.
func (c *conn) SetLinger(seconds int) error {
	c.discard.Store(seconds == 0)
	return nil
}

// Close ends both directions. By default, data already written still arrives.
func (c *conn) Close() error {
	c.once.Do(func() {
		close(c.done)
		c.reading.stop()
		c.writing.stop()
		if c.discard.Load() {
			c.out.dropStalled()
		}
		c.out.send(nil, true) //nolint:errcheck // the other end may be gone already
		c.in.hangUp()
		c.host.mu.Lock()
		delete(c.host.conns, c)
		c.host.mu.Unlock()
	})
	return nil
}

// CloseWrite ends the sending direction.
func (c *conn) CloseWrite() error {
	_, err := c.out.send(nil, true)
	return c.failed("close", err)
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.peer }

func (c *conn) SetDeadline(t time.Time) error {
	c.reading.set(t)
	c.writing.set(t)
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.reading.set(t)
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.writing.set(t)
	return nil
}

func (c *conn) failed(op string, err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return err
	}
	return &net.OpError{Op: op, Net: "tcp", Source: c.local, Addr: c.peer, Err: err}
}

// window is how many bytes of a stream may be in transit or unread.
const window = 256 << 10

// pipe is one direction of a stream.
type pipe struct {
	from, to *Host
	flow     flow // of the stream

	mu        sync.Mutex
	inFlight  []piece // sent and not yet arrived, in order
	arrived   []byte
	used      int
	end       bool  // the last piece has arrived
	shut      bool  // the reader has closed its end
	err       error // returned to the writer, and to the reader once the buffer is drained
	scheduled bool
	stuck     time.Time // when delivery first failed; zero while the link works

	readable, writable chan struct{}
}

// piece is a part of a stream in transit.
type piece struct {
	data []byte
	end  bool
	due  time.Time
}

func newPipe(from, to *Host, f flow) *pipe {
	return &pipe{from: from, to: to, flow: f, readable: make(chan struct{}, 1), writable: make(chan struct{}, 1)}
}

// send sends as much of b as the window allows.
func (p *pipe) send(b []byte, end bool) (n int, err error) {
	delay, _ := p.from.net.segment(p.from, p.to)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil {
		return 0, p.err
	}
	n = min(len(b), window-p.used)
	if n == 0 && !end {
		return 0, nil
	}
	due := time.Now().Add(delay)
	if k := len(p.inFlight); k > 0 && due.Before(p.inFlight[k-1].due) {
		due = p.inFlight[k-1].due
	}
	p.inFlight = append(p.inFlight, piece{data: append([]byte(nil), b[:n]...), end: end, due: due})
	p.used += n
	p.scheduleDelivery(time.Until(due))
	return n, nil
}

// scheduleDelivery schedules the arrival of pieces; p.mu is held.
func (p *pipe) scheduleDelivery(after time.Duration) {
	if p.scheduled {
		return
	}
	p.scheduled = true
	time.AfterFunc(after, p.arrive)
}

func (p *pipe) arrive() {
	_, passes := p.from.net.segment(p.from, p.to)
	passes = passes && p.from.net.allows(p.flow)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.scheduled = false
	if len(p.inFlight) == 0 {
		return
	}
	if !passes {
		p.retry()
		return
	}
	p.stuck = time.Time{}
	for len(p.inFlight) > 0 && !p.inFlight[0].due.After(time.Now()) {
		first := p.inFlight[0]
		p.inFlight = p.inFlight[1:]
		p.deliver(first)
	}
	if len(p.inFlight) > 0 {
		p.scheduleDelivery(time.Until(p.inFlight[0].due))
	}
	await.Signal(p.readable)
}

// retry schedules another attempt, and fails the stream after tcpTimeout.
func (p *pipe) retry() {
	now := time.Now()
	if p.stuck.IsZero() {
		p.stuck = now
	}
	idle := now.Sub(p.stuck)
	if idle > tcpTimeout {
		p.fail(syscall.ETIMEDOUT)
		return
	}
	p.scheduleDelivery(min(max(retransmit, idle), maxRetransmit))
}

// dropStalled drops the pieces in transit if they wait for a retransmission.
func (p *pipe) dropStalled() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.stuck.IsZero() {
		p.inFlight, p.used = nil, len(p.arrived)
	}
}

func (p *pipe) deliver(in piece) {
	if p.shut {
		p.fail(syscall.ECONNRESET)
		return
	}
	p.arrived = append(p.arrived, in.data...)
	p.end = p.end || in.end
}

// fail breaks the pipe for both ends; p.mu is held.
func (p *pipe) fail(err error) {
	if p.err == nil {
		p.err = err
	}
	p.inFlight, p.used = nil, 0
	await.Signal(p.readable)
	await.Signal(p.writable)
}

// take reads data that has arrived; n is 0 and err nil if there is none yet.
func (p *pipe) take(b []byte) (n int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.arrived) > 0 {
		n = copy(b, p.arrived)
		p.arrived = p.arrived[n:]
		p.used -= n
		await.Signal(p.writable)
		return n, nil
	}
	if p.end {
		return 0, io.EOF
	}
	return 0, p.err
}

// hangUp closes the reader's end. The writer gets an error when its next piece
// arrives.
func (p *pipe) hangUp() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.shut, p.arrived = true, nil
}

// read waits for data, the deadline or done.
func (p *pipe) read(b []byte, over <-chan struct{}, done <-chan struct{}) (int, error) {
	for {
		select {
		case <-done:
			return 0, net.ErrClosed
		case <-over:
			return 0, os.ErrDeadlineExceeded
		default:
		}
		if n, err := p.take(b); n > 0 || err != nil || len(b) == 0 {
			return n, err
		}
		select {
		case <-p.readable:
		case <-done:
		case <-over:
		}
	}
}

// write waits for space in the window, the deadline or done.
func (p *pipe) write(b []byte, over <-chan struct{}, done <-chan struct{}) (sent int, err error) {
	for {
		select {
		case <-done:
			return sent, net.ErrClosed
		case <-over:
			return sent, os.ErrDeadlineExceeded
		default:
		}
		n, err := p.send(b[sent:], false)
		sent += n
		if err != nil || sent == len(b) {
			return sent, err
		}
		if n > 0 {
			continue
		}
		select {
		case <-p.writable:
		case <-done:
		case <-over:
		}
	}
}

// deadline is a channel that closes at a time that can be changed.
type deadline struct {
	mu    sync.Mutex
	timer *time.Timer
	over  chan struct{}
	past  bool
	round int // distinguishes the current timer from an earlier one that fires late
}

func newDeadline() *deadline { return &deadline{over: make(chan struct{})} }

// set moves the deadline; the zero time means never.
func (d *deadline) set(t time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.round++
	if d.timer != nil {
		d.timer.Stop()
		d.timer = nil
	}
	rest := time.Until(t)
	if t.IsZero() || rest > 0 {
		if d.past {
			d.past, d.over = false, make(chan struct{})
		}
	}
	switch {
	case t.IsZero():
	case rest > 0:
		round := d.round
		d.timer = time.AfterFunc(rest, func() { d.pass(round) })
	case !d.past:
		d.past = true
		close(d.over)
	}
}

func (d *deadline) pass(round int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if round == d.round && !d.past {
		d.past = true
		close(d.over)
	}
}

// wait returns the channel that closes when the deadline has passed.
func (d *deadline) wait() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.over
}

// stop stops the timer.
func (d *deadline) stop() { d.set(time.Time{}) }
