package grpcwire

import (
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// ContentType is the media type of gRPC requests and responses.
const ContentType = "application/grpc"

// Header names in canonical form.
const (
	HeaderStatus  = "Grpc-Status"
	HeaderMessage = "Grpc-Message"
	HeaderTimeout = "Grpc-Timeout"
)

// IsCall reports whether r is a gRPC call. It ignores the HTTP version, because calls
// are relayed between gateways over HTTP/1.1.
func IsCall(r *http.Request) bool {
	return HasContentType(r.Header) && (r.Method == http.MethodPost || r.Method == http.MethodGet)
}

// HasContentType reports whether h has the content type of gRPC, with or without a
// suffix such as "+proto". gRPC-Web is a different protocol and does not match.
func HasContentType(h http.Header) bool {
	values, n := h["Content-Type"], len(ContentType)
	if len(values) == 0 || len(values[0]) < n || !strings.EqualFold(values[0][:n], ContentType) {
		return false
	}
	return len(values[0]) == n || values[0][n] == '+' || values[0][n] == ';'
}

const maxTimeoutDigits = 8

// ParseTimeout parses the value of a grpc-timeout header, such as "250m". It returns
// false if the value is malformed or too large for a time.Duration.
func ParseTimeout(value string) (time.Duration, bool) {
	digits := len(value) - 1
	if digits < 1 || digits > maxTimeoutDigits {
		return 0, false
	}
	i := strings.IndexByte("HMSmun", value[digits])
	n, err := strconv.ParseUint(value[:digits], 10, 31)
	if i < 0 || err != nil {
		return 0, false
	}
	unit := [...]time.Duration{time.Hour, time.Minute, time.Second, time.Millisecond, time.Microsecond, time.Nanosecond}[i]
	if time.Duration(n) > math.MaxInt64/unit {
		return 0, false
	}
	return time.Duration(n) * unit, true
}

// EncodeMessage percent-encodes text for the grpc-message header.
func EncodeMessage(text string) string {
	const hex = "0123456789ABCDEF"
	out := make([]byte, 0, len(text))
	for _, c := range []byte(text) {
		if c < ' ' || c > '~' || c == '%' {
			out = append(out, '%', hex[c>>4], hex[c&0xf])
		} else {
			out = append(out, c)
		}
	}
	return string(out)
}
