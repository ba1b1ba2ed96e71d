package gateway

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"meridian/internal/bufpool"
	"meridian/internal/network/rawio"
)

const (
	// bufferSize is the size of the buffers for copying bodies.
	bufferSize = 32 << 10

	// A download needs less CPU with a larger buffer. It gets one after bulkAfter bytes, for as long as
	// each part takes less than bulkTime.
	bulkSize  = 128 << 10
	bulkAfter = 512 << 10
	bulkTime  = 100 * time.Millisecond
	maxBulk   = 64 // buffers in use
)

// bulkBuffers lends the large buffers of a gateway.
type bulkBuffers struct {
	pool bufpool.Pool[[bulkSize]byte]
	lent atomic.Int32
}

// get returns nil if too many are in use.
func (b *bulkBuffers) get() *[bulkSize]byte {
	if b.lent.Add(1) > maxBulk {
		b.lent.Add(-1)
		return nil
	}
	return b.pool.Get()
}

func (b *bulkBuffers) put(buffer *[bulkSize]byte) {
	b.pool.Put(buffer)
	b.lent.Add(-1)
}

// bodyCopy is the progress of copyBody.
type bodyCopy struct {
	res      *http.Response
	write    func(p []byte, last bool) error
	sent     int64
	complete bool
}

// copyBody passes the response body to write, in parts that are as large as possible without waiting.
func (w *responseWriter) copyBody(res *http.Response, write func(p []byte, last bool) error) error {
	buffer := w.x.g.buffers.Get()
	defer w.x.g.buffers.Put(buffer)
	c := bodyCopy{res: res, write: write}
	// Over HTTP/2 and to a peer, each write must complete within the stall timeout, whatever its size.
	mayGrow := w.x.in.ProtoMajor < 2 && !w.x.arrival.Relayed
	for fast := false; !c.complete; {
		var err error
		switch {
		case c.sent < bulkAfter || !mayGrow:
			_, err = c.copyPart(buffer[:])
		case fast:
			fast, err = false, c.copyBulk(&w.x.g.bulk)
		default:
			fast, err = c.copyTimed(buffer[:])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// copyBulk copies parts with a large buffer while they are fast. It does nothing if there is none.
func (c *bodyCopy) copyBulk(buffers *bulkBuffers) (err error) {
	buffer := buffers.get()
	if buffer == nil {
		return nil
	}
	defer buffers.put(buffer)
	for fast := true; fast && err == nil && !c.complete; {
		fast, err = c.copyTimed(buffer[:])
	}
	return err
}

// copyTimed is like copyPart, and reports whether the part was large and fast.
func (c *bodyCopy) copyTimed(buffer []byte) (fast bool, err error) {
	start := time.Now()
	n, err := c.copyPart(buffer)
	return n >= bufferSize/2 && time.Since(start) < bulkTime, err
}

// copyPart copies one part of the body, and returns its size.
func (c *bodyCopy) copyPart(buffer []byte) (int, error) {
	length := c.res.ContentLength
	n, err := readAvailable(c.res.Body, buffer)
	if c.sent += int64(n); length > 0 && c.sent > length { // 0 may also mean that the length was not set
		return n, http.ErrContentLength
	}
	c.complete = errors.Is(err, io.EOF) && c.sent >= length
	if failed := c.write(buffer[:n], c.sent == length || c.complete && length < 0); failed != nil || c.complete {
		return n, failed
	}
	return n, err
}

// readAvailable reads from r, and continues until p is full or another read could block.
func readAvailable(r io.Reader, p []byte) (n int, err error) {
	for more := true; more; more = err == nil && n < len(p) && rawio.Buffered(r) > 0 {
		var m int
		m, err = r.Read(p[n:])
		n += m
	}
	return n, err
}

// writeChunk writes and flushes part of the response body. The last chunk is left for
// net/http to flush when the handler returns, except for larger HTTP/2 responses, where
// the flush may block on the client and needs the stall timer.
func (w *responseWriter) writeChunk(p []byte, last bool) error {
	if len(p) == 0 {
		return nil
	}
	if len(p) > bufferSize && w.x.in.TLS != nil { // only HTTP/1 has such parts; see copyBody
		return w.writeGathered(p)
	}
	if last && w.x.in.ProtoMajor >= 2 && w.sent == 0 && len(p) <= http2BufferSize {
		return w.writeSmall(p)
	}
	if _, err := w.Write(p); err != nil {
		return err
	}
	if last && w.x.in.ProtoMajor < 2 {
		return nil
	}
	return w.FlushError()
}

// writeGathered writes and flushes a large part of a response over TLS and HTTP/1.
func (w *responseWriter) writeGathered(p []byte) (err error) {
	failed := w.x.conn.Gather(func() {
		if _, err = w.Write(p); err == nil {
			err = w.FlushError()
		}
	})
	w.endWrite(0, failed)
	return cmp.Or(err, failed)
}
