package configs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"time"
	"unicode/utf8"
)

// A node verifies a plan by decoding its document, encoding it again and comparing the
// hashes. The canonical form must therefore be a fixed point of those two steps, also
// when an earlier release performs them.

// canonicalize sets the bundle's Document and its hashes.
func (b *Bundle) canonicalize() error {
	b.dropRedundantSingleActive()
	rest := b.withoutReusedParts()
	former, err := encodeJSON(rest)
	data := former
	if err == nil && b.keepZeroSensitivity() {
		data, err = encodeJSON(rest)
	}
	if err == nil {
		data, err = withoutEmptySections(data)
	}
	if err != nil {
		return err
	}
	sections := b.withReusedParts(former)
	b.Document = JoinSections(sections)
	b.Hash = b.hash()
	b.FormerHash = b.Hash
	if bytes.Equal(data, former) {
		b.shareParts(sections)
		return nil
	}
	b.Document = JoinSections(b.withReusedParts(data))
	b.Hash = b.hash()
	return nil
}

// withoutEmptySections makes an encoded document canonical.
func withoutEmptySections(data []byte) ([]byte, error) {
	if !bytes.Contains(data, []byte(":{}")) {
		return data, nil
	}
	// A section that holds only empty lists is written as {}, and omitted the next time.
	r := newReport(&source{name: bundleName, data: data})
	var again ServiceDocument
	if r.root = parse(r.src, r); r.root != nil {
		decode(r.root, &again, r, nil)
	}
	if r.problems.Fatal() { // the caller reports an invalid or oversized document
		return data, nil
	}
	return encodeJSON(&again)
}

func encodeJSON(value any) ([]byte, error) {
	var buf bytes.Buffer
	encoder := json.NewEncoder(&buf)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	return bytes.TrimSuffix(buf.Bytes(), []byte("\n")), err
}

// keepZeroSensitivity replaces an explicit latencySensitivity of 0, which the encoding
// would omit, with a nanosecond. A new key whose default is not zero must be a pointer
// instead. This one cannot, because released nodes would compute another hash for "0s".
func (b *Bundle) keepZeroSensitivity() (changed bool) {
	for i := range b.doc.Backends {
		pool := b.doc.Backends[i].Pool
		if pool == nil || pool.LatencySensitivity != 0 {
			continue
		}
		if _, given := b.r.root.find(top("backends").item(i).key("pool").key("latencySensitivity")); given {
			pool.LatencySensitivity, changed = Duration(time.Nanosecond), true
		}
	}
	return changed
}

// dropRedundantSingleActive omits singleActive: false from a document that earlier releases can read, as they do.
// Other documents keep it, because it overrides profileDefaults.
func (b *Bundle) dropRedundantSingleActive() {
	for i := range b.doc.Profiles {
		d := &b.doc.Profiles[i]
		if orDefault(d.SingleActive, true) {
			continue
		}
		if tree, _ := b.r.root.find(top("profiles").item(i)); tree.part != nil {
			tree.part.contextual = true
		}
		if b.doc.Edition == 0 && b.doc.ProfileDefaults == (ProfileDefaultsDocument{}) {
			d.SingleActive = nil
		}
	}
}

// appendForYAML appends a document, and escapes the characters that JSON allows in a string, but that
// YAML rejects or reads as line breaks.
func appendForYAML(out, document []byte) []byte {
	copied := 0
	for i, c := range document {
		if c < 0x7f {
			continue
		}
		r, size := utf8.DecodeRune(document[i:])
		if r <= 0x9f || r == 0x2028 || r == 0x2029 || r == 0xfeff || r == 0xfffe || r == 0xffff {
			out, copied = fmt.Appendf(append(out, document[copied:i]...), `\u%04x`, r), i+size
		}
	}
	return append(out, document[copied:]...)
}

// asHashed returns a stored document as it was when its hash was computed, without the
// white space and the escapes that storing it has added.
func asHashed(stored []byte) []byte {
	var compact bytes.Buffer
	if json.Compact(&compact, stored) != nil {
		return stored
	}
	return regexp.MustCompile(`"(?:[^"\\]|\\.)*"`).ReplaceAllFunc(compact.Bytes(), func(quoted []byte) []byte {
		var text string
		_ = json.Unmarshal(quoted, &text) // Compact has validated it
		out, _ := encodeJSON(text)
		return out
	})
}
