package binread

import "encoding/binary"

// Reader consumes a message from its start. After an invalid field, all reads return zeros, so
// callers can read several fields and then check Failed once.
type Reader struct {
	Rest   []byte // the unread part of the message
	Failed bool
}

// Fail marks the message as invalid and discards the rest of it.
func (r *Reader) Fail() { r.Rest, r.Failed = nil, true }

// Bytes returns the next n bytes without copying them. If fewer are left, it allocates n zeros,
// so the caller must limit n.
func (r *Reader) Bytes(n int) []byte {
	if n > len(r.Rest) {
		r.Fail()
		return make([]byte, n)
	}
	b := r.Rest[:n:n]
	r.Rest = r.Rest[n:]
	return b
}

// Byte reads one byte.
func (r *Reader) Byte() byte { return r.Bytes(1)[0] }

// Text reads a string that is prefixed with a one-byte length.
func (r *Reader) Text() string { return string(r.Bytes(int(r.Byte()))) }

// Uvarint reads a number written by binary.AppendUvarint.
func (r *Reader) Uvarint() uint64 {
	v, n := binary.Uvarint(r.Rest)
	if n <= 0 {
		r.Fail()
		return 0
	}
	r.Rest = r.Rest[n:]
	return v
}

// Varint reads a number written by binary.AppendVarint.
func (r *Reader) Varint() int64 {
	v, _ := binary.Varint(r.Rest)
	r.Uvarint() // skips and validates the same bytes
	return v
}

// AtMost is like Uvarint, but fails if the number exceeds limit.
func (r *Reader) AtMost(limit uint64) uint64 {
	v := r.Uvarint()
	if v > limit {
		r.Fail()
		return 0
	}
	return v
}
