package dnswire

import (
	"bytes"
	"fmt"
	"iter"
	"slices"
	"strings"
)

// Size limits of a name in wire format, in bytes (RFC 1035 §2.3.4).
const (
	MaxNameOctets  = 255 // including the length bytes and the root label
	MaxLabelOctets = 63
)

// Name is an absolute domain name in canonical presentation form, in lower case and with a trailing
// dot. Spaces and the characters . ' @ ; ( ) " \ are escaped with a backslash. Other bytes outside
// '!'..'~' are written as \DDD (RFC 1035 §5.1). The zero value is not a valid name.
type Name string

// Root is the name of the root zone.
const Root Name = "."

// ParseName parses an absolute name, with or without a trailing dot. It accepts the escapes of RFC
// 1035 §5.1 and allows any byte in a label. ParseHostName is stricter.
func ParseName(s string) (Name, error) {
	if s == "." {
		return Root, nil
	}
	if len(s) > 4*MaxNameOctets+1 {
		return "", fmt.Errorf("name %.40q… has %d characters; the limit is %d bytes", s, len(s), MaxNameOctets)
	}
	wire, err := appendLabels(make([]byte, 0, MaxNameOctets), s)
	if err == nil && len(wire) > MaxNameOctets {
		err = fmt.Errorf("name is longer than %d bytes", MaxNameOctets)
	}
	if err != nil {
		return "", fmt.Errorf("name %q: %w", s, err)
	}
	text := make([]byte, 0, MaxNameOctets)
	for label := range labelsOf(wire) {
		for _, c := range label {
			text = appendEscaped(text, c)
		}
		text = append(text, '.')
	}
	return Name(text), nil
}

// labelsOf yields the labels of a name in wire form, leftmost first.
func labelsOf(wire []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for len(wire) > 0 && wire[0] != 0 && yield(wire[1:1+wire[0]]) {
			wire = wire[1+wire[0]:]
		}
	}
}

// appendLabels appends s in wire format. It does not check the total length.
func appendLabels(wire []byte, s string) ([]byte, error) {
	start := len(wire) // offset of the current label's length byte
	wire = append(wire, 0)
	for i := 0; i < len(s); {
		if s[i] == '.' {
			if err := closeLabel(wire, start); err != nil {
				return nil, err
			}
			start = len(wire)
			wire = append(wire, 0)
			i++
			continue
		}
		if s[i] != '\\' {
			wire = append(wire, s[i])
			i++
			continue
		}
		c, size, err := unescape(s[i:])
		if err != nil {
			return nil, err
		}
		wire = append(wire, c)
		i += size
	}
	if start == len(wire)-1 && s != "" {
		return wire, nil // the text ended in a dot
	}
	if err := closeLabel(wire, start); err != nil {
		return nil, err
	}
	return append(wire, 0), nil
}

// closeLabel fills in the length byte of the last label in wire.
func closeLabel(wire []byte, start int) error {
	size := len(wire) - start - 1
	if size == 0 {
		return fmt.Errorf("empty label; each label must be 1 to %d bytes long", MaxLabelOctets)
	}
	if size > MaxLabelOctets {
		return fmt.Errorf("label is %d bytes long; the limit is %d", size, MaxLabelOctets)
	}
	wire[start] = byte(size)
	return nil
}

// unescape decodes the first byte of s and returns the number of characters consumed. s must not be
// empty.
func unescape(s string) (c byte, size int, err error) {
	if s[0] != '\\' {
		return s[0], 1, nil
	}
	if len(s) < 2 {
		return 0, 0, fmt.Errorf("lone backslash at the end")
	}
	if !digit(s[1]) {
		return s[1], 2, nil
	}
	if len(s) < 4 || !digit(s[2]) || !digit(s[3]) {
		return 0, 0, fmt.Errorf("escape %q: must be a backslash followed by three digits from 000 to 255", s[:min(4, len(s))])
	}
	value := int(s[1]-'0')*100 + int(s[2]-'0')*10 + int(s[3]-'0')
	if value > 255 {
		return 0, 0, fmt.Errorf("escape %q: must be between 000 and 255", s[:4])
	}
	return byte(value), 4, nil
}

func digit(c byte) bool { return c >= '0' && c <= '9' }

// appendEscaped appends one byte of a label in canonical presentation form.
func appendEscaped(b []byte, c byte) []byte {
	switch {
	case c >= 'A' && c <= 'Z':
		return append(b, c+'a'-'A')
	case strings.IndexByte(`.'@;()"\ `, c) >= 0:
		return append(b, '\\', c)
	case c < '!' || c > '~':
		return append(b, '\\', '0'+c/100, '0'+c/10%10, '0'+c%10)
	}
	return append(b, c)
}

// String returns the canonical presentation form, with the trailing dot.
func (n Name) String() string { return string(n) }

// labelEnd returns the position of the dot that ends the label starting at off.
func (n Name) labelEnd(off int) int {
	for off < len(n) && n[off] != '.' {
		if n[off] == '\\' {
			off++
		}
		off++
	}
	return off
}

// IsWildcard reports whether the leftmost label is an asterisk (RFC 4592 §2.1.1).
func (n Name) IsWildcard() bool { return strings.HasPrefix(string(n), "*.") }

// Parent returns the name without its leftmost label. The root is its own
// parent.
func (n Name) Parent() Name {
	end := n.labelEnd(0) + 1
	if end >= len(n) {
		return Root
	}
	return n[end:]
}

// IsSubdomainOf reports whether n is zone or lies below it. It respects label
// boundaries: evilexample.com is not below example.com.
func (n Name) IsSubdomainOf(zone Name) bool {
	if zone == Root {
		return true
	}
	start := len(n) - len(zone)
	if start < 0 || n[start:] != zone {
		return false
	}
	for off := 0; off <= start; off = n.labelEnd(off) + 1 {
		if off == start {
			return true
		}
	}
	return false
}

// Child prepends prefix to n. The prefix is one or more labels in presentation form, without a
// trailing dot. If it is empty or "@", Child returns n.
func (n Name) Child(prefix string) (Name, error) {
	if prefix == "" || prefix == "@" {
		return n, nil
	}
	if strings.HasSuffix(prefix, ".") && !strings.HasSuffix(prefix, `\.`) {
		return "", fmt.Errorf("name %q below %q: must be relative, without a trailing dot", prefix, n)
	}
	if n == Root {
		return ParseName(prefix + ".")
	}
	return ParseName(prefix + "." + string(n))
}

// ParseHostName parses a host name (RFC 1123 §2.1). Labels consist of letters, digits and hyphens,
// and must not begin or end with a hyphen. Underscores are allowed too, for names such as
// _acme-challenge. The last label must not be numeric, which rules out IP addresses. International
// names must be in xn-- form.
func ParseHostName(s string) (Name, error) {
	name, err := ParseName(s)
	if err != nil {
		return "", err
	}
	if name == Root {
		return "", fmt.Errorf("host name %q: must have at least one label", s)
	}
	labels := strings.Split(strings.TrimSuffix(string(name), "."), ".")
	for _, label := range labels {
		if err := checkHostLabel(label); err != nil {
			return "", fmt.Errorf("host name %q: %w", s, err)
		}
	}
	if last := labels[len(labels)-1]; strings.Trim(last, "0123456789") == "" {
		return "", fmt.Errorf("host name %q: the last label %q is a number; use a name, not an IP address", s, last)
	}
	return name, nil
}

func checkHostLabel(label string) error {
	for i := range len(label) {
		if c := label[i]; !hostOctet(c) {
			if c == '\\' && i+1 < len(label) && digit(label[i+1]) {
				return fmt.Errorf("label %q: may only contain letters, digits, - and _; write international names in their xn-- form", label)
			}
			return fmt.Errorf("label %q contains %q; only letters, digits, - and _ are allowed", label, c)
		}
	}
	if label[0] == '-' || label[len(label)-1] == '-' {
		return fmt.Errorf("label %q: must not begin or end with a hyphen", label)
	}
	return nil
}

func hostOctet(c byte) bool {
	return c >= 'a' && c <= 'z' || digit(c) || c == '-' || c == '_'
}

// AppendWire appends the uncompressed wire form to b. The name must come from
// this package.
func (n Name) AppendWire(b []byte) []byte {
	if n == Root {
		return append(b, 0)
	}
	if wire, err := appendLabels(slices.Grow(b, len(n)+1), string(n)); err == nil {
		return wire
	}
	return b // not a Name made by this package
}

// WireLen returns the length of the uncompressed wire form in bytes.
func (n Name) WireLen() int { return len(n.AppendWire(nil)) }

// Compare returns -1, 0 or 1 according to the canonical order (RFC 4034 §6.1), which compares
// labels bytewise, starting with the rightmost.
func (n Name) Compare(m Name) int {
	a, b := slices.Collect(labelsOf(n.AppendWire(nil))), slices.Collect(labelsOf(m.AppendWire(nil)))
	slices.Reverse(a)
	slices.Reverse(b)
	return slices.CompareFunc(a, b, bytes.Compare)
}
