package configs

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"regexp"
	"slices"
	"time"
	"unicode/utf8"

	"meridian/configs/yamldoc"
)

// A node verifies a plan by decoding its document, encoding it again and comparing the
// hashes. The canonical form must therefore be a fixed point of those two steps.

// canonicalize sets the bundle's Document and its hash.
func (b *Bundle) canonicalize() error {
	rest := new(b.doc)
	b.r.RemoveReusedParts(rest)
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
	sections := b.r.WithReusedParts(&b.doc, former)
	b.Document = yamldoc.JoinSections(sections)
	if bytes.Equal(data, former) {
		b.parts = b.r.ShareParts(&b.doc, sections)
	} else {
		b.formerDocument, b.Document = b.Document, yamldoc.JoinSections(b.r.WithReusedParts(&b.doc, data))
	}
	b.Hash = hashOf(b.Document, b.Files)
	return nil
}

// withoutEmptySections makes an encoded document canonical.
func withoutEmptySections(data []byte) ([]byte, error) {
	// An empty probe is common, and is kept because its field is a pointer.
	if bytes.Count(data, []byte(":{}")) == bytes.Count(data, []byte(`"probe":{}`)) {
		return data, nil
	}
	// A section that holds only empty lists is written as {}, and omitted the next time.
	r := yamldoc.Parse(bundleName, data)
	var again ServiceDocument
	if r.Root != nil {
		yamldoc.Decode(r.Root, &again, r, nil)
	}
	if r.Failed() { // the caller reports an invalid or oversized document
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
// instead. This one cannot, because that would change the hash of stored plans.
func (b *Bundle) keepZeroSensitivity() (changed bool) {
	for i := range b.doc.Backends {
		pool := b.doc.Backends[i].Pool
		if pool == nil || pool.LatencySensitivity != 0 {
			continue
		}
		if b.r.Has(yamldoc.Top("backends").Item(i).Key("pool").Key("latencySensitivity")) {
			pool.LatencySensitivity, changed = yamldoc.Duration(time.Nanosecond), true
		}
	}
	return changed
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

// Section returns the JSON of a top-level key in the canonical document, or "".
func (b *Bundle) Section(key string) string { return yamldoc.FindSection(b.Sections(), key).JSON }

// SameExcept reports whether two bundles differ only in the sections with the given keys.
func (b *Bundle) SameExcept(other *Bundle, keys ...string) bool {
	for _, s := range slices.Concat(b.Sections(), other.Sections()) {
		if !slices.Contains(keys, s.Key) && b.Section(s.Key) != other.Section(s.Key) {
			return false
		}
	}
	return slices.EqualFunc(b.Files, other.Files, func(x, y File) bool { return x.Name == y.Name && bytes.Equal(x.Data, y.Data) })
}

// Sections returns the canonical document in parts, so that callers need to decode only those that they
// use. The result must not be changed.
func (b *Bundle) Sections() []yamldoc.Section {
	if b.split.Load() == nil {
		sections, _ := yamldoc.SplitSections(string(b.Document)) // there are none if the document has errors
		b.split.Store(&sections)
	}
	return *b.split.Load()
}

// bundleFormat is the version of the form in which bundles are stored.
const bundleFormat = 1

// storedBundle is a Bundle as it is stored.
type storedBundle struct {
	Format   int               `json:"format"`
	Document json.RawMessage   `json:"document"`
	Files    map[string][]byte `json:"files,omitempty"`
	Hash     string            `json:"hash"`
	Migrated bool              `json:"migrated,omitempty"` // see Bundle.Succeed
}

// verify checks the hash of a plan whose content is not in today's canonical form.
func (s *storedBundle) verify() error {
	var files []File
	for _, name := range slices.Sorted(maps.Keys(s.Files)) {
		files = append(files, File{Name: name, Data: s.Files[name]})
	}
	s.Document = asHashed(s.Document)
	if hash := hashOf(s.Document, files); hash != s.Hash {
		return fmt.Errorf("the content has hash %q, but the stored hash is %q", hash, s.Hash)
	}
	return nil
}

// Encode serializes the bundle for DecodeBundle. It fails if the document has errors.
func (b *Bundle) Encode() ([]byte, error) {
	if b.Document == nil {
		return nil, fmt.Errorf("encoding bundle: %w", errInvalidDocument)
	}
	stored := storedBundle{Format: bundleFormat, Hash: b.Hash, Migrated: b.migrated.Load(), Files: map[string][]byte{}}
	for _, f := range b.Files {
		stored.Files[f.Name] = f.Data
	}
	document := b.Document
	if b.stored != nil {
		document, stored.Files = b.stored.Document, b.stored.Files
	}
	data, err := json.Marshal(stored)
	if err != nil {
		return nil, fmt.Errorf("encoding bundle: %w", err)
	}
	// The encoder would spend most of its time on validating the document.
	before, after, _ := bytes.Cut(data, []byte("null"))
	out := append(make([]byte, 0, len(data)+len(document)), before...)
	return append(appendForYAML(out, document), after...), nil
}

// decodeStored does not validate the document.
func decodeStored(data []byte) (stored storedBundle, err error) {
	sections, ok := yamldoc.SplitSections(string(data))
	if i := slices.IndexFunc(sections, func(s yamldoc.Section) bool { return s.Key == "document" }); ok && i >= 0 {
		stored.Document = []byte(sections[i].JSON)
		data = yamldoc.JoinSections(slices.Delete(sections, i, i+1))
	}
	err = json.Unmarshal(data, &stored)
	return stored, err
}

// DecodeBundle parses the output of Encode, verifies its hash, and migrates a plan of an earlier release.
// Problems in the document are reported with the file name name and with line numbers of the indented JSON.
func DecodeBundle(name string, data []byte) (*Bundle, error) { return DecodeSuccessor(nil, name, data) }

// DecodeSuccessor is like DecodeBundle, and reuses the unchanged parts of prev, which may be nil.
func DecodeSuccessor(prev *Bundle, name string, data []byte) (*Bundle, error) {
	if limit := 3 * MaxBundle; len(data) > limit {
		return nil, fmt.Errorf("decoding bundle: the data has %d bytes; the limit is %d", len(data), limit)
	}
	stored, err := decodeStored(data)
	if err != nil {
		return nil, fmt.Errorf("decoding bundle: %w", err)
	}
	if stored.Format != bundleFormat {
		return nil, fmt.Errorf("decoding bundle: unsupported format %d; this version reads format %d", stored.Format, bundleFormat)
	}
	b, err := stored.open(prev, name)
	if err == nil && b.Hash != stored.Hash {
		b.stored, b.Hash = &stored, stored.Hash // the cluster knows the plan by that hash
		err = stored.verify()
	}
	if err != nil {
		return nil, fmt.Errorf("decoding bundle: %w", err)
	}
	return b, nil
}

// OpenPlan is like DecodeBundle for a plan that the admin API has returned.
func OpenPlan(document []byte, files map[string][]byte) (*Bundle, error) {
	return (&storedBundle{Document: document, Files: files}).open(nil, bundleName)
}

// open converts s to a Bundle. A migration may take that past the limits on size.
func (s *storedBundle) open(prev *Bundle, name string) (*Bundle, error) {
	if problem := yamldoc.Oversize(s.Document); problem != "" {
		return nil, errors.New(problem)
	}
	read := func(file string) ([]byte, error) {
		if content, ok := s.Files[file]; ok {
			return content, nil
		}
		return nil, fs.ErrNotExist
	}
	document, addedKeys, err := migrate(name, s.Document, read)
	if err != nil {
		return nil, err
	}
	b, err := prev.successor(name, document, read)
	if err != nil {
		return nil, err
	}
	if b.Document == nil {
		return nil, b.r.Sorted()
	}
	b.AllowPolicyMemory(math.MaxInt64) // a primary has accepted it, possibly before there was a limit
	b.accepted = true
	b.migrated.Store(addedKeys || s.Migrated)
	b.migrateFiles()
	return b, nil
}
