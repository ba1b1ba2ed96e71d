package expr

import (
	"crypto/hmac"
	"fmt"
	"hash"
	"strings"
)

// hasher represents a HashAlgorithm. For an HMAC, the function captures the key.
type hasher func() hash.Hash

// hashConstructors returns the constructors of a hash algorithm, or of its HMAC.
func hashConstructors(k kind, algorithm hasher) []member {
	if k < kHMACMD5 { // the kinds of HMACs follow those of the unkeyed algorithms
		return []member{{"new()", fixed(object(k, algorithm))}, {"static Create() this", fixed(object(k, algorithm))}}
	}
	return []member{{"new(byte[]! key)", func(_ *frame, a []Value) Value {
		key := a[0].bytes()
		return object(k, hasher(func() hash.Hash { return hmac.New(algorithm, key) }))
	}}}
}

func hashMembers() []member {
	return []member{
		{"HashSize int", func(_ *frame, a []Value) Value { return integer(8 * a[0].o.(hasher)().Size()) }},
		{"ComputeHash(byte[]! buffer) byte[]", func(f *frame, a []Value) Value {
			f.step(1 + len(a[1].bytes())/scanBytesPerStep)
			h := a[0].o.(hasher)()
			h.Write(a[1].bytes())
			return bytesOf(h.Sum(nil))
		}},
		{"Dispose() void", fixed(null())},
	}
}

func bitMembers() []member {
	return []member{{"static ToString(byte[]! value) string", func(f *frame, a []Value) Value {
		f.chargeBytes(3 * len(a[0].bytes()))
		return Text(strings.ReplaceAll(strings.ToUpper(fmt.Sprintf("% x", a[0].bytes())), " ", "-"))
	}}}
}
