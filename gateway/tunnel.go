package gateway

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"meridian/gateway/record"
)

// switchProtocols turns the exchange into a tunnel, if client and backend agree on the
// protocol.
func (x *exchange) switchProtocols(next nextHop, res *http.Response) {
	backend, ok := res.Body.(io.ReadWriteCloser)
	protocol := x.r.Header.Get("Upgrade")
	if !ok || protocol == "" || !containsToken(res.Header["Connection"], "upgrade") || !strings.EqualFold(res.Header.Get("Upgrade"), protocol) {
		if res.Body != nil {
			_ = res.Body.Close()
		}
		x.refuse(next.onFailure)
		return
	}
	defer backend.Close()
	client, err := x.w.hijack()
	if err != nil {
		x.refuse(next.onFailure)
		return
	}
	defer client.Close()
	if _, err := client.Write(x.upgradeResponse(res)); err != nil {
		x.w.failed = true
		return
	}
	x.runTunnel(client, backend, protocol == protocolWebSocket)
}

// upgradeResponse returns the serialized 101 response.
func (x *exchange) upgradeResponse(res *http.Response) []byte {
	h := x.w.Header()
	clear(h)
	copyEndToEnd(h, res.Header)
	x.g.via.add(h, res.ProtoMajor, 1)
	h["Connection"], h["Upgrade"] = []string{"Upgrade"}, res.Header["Upgrade"]
	record.SpellWebSocketHeaders(h)
	var out bytes.Buffer
	out.WriteString("HTTP/1.1 101 Switching Protocols\r\n")
	_ = h.Write(&out) // never fails for a bytes.Buffer
	out.WriteString("\r\n")
	return out.Bytes()
}

// runTunnel copies data in both directions until both have ended. framed is true for a
// WebSocket.
func (x *exchange) runTunnel(client net.Conn, backend io.ReadWriteCloser, framed bool) {
	t := &tunnel{client: client, backend: backend, access: x.access}
	t.down = direction{to: client, from: backend, framed: framed}
	t.up = direction{to: backend, from: client, framed: framed, masked: true}
	if !x.g.tunnels.add(t) { // Shutdown has closed all tunnels since this response began
		_ = errors.Join(t.down.requestClose(), t.up.requestClose())
		return
	}
	defer x.g.tunnels.remove(t)
	defer context.AfterFunc(x.r.Context(), t.close)()
	var up sync.WaitGroup
	up.Go(func() { t.run(&t.up, x.g.opts.Limits.Stall) })
	t.run(&t.down, x.g.opts.Limits.Stall)
	up.Wait()
	t.close()
	if why := t.evicted.Load(); why != nil {
		x.record.Reason = *why
	}
	x.w.sent, x.tunneled = t.down.bytes, t.up.bytes
}

// bufferedConn is a connection whose first bytes have already been read into a buffer.
type bufferedConn struct {
	net.Conn
	buffer *bufio.Reader
	left   int
}

// Read implements net.Conn.
func (p *bufferedConn) Read(b []byte) (int, error) {
	if p.left == 0 {
		return p.Conn.Read(b)
	}
	n, err := p.buffer.Read(b[:min(len(b), p.left)])
	p.left -= n
	return n, err
}

// CloseWrite half-closes the connection. Tunnels use it.
func (p *bufferedConn) CloseWrite() error { return closeWrite(p.Conn) }

// NetConn returns the underlying connection.
func (p *bufferedConn) NetConn() net.Conn { return p.Conn }

// tunnel is an open WebSocket or another upgraded connection.
type tunnel struct {
	client     net.Conn
	backend    io.ReadWriteCloser
	access     *accessWatch // may be nil
	up, down   direction
	evicted    atomic.Pointer[string] // why the tunnel was evicted; nil if it was not
	once       sync.Once
	mu         sync.Mutex
	closeTimer *time.Timer // closes the tunnel if it does not finish in time
}

// direction is one direction of a tunnel.
type direction struct {
	to           io.Writer
	from         io.Reader
	framed       bool // it carries WebSocket frames
	masked       bool // it leads to the server, so frames must be masked
	mu           sync.Mutex
	scanner      frameScanner
	closePending bool // a Close frame must be sent at the next frame boundary
	closeSent    bool // the Close frame was sent, and nothing may follow it
	bytes        int64
}

// close closes both connections immediately.
func (t *tunnel) close() {
	t.once.Do(func() {
		_ = t.client.Close()
		_ = t.backend.Close()
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closeTimer != nil {
		t.closeTimer.Stop()
	}
}

// run copies one direction until EOF and then half-closes its destination. The other
// direction must then finish within timeout.
func (t *tunnel) run(d *direction, timeout time.Duration) {
	if d.copy() != nil || closeWrite(d.to) != nil {
		t.close()
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closeTimer == nil {
		t.closeTimer = time.AfterFunc(timeout, t.close)
	}
}

const tunnelBufferSize = 8 << 10

func (d *direction) copy() error {
	buffer := make([]byte, tunnelBufferSize)
	for {
		n, err := d.from.Read(buffer)
		if n > 0 {
			err = cmp.Or(d.write(buffer[:n]), err)
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("reading from a tunnel: %w", err)
		}
	}
}

// write forwards p. If a Close frame is pending, it forwards only the rest of the
// current frame.
func (d *direction) write(p []byte) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closeSent {
		return d.discard(p)
	}
	n := len(p)
	if d.framed {
		n = d.forwardable(p)
	}
	d.bytes += int64(n)
	if _, err := d.to.Write(p[:n]); err != nil {
		return err
	}
	return d.sendPendingClose()
}

// forwardable returns how many bytes of p may be forwarded.
func (d *direction) forwardable(p []byte) (n int) {
	for n < len(p) && (!d.closePending || !d.scanner.atBoundary()) {
		n += d.scanner.next(p[n:])
	}
	return n
}

// discard drops the data that arrives after our Close frame was sent. It returns io.EOF
// when it sees the sender's Close frame.
func (d *direction) discard(p []byte) error {
	for d.framed && len(p) > 0 {
		p = p[d.scanner.next(p):]
		if d.scanner.atBoundary() && d.scanner.isClose {
			return io.EOF
		}
	}
	return nil
}

// sendPendingClose sends the pending Close frame, unless a frame is only partly
// forwarded. For protocols other than WebSocket it half-closes the connection instead.
// The caller holds mu.
func (d *direction) sendPendingClose() error {
	if !d.closePending || !d.scanner.atBoundary() {
		return nil
	}
	d.closeSent = true
	if d.framed {
		_, err := d.to.Write(goingAway(d.masked))
		return err
	}
	if err := closeWrite(d.to); !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return nil
}

// closeWrite half-closes a connection that supports it.
func closeWrite(c any) error {
	if half, ok := c.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

func (d *direction) requestClose() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closePending {
		return nil
	}
	d.closePending = true
	return d.sendPendingClose()
}

// shutdown sends a Close frame with status 1001 to both sides, or half-closes them. It
// closes the tunnel if they have not finished within wait.
func (t *tunnel) shutdown(wait time.Duration) {
	t.mu.Lock()
	if t.closeTimer == nil {
		t.closeTimer = time.AfterFunc(wait, t.close)
	} else {
		t.closeTimer.Reset(wait)
	}
	t.mu.Unlock()
	if errors.Join(t.down.requestClose(), t.up.requestClose()) != nil {
		t.close()
	}
}

// tunnelSet holds the open tunnels. The zero value is ready to use.
type tunnelSet struct {
	mu      sync.Mutex
	open    map[*tunnel]struct{}
	running sync.WaitGroup // counts the tunnels in open
	closed  bool

	evictionTimer *time.Timer // nil unless a call to evict is scheduled or running
}

// add adds a tunnel. It returns false if drain has been called.
func (s *tunnelSet) add(t *tunnel) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false
	}
	if s.open == nil {
		s.open = map[*tunnel]struct{}{}
	}
	s.open[t] = struct{}{}
	s.running.Add(1)
	s.scheduleEviction()
	return true
}

func (s *tunnelSet) remove(t *tunnel) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.open, t)
	s.scheduleEviction()
	s.running.Done()
}

// drain shuts down all tunnels and closes those that remain after wait. Once ctx is
// done, they get only shortGrace.
func (s *tunnelSet) drain(ctx context.Context, wait time.Duration) {
	s.mu.Lock()
	s.closed = true
	open := slices.Collect(maps.Keys(s.open))
	s.mu.Unlock()
	var leaving sync.WaitGroup
	for _, t := range open {
		leaving.Go(func() { t.shutdown(wait) })
	}
	empty, cancel := context.WithCancel(context.Background())
	go func() {
		defer cancel()
		s.running.Wait()
	}()
	select {
	case <-empty.Done():
	case <-ctx.Done():
		select {
		case <-empty.Done():
		case <-time.After(shortGrace):
			for _, t := range open {
				t.close()
			}
		}
	}
	leaving.Wait()
}

// shortGrace replaces tunnelGrace once the shutdown deadline has passed.
const shortGrace = 500 * time.Millisecond

// frameScanner finds the frame boundaries in one direction of a WebSocket (RFC 6455
// §5.2). The zero value is positioned at the start of a frame.
type frameScanner struct {
	header     [14]byte
	headerSeen int    // bytes of the frame header seen so far
	left       uint64 // bytes of the payload still to come
	isClose    bool   // the latest frame is a Close frame
}

// atBoundary reports whether the stream is between two frames.
func (f *frameScanner) atBoundary() bool { return f.headerSeen == 0 && f.left == 0 }

// next consumes p up to the end of the current frame, and returns the number of bytes
// consumed.
func (f *frameScanner) next(p []byte) int {
	n := 0
	for f.left == 0 && n < len(p) {
		f.header[f.headerSeen] = p[n]
		f.headerSeen++
		n++
		if f.headerSeen == f.headerLength() {
			f.left, f.headerSeen, f.isClose = f.payloadLength(), 0, f.header[0]&0x0f == 8
			break
		}
	}
	if f.headerSeen > 0 {
		return n
	}
	more := min(f.left, uint64(len(p)-n))
	f.left -= more
	return n + int(more) //nolint:gosec // at most len(p)
}

// headerLength returns the length of the frame header, which is known from its second
// byte. Before that, it returns a length that cannot be reached.
func (f *frameScanner) headerLength() int {
	if f.headerSeen < 2 {
		return len(f.header) + 1
	}
	n := 2
	switch f.header[1] & 0x7f {
	case 126:
		n += 2
	case 127:
		n += 8
	}
	if f.header[1]&0x80 != 0 {
		n += 4
	}
	return n
}

func (f *frameScanner) payloadLength() uint64 {
	switch n := f.header[1] & 0x7f; n {
	case 126:
		return uint64(binary.BigEndian.Uint16(f.header[2:]))
	case 127:
		return binary.BigEndian.Uint64(f.header[2:]) &^ (1 << 63)
	default:
		return uint64(n)
	}
}

// goingAway returns a Close frame with status 1001 (Going Away). Frames to a server
// must be masked.
func goingAway(masked bool) []byte {
	if !masked {
		return []byte{0x88, 2, 0x03, 0xe9}
	}
	var mask [4]byte
	binary.BigEndian.PutUint32(mask[:], rand.Uint32())
	return append([]byte{0x88, 0x82}, mask[0], mask[1], mask[2], mask[3], 0x03^mask[0], 0xe9^mask[1])
}
