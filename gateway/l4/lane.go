package l4

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
)

// lane copies one direction of a connection that no loop copies for: one with TLS,
// or one that is relayed.
type lane struct {
	from, to net.Conn
	moved    *atomic.Int64
	reading  Reason // why the connection is cut off if reading fails
	writing  Reason
	buffers  *buffers
}

const (
	laneBuffer = 16 << 10 // a record of TLS
	idleBuffer = 1 << 10  // while nothing, or little, comes
)

// buffers has the buffers of all lanes.
type buffers struct{ pool sync.Pool }

func (s *buffers) get() *[laneBuffer]byte {
	if b, ok := s.pool.Get().(*[laneBuffer]byte); ok {
		return b
	}
	return new([laneBuffer]byte)
}

func (s *buffers) put(b *[laneBuffer]byte) { s.pool.Put(b) }

// copy returns after the end of the stream, or why the connection is broken. It has a
// large buffer only while much data arrives.
func (l *lane) copy() (Reason, error) {
	small := make([]byte, idleBuffer)
	var great *[laneBuffer]byte
	for buffer := small; ; {
		n, err := l.from.Read(buffer)
		if n > 0 {
			if _, err := l.to.Write(buffer[:n]); err != nil {
				return l.writing, err
			}
			l.moved.Add(int64(n))
		}
		if l.ended(err) {
			return "", nil
		}
		if err != nil {
			return l.reading, err
		}
		switch {
		case great == nil && n == len(small):
			great = l.buffers.get()
			buffer = great[:]
		case great != nil && n < len(small):
			l.buffers.put(great)
			great, buffer = nil, small
		}
	}
}

// ended reports whether an error of a read is the end of the stream. Many clients
// and servers end TLS without saying so, and HAProxy and nginx accept that too.
func (l *lane) ended(err error) bool {
	_, secure := l.from.(*tls.Conn)
	return errors.Is(err, io.EOF) || secure && errors.Is(err, io.ErrUnexpectedEOF)
}
