package front

import (
	"errors"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// maxDiscard is how much of a body that the handler has not read is discarded in order
// to keep the connection.
const maxDiscard = 256 << 10

// requestBody is a request body with a Content-Length. The zero value is an empty body.
type requestBody struct {
	x    *exchange
	left atomic.Int64 // bytes that have not been read

	mu       sync.Mutex // held while reading
	detached bool       // the body was closed, or the request has ended
}

func (b *requestBody) setup(x *exchange) {
	b.x = x
	b.left.Store(x.req.ContentLength)
	x.ctx.bodyPending = true
	if int64(len(x.conn.in.unread())) < x.req.ContentLength {
		_ = x.conn.setReadDeadline(time.Time{}) // if the connection is closed, Read fails
	}
}

// Read implements io.Reader. It returns the last bytes together with io.EOF.
func (b *requestBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.detached {
		return 0, http.ErrBodyReadAfterClose
	}
	return b.read(p)
}

// Buffered returns the number of bytes that can be read without blocking.
func (b *requestBody) Buffered() int {
	if !b.mu.TryLock() { // a Read is waiting
		return 0
	}
	defer b.mu.Unlock()
	if b.detached {
		return 0
	}
	return int(min(int64(len(b.x.conn.in.unread())), b.left.Load()))
}

// read implements Read. The caller holds mu.
func (b *requestBody) read(p []byte) (n int, err error) {
	left, c := b.left.Load(), b.x.conn
	if left == 0 {
		return 0, io.EOF
	}
	p = p[:min(int64(len(p)), left)]
	if buffered := c.in.unread(); len(buffered) > 0 {
		n = copy(p, buffered)
		c.in.r += n
	} else {
		n, err = c.nc.Read(p)
	}
	if b.left.Add(-int64(n)) == 0 {
		b.x.ctx.bodyDone()
		return n, io.EOF
	}
	if err != nil {
		b.x.ctx.cancel()
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// Close implements io.Closer.
func (b *requestBody) Close() error {
	b.detach()
	return nil
}

// detach waits for a pending Read, and makes further ones fail.
func (b *requestBody) detach() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.detached = true
}

// tooLarge reports whether too much of the body is unread to discard it.
func (b *requestBody) tooLarge() bool { return b.left.Load() > maxDiscard }

// discard ends the body after the response has been sent. It reports whether the
// connection is now at the start of the next request.
func (b *requestBody) discard() bool {
	if b.left.Load() == 0 {
		b.detach()
		return true
	}
	deadline := time.Now().Add(b.x.conn.server.config.ReadHeaderTimeout)
	if b.tooLarge() {
		deadline = longAgo()
	}
	_ = b.x.conn.setReadDeadline(deadline) // if the connection is closed, read fails
	b.mu.Lock()
	defer b.mu.Unlock()
	b.detached = true
	if b.tooLarge() {
		return false
	}
	for scratch := make([]byte, min(b.left.Load(), 8<<10)); ; {
		if _, err := b.read(scratch); err != nil {
			return errors.Is(err, io.EOF)
		}
	}
}
