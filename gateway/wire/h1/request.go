package h1

import (
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// The errors of ParseRequest.
var (
	ErrIncomplete = errors.New("the request head is incomplete")
	ErrUnusual    = errors.New("the request is not an ordinary HTTP/1.1 request")
)

// spareHeaders is the room that a request's header map has for the headers that a proxy
// adds.
const spareHeaders = 7

// ParseRequest parses the head at the start of b into r and u, and returns its length.
// It sets the same fields as net/http's server would, except for Body.
//
// It accepts only ordinary requests: HTTP/1.1 with a common method, a target in origin
// form, one Host, and either no body or a Content-Length. For everything else, whether
// it is valid or not, it returns ErrUnusual, and the caller must use a complete parser.
// It returns ErrIncomplete if the head has not ended and its lines so far are ordinary.
func ParseRequest(b []byte, r *http.Request, u *url.URL) (int, error) {
	var s headScanner
	n, err := s.findEnd(b)
	switch {
	case err != nil || n > 0 && s.lines == 0:
		return 0, ErrUnusual
	case s.lines == 0:
		return 0, ErrIncomplete
	}
	line, rest := cutLine(string(b[:s.line]))
	hosts, ok := parseRequestHeaders(rest, s.lines-1, r)
	switch {
	case !ok || !parseRequestLine(line, r, u):
		return 0, ErrUnusual
	case n == 0:
		return 0, ErrIncomplete
	case hosts != 1 || !validHost(r.Host):
		return 0, ErrUnusual
	}
	return n, nil
}

func parseRequestLine(line string, r *http.Request, u *url.URL) bool {
	line, ok := strings.CutSuffix(line, " HTTP/1.1")
	r.Method, r.RequestURI, _ = strings.Cut(line, " ")
	r.Proto, r.ProtoMajor, r.ProtoMinor, r.URL = "HTTP/1.1", 1, 1, u
	switch r.Method {
	case "GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS":
		return ok && parseTarget(r.RequestURI, u)
	}
	return false
}

// parseTarget parses a request target in origin form.
func parseTarget(target string, u *url.URL) bool {
	if target == "" || target[0] != '/' || !all(target, classTarget) {
		return false
	}
	path, query, hasQuery := strings.Cut(target, "?")
	if all(path, classPlainPath) {
		*u = url.URL{Path: path, RawQuery: query, ForceQuery: hasQuery && query == ""}
		return true
	}
	parsed, err := url.ParseRequestURI(target)
	if err == nil {
		*u = *parsed
	}
	return err == nil
}

// parseRequestHeaders parses n header lines from s into r, and returns the number of
// Host headers. ok is false if a header is not ordinary.
func parseRequestHeaders(s string, n int, r *http.Request) (hosts int, ok bool) {
	h, values := headerBuilder{header: make(http.Header, n+spareHeaders)}, make([]string, n)
	r.Header, r.ContentLength, r.Close = h.header, 0, false
	var hasLength, hasPragma bool
	for i := range n {
		var line string
		line, s = cutLine(s)
		name, value, err := parseHeaderLine(line)
		if err != nil {
			return 0, false
		}
		switch name {
		case "Transfer-Encoding", "Trailer", "Expect", "Upgrade":
			return 0, false
		case "Host":
			r.Host = value
			hosts++
			continue
		case "Content-Length":
			length, err := strconv.ParseUint(value, 10, 63)
			if err != nil || hasLength {
				return 0, false
			}
			r.ContentLength, hasLength = int64(length), true
		case "Connection":
			if sameName(value, "close") {
				r.Close = true
			} else if !sameName(value, "keep-alive") {
				return 0, false
			}
		case "Pragma":
			hasPragma = true
		}
		values[i] = value
		h.add(name, values[i:i+1:i+1])
	}
	if hasPragma {
		applyPragma(h.header)
	}
	return hosts, true
}

// applyPragma treats "Pragma: no-cache" as "Cache-Control: no-cache", as net/http does
// (RFC 7234 §5.4).
func applyPragma(h http.Header) {
	if h.Get("Pragma") == "no-cache" && h["Cache-Control"] == nil {
		h["Cache-Control"] = []string{"no-cache"}
	}
}

// AppendResponseHeader appends one line for each value of a header. Like net/http's
// server, it drops a header with an invalid name, and replaces line breaks with spaces.
func AppendResponseHeader(b []byte, name string, values []string) []byte {
	if !validName(name) {
		return b
	}
	for _, value := range values {
		if !validText(value) {
			value = strings.NewReplacer("\r", " ", "\n", " ").Replace(value)
		}
		b = append(append(b, name...), ": "...)
		b = append(append(b, trim(value)...), "\r\n"...)
	}
	return b
}
