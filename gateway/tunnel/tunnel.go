package tunnel

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// tunnel is an open WebSocket or another upgraded connection.
type tunnel struct {
	Options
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
		_ = t.Client.Close()
		_ = t.Backend.Close()
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closeTimer != nil {
		t.closeTimer.Stop()
	}
}

// run copies one direction until EOF and then half-closes its destination. The other
// direction must then finish within HalfOpen.
func (t *tunnel) run(d *direction) {
	if d.copy() != nil || CloseWrite(d.to) != nil {
		t.close()
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closeTimer == nil {
		t.closeTimer = time.AfterFunc(t.HalfOpen, t.close)
	}
}

// Most tunnels are idle or carry short messages, so a buffer grows only once a read has filled it.
const smallBuffer, largeBuffer = 512, 8 << 10

func (d *direction) copy() error {
	buffer := make([]byte, smallBuffer)
	for {
		n, err := d.from.Read(buffer)
		if n > 0 {
			err = cmp.Or(d.write(buffer[:n]), err)
		}
		if n == smallBuffer && len(buffer) == smallBuffer {
			buffer = make([]byte, largeBuffer)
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
	if err := CloseWrite(d.to); !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return nil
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
// closes the tunnel if they have not finished within Grace.
func (t *tunnel) shutdown() {
	t.mu.Lock()
	if t.closeTimer == nil {
		t.closeTimer = time.AfterFunc(Grace, t.close)
	} else {
		t.closeTimer.Reset(Grace)
	}
	t.mu.Unlock()
	if errors.Join(t.down.requestClose(), t.up.requestClose()) != nil {
		t.close()
	}
}
