package h1

import "strings"

// Character classes.
const (
	classToken     = 1 << iota // allowed in a token (RFC 9110 §5.6.2)
	classHost                  // allowed in a Host header (RFC 9110 §7.2)
	classTarget                // anything but spaces, control characters and #
	classPlainPath             // never percent-encoded in a path
	classUpper
	classLower
)

// classes holds the classes of each byte value. TestClasses has their definitions.
const classes = "" +
	"\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" +
	"\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" +
	"\x00\x07\x04\x01\x0f\x07\x0f\x07\x06\x06\x07\x0f\x0e\x0f\x0f\x0c" +
	"\x0f\x0f\x0f\x0f\x0f\x0f\x0f\x0f\x0f\x0f\x0e\x0e\x04\x0e\x04\x04" +
	"\x0c\x1f\x1f\x1f\x1f\x1f\x1f\x1f\x1f\x1f\x1f\x1f\x1f\x1f\x1f\x1f" +
	"\x1f\x1f\x1f\x1f\x1f\x1f\x1f\x1f\x1f\x1f\x1f\x06\x04\x06\x05\x0f" +
	"\x05\x2f\x2f\x2f\x2f\x2f\x2f\x2f\x2f\x2f\x2f\x2f\x2f\x2f\x2f\x2f" +
	"\x2f\x2f\x2f\x2f\x2f\x2f\x2f\x2f\x2f\x2f\x2f\x04\x05\x04\x0f\x00" +
	"\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04" +
	"\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04" +
	"\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04" +
	"\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04" +
	"\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04" +
	"\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04" +
	"\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04" +
	"\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04\x04"

// all reports whether every byte of s is in the class.
func all[T string | []byte](s T, class byte) bool {
	for i := range len(s) {
		class &= classes[s[i]]
	}
	return class != 0
}

func validName(s string) bool { return s != "" && all(s, classToken) }

func validHost(s string) bool { return s != "" && all(s, classHost) }

// scanName returns the length of the token at the start of s, and whether the token is a
// header name in canonical form.
func scanName(s string) (n int, canonical bool) {
	var wrongCase byte
	for forbidden := byte(classLower); n < len(s) && classes[s[n]]&classToken != 0; n++ {
		wrongCase |= classes[s[n]] & forbidden
		if forbidden = classUpper; s[n] == '-' {
			forbidden = classLower
		}
	}
	return n, wrongCase == 0
}

// isText reports whether b is allowed in a header value: visible ASCII, space, tab, or
// 0x80 and above (RFC 9110 §5.5).
func isText(b byte) bool { return b >= ' ' && b != 0x7f || b == '\t' }

func validText(s string) bool {
	for len(s) >= 8 && printable8(s) {
		s = s[8:]
	}
	for i := range len(s) {
		if !isText(s[i]) {
			return false
		}
	}
	return true
}

// printable8 reports whether the first eight bytes of s are visible ASCII or spaces.
func printable8(s string) bool {
	const ones, tops = 0x0101010101010101, 0x8080808080808080
	_ = s[7]
	w := uint64(s[0]) | uint64(s[1])<<8 | uint64(s[2])<<16 | uint64(s[3])<<24 |
		uint64(s[4])<<32 | uint64(s[5])<<40 | uint64(s[6])<<48 | uint64(s[7])<<56
	// For bytes below 0x80, adding 1 sets the top bit only for 0x7f, and adding 0x60 sets
	// it for all bytes from 0x20 up.
	return (w|(w+ones))&tops == 0 && (w+0x60*ones)&tops == tops
}

// trim removes spaces and tabs from both ends.
func trim(s string) string {
	for s != "" && (s[0] == ' ' || s[0] == '\t') {
		s = s[1:]
	}
	for s != "" && (s[len(s)-1] == ' ' || s[len(s)-1] == '\t') {
		s = s[:len(s)-1]
	}
	return s
}

// hasToken reports whether a comma-separated header contains token, ignoring case.
func hasToken(lists []string, token string) bool {
	for _, list := range lists {
		for list != "" {
			var one string
			one, list, _ = strings.Cut(list, ",")
			if strings.EqualFold(trim(one), token) {
				return true
			}
		}
	}
	return false
}

// sameName compares a header name with the lower-case name lower as leniently as a
// backend might. It ignores case and treats "_" as "-".
func sameName(name, lower string) bool {
	if len(name) != len(lower) {
		return false
	}
	for i := range len(name) {
		b := name[i]
		switch {
		case b >= 'A' && b <= 'Z':
			b += 'a' - 'A'
		case b == '_':
			b = '-'
		}
		if b != lower[i] {
			return false
		}
	}
	return true
}

// isReservedHeader reports whether name is a connection or framing header. This package
// writes those headers itself, and they are not allowed in trailers.
func isReservedHeader(name string) bool {
	one, other := reservedNames(len(name))
	return one != "" && (sameName(name, one) || sameName(name, other))
}

// reservedNames returns the up to two reserved header names of length n.
func reservedNames(n int) (one, other string) {
	switch n {
	case 2:
		return "te", ""
	case 4:
		return "host", ""
	case 6:
		return "expect", ""
	case 7:
		return "trailer", "upgrade"
	case 10:
		return "connection", "keep-alive"
	case 14:
		return "content-length", ""
	case 16:
		return "proxy-connection", ""
	case 17:
		return "transfer-encoding", ""
	}
	return "", ""
}
