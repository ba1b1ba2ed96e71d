package h1

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"strconv"
	"strings"

	"meridian/gateway/tunnel"
)

// errBufferedOnly is returned by a read that may use only data that was already
// received.
var errBufferedOnly = errors.New("no more buffered data")

// Read implements io.Reader for the response body. It returns the last bytes together
// with io.EOF.
func (x *exchange) Read(p []byte) (int, error) {
	if err := x.beginRead(); err != nil {
		return 0, err
	}
	n, err := x.decode(p)
	if closed := x.endRead(err); closed || err != nil {
		x.finish(!closed && errors.Is(err, io.EOF))
	}
	return n, err
}

// Buffered returns a number of bytes of the body that can be read without blocking.
func (x *exchange) Buffered() int {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.closed || x.err != nil || x.conn.in == nil {
		return 0
	}
	b, left := x.conn.in.unread(), x.left
	switch {
	case x.kind == bodyUntilClose:
		return len(b)
	case x.kind == bodyChunked && left == 0:
		var line []byte
		line, b, _ = bytes.Cut(bytes.TrimPrefix(b, []byte("\r\n")), []byte("\r\n"))
		if len(b) > 0 {
			left, _ = chunkSize(line) // the next Read reports the error
		}
	}
	return int(min(int64(len(b)), left))
}

// beginRead marks a Read as in progress, or returns the error that it must return.
func (x *exchange) beginRead() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	switch {
	case x.closed:
		return http.ErrBodyReadAfterClose
	case x.err != nil:
		return x.err
	}
	x.reading = true
	return nil
}

// endRead marks the Read as finished, and reports whether Close was called in the
// meantime.
func (x *exchange) endRead(err error) (closed bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.reading, x.err = false, err
	return x.closed
}

// Close implements io.Closer. The connection is reused if the rest of the response is
// already buffered, and closed otherwise.
func (x *exchange) Close() error {
	switch reading, released := x.markClosed(); {
	case reading:
		x.conn.abort() // the pending Read then releases the connection
	case !released:
		x.finish(x.discardBuffered())
	}
	return nil
}

// markClosed marks the body as closed. It reports whether a Read is in progress, and
// whether the connection was already released.
func (x *exchange) markClosed() (reading, released bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	reading, released = x.reading, x.err != nil || x.closed
	x.closed = true
	return reading, released
}

// discardBuffered discards the buffered rest of the response, and reports whether that
// included its end.
func (x *exchange) discardBuffered() bool {
	x.bufferedOnly = true
	var skipped [512]byte
	for range 2 * readBufferSize {
		if _, err := x.decode(skipped[:]); err != nil {
			return errors.Is(err, io.EOF)
		}
	}
	return false
}

// decode reads from the body according to its framing.
func (x *exchange) decode(p []byte) (int, error) {
	switch {
	case len(p) == 0:
		return 0, nil
	case x.kind == bodyChunked:
		return x.readChunked(p)
	case x.kind == bodyUntilClose:
		return x.readData(p, math.MaxInt64)
	}
	n, err := x.readData(p, x.left)
	x.left -= int64(n)
	if err == nil && x.left == 0 {
		return n, io.EOF
	}
	return n, unexpectedEOF(err)
}

// readData reads at most left bytes. It bypasses the read buffer if that is empty and p
// is at least as large.
func (x *exchange) readData(p []byte, left int64) (int, error) {
	p = p[:min(int64(len(p)), left)]
	in := x.conn.input()
	if in.r == in.w {
		if len(p) >= len(in.b) && !x.bufferedOnly {
			x.conn.releaseInput() // the caller may take long to pass p on
			return x.receive(p)
		}
		if err := x.fill(len(in.b)); err != nil {
			return 0, err
		}
	}
	n := copy(p, in.unread())
	in.r += n
	return n, nil
}

// unexpectedEOF converts io.EOF to io.ErrUnexpectedEOF.
func unexpectedEOF(err error) error {
	if err == io.EOF { //nolint:errorlint // only an unwrapped io.EOF means the end of the stream
		return io.ErrUnexpectedEOF
	}
	return err
}

// declaredTrailers removes the Trailer header from header, and returns a map with the
// names that it lists.
func declaredTrailers(header http.Header) http.Header {
	lists, ok := header["Trailer"]
	if !ok {
		return nil
	}
	delete(header, "Trailer")
	var out http.Header
	for _, list := range lists {
		for name := range strings.SplitSeq(list, ",") {
			name = http.CanonicalHeaderKey(trim(name))
			if !validName(name) || isReservedHeader(name) || len(out) == maxHeaders {
				continue
			}
			if out == nil {
				out = http.Header{}
			}
			out[name] = nil
		}
	}
	return out
}

const (
	maxChunkLine  = 256
	freeChunkLine = 16       // bytes of each chunk size line that do not count as extensions
	maxExtension  = 16 << 10 // limit on extension bytes, of which each data byte forgives two
)

// chunkState is the state of the decoder for a chunked body (RFC 9112 §7.1).
type chunkState struct {
	expectCRLF     bool // the CRLF after a chunk's data comes next
	extensionBytes int  // extension bytes that count towards maxExtension
}

// readChunked reads from the current chunk, advancing to the next one if necessary.
func (x *exchange) readChunked(p []byte) (int, error) {
	if x.left == 0 {
		if err := x.nextChunk(); err != nil {
			return 0, err
		}
	}
	n, err := x.readData(p, x.left)
	x.left -= int64(n)
	if err != nil {
		return n, unexpectedEOF(err)
	}
	if x.left == 0 {
		x.chunks.expectCRLF = true
		const end = "\r\n0\r\n\r\n"
		if in := x.conn.input(); bytes.HasPrefix(in.unread(), []byte(end)) {
			in.r += len(end)
			return n, io.EOF
		}
	}
	return n, nil
}

// nextChunk advances to the data of the next chunk. After the last chunk, it reads the
// trailers and returns io.EOF.
func (x *exchange) nextChunk() error {
	if x.chunks.expectCRLF {
		line, err := x.chunkLine(2)
		if err != nil {
			return err
		}
		if len(line) > 0 {
			return &ResponseError{"a chunk is longer than its declared size"}
		}
		x.chunks.expectCRLF = false
	}
	line, err := x.chunkLine(maxChunkLine)
	if err != nil {
		return err
	}
	size, err := chunkSize(line)
	if err != nil {
		return err
	}
	x.chunks.extensionBytes += max(0, len(line)-freeChunkLine)
	x.chunks.extensionBytes -= int(min(int64(x.chunks.extensionBytes), 2*min(size, maxExtension)))
	if x.chunks.extensionBytes > maxExtension {
		return &ResponseError{"the body has too many chunk extensions for its amount of data"}
	}
	x.left = size
	if size > 0 {
		return nil
	}
	return x.readTrailers()
}

// chunkLine returns the next line without its CRLF. The line may be at most n bytes
// long, including the CRLF. The result is valid until the next read.
func (x *exchange) chunkLine(n int) ([]byte, error) {
	for {
		b := x.conn.input().unread()
		end := bytes.IndexByte(b, '\n')
		switch {
		case end > 0 && end < n && b[end-1] == '\r':
			x.conn.in.r += end + 1
			return b[:end-1], nil
		case end >= 0 && end < n:
			return nil, &ResponseError{"a chunk line ends with LF instead of CRLF"}
		case len(b) >= n:
			return nil, &ResponseError{fmt.Sprintf("chunk line %.32q does not end within %d bytes", b, n)}
		}
		if err := x.fill(readBufferSize); err != nil {
			return nil, unexpectedEOF(err)
		}
	}
}

// chunkSize parses the size in a chunk line, which has 1 to 16 hexadecimal digits. It
// validates and ignores any extensions after a semicolon.
func chunkSize(line []byte) (int64, error) {
	digits, extensions, _ := bytes.Cut(line, []byte(";"))
	size, err := strconv.ParseUint(string(digits), 16, 64)
	if err != nil || len(digits) > 16 || size > 1<<62 {
		return 0, &ResponseError{fmt.Sprintf("chunk size %.32q must be a hexadecimal number between 0 and 4000000000000000", line)}
	}
	if !validText(string(extensions)) {
		return 0, &ResponseError{fmt.Sprintf("chunk extension %.32q contains a control character", extensions)}
	}
	return int64(size), nil
}

// readTrailers reads the trailers after the last chunk and returns io.EOF. It drops
// trailers that would affect framing or routing.
func (x *exchange) readTrailers() error {
	text, lines, err := x.readSection("")
	if err != nil {
		return unexpectedEOF(err)
	}
	if lines == 0 {
		return io.EOF
	}
	header, err := parseHeaders(text, lines)
	if err != nil {
		return err
	}
	for name, values := range header {
		if isReservedHeader(name) {
			continue
		}
		if x.res.Trailer == nil {
			x.res.Trailer = http.Header{}
		}
		x.res.Trailer[name] = values
	}
	return io.EOF
}

// upgradedConn is the Body of a 101 response. It consists of the data that was received
// after the headers, followed by the connection, which now belongs to the caller. It is
// independent of the request's context.
type upgradedConn struct {
	net.Conn
	c    *conn
	rest []byte
}

// switchProtocols validates a 101 response and hands the connection to the caller.
func (x *exchange) switchProtocols() (*http.Response, error) {
	if x.res.Close {
		return nil, &ResponseError{"101 Switching Protocols must not have a body or Connection: close"}
	}
	if !x.msg.upgrade || x.res.Header["Upgrade"] == nil || !hasToken(x.res.Header["Connection"], "upgrade") {
		return nil, &ResponseError{"101 Switching Protocols was not requested, or has no Upgrade and Connection headers"}
	}
	if !x.onCancel.Stop() {
		return nil, context.Cause(x.req.Context())
	}
	c := x.conn
	t := &upgradedConn{Conn: c.nc, c: c, rest: bytes.Clone(c.in.unread())}
	c.releaseInput()
	x.updateDeadline()
	x.res.Body, x.res.ContentLength = t, 0
	return &x.res, nil
}

// Read implements io.Reader.
func (t *upgradedConn) Read(p []byte) (int, error) {
	if len(t.rest) > 0 {
		n := copy(p, t.rest)
		t.rest = t.rest[n:]
		return n, nil
	}
	return t.Conn.Read(p)
}

// CloseWrite half-closes the connection.
func (t *upgradedConn) CloseWrite() error { return tunnel.CloseWrite(t.Conn) }

// Close implements io.Closer.
func (t *upgradedConn) Close() error {
	t.c.close()
	return nil
}
