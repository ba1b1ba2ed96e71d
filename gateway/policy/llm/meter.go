package llm

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"sync"

	"meridian/gateway/policy/coding"
)

// Usage is what a Meter has found in a body.
type Usage struct {
	Prompt     int  // estimated for a request; for a response as reported, or 0
	Completion int  // as reported, plus an estimate of the text that no report covers
	Stream     bool // the request asks for a streamed response
	Final      bool // the response has had its last event

	MaxOutput  int    // the request's max_output_tokens, or 0
	ID         string // identifies a response that can be fetched again
	Pending    bool   // the model is still generating the response in the background
	Background bool   // the response states that it is or was generated in the background
	Foreground bool   // the response states that it was not generated in the background
}

// Limits on the decompressed bytes that are scanned.
const (
	maxRequest  = 8 << 20
	maxResponse = 1 << 30
)

// Meter counts the tokens of one body. It is safe for concurrent use, and must be closed.
type Meter struct {
	plain      lockedScanner
	compressed *io.PipeWriter // nil if the body is not compressed
	decoder    sync.WaitGroup
	// undecoded reads a request that claims to be compressed as if it were not, because many
	// servers ignore Content-Encoding. It is nil for other bodies.
	undecoded *Meter
}

type lockedScanner struct {
	mu      sync.Mutex
	scanner scanner
	frames  *frameReader // nil unless the body is an AWS event stream
}

// Write implements io.Writer.
func (l *lockedScanner) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.frames != nil {
		l.frames.scan(p, &l.scanner)
		return len(p), nil
	}
	return l.scanner.Write(p)
}

// NewRequestMeter returns a Meter for the body of a request with the given headers.
func NewRequestMeter(h http.Header) *Meter {
	m := newMeter(h, scanner{visitor: &requestVisitor{binary: isBinary(h)}}, maxRequest)
	if m.compressed != nil {
		m.undecoded = NewRequestMeter(nil)
	}
	return m
}

// NewResponseMeter returns a Meter for the body of a response with the given headers.
func NewResponseMeter(h http.Header) *Meter {
	v := &responseVisitor{knownFormat: isBinary(h)}
	for header, name := range map[string]string{"X-Amzn-Bedrock-Input-Token-Count": "input_tokens", "X-Amzn-Bedrock-Output-Token-Count": "output_tokens"} {
		if n := parseCount(h.Get(header)); n > 0 {
			v.report(name, n)
		}
	}
	s := scanner{visitor: v, events: HasType(h, "text/event-stream")}
	if s.events || HasType(h, "text/plain") {
		s.prose = &v.other
	}
	m := newMeter(h, s, maxResponse)
	if HasType(h, "application/vnd.amazon.eventstream") {
		m.plain.frames = &frameReader{}
	}
	return m
}

// HasType reports whether the Content-Type header has the given media type.
func HasType(h http.Header, mediaType string) bool {
	declared, _, _ := strings.Cut(h.Get("Content-Type"), ";")
	return strings.EqualFold(strings.TrimSpace(declared), mediaType)
}

// isBinary reports whether a body, such as a recording or a file upload, has no text to estimate.
func isBinary(h http.Header) bool {
	if name := strings.Join(coding.Applied(h), ","); name != "" && !coding.Lightweight(name) {
		return true
	}
	group, _, _ := strings.Cut(strings.ToLower(h.Get("Content-Type")), "/")
	return group == "multipart" || group == "audio" || group == "image" || group == "video" || HasType(h, "application/octet-stream")
}

func newMeter(h http.Header, s scanner, limit int64) *Meter {
	m := &Meter{plain: lockedScanner{scanner: s}}
	name := strings.Join(coding.Applied(h), ",")
	if !coding.Lightweight(name) {
		return m
	}
	r, w := io.Pipe()
	m.compressed = w
	m.decoder.Go(func() {
		if plain, err := coding.NewReader(name, bufio.NewReader(r)); err == nil {
			_, _ = io.CopyN(&m.plain, plain, limit) // a damaged body counts as far as it can be read
		}
		_ = r.Close() // never fails
	})
	return m
}

// Scan reads the next part of the body.
func (m *Meter) Scan(p []byte) {
	if m.undecoded != nil {
		m.undecoded.Scan(p)
	}
	if m.compressed == nil {
		_, _ = m.plain.Write(p) // never fails
	} else if len(p) > 0 {
		_, _ = m.compressed.Write(p) // fails only after the decoder has stopped
	}
}

// Close waits until everything that was passed to Scan has been counted. It may be called
// more than once.
func (m *Meter) Close() {
	if m.compressed != nil {
		_ = m.compressed.Close() // never fails
		m.decoder.Wait()
	}
}

// Usage returns the result so far.
func (m *Meter) Usage() Usage {
	m.plain.mu.Lock()
	defer m.plain.mu.Unlock()
	u := m.plain.scanner.visitor.result()
	if u.Prompt == 0 && m.undecoded != nil {
		return m.undecoded.Usage()
	}
	u.Final = u.Final || m.plain.scanner.sawMarker
	return u
}
