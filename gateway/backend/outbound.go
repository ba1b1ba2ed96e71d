package backend

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"

	"meridian/gateway/record"
	"meridian/gateway/tunnel"
	"meridian/internal/network/rawio"
)

// outboundRequest holds the outgoing request of one attempt, its URL and the wrapper of
// its response body, so that all three need only one allocation.
type outboundRequest struct {
	req  http.Request
	url  url.URL
	body responseBody
}

// prepare builds the request to e from the incoming request r.
func (out *outboundRequest) prepare(r *http.Request, e *endpoint, c *Call) {
	out.req = *r
	u := r.URL
	if c.Rewrite {
		u, out.req.Host = &url.URL{Path: c.Path, RawPath: c.RawPath, RawQuery: u.RawQuery, ForceQuery: u.ForceQuery}, ""
	}
	e.joinURL(&out.url, u)
	out.req.URL, out.req.RequestURI = &out.url, ""
	out.req.Host, c.KeptHost = e.hostHeader(out.req.Host, c.ClientHost)
	_, agent := r.Header["User-Agent"]
	upgrade := len(r.Header["Upgrade"]) > 0
	if len(e.authHeader) == 0 && agent && !upgrade {
		return
	}
	header := make(http.Header, len(r.Header)+len(e.authHeader)+2)
	maps.Copy(header, r.Header)
	for name := range header { // CGI-style servers treat X_Key like X-Key, so it must not shadow a credential.
		if len(e.authHeader) > 0 && strings.Contains(name, "_") && e.authHeader.Get(strings.ReplaceAll(name, "_", "-")) != "" {
			delete(header, name)
		}
	}
	maps.Copy(header, e.authHeader)
	delete(header, "Host")
	if !agent {
		header["User-Agent"] = nil // stops net/http from adding its default
	}
	if upgrade {
		header["Connection"] = []string{"Upgrade"}
		record.SpellWebSocketHeaders(header)
	}
	out.req.Header = header
}

// gatewayHeaderPrefix is the prefix of headers that only gateways may set.
const gatewayHeaderPrefix = "Meridian-"

// removeGatewayHeaders removes the headers that only gateways may set from a backend's
// response.
func removeGatewayHeaders(header http.Header) {
	for name := range header {
		if len(name) >= len(gatewayHeaderPrefix) && name[0]|0x20 == 'm' && strings.EqualFold(strings.ReplaceAll(name[:len(gatewayHeaderPrefix)], "_", "-"), gatewayHeaderPrefix) {
			delete(header, name)
		}
	}
}

// responseBody wraps the body of a backend's response. Closing it ends the attempt and
// releases the connection pool.
type responseBody struct {
	io.ReadCloser
	conns  *connPool
	counts *counters
	cancel func() // nil if there is no context to cancel
	once   sync.Once
}

// Buffered returns a number of bytes that can be read without blocking.
func (d *responseBody) Buffered() int { return rawio.Buffered(d.ReadCloser) }

// Close implements io.Closer.
func (d *responseBody) Close() error {
	err := d.ReadCloser.Close()
	d.once.Do(d.release)
	return err
}

func (d *responseBody) release() {
	if d.cancel != nil {
		d.cancel()
	}
	d.counts.inFlight.Add(-1)
	d.conns.release()
}

// upgradedBody is the body of a 101 response, which can be both read and written.
type upgradedBody struct {
	*responseBody
	io.Writer
	*attachment
}

// CloseWrite half-closes the connection.
func (b upgradedBody) CloseWrite() error { return tunnel.CloseWrite(b.Writer) }

const maxReplayBytes = 64 << 10 // largest request body that is buffered for retries, in bytes

// requestBody holds the body of a request across all its attempts.
type requestBody struct {
	body     io.ReadCloser
	getBody  func() (io.ReadCloser, error) // returns a fresh copy; nil if the body can be sent only once
	buffered []byte                        // set by buffer
	started  atomic.Bool                   // reading has begun; tracked only if getBody is nil
	readErr  atomic.Pointer[error]
	once     sync.Once
}

func (s *requestBody) close() { s.once.Do(func() { _ = s.body.Close() }) }

// buffer reads a body of n bytes into memory, so that it can be sent again.
func (s *requestBody) buffer(n int64) error {
	text := make([]byte, n)
	if _, err := io.ReadFull(s.body, text); err != nil {
		return &BodyError{Err: err}
	}
	s.buffered = text
	s.getBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(text)), nil }
	return nil
}

// bodyReader is the view of a requestBody that the transport gets for one try.
// Transports close the body even if they could not connect, so bodyReader keeps an
// unread body open for the next try.
type bodyReader struct {
	source *requestBody
	body   io.ReadCloser

	reading     atomic.Bool // a Read is waiting for the client
	interrupted atomic.Bool // a Read was waiting when the transport closed the body

	mu     sync.Mutex
	closed bool
	last   bool // no further try will follow
}

// newReader returns the reader for the next try.
func (s *requestBody) newReader() (*bodyReader, error) {
	if s.getBody == nil {
		return &bodyReader{source: s, body: s.body}, nil
	}
	body, err := s.getBody()
	if err != nil {
		return nil, &BodyError{Err: err}
	}
	return &bodyReader{source: s, body: body}, nil
}

// Buffered returns a number of bytes that can be read without blocking.
func (u *bodyReader) Buffered() int { return rawio.Buffered(u.body) }

// Read implements io.Reader.
func (u *bodyReader) Read(p []byte) (int, error) {
	if u.source.getBody == nil {
		u.source.started.Store(true)
	}
	u.reading.Store(true)
	n, err := u.body.Read(p)
	u.reading.Store(false)
	if err != nil && !errors.Is(err, io.EOF) {
		u.mu.Lock()
		defer u.mu.Unlock()
		if !u.closed {
			u.source.readErr.CompareAndSwap(nil, &err)
		}
	}
	return n, err
}

// Close implements io.Closer.
func (u *bodyReader) Close() error {
	if u.reading.Load() {
		u.interrupted.Store(true)
	}
	u.mu.Lock()
	u.closed = true
	last := u.last || u.source.started.Load()
	u.mu.Unlock()
	if last { // this also interrupts a pending Read
		u.source.close()
	}
	if u.source.getBody != nil {
		return u.body.Close()
	}
	return nil
}

// waitingForClient reports whether the try is waiting for the client to send more of
// the body, or was waiting when it ended.
func (u *bodyReader) waitingForClient() bool {
	return u != nil && (u.reading.Load() || u.interrupted.Load())
}

// markLast marks this as the last try, so that closing the reader also closes the
// request body.
func (u *bodyReader) markLast() {
	u.mu.Lock()
	u.last = true
	closed := u.closed
	u.mu.Unlock()
	if closed {
		u.source.close()
	}
}
