package coding

import (
	"bufio"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"io"
	"net/http"
	"strings"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"
)

// Applied returns the codings of a message in lower case, in the order in which they were applied.
func Applied(h http.Header) (names []string) {
	for name := range strings.SplitSeq(strings.Join(h["Content-Encoding"], ","), ",") {
		switch name = strings.ToLower(strings.TrimSpace(name)); name {
		case "", "identity", "none", "utf-8", "utf8", "iso-8859-1", "us-ascii", "7bit", "8bit", "binary":
			// Some programs label unencoded bodies like this.
		default:
			names = append(names, name)
		}
	}
	return names
}

// Names lists the supported codings in the syntax of Accept-Encoding.
const Names = "gzip, deflate, br, zstd"

// maxZstdWindow is the largest window that HTTP allows (RFC 9659).
const maxZstdWindow = 8 << 20

// Supported reports whether NewReader can decode a coding, whose name must be in lower case.
func Supported(name string) bool { return Lightweight(name) || name == "br" || name == "zstd" }

// Lightweight reports whether a coding is supported and its decoder needs little memory.
func Lightweight(name string) bool { return name == "gzip" || name == "x-gzip" || name == "deflate" }

// NewReader decodes a supported coding. The caller must limit how much it reads.
func NewReader(name string, r *bufio.Reader) (io.Reader, error) {
	switch name {
	case "gzip", "x-gzip":
		return gzip.NewReader(r)
	case "br":
		return brotli.NewReader(r), nil
	case "zstd": // without concurrency, the decoder has no goroutines and need not be closed
		return zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
			zstd.WithDecoderMaxWindow(maxZstdWindow), zstd.WithDecoderMaxMemory(maxZstdWindow))
	}
	if first, err := r.Peek(1); err == nil && first[0]&0x0f == 8 {
		return zlib.NewReader(r)
	}
	return flate.NewReader(r), nil // some servers omit the zlib wrapper (RFC 9110 §8.4.1.2)
}

// Restrict removes all but the lightweight codings from the Accept-Encoding header of a request.
func Restrict(h http.Header) {
	offered := h.Values("Accept-Encoding")
	if len(offered) == 0 {
		return
	}
	var kept []string
	for item := range strings.SplitSeq(strings.Join(offered, ","), ",") {
		if name, _, _ := strings.Cut(item, ";"); Lightweight(strings.ToLower(strings.TrimSpace(name))) {
			kept = append(kept, strings.TrimSpace(item))
		}
	}
	if len(kept) == 0 {
		kept = []string{"identity"}
	}
	h.Set("Accept-Encoding", strings.Join(kept, ", "))
}
