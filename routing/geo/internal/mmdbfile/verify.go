package mmdbfile

import (
	"errors"
	"fmt"
	"unicode/utf8"
)

// Limits on the nesting depth and the number of fields in one record. They bound the stack space
// and the time needed to read a record.
const (
	maxDepth  = 512
	maxFields = 1 << 15
)

// verifyData checks that the data section is a sequence of valid records, and that
// the search tree and all pointers lead to the start of a field. After that, a
// Value can be read without checks.
func verifyData(data []byte, records bitset) error {
	v := verifier{data: data, starts: newBitset(len(data)), targets: newBitset(len(data))}
	for offset := 0; offset < len(data); {
		if !records.has(offset) {
			return fmt.Errorf("the search tree does not point to the record at offset %d", offset)
		}
		v.fields = 0
		next, err := v.field(offset, 0)
		if err != nil {
			return fmt.Errorf("the record at offset %d is damaged: %w", offset, err)
		}
		offset = next
	}
	if offset, found := records.firstNotIn(v.starts); found {
		return fmt.Errorf("the search tree points into the middle of a field, at offset %d", offset)
	}
	if offset, found := v.targets.firstNotIn(v.starts); found {
		return fmt.Errorf("a record points into the middle of a field, at offset %d", offset)
	}
	return nil
}

type verifier struct {
	data []byte
	// starts holds the offsets at which fields begin.
	starts bitset
	// targets holds the offsets that pointer fields refer to.
	targets bitset
	fields  int // number of fields seen in the current record
}

var errTruncated = errors.New("a field extends beyond the data section")

// field verifies the field at an offset and returns the offset after it.
func (v *verifier) field(offset, depth int) (int, error) {
	if v.fields++; v.fields > maxFields || depth > maxDepth {
		return 0, fmt.Errorf("it must have at most %d fields, nested at most %d deep", maxFields, maxDepth)
	}
	h := headerAt(v.data, offset)
	if h.end > len(v.data) {
		return 0, errTruncated
	}
	v.starts.add(offset)
	switch h.kind {
	case kindPointer:
		return h.end, v.pointer(h.size)
	case kindMap, kindArray:
		return v.children(h, depth+1)
	}
	if !validSize(h) {
		return 0, fmt.Errorf("a field has type %d and size %d", h.kind, h.size)
	}
	end := skip(v.data, h)
	if end > len(v.data) {
		return 0, errTruncated
	}
	if h.kind == kindString && !utf8.Valid(v.data[h.end:end]) {
		return 0, errors.New("a string is not valid UTF-8")
	}
	return end, nil
}

func (v *verifier) pointer(target int) error {
	if target < 0 || target >= len(v.data) {
		return errors.New("a pointer leads outside the data section")
	}
	if !v.targets.has(target) && headerAt(v.data, target).kind == kindPointer {
		return errors.New("a pointer leads to another pointer")
	}
	v.targets.add(target)
	return nil
}

// children verifies the contents of a map or an array.
func (v *verifier) children(h header, depth int) (offset int, err error) {
	offset = h.end
	for range h.size {
		if h.kind == kindMap {
			at := offset
			if offset, err = v.field(at, depth); err != nil {
				return 0, err
			}
			if key, _ := valueAt(v.data, at); key.kind != kindString {
				return 0, errors.New("a key of a map is not a string")
			}
		}
		if offset, err = v.field(offset, depth); err != nil {
			return 0, err
		}
	}
	return offset, nil
}

// validSize reports whether h is the header of a string or a scalar of a valid
// size.
func validSize(h header) bool {
	switch h.kind {
	case kindString, kindBytes:
		return true
	case kindDouble:
		return h.size == 8
	case kindFloat:
		return h.size == 4
	case kindBool:
		return h.size <= 1
	case kindUint16:
		return h.size <= 2
	case kindUint32, kindInt32:
		return h.size <= 4
	case kindUint64:
		return h.size <= 8
	case kindUint128:
		return h.size <= 16
	}
	return false
}
