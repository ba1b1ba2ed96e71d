package peerlink

import (
	"maps"
	"net/http"
	"strconv"
	"strings"
)

// preserve stops http.Transport from choosing another framing for r, and from dropping its headers.
func preserve(r *http.Request, empty bool) {
	switch {
	case empty:
		r.TransferEncoding = []string{"identity"} // neither a length nor chunks
		if r.Header["Content-Length"] != nil {
			sendVerbatim(r, "Content-Length")
		}
	case r.ContentLength <= 0 || len(r.Trailer) > 0:
		r.TransferEncoding = []string{"chunked"}
	}
	if len(r.Header["User-Agent"]) > 1 {
		sendVerbatim(r, "User-Agent")
	}
}

// sendVerbatim renames a header that http.Transport would write itself, so that it is not recognized.
func sendVerbatim(r *http.Request, name string) {
	r.Header = maps.Clone(r.Header)
	r.Header[strings.ToLower(name)], r.Header[name] = r.Header[name], nil
}

// Parameters of the relay header for the changes that preserve cannot prevent.
const (
	paramNoHost         = "&nohost=1"         // HTTP/1.1 requires a Host header
	paramNoCacheControl = "&nocachecontrol=1" // HTTP/1.1 servers derive Cache-Control from Pragma
	paramLength         = "&length="          // HTTP/1.1 cannot carry both a length and trailers
)

// RestoreParams returns the parameters of the relay header that Restore needs. Most requests need none.
func RestoreParams(r *http.Request) (params string) {
	if r.Host == "" {
		params += paramNoHost
	}
	if r.Header["Pragma"] != nil && r.Header["Cache-Control"] == nil {
		params += paramNoCacheControl
	}
	if r.ContentLength > 0 && len(r.Trailer) > 0 {
		params += paramLength + strconv.FormatInt(r.ContentLength, 10)
	}
	return params
}

// Restore undoes the changes that relaying has made to r, given its relay header.
func Restore(r *http.Request, header string) {
	if strings.Contains(header, paramNoHost) {
		r.Host = ""
	}
	if strings.Contains(header, paramNoCacheControl) {
		delete(r.Header, "Cache-Control")
	}
	if _, length, found := strings.Cut(header, paramLength); found && r.ContentLength < 0 {
		length, _, _ = strings.Cut(length, "&")
		if n, err := strconv.ParseInt(length, 10, 64); err == nil && n > 0 {
			r.ContentLength, r.TransferEncoding, r.Header["Content-Length"] = n, nil, []string{length}
		}
	}
}

// headerNoCacheControl marks a response for RestoreResponse.
const headerNoCacheControl = "Meridian-No-Cache-Control"

// PreserveResponse makes the relaying peer remove the Cache-Control header that its transport derives
// from Pragma.
func PreserveResponse(h http.Header) {
	if h["Pragma"] != nil && h["Cache-Control"] == nil {
		h[headerNoCacheControl] = []string{"1"}
	}
}

// RestoreResponse undoes the changes that relaying has made to the headers of a response.
func RestoreResponse(h http.Header) {
	if h[headerNoCacheControl] != nil {
		delete(h, headerNoCacheControl)
		delete(h, "Cache-Control")
	}
}
