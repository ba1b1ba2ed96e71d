package l4

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync/atomic"

	"meridian/gateway/backend"
	"meridian/internal/bufpool"
)

// copier copies one direction of a connection that no event loop handles, because it
// uses TLS, is relayed or has a fence.
type copier struct {
	from, to     net.Conn
	fence        func() error // see backend.Conn
	copied       *atomic.Int64
	onReadError  Reason // abort reason if a read fails
	onWriteError Reason
	buffers      *bufpool.Pool[[largeBufferSize]byte]
}

const (
	largeBufferSize = 16 << 10 // one TLS record
	smallBufferSize = 1 << 10  // used while little or no data arrives
)

// copy copies until EOF, or returns the reason and error if either side fails. To save
// memory, it holds a large buffer only while a lot of data is arriving.
func (c *copier) copy() (Reason, error) {
	small := make([]byte, smallBufferSize)
	var large *[largeBufferSize]byte
	for buffer := small; ; {
		n, err := c.from.Read(buffer)
		if n > 0 {
			if c.fence != nil {
				if err := c.fence(); err != nil {
					return backend.EvictedStandby, err
				}
			}
			if _, err := c.to.Write(buffer[:n]); err != nil {
				return c.onWriteError, err
			}
			c.copied.Add(int64(n))
		}
		if c.isEOF(err) {
			return "", nil
		}
		if err != nil {
			return c.onReadError, err
		}
		switch {
		case large == nil && n == len(small):
			large = c.buffers.Get()
			buffer = large[:]
		case large != nil && n < len(small):
			c.buffers.Put(large)
			large, buffer = nil, small
		}
	}
}

// isEOF reports whether a read error means the end of the stream. It accepts a TLS
// connection that ends without close_notify, as HAProxy and nginx do, because many
// peers omit it.
func (c *copier) isEOF(err error) bool {
	_, secure := c.from.(*tls.Conn)
	return errors.Is(err, io.EOF) || secure && errors.Is(err, io.ErrUnexpectedEOF)
}
