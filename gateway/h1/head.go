package h1

import (
	"bytes"
	"fmt"
	"net/http"
	"net/textproto"
	"strconv"
	"strings"
)

// maxFields limits the fields in one head or one trailer section.
const maxFields = 512

// scan looks for the empty line at the end of a head while data arrives.
type scan struct {
	line  int // start of the current line
	seen  int // octets already scanned
	lines int // complete lines
}

// end returns the length of the head at the start of b, 0 while its end has not
// arrived.
func (s *scan) end(b []byte) (int, error) {
	for {
		i := bytes.IndexByte(b[s.seen:], '\n')
		if i < 0 {
			s.seen = len(b)
			return 0, nil
		}
		at := s.seen + i
		if at == 0 || b[at-1] != '\r' {
			return 0, &AnswerError{"a line ends without CR"}
		}
		if at-1 == s.line {
			return at + 1, nil
		}
		s.line, s.seen = at+1, at+1
		if s.lines++; s.lines > maxFields {
			return 0, &AnswerError{fmt.Sprintf("more than %d fields", maxFields)}
		}
	}
}

// head is a status line with its fields. Its strings share one allocation.
type head struct {
	minor  int // minor version: 0 or 1
	code   int
	status string // "200 OK"
	fields http.Header
}

// parseStatus parses "HTTP/1.1 200 OK". The reason may be missing, also
// together with the space before it.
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
	return &AnswerError{fmt.Sprintf("status line %.64q, want HTTP/1.1 or HTTP/1.0 and 100 .. 999", line)}
}

// parseFields parses n lines and the empty one after them.
func parseFields(s string, n int) (http.Header, error) {
	h := make(http.Header, n)
	values := make([]string, n)
	for i := range n {
		var line string
		line, s, _ = strings.Cut(s, "\r\n")
		name, value, err := parseField(line)
		if err != nil {
			return nil, err
		}
		key := textproto.CanonicalMIMEHeaderKey(name)
		if before, ok := h[key]; ok {
			h[key] = append(before, value)
			continue
		}
		values[i] = value
		h[key] = values[i : i+1 : i+1]
	}
	return h, nil
}

func parseField(line string) (name, value string, err error) {
	colon := strings.IndexByte(line, ':')
	switch {
	case line[0] == ' ' || line[0] == '\t':
		return "", "", &AnswerError{fmt.Sprintf("folded line %.64q", line)}
	case colon < 0:
		return "", "", &AnswerError{fmt.Sprintf("no colon in line %.64q", line)}
	}
	name, value = line[:colon], trim(line[colon+1:])
	if !validName(name) {
		return "", "", &AnswerError{fmt.Sprintf("field name %.64q", name)}
	}
	if !validText(value) {
		return "", "", &AnswerError{fmt.Sprintf("value %.64q of field %.64q", value, name)}
	}
	return name, value, nil
}

// form is how the end of a response body is determined.
type form uint8

const (
	formNone form = iota
	formLength
	formChunked
	formClose
)

// framing describes the body after a head.
type framing struct {
	form   form
	length int64 // as http.Response.ContentLength
	keep   bool  // the connection can be reused after the body
}

// framingOf returns the framing of a response to a request with this method, by
// RFC 9112 §6.3 without the leniencies it allows.
func framingOf(h *head, method string) (framing, error) {
	length, err := contentLength(h.fields)
	if err != nil {
		return framing{}, err
	}
	chunked, err := isChunked(h)
	if err != nil {
		return framing{}, err
	}
	if chunked && length >= 0 {
		return framing{}, &AnswerError{"both Content-Length and Transfer-Encoding"}
	}
	f := framing{form: formClose, length: -1}
	switch {
	case method == http.MethodHead:
		f.form, f.length = formNone, length
	case forbidden(h.code) || h.code == http.StatusNotModified || length == 0:
		f.form, f.length = formNone, 0
	case chunked:
		f.form = formChunked
	case length > 0:
		f.form, f.length = formLength, length
	}
	announced := chunked || length > 0 // a backend that announces a body where none is allowed may send one
	f.keep = f.form != formClose && keeps(h) && !(forbidden(h.code) && announced)
	return f, nil
}

// forbidden reports whether a response with this status must not announce a
// body.
func forbidden(code int) bool { return code < 200 || code == http.StatusNoContent }

// contentLength returns the Content-Length, -1 if there is none. Repeated lines
// with the same value are reduced to one.
func contentLength(fields http.Header) (int64, error) {
	lines := fields["Content-Length"]
	if len(lines) == 0 {
		return -1, nil
	}
	for _, other := range lines[1:] {
		if other != lines[0] {
			return 0, &AnswerError{fmt.Sprintf("Content-Length %.24q and %.24q", lines[0], other)}
		}
	}
	n, err := strconv.ParseUint(lines[0], 10, 63)
	if err != nil || lines[0][0] == '+' {
		return 0, &AnswerError{fmt.Sprintf("Content-Length %.24q, want 0 .. 9223372036854775807", lines[0])}
	}
	if len(lines) > 1 {
		fields["Content-Length"] = lines[:1:1]
	}
	return int64(n), nil
}

// isChunked reports whether a body is chunked, and removes Transfer-Encoding
// from the fields. Any other coding is an error, and so is the field in
// HTTP/1.0.
func isChunked(h *head) (bool, error) {
	lines, ok := h.fields["Transfer-Encoding"]
	if !ok {
		return false, nil
	}
	if h.minor == 0 {
		return false, &AnswerError{"Transfer-Encoding in HTTP/1.0"}
	}
	if len(lines) != 1 || !strings.EqualFold(lines[0], "chunked") {
		return false, &AnswerError{fmt.Sprintf("Transfer-Encoding %.64q, want chunked", lines)}
	}
	delete(h.fields, "Transfer-Encoding")
	return true, nil
}

// keeps reports whether the connection stays open after a response.
func keeps(h *head) bool {
	options := h.fields["Connection"]
	return !hasToken(options, "close") && (h.minor > 0 || hasToken(options, "keep-alive"))
}
