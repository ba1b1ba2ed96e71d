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
)

// flight is one attempt in progress: the request as sent, with its body and the
// answer's. It is one allocation.
type flight struct {
	req  http.Request
	url  url.URL
	down download
}

// prepare makes the request for e from r.
func (f *flight) prepare(r *http.Request, e *endpoint) {
	f.req = *r
	e.join(&f.url, r.URL)
	f.req.URL, f.req.RequestURI = &f.url, ""
	if f.req.Host == "" || e.origin.way.absolute() {
		f.req.Host = e.host
	}
	if h := e.header.Get("Host"); h != "" {
		f.req.Host = h
	}
	_, agent := r.Header["User-Agent"]
	upgrade := len(r.Header["Upgrade"]) > 0
	if len(e.header) == 0 && agent && !upgrade {
		return
	}
	header := make(http.Header, len(r.Header)+len(e.header)+2)
	maps.Copy(header, r.Header)
	for name := range header { // CGI and its successors treat X_Key like X-Key
		if len(e.header) > 0 && strings.Contains(name, "_") && e.header.Get(strings.ReplaceAll(name, "_", "-")) != "" {
			delete(header, name)
		}
	}
	maps.Copy(header, e.header)
	delete(header, "Host")
	if !agent {
		header["User-Agent"] = nil // prevents a default one
	}
	if upgrade {
		header["Connection"] = []string{"Upgrade"}
	}
	f.req.Header = header
}

// ours is the prefix of fields that only gateways set.
const ours = "Meridian-"

// disown removes fields from an answer that only gateways may set.
func disown(header http.Header) {
	for name := range header {
		if len(name) >= len(ours) && name[0]|0x20 == 'm' && strings.EqualFold(strings.ReplaceAll(name[:len(ours)], "_", "-"), ours) {
			delete(header, name)
		}
	}
}

// download is the body of an answer: closing it ends the attempt's use of the
// line.
type download struct {
	io.ReadCloser
	line   *line
	counts *counts
	cancel func() // nil: nothing to cancel
	once   sync.Once
}

// Close implements io.Closer.
func (d *download) Close() error {
	err := d.ReadCloser.Close()
	d.once.Do(d.leave)
	return err
}

func (d *download) leave() {
	if d.cancel != nil {
		d.cancel()
	}
	d.counts.inFlight.Add(-1)
	d.line.leave()
}

// conversation is the body of a 101: both directions.
type conversation struct {
	*download
	io.Writer
}

const mostReplay = 64 << 10 // octets of a body that is kept in memory for retries

// source is the body of a request, over all its attempts.
type source struct {
	body   io.ReadCloser
	again  func() (io.ReadCloser, error) // nil: it can be sent only once
	begun  atomic.Bool                   // an octet was read, of a body that can be sent only once
	failed atomic.Pointer[error]
	once   sync.Once
}

func (s *source) close() { s.once.Do(func() { _ = s.body.Close() }) }

// hold reads a small body into memory, so that it can be sent again.
func (s *source) hold(n int64) error {
	text := make([]byte, n)
	if _, err := io.ReadFull(s.body, text); err != nil {
		return &BodyError{Err: err}
	}
	s.again = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(text)), nil }
	return nil
}

// upload is a source in one try of one address. A transport closes the body
// even if it could not connect; a source that was not read yet stays open for
// the next try.
type upload struct {
	from *source
	body io.ReadCloser

	reading atomic.Bool // a read waits for the client
	cut     atomic.Bool // it did when the transport gave up

	mu     sync.Mutex
	closed bool
	last   bool // no other try follows
}

// try returns the body for one more try.
func (s *source) try() (*upload, error) {
	if s.again == nil {
		return &upload{from: s, body: s.body}, nil
	}
	body, err := s.again()
	if err != nil {
		return nil, &BodyError{Err: err}
	}
	return &upload{from: s, body: body}, nil
}

// Read implements io.Reader.
func (u *upload) Read(p []byte) (int, error) {
	if u.from.again == nil {
		u.from.begun.Store(true)
	}
	u.reading.Store(true)
	n, err := u.body.Read(p)
	u.reading.Store(false)
	if err != nil && !errors.Is(err, io.EOF) {
		u.mu.Lock()
		defer u.mu.Unlock()
		if !u.closed {
			u.from.failed.CompareAndSwap(nil, &err)
		}
	}
	return n, err
}

// Close implements io.Closer.
func (u *upload) Close() error {
	if u.reading.Load() {
		u.cut.Store(true)
	}
	u.mu.Lock()
	u.closed = true
	last := u.last || u.from.begun.Load()
	u.mu.Unlock()
	if last { // also while a Read waits, which this ends
		u.from.close()
	}
	if u.from.again != nil {
		return u.body.Close()
	}
	return nil
}

// awaited reports whether the try waits, or waited at its end, for the client
// to send more of the body.
func (u *upload) awaited() bool { return u != nil && (u.reading.Load() || u.cut.Load()) }

// settle marks the last try: the source is closed with the upload.
func (u *upload) settle() {
	u.mu.Lock()
	u.last = true
	closed := u.closed
	u.mu.Unlock()
	if closed {
		u.from.close()
	}
}
