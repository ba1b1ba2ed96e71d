package headers

import (
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"
)

// RequestID identifies a request in the logs of all nodes and backends.
const RequestID = "X-Request-Id"

// MaxID is the maximum length of a request ID that a client may supply.
const MaxID = 64

// ValidRequestID reports whether id is short and contains only safe characters.
func ValidRequestID(id string) bool {
	return len(id) > 0 && len(id) <= MaxID && strings.IndexFunc(id, invalidIDRune) < 0
}

func invalidIDRune(r rune) bool { return r >= utf8.RuneSelf || !isHostChar(byte(r)) }

// NewRequestID returns 32 random hexadecimal digits.
func NewRequestID() string {
	var raw [16]byte
	binary.LittleEndian.PutUint64(raw[:], rand.Uint64())
	binary.LittleEndian.PutUint64(raw[8:], rand.Uint64())
	var text [32]byte
	hex.Encode(text[:], raw[:])
	return string(text[:])
}

// W3C Trace Context, level 2.
const (
	TraceParent = "Traceparent"
	TraceState  = "Tracestate"

	parentLength    = 55 // length of a traceparent of version 00
	maxParentLength = 512
)

// TraceID returns the trace ID in a traceparent, or "" if the traceparent is invalid.
func TraceID(parent string) string {
	if len(parent) < parentLength || parent[2] != '-' || parent[35] != '-' || parent[52] != '-' {
		return ""
	}
	version, trace, span, more := parent[:2], parent[3:35], parent[36:52], parent[parentLength:]
	for _, part := range []string{version, trace, span, parent[53:55]} {
		if !lowerHex(part) {
			return ""
		}
	}
	if allZeros(trace) || allZeros(span) || version == "ff" {
		return ""
	}
	if more != "" && (version == "00" || more[0] != '-' || len(parent) > maxParentLength) { // later versions may be longer
		return ""
	}
	return trace
}

// SignsTraceContext reports whether a request has a signature that covers its trace context, which must then
// reach the backend unchanged. AWS Signature Version 4, RFC 9421 and its drafts all list the signed headers by name.
func SignsTraceContext(r *http.Request) bool {
	h := r.Header
	if h[TraceParent] == nil && h[TraceState] == nil {
		return false
	}
	lists := slices.Concat(h["Authorization"], h["Signature-Input"], h["Signature"], r.URL.Query()["X-Amz-SignedHeaders"])
	names := strings.ToLower(strings.Join(lists, " "))
	return strings.Contains(names, "traceparent") || strings.Contains(names, "tracestate")
}

func lowerHex(s string) bool { return strings.Trim(s, "0123456789abcdef") == "" }

func allZeros(s string) bool { return strings.Trim(s, "0") == "" }
