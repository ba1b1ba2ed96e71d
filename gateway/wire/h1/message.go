package h1

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// maxInlineBody is the size of the largest body that is sent in the same write as the
// head.
const maxInlineBody = 16 << 10

// message is a request that has been prepared for sending.
type message struct {
	out            *buffer       // the serialized head, followed by the body if that was inlined
	body           io.ReadCloser // nil if there is no body or it was inlined
	length         int64         // length of body, or -1 for chunked encoding
	expectContinue bool          // the request has Expect: 100-continue
	upgrade        bool
	close          bool // the request asks to close the connection
	retryable      bool // it is safe to send the request again
	resent         bool // the request was sent on a stale connection and is being sent again
	handedOff      bool // a bodySender has taken ownership of out and body
	trailer        http.Header
	first          exchange // storage for the first attempt, which saves an allocation
}

// newMessage serializes the head of r, and its body if that is small and in memory.
// Whatever headers r has, the result is exactly one request, because the framing header
// is always generated here and never copied.
func (t *Transport) newMessage(r *http.Request) (*message, error) {
	m := &message{close: r.Close || hasToken(r.Header["Connection"], "close")}
	if err := m.chooseFraming(r); err != nil {
		return nil, err
	}
	m.upgrade = m.body == nil && r.Header["Upgrade"] != nil && hasToken(r.Header["Connection"], "upgrade")
	m.out = t.buffers.get()
	b, err := m.appendHead(m.out.b[:0], r, t.opts.Proxy)
	if m.out.b = b; err == nil && r.GetBody != nil && m.canInline() {
		err = m.inlineBody()
	}
	if err != nil {
		t.buffers.put(m.out)
		return nil, err
	}
	m.retryable = m.body == nil && isRead(r)
	return m, nil
}

// chooseFraming determines how the body is sent.
func (m *message) chooseFraming(r *http.Request) error {
	none := r.Body == nil || r.Body == http.NoBody
	switch {
	case none && r.ContentLength > 0:
		return &RequestError{fmt.Sprintf("ContentLength is %d, but there is no body", r.ContentLength)}
	case none:
		return nil
	}
	m.body, m.length = r.Body, r.ContentLength
	if m.length <= 0 || slices.Equal(r.TransferEncoding, []string{"chunked"}) {
		m.length, m.trailer = -1, r.Trailer
	}
	expect := r.Header["Expect"]
	m.expectContinue = len(expect) == 1 && strings.EqualFold(trim(expect[0]), "100-continue")
	return nil
}

// canInline reports whether the body may be sent in the same write as the head, if it is in memory.
func (m *message) canInline() bool {
	return m.body != nil && !m.expectContinue && m.length >= 0 && m.length <= maxInlineBody
}

// inlineBody appends the body to the head.
func (m *message) inlineBody() error {
	start := len(m.out.b)
	m.out.b = slices.Grow(m.out.b, int(m.length))[:start+int(m.length)]
	_, err := io.ReadFull(m.body, m.out.b[start:])
	if err == nil {
		err = expectEOF(m.body)
	}
	if err != nil {
		return &BodyError{Err: fmt.Errorf("expected %d bytes: %w", m.length, err)}
	}
	err = m.body.Close()
	m.body = nil
	if err != nil {
		return &BodyError{Err: err}
	}
	return nil
}

// errBodyTooLong means that a body continues after its declared length.
var errBodyTooLong = errors.New("the body is longer than its Content-Length")

// expectEOF returns an error unless body is at EOF.
func expectEOF(body io.Reader) error {
	var one [1]byte
	n, err := io.ReadFull(body, one[:])
	switch {
	case n > 0:
		return errBodyTooLong
	case errors.Is(err, io.EOF):
		return nil
	}
	return err
}

// isRead reports whether the request has a safe method (RFC 9110 §9.2.1).
func isRead(r *http.Request) bool {
	return slices.Contains([]string{"", "GET", "HEAD", "OPTIONS", "TRACE"}, r.Method)
}

// appendHead appends the request line, Host, the framing and connection headers, and
// then all other headers.
func (m *message) appendHead(b []byte, r *http.Request, proxy *url.URL) ([]byte, error) {
	b, err := appendRequestLine(b, r, proxy != nil)
	if err != nil {
		return b, err
	}
	if proxy != nil && proxy.User != nil {
		password, _ := proxy.User.Password()
		b = append(b, "Proxy-Authorization: Basic "...)
		b = append(base64.StdEncoding.AppendEncode(b, []byte(proxy.User.Username()+":"+password)), "\r\n"...)
	}
	b = m.appendFraming(b, r)
	b = m.appendConnectionHeaders(b, r)
	if m.upgrade {
		if b, err = appendHeaderLines(b, "Upgrade", r.Header["Upgrade"]); err != nil {
			return b, err
		}
	}
	for name, values := range r.Header {
		if b, err = appendHeader(b, name, values); err != nil {
			return b, err
		}
	}
	return append(b, "\r\n"...), nil
}

func (m *message) appendFraming(b []byte, r *http.Request) []byte {
	switch {
	case m.body == nil:
		return appendEmptyFraming(b, r)
	case m.length < 0:
		b = append(b, "Transfer-Encoding: chunked\r\n"...)
		b = appendTrailerNames(b, m.trailer)
	default:
		b = append(b, "Content-Length: "...)
		b = strconv.AppendInt(b, m.length, 10)
		b = append(b, "\r\n"...)
	}
	if m.expectContinue {
		b = append(b, "Expect: 100-continue\r\n"...)
	}
	return b
}

// appendEmptyFraming appends the framing of a request without a body. Its Content-Length and Expect headers
// are kept only if its TransferEncoding is "identity".
func appendEmptyFraming(b []byte, r *http.Request) []byte {
	keep := slices.Equal(r.TransferEncoding, []string{"identity"})
	needsLength := r.Method == http.MethodPost || r.Method == http.MethodPut || r.Method == http.MethodPatch
	if needsLength || keep && r.Header["Content-Length"] != nil {
		b = append(b, "Content-Length: 0\r\n"...)
	}
	if keep && hasToken(r.Header["Expect"], "100-continue") {
		b = append(b, "Expect: 100-continue\r\n"...)
	}
	return b
}

// appendConnectionHeaders appends the Connection and TE headers. Of r's connection
// options, only close, Upgrade and "TE: trailers" are passed on.
func (m *message) appendConnectionHeaders(b []byte, r *http.Request) []byte {
	trailers := hasToken(r.Header["Te"], "trailers")
	if !m.close && !m.upgrade && !trailers {
		return b
	}
	var options []string
	if m.close {
		options = append(options, "close")
	}
	if m.upgrade {
		options = append(options, "Upgrade")
	}
	if trailers {
		options = append(options, "TE")
		b = append(b, "TE: trailers\r\n"...)
	}
	b = append(b, "Connection: "...)
	b = append(b, strings.Join(options, ", ")...)
	return append(b, "\r\n"...)
}

// appendRequestLine appends the request line and the Host header. If absolute is true,
// the target is in absolute form (RFC 9112 §3.2.2).
func appendRequestLine(b []byte, r *http.Request, absolute bool) ([]byte, error) {
	method := r.Method
	if method == "" {
		method = http.MethodGet
	}
	if !validName(method) || method == http.MethodConnect {
		return b, &RequestError{fmt.Sprintf("method %.32q must be a valid token other than CONNECT", method)}
	}
	host := r.Host
	if host == "" && r.URL != nil {
		host = r.URL.Host
	}
	if !validHost(host) {
		return b, &RequestError{fmt.Sprintf("host %.64q must have the form host or host:port", host)}
	}
	b = append(append(b, method...), ' ')
	if absolute {
		b = append(append(b, "http://"...), host...)
	}
	b, err := appendTarget(b, method, r.URL)
	if err != nil {
		return b, err
	}
	b = append(b, " HTTP/1.1\r\nHost: "...)
	b = append(b, host...)
	return append(b, "\r\n"...), nil
}

// appendTarget appends the request target in origin form, or "*".
func appendTarget(b []byte, method string, u *url.URL) ([]byte, error) {
	if u == nil || u.Opaque != "" {
		return b, &RequestError{"the URL has no path"}
	}
	path := u.Path
	if u.RawPath != "" || !all(path, classPlainPath) {
		path = u.EscapedPath()
	}
	if path == "" {
		path = "/"
	}
	if path[0] != '/' && (path != "*" || method != http.MethodOptions) {
		return b, &RequestError{fmt.Sprintf("path %.64q must start with /", path)}
	}
	start := len(b)
	b = append(b, path...)
	if u.ForceQuery || u.RawQuery != "" {
		b = append(append(b, '?'), u.RawQuery...)
	}
	if !all(b[start:], classTarget) {
		return b, &RequestError{fmt.Sprintf("target %.64q must not contain spaces, control characters or #", b[start:])}
	}
	return b, nil
}

// appendHeader appends one line for each value of a header. It skips reserved headers
// in any spelling.
func appendHeader(b []byte, name string, values []string) ([]byte, error) {
	if !validName(name) {
		return b, &RequestError{fmt.Sprintf("header name %.64q is not a valid token", name)}
	}
	if isReservedHeader(name) {
		return b, nil
	}
	return appendHeaderLines(b, name, values)
}

func appendHeaderLines(b []byte, name string, values []string) ([]byte, error) {
	for _, value := range values {
		if !validText(value) {
			return b, &RequestError{fmt.Sprintf("the value of header %.64q contains a control character", name)}
		}
		value = trim(value)
		if value == "" && name == "User-Agent" {
			continue // by net/http's convention, this means no User-Agent
		}
		b = append(append(b, name...), ": "...)
		b = append(append(b, value...), "\r\n"...)
	}
	return b, nil
}

// trailerNames returns the sorted names in trailer that may be sent as trailers.
func trailerNames(trailer http.Header) []string {
	var names []string
	for name := range trailer {
		if validName(name) && !isReservedHeader(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func appendTrailerNames(b []byte, trailer http.Header) []byte {
	names := trailerNames(trailer)
	if len(names) == 0 {
		return b
	}
	b = append(b, "Trailer: "...)
	b = append(b, strings.Join(names, ", ")...)
	return append(b, "\r\n"...)
}
