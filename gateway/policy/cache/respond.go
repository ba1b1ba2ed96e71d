package cache

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

func newResponse(status int, h http.Header, body []byte) *http.Response {
	resp := &http.Response{
		StatusCode: status, Status: strconv.Itoa(status) + " " + http.StatusText(status),
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: h, Body: http.NoBody, ContentLength: int64(len(body)),
	}
	if len(body) > 0 {
		resp.Body = io.NopCloser(bytes.NewReader(body))
		h.Set("Content-Length", strconv.Itoa(len(body)))
	}
	return resp
}

// response returns e as the response to a request, applying its conditions and range.
// The response takes over the headers of e, so it must be called only once.
func (e *entry) response(method string, request http.Header, now time.Time) *http.Response {
	status, h, body := e.status, e.header, e.body
	h.Set("Age", strconv.FormatInt(int64(max(0, now.Sub(e.created))/time.Second), 10))
	if status == http.StatusOK && e.notModified(request) {
		for _, name := range []string{"Content-Type", "Content-Encoding", "Content-Language"} { // RFC 9110 §15.4.5
			delete(h, name)
		}
		return newResponse(http.StatusNotModified, h, nil)
	}
	if start, end := e.byteRange(request); start < end && status == http.StatusOK && method == http.MethodGet {
		h.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", start, end-1, len(body)))
		status, body = http.StatusPartialContent, body[start:end]
	}
	resp := newResponse(status, h, body)
	if method == http.MethodHead {
		resp.Body = http.NoBody
	}
	return resp
}

// notModified reports whether the client already has e (RFC 9111 §4.3.2).
func (e *entry) notModified(request http.Header) bool {
	if tags := request["If-None-Match"]; tags != nil {
		return slices.ContainsFunc(listMembers(tags), func(tag string) bool { return tag == "*" || e.hasETag(tag) })
	}
	since, ok := headerDate(request, "If-Modified-Since")
	if !ok {
		return false
	}
	modified, ok := headerDate(e.header, "Last-Modified")
	if !ok {
		modified, ok = headerDate(e.header, "Date")
	}
	return ok && !modified.After(since)
}

// hasETag uses the weak comparison of RFC 9110 §8.8.3.2.
func (e *entry) hasETag(tag string) bool {
	return strings.TrimPrefix(tag, "W/") == strings.TrimPrefix(e.header.Get("Etag"), "W/")
}

// byteRange returns the part of the body that a request asks for. The range is empty unless
// there is a single satisfiable one; RFC 9110 §14.2 allows the others to be ignored.
func (e *entry) byteRange(request http.Header) (start, end int) {
	spec, ok := strings.CutPrefix(request.Get("Range"), "bytes=")
	first, last, hasDash := strings.Cut(spec, "-")
	if !ok || !hasDash {
		return 0, 0
	}
	if tag := request.Get("If-Range"); tag != "" && (tag != e.header.Get("Etag") || strings.HasPrefix(tag, "W/")) {
		return 0, 0
	}
	from, fromErr := strconv.ParseUint(first, 10, 30)
	to, toErr := strconv.ParseUint(last, 10, 30)
	switch size := len(e.body); {
	case first == "" && toErr == nil:
		return max(0, size-int(to)), size
	case fromErr == nil && last == "":
		return int(from), size
	case fromErr == nil && toErr == nil:
		return int(from), min(int(to)+1, size)
	}
	return 0, 0
}
