package expr

import (
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strings"
	"uuid"
)

// guid is a System.Guid. Its bytes are in the same order as in its text form.
type guid = uuid.UUID

// littleEndian reverses the bytes in each of the first three groups, as byte arrays have them.
func littleEndian(g guid) guid {
	slices.Reverse(g[:4])
	slices.Reverse(g[4:6])
	slices.Reverse(g[6:8])
	return g
}

func guidMembers() []member {
	return append(append(formatMembers(), parseMembers(kGUID)...), []member{
		{"new()", fixed(object(kGUID, guid{}))},
		{"new(byte[]! b)", func(_ *frame, a []Value) Value {
			if len(a[0].bytes()) != len(guid{}) {
				panic(fail(Argument, "Byte array for GUID must be exactly 16 bytes long."))
			}
			return object(kGUID, littleEndian(guid(a[0].bytes())))
		}},
		{"new(string! g)", func(_ *frame, a []Value) Value { return parse(a[0].s, kGUID) }},
		{"static Empty Guid", fixed(object(kGUID, guid{}))},
		{"static NewGuid() Guid", newGUID},
		{"ToByteArray() byte[]", func(_ *frame, a []Value) Value {
			g, _ := a[0].o.(guid)
			g = littleEndian(g)
			return bytesOf(g[:])
		}},
	}...)
}

// newGUID returns a random Guid, version 4 (RFC 9562 section 5.4).
func newGUID(f *frame, _ []Value) Value {
	var g guid
	binary.LittleEndian.PutUint64(g[:8], f.Uint64())
	binary.LittleEndian.PutUint64(g[8:], f.Uint64())
	g[6] = g[6]&0x0f | 0x40
	g[8] = g[8]&0x3f | 0x80
	return object(kGUID, g)
}

// formatGUID implements Guid.ToString(format). s must be in the hyphenated form.
func formatGUID(s, format string) string {
	switch strings.ToUpper(format) {
	case "D":
		return s
	case "N":
		return strings.ReplaceAll(s, "-", "")
	case "B":
		return "{" + s + "}"
	case "P":
		return "(" + s + ")"
	}
	panic(fail(Format, `Format string can be only "D", "d", "N", "n", "P", "p", "B", "b", "X" or "x".`))
}

// parseGUID is Guid.Parse.
func parseGUID(s string) guid {
	s = strings.TrimSpace(s)
	if len(s) == 38 && (s[:1]+s[37:] == "{}" || s[:1]+s[37:] == "()") {
		s = s[1:37]
	}
	if len(s) == 36 && string([]byte{s[8], s[13], s[18], s[23]}) == "----" {
		s = strings.ReplaceAll(s, "-", "")
	}
	var g guid
	if len(s) != 32 {
		panic(fail(Format, "Guid should contain 32 digits with 4 dashes (xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx)."))
	}
	if _, err := hex.Decode(g[:], []byte(s)); err != nil {
		panic(fail(Format, "Guid string should only contain hexadecimal characters."))
	}
	return g
}
