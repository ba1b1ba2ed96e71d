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
	"time"
)

// switchProtocols turns an exchange into a tunnel, if client and backend agree
// on the protocol.
func (x *exchange) switchProtocols(p passage, res *http.Response) {
	back, ok := res.Body.(io.ReadWriteCloser)
	protocol := x.r.Header.Get("Upgrade")
	if !ok || protocol == "" || !namesToken(res.Header["Connection"], "upgrade") || !strings.EqualFold(res.Header.Get("Upgrade"), protocol) {
		if res.Body != nil {
			_ = res.Body.Close()
		}
		x.refuse(p.failure)
		return
	}
	defer back.Close()
	client, err := x.w.hijack()
	if err != nil {
		x.refuse(p.failure)
		return
	}
	defer client.Close()
	if _, err := client.Write(x.switched(res)); err != nil {
		x.w.failed = true
		return
	}
	x.carry(client, back, protocol == protocolWebSocket)
}

// switched returns the header of the 101 response.
func (x *exchange) switched(res *http.Response) []byte {
	h := x.w.Header()
	clear(h)
	copyEndToEnd(h, res.Header)
	h["Via"] = x.g.via.after(h["Via"], protocolOf(res.ProtoMajor, 1))
	h["Connection"], h["Upgrade"] = []string{"Upgrade"}, res.Header["Upgrade"]
	var out bytes.Buffer
	out.WriteString("HTTP/1.1 101 Switching Protocols\r\n")
	_ = h.Write(&out) // never fails for a bytes.Buffer
	out.WriteString("\r\n")
	return out.Bytes()
}

// carry copies in both directions until both have ended.
func (x *exchange) carry(client net.Conn, back io.ReadWriteCloser, framed bool) {
	t := &tunnel{client: client, back: back}
	t.down = lane{to: client, from: back, framed: framed}
	t.up = lane{to: back, from: client, framed: framed, masked: true}
	if !x.g.tunnels.enter(t) { // all tunnels were ended after this response began
		_ = errors.Join(t.down.end(), t.up.end())
		return
	}
	defer x.g.tunnels.leave(t)
	defer context.AfterFunc(x.r.Context(), t.close)()
	var up sync.WaitGroup
	up.Go(func() { t.run(&t.up, x.g.o.Limits.Stall) })
	t.run(&t.down, x.g.o.Limits.Stall)
	up.Wait()
	t.close()
	x.w.sent = t.down.bytes
	x.reader.read.Add(t.up.bytes)
}

// prefixed is a connection of which some bytes have been read ahead.
type prefixed struct {
	net.Conn
	early *bufio.Reader
	left  int
}

// Read implements net.Conn.
func (p *prefixed) Read(b []byte) (int, error) {
	if p.left == 0 {
		return p.Conn.Read(b)
	}
	n, err := p.early.Read(b[:min(len(b), p.left)])
	p.left -= n
	return n, err
}

// CloseWrite half-closes, for tunnels.
func (p *prefixed) CloseWrite() error { return closeWrite(p.Conn) }

// NetConn returns the connection below.
func (p *prefixed) NetConn() net.Conn { return p.Conn }

// tunnel is an open WebSocket, or a connection with another protocol that was
// upgraded to.
type tunnel struct {
	client   net.Conn
	back     io.ReadWriteCloser
	up, down lane
	once     sync.Once
	mu       sync.Mutex
	last     *time.Timer // closes the rest after one side has ended
}

// lane is one direction.
type lane struct {
	to     io.Writer
	from   io.Reader
	framed bool // it carries WebSocket frames
	masked bool // towards a server: frames are masked
	mu     sync.Mutex
	at     frames
	ending bool // a Close frame must be sent
	sealed bool // it was sent: nothing may follow
	bytes  int64
}

// close ends both sides at once.
func (t *tunnel) close() {
	t.once.Do(func() {
		_ = t.client.Close()
		_ = t.back.Close()
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.last != nil {
		t.last.Stop()
	}
}

// run copies one direction to its end and half-closes the connection. The other
// direction then has limited time to end too.
func (t *tunnel) run(l *lane, patience time.Duration) {
	if l.copy() != nil || closeWrite(l.to) != nil {
		t.close()
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.last == nil {
		t.last = time.AfterFunc(patience, t.close)
	}
}

const laneBuffer = 8 << 10

func (l *lane) copy() error {
	buffer := make([]byte, laneBuffer)
	for {
		n, err := l.from.Read(buffer)
		if n > 0 {
			err = cmp.Or(l.write(buffer[:n]), err)
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("reading from a tunnel: %w", err)
		}
	}
}

// write forwards data. If a Close is due, it forwards only up to the end of the
// current frame.
func (l *lane) write(p []byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sealed {
		return l.discard(p)
	}
	n := len(p)
	if l.framed {
		n = l.pass(p)
	}
	l.bytes += int64(n)
	if _, err := l.to.Write(p[:n]); err != nil {
		return err
	}
	return l.seal()
}

// pass returns how much of p may be forwarded.
func (l *lane) pass(p []byte) (n int) {
	for n < len(p) && (!l.ending || !l.at.whole()) {
		n += l.at.next(p[n:])
	}
	return n
}

// discard drops what follows our Close. It returns io.EOF at the other side's
// Close.
func (l *lane) discard(p []byte) error {
	for l.framed && len(p) > 0 {
		p = p[l.at.next(p):]
		if l.at.whole() && l.at.bye {
			return io.EOF
		}
	}
	return nil
}

// seal sends a Close that is due, unless a frame is incomplete. A protocol
// without WebSocket frames is half-closed instead. Callers hold mu.
func (l *lane) seal() error {
	if !l.ending || !l.at.whole() {
		return nil
	}
	l.sealed = true
	if l.framed {
		_, err := l.to.Write(goingAway(l.masked))
		return err
	}
	if err := closeWrite(l.to); !errors.Is(err, errors.ErrUnsupported) {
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

func (l *lane) end() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ending {
		return nil
	}
	l.ending = true
	return l.seal()
}

// leave sends a Close frame (status 1001) to both sides, or half-closes them.
// They have until wait has passed to respond; then the tunnel is closed.
func (t *tunnel) leave(wait time.Duration) {
	t.mu.Lock()
	if t.last == nil {
		t.last = time.AfterFunc(wait, t.close)
	} else {
		t.last.Reset(wait)
	}
	t.mu.Unlock()
	if errors.Join(t.down.end(), t.up.end()) != nil {
		t.close()
	}
}

// tunnels holds the open tunnels. Its zero value is ready.
type tunnels struct {
	mu     sync.Mutex
	open   map[*tunnel]struct{}
	under  sync.WaitGroup // counts the tunnels in open
	closed bool
}

// enter adds a tunnel, and reports false if no more are accepted.
func (s *tunnels) enter(t *tunnel) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false
	}
	if s.open == nil {
		s.open = map[*tunnel]struct{}{}
	}
	s.open[t] = struct{}{}
	s.under.Add(1)
	return true
}

func (s *tunnels) leave(t *tunnel) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.open, t)
	s.under.Done()
}

// drain ends all tunnels with a Close frame, and cuts off those left after the
// wait. If ctx has ended, they have shortGrace.
func (s *tunnels) drain(ctx context.Context, wait time.Duration) {
	s.mu.Lock()
	s.closed = true
	open := slices.Collect(maps.Keys(s.open))
	s.mu.Unlock()
	var leaving sync.WaitGroup
	for _, t := range open {
		leaving.Go(func() { t.leave(wait) })
	}
	empty, cancel := context.WithCancel(context.Background())
	go func() {
		defer cancel()
		s.under.Wait()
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

// shortGrace replaces tunnelGrace if there is no time left.
const shortGrace = 500 * time.Millisecond

// frames follows one direction of a WebSocket, to find where a frame ends (RFC
// 6455 §5.2). Its zero value is the start of a frame.
type frames struct {
	head [14]byte
	have int    // bytes of the frame's head so far
	left uint64 // bytes of the payload still to come
	bye  bool   // the last frame is a Close
}

// whole reports whether the stream is between two frames.
func (f *frames) whole() bool { return f.have == 0 && f.left == 0 }

// next consumes the bytes up to the end of the current frame, or all of p, and
// returns their number.
func (f *frames) next(p []byte) int {
	n := 0
	for f.left == 0 && n < len(p) {
		f.head[f.have] = p[n]
		f.have++
		n++
		if f.have == f.headLength() {
			f.left, f.have, f.bye = f.payload(), 0, f.head[0]&0x0f == 8
			break
		}
	}
	if f.have > 0 {
		return n
	}
	more := min(f.left, uint64(len(p)-n))
	f.left -= more
	return n + int(more) //nolint:gosec // at most len(p)
}

// headLength returns the length of the head. It is known after the second byte;
// before that, the result is greater than what has arrived.
func (f *frames) headLength() int {
	if f.have < 2 {
		return len(f.head) + 1
	}
	n := 2
	switch f.head[1] & 0x7f {
	case 126:
		n += 2
	case 127:
		n += 8
	}
	if f.head[1]&0x80 != 0 {
		n += 4
	}
	return n
}

func (f *frames) payload() uint64 {
	switch n := f.head[1] & 0x7f; n {
	case 126:
		return uint64(binary.BigEndian.Uint16(f.head[2:]))
	case 127:
		return binary.BigEndian.Uint64(f.head[2:]) &^ (1 << 63)
	default:
		return uint64(n)
	}
}

// goingAway returns a Close frame with status 1001; towards a server it is
// masked.
func goingAway(masked bool) []byte {
	if !masked {
		return []byte{0x88, 2, 0x03, 0xe9}
	}
	var mask [4]byte
	binary.BigEndian.PutUint32(mask[:], rand.Uint32())
	return append([]byte{0x88, 0x82}, mask[0], mask[1], mask[2], mask[3], 0x03^mask[0], 0xe9^mask[1])
}
