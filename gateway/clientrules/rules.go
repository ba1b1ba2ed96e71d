package clientrules

import (
	"net/http"
	"slices"

	"meridian/gateway/headers"
)

// Rules are immutable. A nil *Rules changes nothing.
type Rules struct {
	// Headers replace those of every response. A header without values is removed.
	Headers  http.Header
	MaxBody  int64 // in bytes; 0 if there is no limit
	Compress bool
}

// EditResponse changes the headers of a response. It adds to Vary, and does not make a response cacheable that
// is an error or a temporary redirect.
func (r *Rules) EditResponse(status int, h http.Header) {
	if r == nil {
		return
	}
	isLasting := status < http.StatusFound || status == http.StatusNotModified || status == http.StatusPermanentRedirect
	for name, values := range r.Headers {
		switch {
		case name == "Vary" && values != nil:
			h[name] = slices.Concat(h[name], values)
		case isLasting, name != "Cache-Control" && name != "Expires", headers.ContainsToken(values, "no-store"):
			h[name] = slices.Clip(values) // a nil entry also keeps the server from adding the header
		}
	}
}

// Exceeds reports whether a request body of some size is too large.
func (r *Rules) Exceeds(size int64) bool { return r != nil && r.MaxBody > 0 && size > r.MaxBody }
