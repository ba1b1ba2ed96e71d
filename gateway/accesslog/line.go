package accesslog

import (
	"strconv"
	"time"
	"unicode/utf8"
)

// Size limits for client-supplied text in a line.
const (
	maxPath = 1024
	MaxText = 255
	maxLine = 12 << 10 // enough even if every byte is escaped
)

// Line builds one JSON object of the access log.
type Line struct {
	b       []byte
	sampled bool // it represents several events
}

// begin starts a line with its timestamp.
func (l *Line) begin(at time.Time) {
	l.b = append(l.b[:0], `{"time":"`...)
	l.b = append(at.UTC().AppendFormat(l.b, "2006-01-02T15:04:05.000Z"), '"')
}

func (l *Line) key(name string) {
	l.b = append(l.b, ',', '"')
	l.b = append(append(l.b, name...), '"', ':')
}

// Text adds a string field. It truncates a long value, and omits an empty one.
func (l *Line) Text(name, value string) { l.text(name, value, MaxText) }

// Path is like Text, but allows a longer value.
func (l *Line) Path(name, value string) { l.text(name, value, maxPath) }

func (l *Line) text(name, value string, limit int) {
	if value == "" {
		return
	}
	l.key(name)
	l.b = appendString(l.b, value[:min(len(value), limit)])
}

// Number adds an integer.
func (l *Line) Number(name string, n int64) {
	l.key(name)
	l.b = strconv.AppendInt(l.b, n, 10)
}

// Millis adds a duration in milliseconds.
func (l *Line) Millis(name string, d time.Duration) {
	l.key(name)
	l.b = strconv.AppendFloat(l.b, float64(d.Microseconds())/1000, 'f', 3, 64)
}

// Flag adds a field with the value true, if set is true.
func (l *Line) Flag(name string, set bool) {
	if set {
		l.key(name)
		l.b = append(l.b, "true"...)
	}
}

// appendString appends s as a JSON string (RFC 8259 §7). It escapes control characters
// and replaces invalid UTF-8 with U+FFFD.
func appendString(b []byte, s string) []byte {
	const hex = "0123456789abcdef"
	b = append(b, '"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b = append(b, '\\', byte(r))
		case r < ' ' || r == 0x7f:
			b = append(b, '\\', 'u', '0', '0', hex[r>>4], hex[r&0xf])
		default:
			b = utf8.AppendRune(b, r)
		}
	}
	return append(b, '"')
}
