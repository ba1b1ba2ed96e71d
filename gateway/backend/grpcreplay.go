package backend

import (
	"errors"
	"io"
	"net/http"
	"sync"
)

// errUnprocessed means that the backend turned a call away without processing it, with
// GOAWAY or REFUSED_STREAM. Healthy servers do that when they restart or limit the age of
// connections.
var errUnprocessed = errors.New("the backend did not accept the call on this connection")

// sendReplaying sends a gRPC call whose body can be read only once. Like gRPC clients, it
// transparently resends a call that the backend has not processed.
// That is impossible if the body exceeds maxReplayBytes, or if a read is still waiting for the client.
func sendReplaying(t http.RoundTripper, r *http.Request, maxResends int) (*http.Response, int, error) {
	if bounded, ok := t.(*boundedTransport); ok {
		t = bounded.Transport // its time limit does not suit client streams
	}
	body := &replayBody{source: r.Body}
	for resends := 0; ; resends++ {
		reader, out := &replayReader{body: body}, *r
		out.Body = reader
		out.GetBody = func() (io.ReadCloser, error) { return nil, errUnprocessed } // called only if resending is safe
		res, err := t.RoundTrip(&out)
		if err != nil {
			_ = reader.Close()
		}
		if !errors.Is(err, errUnprocessed) || !body.replayable() {
			reader.markLast()
			return res, resends, err
		}
		if resends >= maxResends {
			reader.markLast()
			return nil, resends, errTooManyResends
		}
	}
}

// replayBody remembers the beginning of a request body, up to maxReplayBytes, until it is
// clear that the request will not be sent again.
type replayBody struct {
	source io.ReadCloser

	mu      sync.Mutex // also guards the fields of the readers
	data    []byte     // what has been read from source
	eof     bool
	reading bool // a reader is waiting for source
	final   bool // the body cannot be sent again, so data no longer grows
}

func (b *replayBody) replayable() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return !b.final
}

// replayReader reads a replayBody from its start.
type replayReader struct {
	body   *replayBody
	offset int // in body.data
	closed bool
}

// Read implements io.Reader.
func (r *replayReader) Read(p []byte) (int, error) {
	b := r.body
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case r.closed:
		return 0, http.ErrBodyReadAfterClose
	case r.offset < len(b.data):
		n := copy(p, b.data[r.offset:])
		r.offset += n
		return n, nil
	case b.eof:
		return 0, io.EOF
	}
	b.reading = true
	b.mu.Unlock()
	n, err := b.source.Read(p)
	b.mu.Lock()
	b.reading, b.eof = false, errors.Is(err, io.EOF)
	b.final = b.final || len(b.data)+n > maxReplayBytes || err != nil && !b.eof
	if b.final {
		b.data = nil
	} else {
		b.data = append(b.data, p[:n]...)
	}
	r.offset = len(b.data)
	return n, err
}

// Close implements io.Closer. It leaves the source open for another reader, unless a Read
// has to be interrupted.
func (r *replayReader) Close() error {
	b := r.body
	b.mu.Lock()
	first := !r.closed
	r.closed, b.final = true, b.final || first && b.reading
	final := b.final
	b.mu.Unlock()
	if first && final {
		return b.source.Close()
	}
	return nil
}

// markLast marks r as the last reader, so that closing it also closes the source.
func (r *replayReader) markLast() {
	b := r.body
	b.mu.Lock()
	closeNow := r.closed && !b.final
	b.final = true
	b.mu.Unlock()
	if closeNow {
		_ = b.source.Close()
	}
}
