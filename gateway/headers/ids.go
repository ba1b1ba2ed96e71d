package headers

import (
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"
	"net/http"
	"strings"
)

// RequestID identifies a request in the logs of all nodes and backends.
const RequestID = "X-Request-Id"

// MaxID is the maximum length of a request ID that a client may supply.
const MaxID = 64

// ValidRequestID reports whether id is short and contains only safe characters.
func ValidRequestID(id string) bool {
	return len(id) > 0 && len(id) <= MaxID && strings.IndexFunc(id, invalidIDRune) < 0
}

func invalidIDRune(r rune) bool {
	switch {
	case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9', r == '-', r == '_', r == '.':
		return false
	}
	return true
}

// W3C Trace Context, level 2.
const (
	TraceParent      = "Traceparent"
	headerTraceState = "Tracestate"

	parentLength  = 55 // length of a traceparent of version 00
	maxTraceState = 512
	maxVendors    = 32
)

// NewTraceParent returns a traceparent that starts a new trace. It has the random trace
// ID flag set and the sampled flag cleared.
func NewTraceParent() string {
	var raw [24]byte
	for i := 0; i < len(raw); i += 8 {
		binary.LittleEndian.PutUint64(raw[i:], rand.Uint64()|1) // never all zeros
	}
	var text [parentLength]byte
	copy(text[:], "00-")
	hex.Encode(text[3:35], raw[:16])
	text[35] = '-'
	hex.Encode(text[36:52], raw[16:])
	copy(text[52:], "-02")
	return string(text[:])
}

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
	if more != "" && (version == "00" || more[0] != '-' || len(parent) > maxTraceState) { // later versions may be longer
		return ""
	}
	return trace
}

func lowerHex(s string) bool {
	for i := range len(s) {
		if c := s[i]; (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			return false
		}
	}
	return true
}

func allZeros(s string) bool { return strings.Trim(s, "0") == "" }

// SanitizeTrace removes invalid trace context headers from h. It returns the trace ID,
// or "" if there is no valid traceparent.
func SanitizeTrace(h http.Header) string {
	parent := h[TraceParent]
	if len(parent) == 0 && len(h[headerTraceState]) == 0 {
		return ""
	}
	id := ""
	if len(parent) == 1 {
		id = TraceID(parent[0])
	}
	if id == "" {
		delete(h, TraceParent)
	}
	if id == "" || !validTraceState(h[headerTraceState]) {
		delete(h, headerTraceState)
	}
	return id
}

// validTraceState reports whether a tracestate header is well-formed and within its
// size limits. The gateway does not interpret the entries.
func validTraceState(lists []string) bool {
	length, vendors := 0, 0
	for _, list := range lists {
		length += len(list) + 1
		for member := range strings.SplitSeq(list, ",") {
			if member = strings.Trim(member, " \t"); member == "" {
				continue
			}
			vendors++
			if key, value, ok := strings.Cut(member, "="); !ok || key == "" || value == "" {
				return false
			}
		}
	}
	return length <= maxTraceState+1 && vendors <= maxVendors
}
