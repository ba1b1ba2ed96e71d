package h1

import (
	"bytes"
	"fmt"
	"net/http"
	"net/textproto"
	"strconv"
	"strings"
)

// maxHeaders is the maximum number of headers in one head or trailer section.
const maxHeaders = 512

// headScanner incrementally searches for the empty line that ends a head.
type headScanner struct {
	line  int // offset of the current line
	seen  int // number of bytes already scanned
	lines int // number of complete lines
}

// findEnd returns the length of the head at the start of b, or 0 if its end has not
// arrived yet.
func (s *headScanner) findEnd(b []byte) (int, error) {
	for {
		i := bytes.IndexByte(b[s.seen:], '\n')
		if i < 0 {
			s.seen = len(b)
			return 0, nil
		}
		at := s.seen + i
		if at == 0 || b[at-1] != '\r' {
			return 0, &ResponseError{"a line ends with LF instead of CRLF"}
		}
		if at-1 == s.line {
			return at + 1, nil
		}
		s.line, s.seen = at+1, at+1
		if s.lines++; s.lines > maxHeaders {
			return 0, &ResponseError{fmt.Sprintf("more than %d headers", maxHeaders)}
		}
	}
}

// head is a status line and its headers. All its strings share one allocation.
type head struct {
	minor  int // minor HTTP version, 0 or 1
	code   int
	status string // for example "200 OK"
	header http.Header
}

// parseStatus parses a status line such as "HTTP/1.1 200 OK". The reason phrase and the
// space before it are optional.
func parseStatus(line string) (head, error) {
	version, status, _ := strings.Cut(line, " ")
	if version != "HTTP/1.0" && version != "HTTP/1.1" || !validText(status) {
		return head{}, badStatus(line)
	}
	h := head{minor: int(version[7] - '0'), status: status}
	code, _, _ := strings.Cut(status, " ")
	n, err := strconv.ParseUint(code, 10, 10)
	if err != nil || len(code) != 3 || n < 100 {
		return h, badStatus(line)
	}
	h.code = int(n)
	return h, nil
}

func badStatus(line string) error {
	return &ResponseError{fmt.Sprintf("status line %.64q must have version HTTP/1.1 or HTTP/1.0 and a status between 100 and 999", line)}
}

// parseHeaders parses n header lines from s.
func parseHeaders(s string, n int) (http.Header, error) {
	h := headerBuilder{header: make(http.Header, n)}
	values := make([]string, n)
	for i := range n {
		var line string
		line, s = cutLine(s)
		name, value, err := parseHeaderLine(line)
		if err != nil {
			return nil, err
		}
		values[i] = value
		h.add(name, values[i:i+1:i+1])
	}
	return h.header, nil
}

// cutLine splits s after its first line, which must end with CRLF.
func cutLine(s string) (line, rest string) {
	end := strings.IndexByte(s, '\n')
	return s[:end-1], s[end+1:]
}

// headerBuilder fills an empty header map.
type headerBuilder struct {
	header http.Header
	seen   uint64 // Bloom filter of the names in header, which saves most lookups
}

// add adds a value, given as a slice of length one. name must not be empty.
func (h *headerBuilder) add(name string, value []string) {
	bit := uint64(1) << ((len(name)*7 + int(name[len(name)-1])) % 64)
	if h.seen&bit != 0 {
		if before, ok := h.header[name]; ok {
			value = append(before, value...)
		}
	}
	h.seen |= bit
	h.header[name] = value
}

// parseHeaderLine returns the value of a header and its name in canonical form.
func parseHeaderLine(line string) (name, value string, err error) {
	n, canonical := scanName(line)
	if n == 0 || n == len(line) || line[n] != ':' {
		return "", "", badHeaderName(line)
	}
	name, value = line[:n], trim(line[n+1:])
	if !validText(value) {
		return "", "", &ResponseError{fmt.Sprintf("invalid value %.64q in header %.64q", value, name)}
	}
	if !canonical {
		name = textproto.CanonicalMIMEHeaderKey(name)
	}
	return name, value, nil
}

// badHeaderName returns the error for a line that does not begin with a name and a colon.
func badHeaderName(line string) error {
	name, _, hasColon := strings.Cut(line, ":")
	switch {
	case line[0] == ' ' || line[0] == '\t':
		return &ResponseError{fmt.Sprintf("folded line %.64q is not allowed", line)}
	case !hasColon:
		return &ResponseError{fmt.Sprintf("no colon in header line %.64q", line)}
	}
	return &ResponseError{fmt.Sprintf("invalid header name %.64q", name)}
}

// bodyKind says how the end of a response body is determined.
type bodyKind uint8

const (
	bodyNone bodyKind = iota
	bodyFixedLength
	bodyChunked
	bodyUntilClose
)

// framing describes the body that follows a head.
type framing struct {
	kind      bodyKind
	length    int64 // as in http.Response.ContentLength
	keepAlive bool  // the connection can be reused after the body
}

// framingOf returns the framing of the response to a request with the given method. It
// follows RFC 9112 §6.3, but without the leniency that the RFC permits.
func framingOf(h *head, method string) (framing, error) {
	length, err := contentLength(h.header)
	if err != nil {
		return framing{}, err
	}
	chunked, err := isChunked(h)
	if err != nil {
		return framing{}, err
	}
	if chunked && length >= 0 {
		return framing{}, &ResponseError{"both Content-Length and Transfer-Encoding are present"}
	}
	f := framing{kind: bodyUntilClose, length: -1}
	switch {
	case method == http.MethodHead:
		f.kind, f.length = bodyNone, length
	case forbidsBody(h.code) || h.code == http.StatusNotModified || length == 0:
		f.kind, f.length = bodyNone, 0
	case chunked:
		f.kind = bodyChunked
	case length > 0:
		f.kind, f.length = bodyFixedLength, length
	}
	declared := chunked || length > 0 // a backend that declares a body where none is allowed might really send one
	f.keepAlive = f.kind != bodyUntilClose && keepsAlive(h) && !(forbidsBody(h.code) && declared)
	return f, nil
}

// forbidsBody reports whether a response with this status must not declare a body.
func forbidsBody(code int) bool { return code < 200 || code == http.StatusNoContent }

// contentLength returns the value of Content-Length, or -1 if there is none. It merges
// repeated headers that have the same value.
func contentLength(header http.Header) (int64, error) {
	lines := header["Content-Length"]
	if len(lines) == 0 {
		return -1, nil
	}
	for _, other := range lines[1:] {
		if other != lines[0] {
			return 0, &ResponseError{fmt.Sprintf("Content-Length has the conflicting values %.24q and %.24q", lines[0], other)}
		}
	}
	n, err := strconv.ParseUint(lines[0], 10, 63)
	if err != nil || lines[0][0] == '+' {
		return 0, &ResponseError{fmt.Sprintf("Content-Length %.24q must be a number between 0 and 9223372036854775807", lines[0])}
	}
	if len(lines) > 1 {
		header["Content-Length"] = lines[:1:1]
	}
	return int64(n), nil
}

// isChunked reports whether the body is chunked, and removes the Transfer-Encoding
// header. Any other coding is an error, and so is that header in an HTTP/1.0 response.
func isChunked(h *head) (bool, error) {
	lines, ok := h.header["Transfer-Encoding"]
	if !ok {
		return false, nil
	}
	if h.minor == 0 {
		return false, &ResponseError{"Transfer-Encoding is not allowed in HTTP/1.0"}
	}
	if len(lines) != 1 || !strings.EqualFold(lines[0], "chunked") {
		return false, &ResponseError{fmt.Sprintf("Transfer-Encoding %.64q is not supported; it must be chunked", lines)}
	}
	delete(h.header, "Transfer-Encoding")
	return true, nil
}

// keepsAlive reports whether the connection stays open after the response.
func keepsAlive(h *head) bool {
	options := h.header["Connection"]
	return !hasToken(options, "close") && (h.minor > 0 || hasToken(options, "keep-alive"))
}
