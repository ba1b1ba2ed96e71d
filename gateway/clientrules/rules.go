package clientrules

import "net/http"

// Rules are immutable. A nil *Rules changes nothing.
type Rules struct {
	// Headers replace those of every response. A header without values is removed.
	Headers  http.Header
	MaxBody  int64 // in bytes; 0 if there is no limit
	Compress bool
}

// EditResponse changes the headers of a response.
func (r *Rules) EditResponse(h http.Header) {
	if r == nil {
		return
	}
	for name, values := range r.Headers {
		h[name] = values[:len(values):len(values)] // a nil entry also keeps the server from adding the header
	}
}

// Exceeds reports whether a request body of some size is too large.
func (r *Rules) Exceeds(size int64) bool { return r != nil && r.MaxBody > 0 && size > r.MaxBody }
