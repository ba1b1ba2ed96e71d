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

// minSize is the length of the shortest body that is worth compressing.
const minSize = gzhttp.DefaultMinSize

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

// Send calls send with a writer that compresses a response for which MayCompress is true, and reports whether it has.
// It does not if the client has not asked for that, the body is short or a stream, or no encoder is free. The headers
// of w must be complete. Send may replace res.Body.
func (c *Compressor) Send(
	w http.ResponseWriter, r *http.Request, res *http.Response, send func(http.ResponseWriter) error,
) (sent bool, err error) {
	h := w.Header()
	h["Vary"] = slices.Clip(h["Vary"]) // a cached response may share it
	mayAccept := slices.ContainsFunc(r.Header["Accept-Encoding"], func(list string) bool { return strings.Contains(list, "gzip") })
	isLong := res.ContentLength >= minSize
	if mayAccept && res.ContentLength < 0 {
		res.Body, isLong = peek(res.Body)
	}
	if mayAccept && isLong {
		select {
		case c.slots <- struct{}{}:
			defer func() { <-c.slots }()
			out := &compressedWriter{ResponseWriter: w}
			c.wrap(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { out.err = send(w) }))(out, r)
			return true, out.err
		default:
		}
	}
	h.Add("Vary", "Accept-Encoding")
	return false, nil
}

// compressedWriter receives the output of the encoder.
type compressedWriter struct {
	http.ResponseWriter
	err error // why the body is incomplete
}

// WriteHeader marks the ETag as weak, because it identifies other bytes (RFC 9110 §8.8.3.3).
func (w *compressedWriter) WriteHeader(status int) {
	h := w.Header()
	if tag := h.Get("ETag"); h["Content-Encoding"] != nil && strings.HasPrefix(tag, `"`) {
		h.Set("ETag", "W/"+tag)
	}
	w.ResponseWriter.WriteHeader(status)
}

// Write leaves out the end of an incomplete body, which would make it look complete.
func (w *compressedWriter) Write(p []byte) (int, error) {
	if w.err != nil {
		return 0, w.err
	}
	return w.ResponseWriter.Write(p)
}

// Unwrap lets http.ResponseController flush the response.
func (w *compressedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
