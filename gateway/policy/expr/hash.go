package expr

import (
	"crypto/hmac"
	"fmt"
	"hash"
	"strings"
)

// hasher makes the hash of a HashAlgorithm; that of an HMAC includes its key.
type hasher func() hash.Hash

// plainHash are the members of an algorithm without a key.
func plainHash(k kind, algorithm hasher) []member {
	return []member{{"new()", fixed(object(k, algorithm))}, {"static Create() this", fixed(object(k, algorithm))}}
}

// keyedHash are the members of an HMAC.
func keyedHash(k kind, algorithm hasher) []member {
	return []member{{"new(byte[]! key)", func(_ *frame, a []Value) Value {
		key := a[0].bytes()
		return object(k, hasher(func() hash.Hash { return hmac.New(algorithm, key) }))
	}}}
}

func hashMembers() []member {
	return []member{
		{"HashSize int", func(_ *frame, a []Value) Value { return integer(8 * a[0].o.(hasher)().Size()) }},
		{"ComputeHash(byte[]! buffer) byte[]", func(f *frame, a []Value) Value {
			f.step(1 + len(a[1].bytes())/looksPerStep)
			h := a[0].o.(hasher)()
			h.Write(a[1].bytes())
			return bytesOf(h.Sum(nil))
		}},
		{"Dispose() void", fixed(null())},
	}
}

func bitMembers() []member {
	return []member{{"static ToString(byte[]! value) string", func(f *frame, a []Value) Value {
		f.take(3 * len(a[0].bytes()))
		return Text(strings.ReplaceAll(strings.ToUpper(fmt.Sprintf("% x", a[0].bytes())), " ", "-"))
	}}}
}
