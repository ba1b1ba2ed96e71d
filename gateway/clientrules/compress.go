package clientrules

import (
	"mime"
	"net/http"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzhttp"
	"github.com/klauspost/compress/gzip"

	"meridian/gateway/headers"
)

// maxCompressing limits the memory of the encoders, which need about 1 MiB each while a slow client is reading.
const maxCompressing = 128

// Compressor compresses responses with gzip. It is safe for concurrent use.
type Compressor struct {
	wrap  func(http.Handler) http.HandlerFunc
	slots chan struct{}
}

// NewCompressor returns a Compressor.
func NewCompressor() *Compressor {
	wrap, _ := gzhttp.NewWrapper( // it fails only for invalid options
		gzhttp.CompressionLevel(gzip.BestSpeed), gzhttp.EnableZstd(false),
		gzhttp.ContentTypeFilter(gzhttp.CompressAllContentTypeFilter),
	)
	return &Compressor{wrap, make(chan struct{}, maxCompressing)}
}

// MayCompress reports whether the rules ask for compression, and a response is text that can be changed.
func (r *Rules) MayCompress(res *http.Response) bool {
	if r == nil || !r.Compress || res.StatusCode == http.StatusPartialContent || len(res.Trailer) > 0 {
		return false
	}
	isSet := func(name string) bool { return res.Header[name] != nil }
	if slices.ContainsFunc([]string{"Content-Encoding", "Content-Digest", "Repr-Digest", "Content-Md5"}, isSet) {
		return false
	}
	return isText(res.Header.Get("Content-Type")) && !headers.ContainsToken(res.Header["Cache-Control"], "no-transform")
}

// isText is false for the types of streams, such as server-sent events.
func isText(contentType string) bool {
	media, _, _ := mime.ParseMediaType(contentType)
	switch media {
	case "text/event-stream":
		return false
	case "application/json", "application/javascript", "application/xml", "application/wasm":
		return true
	}
	return strings.HasPrefix(media, "text/") || strings.HasSuffix(media, "+json") || strings.HasSuffix(media, "+xml")
}

// Send calls send with a writer that compresses the response, if the client accepts that, the body is long
// enough and an encoder is free. The headers of w must be complete.
func (c *Compressor) Send(w http.ResponseWriter, r *http.Request, send func(http.ResponseWriter)) {
	w.Header()["Vary"] = slices.Clip(w.Header()["Vary"]) // a cached response may share it
	select {
	case c.slots <- struct{}{}:
		defer func() { <-c.slots }()
		c.wrap(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { send(w) }))(weakETag{w}, r)
	default:
		w.Header().Add("Vary", "Accept-Encoding")
		send(w)
	}
}

// weakETag marks the ETag of a compressed response as weak, because it identifies other bytes (RFC 9110 §8.8.3.3).
type weakETag struct{ http.ResponseWriter }

func (w weakETag) WriteHeader(status int) {
	h := w.Header()
	if tag := h.Get("ETag"); h["Content-Encoding"] != nil && strings.HasPrefix(tag, `"`) {
		h.Set("ETag", "W/"+tag)
	}
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap lets http.ResponseController flush the response.
func (w weakETag) Unwrap() http.ResponseWriter { return w.ResponseWriter }
