package configs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"slices"
)

// bundleFormat is the version of the form in which bundles are stored.
const bundleFormat = 1

// storedBundle is a Bundle as it is stored.
type storedBundle struct {
	Format   int               `json:"format"`
	Document json.RawMessage   `json:"document"`
	Files    map[string][]byte `json:"files,omitempty"`
	Hash     string            `json:"hash"`
}

// Encode serializes the bundle for DecodeBundle. It fails if the document has errors.
func (b *Bundle) Encode() ([]byte, error) {
	if b.Document == nil {
		return nil, fmt.Errorf("encoding bundle: %w", errInvalidDocument)
	}
	stored := storedBundle{Format: bundleFormat, Hash: b.Hash}
	for _, f := range b.Files {
		if stored.Files == nil {
			stored.Files = map[string][]byte{}
		}
		stored.Files[f.Name] = f.Data
	}
	data, err := json.Marshal(stored)
	if err != nil {
		return nil, fmt.Errorf("encoding bundle: %w", err)
	}
	// The encoder would spend most of its time on validating the document.
	before, after, _ := bytes.Cut(data, []byte("null"))
	out := append(make([]byte, 0, len(data)+len(b.Document)), before...)
	return append(appendForYAML(out, b.Document), after...), nil
}

// decodeStored does not validate the document.
func decodeStored(data []byte) (stored storedBundle, err error) {
	sections, ok := splitSections(string(data))
	if i := slices.IndexFunc(sections, func(s Section) bool { return s.Key == "document" }); ok && i >= 0 {
		stored.Document = []byte(sections[i].JSON)
		data = JoinSections(slices.Delete(sections, i, i+1))
	}
	err = json.Unmarshal(data, &stored)
	return stored, err
}

// DecodeBundle parses the output of Encode and verifies its hash. Problems in the
// document are reported with the file name name and with line numbers of the indented
// JSON.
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
	b, err := prev.Successor(name, stored.Document, func(file string) ([]byte, error) {
		if content, ok := stored.Files[file]; ok {
			return content, nil
		}
		return nil, fileNotFound(file)
	})
	if err != nil {
		return nil, fmt.Errorf("decoding bundle: %w", err)
	}
	if b.Document == nil {
		return nil, fmt.Errorf("decoding bundle: %w", b.r.sorted())
	}
	b.AllowPolicyMemory(math.MaxInt64) // a primary has accepted it, possibly before there was a limit
	if b.Hash != stored.Hash {
		// Earlier releases stored some documents in a form that is not canonical. Such a plan
		// keeps its text, because the cluster knows it by that hash.
		b.Document = asHashed(stored.Document)
		b.Hash = b.hash()
	}
	if b.Hash != stored.Hash {
		return nil, fmt.Errorf("decoding bundle: the content has hash %q, but the stored hash is %q", b.Hash, stored.Hash)
	}
	return b, nil
}
