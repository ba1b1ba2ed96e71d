package expr

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"
	"time"

	"meridian/gateway/membudget"
)

// Message is a Request or a Response. Its methods work on the raw body, which may be compressed.
// Use ReadContent and ReplaceContent for the decompressed body.
type Message interface {
	// Body buffers and returns the whole body, charging its size to the memory account. Errors have
	// the type *Error. If the body exceeds limit bytes, the error's kind is Limit and the message
	// can still be sent. After any other error the body is lost.
	Body(memory *membudget.Account, limit int) ([]byte, error)

	// SetReservedBody replaces the body with data, which is kept, not copied. The caller has already
	// charged data to the memory account. The charge is released when the body is replaced.
	SetReservedBody(memory *membudget.Account, data []byte)

	message() message
}

// message points to the body-related fields of an http.Request or http.Response, so that the same
// code can handle both.
type message struct {
	stream   *io.ReadCloser
	length   *int64
	encoding *[]string
	header   http.Header
	body     *body
}

// body holds the buffered form of a message body. A body is streamed unless a policy reads or
// replaces it.
type body struct {
	data        []byte
	buffered    bool               // data holds the whole body
	readStarted bool               // a policy has tried to read the whole stream
	memory      *membudget.Account // account that data is charged to; may be nil
	waited      time.Duration      // time spent waiting for the sender

	decoded       []byte             // decompressed data, cached by ReadContent
	decodedMemory *membudget.Account // the account in which decoded is reserved
}

// load implements Message.Body.
func (b *body) load(m message, memory *membudget.Account, limit int) ([]byte, error) {
	if b.rewind(m) {
		return b.data, nil
	}
	stream := *m.stream
	if stream == nil {
		stream = http.NoBody
	}
	b.readStarted = true
	began := time.Now()
	data, err := memory.ReadAll(stream, limit+1)
	b.waited += time.Since(began)
	switch {
	case err != nil:
		*m.stream = readCloser{failedReader{err}, stream}
		return nil, bodyError(err)
	case len(data) > limit:
		*m.stream = readCloser{io.MultiReader(bytes.NewReader(data), stream), stream}
		return nil, bodyTooLong(limit)
	}
	b.data, b.buffered, b.memory = data, true, memory
	b.rewind(m)
	return data, stream.Close()
}

func bodyTooLong(limit int) *Error {
	return fail(Limit, fmt.Sprintf("The body is longer than %d bytes.", limit))
}

// replace sets the body to data and updates the length and transfer encoding.
func (b *body) replace(m message, memory *membudget.Account, data []byte) {
	b.release()
	b.data, b.buffered, b.memory = data, true, memory
	*m.length, *m.encoding = int64(len(data)), nil
	if m.header.Get("Content-Length") != "" {
		m.header.Set("Content-Length", strconv.Itoa(len(data)))
	}
	b.rewind(m)
}

// release returns the body's memory to the budget.
func (b *body) release() {
	b.memory.Release(len(b.data))
	b.memory = nil
	b.releaseDecoded()
}

func (b *body) releaseDecoded() {
	b.decodedMemory.Release(len(b.decoded))
	b.decoded, b.decodedMemory = nil, nil
}

// rewind resets the message's stream to the start. It returns false if the body is not buffered.
func (b *body) rewind(m message) bool {
	if !b.buffered {
		return false
	}
	*m.stream = http.NoBody
	if len(b.data) > 0 {
		*m.stream = b.reader()
	}
	return true
}

// reader returns a new reader for the buffered body.
func (b *body) reader() io.ReadCloser { return &bufferReader{rest: b.data} }

// bufferReader reads a buffered body. It drops its reference to the data at EOF or Close.
// Otherwise, a long streaming response would keep the request body in memory.
type bufferReader struct {
	mu     sync.Mutex
	rest   []byte
	closed bool
}

// Read implements io.Reader.
func (r *bufferReader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.closed:
		return 0, http.ErrBodyReadAfterClose
	case len(r.rest) == 0:
		return 0, io.EOF
	}
	n := copy(p, r.rest)
	if r.rest = r.rest[n:]; len(r.rest) == 0 {
		r.rest = nil
	}
	return n, nil
}

// Close implements io.Closer.
func (r *bufferReader) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed, r.rest = r.closed || len(r.rest) > 0, nil
	return nil
}

// readCloser combines a Reader with a separate Closer.
type readCloser struct {
	io.Reader
	io.Closer
}

// failedReader always returns err. It replaces a body that failed after being partly read.
type failedReader struct{ err error }

// Read implements io.Reader.
func (r failedReader) Read([]byte) (int, error) { return 0, r.err }

// SetReservedBody implements Message.
func (r *Request) SetReservedBody(memory *membudget.Account, data []byte) {
	if len(r.received) > MaxReceived {
		r.received = nil
	}
	r.content.replace(r.message(), memory, data)
	r.Rewind()
}

// SetReservedBody implements Message.
func (r *Response) SetReservedBody(memory *membudget.Account, data []byte) {
	if r.tunnel() {
		memory.Release(len(data))
		return
	}
	if r.HTTP.Body != nil && !r.content.buffered {
		_ = r.HTTP.Body.Close() // the stream is not read any more
	}
	r.content.replace(r.message(), memory, data)
}

// ReplayBuffered reads a buffered body to the end and rewinds it, so that any wrapper around
// HTTP.Body sees the data. It does nothing if the body is not buffered.
func (r *Response) ReplayBuffered() {
	if r.content.buffered {
		_, _ = io.Copy(io.Discard, r.HTTP.Body) // the data is in memory
		r.content.rewind(r.message())
	}
}

// Discard closes the body of a response that will not be sent, and releases its memory. A body that
// was already buffered remains readable.
func (r *Response) Discard() {
	r.content.release()
	if r.HTTP != nil && r.HTTP.Body != nil && !r.content.buffered {
		_ = r.HTTP.Body.Close() // the rest is not needed
	}
}

// Finish closes the request's memory account after the policies have run. A large buffered response
// body stays charged until the caller closes that body.
func (x *Context) Finish() {
	if r := x.Request; r != nil && r.content.buffered {
		r.content.data, r.received, r.HTTP.Body, r.HTTP.GetBody = nil, nil, http.NoBody, nil
		r.content.releaseDecoded()
	}
	if x.Response != nil {
		x.Response.content.releaseDecoded()
	}
	if r := x.Response; r != nil && r.content.memory != nil && len(r.content.data) > membudget.Allowance {
		r.HTTP.Body = x.Memory.CloseAfter(r.content.data)
		r.content.data = nil
		return
	}
	x.Memory.Close()
}
