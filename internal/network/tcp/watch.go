package tcp

import (
	"net"
	"syscall"
	"time"
)

// looks is how often a connection is checked within its patience.
const looks = 5

// Watch has the kernel end c with ETIMEDOUT once the other end has acknowledged
// nothing for about patience, though it was sent something. A peer that reads
// nothing for a while is not cut off. Idle connections are left to keep-alive
// probes. The watch ends with c. On systems other than Linux, and for
// connections that are not TCP, it does nothing.
func Watch(c net.Conn, patience time.Duration) {
	t, ok := c.(*net.TCPConn)
	if !ok || !supported {
		return
	}
	if raw, err := t.SyscallConn(); err == nil {
		w := &watch{raw: raw, patience: patience}
		time.AfterFunc(patience/looks, w.look)
	}
}

// watch is the state of one watched connection.
type watch struct {
	raw      syscall.RawConn
	patience time.Duration
	limited  bool // TCP_USER_TIMEOUT is set
}

// look is called repeatedly until the connection is closed.
func (w *watch) look() {
	if w.raw.Control(w.adjust) == nil {
		time.AfterFunc(w.patience/looks, w.look)
	}
}
