package tcp

import (
	"net"
	"syscall"
	"time"
)

const checksPerTimeout = 5

// Watch makes the kernel close c with ETIMEDOUT when sent data has remained unacknowledged for
// about the given timeout. A peer that merely stops reading stays connected, and idle connections
// are left to keep-alive probes. The watch ends when c is closed. Watch does nothing on systems
// other than Linux or for connections that are not TCP.
func Watch(c net.Conn, timeout time.Duration) {
	t, ok := c.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := t.SyscallConn(); err == nil {
		w := &watch{raw: raw, timeout: timeout}
		time.AfterFunc(timeout/checksPerTimeout, w.check)
	}
}

// watch is the state of one watched connection.
type watch struct {
	raw     syscall.RawConn
	timeout time.Duration
	limited bool // TCP_USER_TIMEOUT is set
}

// check is called repeatedly until the connection is closed.
func (w *watch) check() {
	if w.raw.Control(w.adjust) == nil {
		time.AfterFunc(w.timeout/checksPerTimeout, w.check)
	}
}

// Stalled reports whether the peer has left two retransmissions in a row unacknowledged, and whether c
// is still open. No connection counts as stalled on systems other than Linux.
func Stalled(c *net.TCPConn) (stalled, open bool) {
	raw, err := c.SyscallConn()
	open = err == nil && raw.Control(func(fd uintptr) { stalled = retransmissions(fd) >= 2 }) == nil
	return stalled, open
}
