package mmdbfile

import (
	"encoding/binary"
	"iter"
	"math"
)

// kind is the data type of a field, numbered as in the MaxMind DB specification.
type kind uint16

const (
	kindPointer kind = 1
	kindString  kind = 2
	kindDouble  kind = 3
	kindBytes   kind = 4
	kindUint16  kind = 5
	kindUint32  kind = 6
	kindMap     kind = 7
	kindInt32   kind = 8
	kindUint64  kind = 9
	kindUint128 kind = 10
	kindArray   kind = 11
	kindBool    kind = 14
	kindFloat   kind = 15
)

// maxHeader is the size of the longest header: a control byte, an extended type
// and three bytes of size, or a control byte and four bytes of pointer.
const maxHeader = 5

// header holds the decoded type and size that precede a field's payload.
type header struct {
	kind kind
	// size is normally the length of the payload in bytes. For a map or an array, it is the number
	// of entries. For a pointer, it is the offset of the target.
	size int
	end  int // the offset after the header
}

// headerAt reads a field header. It may read up to maxHeader bytes past len(data). This is safe
// because the metadata marker follows in the same array.
func headerAt(data []byte, offset int) header {
	b := data[offset : offset+maxHeader]
	k, size := kind(b[0]>>5), int(b[0]&31)
	if k == kindPointer {
		word := int(binary.BigEndian.Uint32(b[1:]))
		switch high := size & 7; size >> 3 {
		case 0:
			return header{k, high<<8 | word>>24, offset + 2}
		case 1:
			return header{k, high<<16 | word>>16 + 2048, offset + 3}
		case 2:
			return header{k, high<<24 | word>>8 + 526336, offset + 4}
		}
		return header{k, word, offset + 5}
	}
	n := 1
	if k == 0 && b[1] != 0 { // type 0 means that the next byte holds an extended type, which must not be 0
		k, n = 7+kind(b[1]), 2
	}
	switch size {
	case 29:
		return header{k, 29 + int(b[n]), offset + n + 1}
	case 30:
		return header{k, 285 + int(binary.BigEndian.Uint16(b[n:])), offset + n + 2}
	case 31:
		return header{k, 65821 + int(b[n])<<16 + int(binary.BigEndian.Uint16(b[n+1:])), offset + n + 3}
	}
	return header{k, size, offset + n}
}

// skip returns the offset just past the field with header h. The field must already have been
// verified.
func skip(data []byte, h header) int {
	children := h.size
	switch h.kind {
	case kindPointer, kindBool:
		return h.end
	case kindMap:
		children *= 2
	case kindArray:
	default:
		return h.end + h.size
	}
	offset := h.end
	for range children {
		offset = skip(data, headerAt(data, offset))
	}
	return offset
}

// Value is a field in a database record. The zero Value represents a missing field. A method that
// does not match the field's type, such as Text on a number, returns a zero value.
type Value struct {
	data []byte
	header
}

// valueAt returns the field at an offset, following a pointer if there is one. The second result is
// the header before any pointer is followed.
func valueAt(data []byte, offset int) (Value, header) {
	h := headerAt(data, offset)
	if h.kind == kindPointer {
		return Value{data, headerAt(data, h.size)}, h
	}
	return Value{data, h}, h
}

// Exists reports whether the field is present.
func (v Value) Exists() bool { return v.kind != 0 }

// IsContainer reports whether v is a map or an array.
func (v Value) IsContainer() bool { return v.kind == kindMap || v.kind == kindArray }

// Text returns the bytes of a string without copying them.
func (v Value) Text() []byte {
	if v.kind != kindString {
		return nil
	}
	return v.data[v.end : v.end+v.size]
}

// Float returns the value of a 32-bit or 64-bit floating-point field, or false for any other type.
func (v Value) Float() (float64, bool) {
	switch v.kind {
	case kindDouble:
		return math.Float64frombits(binary.BigEndian.Uint64(v.data[v.end:])), true
	case kindFloat:
		return float64(math.Float32frombits(binary.BigEndian.Uint32(v.data[v.end:]))), true
	}
	return 0, false
}

// Fields yields the keys and values of a map.
func (v Value) Fields() iter.Seq2[[]byte, Value] {
	return func(yield func([]byte, Value) bool) {
		if v.kind != kindMap {
			return
		}
		offset := v.end
		for range v.size {
			key, stored := valueAt(v.data, offset)
			value, stored := valueAt(v.data, skip(v.data, stored))
			if !yield(key.Text(), value) {
				return
			}
			offset = skip(v.data, stored)
		}
	}
}

// Field returns the value of a key of a map.
func (v Value) Field(name string) Value {
	for key, value := range v.Fields() {
		if string(key) == name {
			return value
		}
	}
	return Value{}
}

// First returns the first element of an array.
func (v Value) First() Value {
	if v.kind != kindArray || v.size == 0 {
		return Value{}
	}
	first, _ := valueAt(v.data, v.end)
	return first
}
