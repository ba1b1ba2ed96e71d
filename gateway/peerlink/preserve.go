package peerlink

import (
	"net/http"
	"strconv"
	"strings"
)

// Parameters of the relay header for the changes that HTTP/1.1 makes to a request.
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
