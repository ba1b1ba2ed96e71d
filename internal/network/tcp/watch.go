package tcp

import (
	"net"
	"syscall"
	"time"
)

// looks is the number of times that a connection is checked per patience period.
const looks = 5

// Watch makes the kernel close c with ETIMEDOUT when sent data has remained
// unacknowledged for about patience. A peer that merely stops reading stays connected,
// and idle connections are left to keep-alive probes. The watch ends when c is closed.
// Watch does nothing on systems other than Linux or for connections that are not TCP.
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
