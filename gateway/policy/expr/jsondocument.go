package expr

import (
	"hash/maphash"
	"math/bits"
	"slices"
	"strings"
)

// document is immutable, parsed JSON. It holds the validated text and a flat index of its values,
// called the tape. A Token is created only for a value that an expression uses.
//
// The tape lists the text offset of each value and property name, in order. An object or array has
// a second entry, which holds the tape index just past its last child. The tape is at most four
// times the size of the text.
// The text is a copy, so As<JObject>() takes one to five times the size of a body, besides the body
// itself. Writing the result with set-body takes several more copies.
type document struct {
	text    string
	tape    []int32
	context *Context // request whose memory budget pays for tokens and indexes; may be nil
}

// tapeEntryBytes is the size of one int32 entry in a JSON document's indexes.
const tapeEntryBytes = 4

// kindAt returns the kind of the JSON value that d.tape[at] refers to.
func (d *document) kindAt(at int32) kind {
	switch d.text[d.tape[at]] {
	case '{':
		return kJObject
	case '[':
		return kJArray
	}
	return kJValue
}

// next skips the JSON value at d.tape[at], including its children, and returns the following index.
func (d *document) next(at int32) int32 {
	if d.kindAt(at) == kJValue {
		return at + 1
	}
	return d.tape[at+1]
}

// positions iterates over the array or object at d.tape[container]. It calls yield with the index
// in d.tape of each element or property name, until yield returns false.
func (d *document) positions(container int32, yield func(at int32) bool) {
	named := d.kindAt(container) == kJObject
	for at := container + 2; at < d.tape[container+1] && yield(at); at = d.next(at) {
		if named {
			at++
		}
	}
}

// size returns the number of tokens in the value at a position.
func (d *document) size(at int32) int {
	n := 1
	switch d.kindAt(at) {
	case kJArray:
		d.positions(at, func(at int32) bool { n += d.size(at); return true })
	case kJObject:
		d.positions(at, func(at int32) bool { n += 1 + d.size(at+1); return true })
	}
	return n
}

// scalar decodes the string, number, boolean or null at a position.
func (d *document) scalar(at int32) Value {
	r := jsonReader{s: d.text, i: int(d.tape[at])}
	if isQuote(r.s[r.i]) {
		return Text(r.text())
	}
	return wordValue(r.bare())
}

// name decodes the property name at a position.
func (d *document) name(at int32) string {
	r := jsonReader{s: d.text, i: int(d.tape[at])}
	if isQuote(r.s[r.i]) {
		return r.text()
	}
	return r.bare()
}

// hasName reports whether the property at a position has the given name. It rejects most mismatches
// without decoding them.
func (d *document) hasName(at int32, name string) bool {
	raw := d.text[d.tape[at]:]
	if isQuote(raw[0]) {
		raw = raw[1:]
	}
	for i := 0; i < min(len(raw), len(name)) && raw[i] != '\\'; i++ {
		if raw[i] != name[i] {
			return false
		}
	}
	return d.name(at) == name
}

// index returns the positions in d.tape of the children of an object or array. It reuses buffer if
// that is large enough. If a property name is repeated, the last value replaces the first.
func (d *document) index(container int32, buffer []int32) []int32 {
	n := 0
	d.positions(container, func(int32) bool { n++; return true })
	if n > cap(buffer) {
		d.context.reserve(n * tapeEntryBytes)
		buffer = make([]int32, 0, n)
	}
	d.positions(container, func(at int32) bool { buffer = append(buffer, at); return true })
	if d.kindAt(container) == kJObject {
		return d.withoutDuplicates(buffer)
	}
	return buffer
}

// smallObject is the number of properties up to which a linear search is faster than a
// hash table.
const smallObject = 16

func (d *document) withoutDuplicates(properties []int32) []int32 {
	if len(properties) > smallObject {
		return d.withoutDuplicatesHashed(properties)
	}
	var buffer [smallObject]string
	names, out := buffer[:0], properties[:0]
	for _, at := range properties {
		name := d.name(at)
		if i := slices.Index(names, name); i >= 0 {
			out[i] = at
		} else {
			names, out = append(names, name), append(out, at)
		}
	}
	return out
}

// withoutDuplicatesHashed removes duplicate properties from a large object. It uses an
// open-addressing hash table, because a Go map would be several times the size of the document.
func (d *document) withoutDuplicatesHashed(properties []int32) []int32 {
	size := 1 << bits.Len(uint(len(properties)*3/2))
	d.context.reserve(size * tapeEntryBytes)
	defer d.context.release(size * tapeEntryBytes)
	table := make([]int32, size) // 1 + the index in out, or 0 if the bucket is empty
	seed, out := maphash.MakeSeed(), properties[:0]
	for _, at := range properties {
		name := d.name(at)
		bucket := int(maphash.String(seed, name) & uint64(size-1))
		for table[bucket] != 0 && !d.hasName(out[table[bucket]-1], name) {
			bucket = (bucket + 1) & (size - 1)
		}
		if table[bucket] != 0 {
			out[table[bucket]-1] = at
		} else {
			out = append(out, at)
			table[bucket] = int32(len(out))
		}
	}
	return out
}

// tokenBytes is the approximate size of a Token with its childList.
const tokenBytes = 192

// token creates the token for the value at a position.
func (d *document) token(at int32) *Token {
	if k := d.kindAt(at); k != kJValue {
		d.context.reserve(tokenBytes)
		return &Token{k: k, list: &childList{doc: d, container: at, pending: true}}
	}
	v := d.scalar(at)
	d.context.reserve(tokenBytes + len(v.s))
	v.s = strings.Clone(v.s) // copy, so that the string does not keep the whole document in memory
	return newValue(v)
}

// property creates the token for the property at a position.
func (d *document) property(at int32) *Token {
	name := d.name(at)
	d.context.reserve(tokenBytes + len(name))
	return &Token{k: kJProperty, name: strings.Clone(name), list: &childList{doc: d, slots: []int32{at + 1}}}
}
