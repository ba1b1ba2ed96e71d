package configs

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync/atomic"

	"meridian/configs/yamldoc"
	"meridian/gateway/policy"
	"meridian/internal/network/dnswire"
	"meridian/internal/text/textfile"
	"meridian/routing"
)

// MaxBundle is the size limit, in bytes, of a service document and its files together. Files count in base64.
// Some calls between nodes encode the whole plan in base64 again, which must fit into their 16 MiB.
const MaxBundle = yamldoc.MaxSize

// bundleName is the file a Bundle's document is written to.
const bundleName = "service.json"

// Bundle is a service document together with the files it refers to. Its canonical form
// does not depend on comments, key order or the spelling of values, so bundles can be
// stored and compared by hash.
type Bundle struct {
	Document []byte // canonical JSON; nil if the document has errors
	Files    []File // sorted by name
	Hash     string // SHA-256 of Document and Files, in hex; a migrated plan keeps the one that it was stored with
	// Partial is true for the file of a team, which has only the lists that an included file may have. Its other
	// keys are placeholders, so it must be merged into a plan before it is compiled.
	Partial bool

	stored         *storedBundle // the content that has Hash, if that is not Document and Files
	formerDocument []byte        // what early releases encoded instead of Document, if that differs

	// These say where the document came from. See migrate.go.
	unmarked bool        // its author has not written the marker
	edited   bool        // a program has derived it from a plan
	migrated atomic.Bool // it descends from a migrated plan, so DroppedKeys applies

	// These decide whether refuseUnsafe only warns.
	accepted bool                            // it is a stored plan
	excused  atomic.Pointer[map[string]bool] // from the last call of Compile, or else from the plan that it edits

	split    atomic.Pointer[[]yamldoc.Section] // caches Sections
	parts    yamldoc.SharedParts               // for the next bundle
	records  atomic.Pointer[dnswire.ZoneFile]  // the last result of Records, or else that of the previous bundle
	policies atomic.Pointer[policy.Results]    // from the last call of Compile, or else from the previous bundle
	refs     []fileRef

	policyAllowance atomic.Int64 // see AllowPolicyMemory

	dir      string   // directory of the document; empty unless it was read from a file
	patterns []string // the valid entries of include

	doc ServiceDocument
	r   *yamldoc.Report // problems found while decoding; Compile adds to a copy
}

// LoadBundle reads the service document at name and the files it refers to, which must
// be inside its directory. If the document cannot be parsed, the error is of type
// Problems. All other problems are reported by Compile, so that the user sees them
// together.
func LoadBundle(name string) (*Bundle, error) { return LoadSource("", name) }

// LoadSource is like LoadBundle, but also accepts the file of a team if zone is not empty. See Bundle.Partial.
func LoadSource(zone, name string) (*Bundle, error) {
	data, err := yamldoc.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("reading service document: %w", err)
	}
	return newBundle(zone, filepath.Dir(name), name, data, func(file string) ([]byte, error) {
		return textfile.ReadInside(filepath.Dir(name), filepath.FromSlash(file), MaxBundle)
	})
}

// NewBundle creates a Bundle from the text of a service document. It calls read for
// each file that the document refers to. name appears in problems. Errors are as for
// LoadBundle.
func NewBundle(name string, data []byte, read func(file string) ([]byte, error)) (*Bundle, error) {
	return NewSource("", name, data, read)
}

// NewSource is to NewBundle what LoadSource is to LoadBundle.
func NewSource(zone, name string, data []byte, read func(file string) ([]byte, error)) (*Bundle, error) {
	return newBundle(zone, "", name, data, read)
}

func newBundle(zone, dir, name string, data []byte, read func(file string) ([]byte, error)) (*Bundle, error) {
	r := yamldoc.Parse(name, data)
	if r.Root == nil {
		return nil, r.Sorted()
	}
	b := &Bundle{r: r, dir: dir, Partial: zone != "" && r.Root.HasOnlyLists()}
	if b.Partial {
		required := yamldoc.Parse(name, fmt.Appendf(nil, "{name: partial, zone: %q, nameServers: [{name: partial}]}", zone))
		for _, key := range []string{"name", "zone", "nameServers"} {
			r.Root.Set(key, required.Root.Lookup(key))
		}
	}
	return b.load(read)
}

// Successor is like NewBundle for a JSON document that a program has written. It reuses the unchanged parts
// of b, which may be nil. Problems are reported with the line numbers of the indented JSON.
func (b *Bundle) Successor(name string, data []byte, read func(file string) ([]byte, error)) (*Bundle, error) {
	if problem := yamldoc.Oversize(data); problem != "" {
		return nil, yamldoc.Problems{{File: name, Line: 1, Column: 1, Message: problem}}
	}
	next, err := b.successor(name, data, read)
	if err != nil {
		return nil, err
	}
	next.edited = true
	next.checkSize()
	return next, nil
}

// successor is Successor without the limits on size.
func (b *Bundle) successor(name string, data []byte, read func(file string) ([]byte, error)) (*Bundle, error) {
	next := &Bundle{r: yamldoc.NewReport(&yamldoc.Source{Name: name})}
	b = cmp.Or(b, &Bundle{})
	next.Reuse(b)
	next.excused.Store(b.excused.Load())
	next.accepted = b.accepted && b.excused.Load() == nil // only a primary checks edits, and it has compiled b
	if next.r.Root = yamldoc.ParseParts(string(data), b.parts, next.r); next.r.Root == nil {
		return nil, yamldoc.Problems{{File: name, Line: 1, Column: 1, Message: "the document is not a valid JSON object"}}
	}
	return next, next.decode(read)
}

// Reuse lets b take the records and compiled policies that it has in common with another bundle.
func (b *Bundle) Reuse(other *Bundle) {
	b.records.CompareAndSwap(nil, other.records.Load())
	b.policies.CompareAndSwap(nil, other.policies.Load())
}

// load completes a bundle whose document has been parsed.
func (b *Bundle) load(read func(file string) ([]byte, error)) (*Bundle, error) {
	if err := b.decode(read); err != nil {
		return nil, err
	}
	b.checkSize()
	return b, nil
}

func (b *Bundle) decode(read func(file string) ([]byte, error)) error {
	r := b.r
	if r.Root.Lookup("include") != nil {
		b.mergeIncludes(read)
	}
	if r.Root.Lookup("services") != nil {
		b.expandServices()
	}
	b.addMarker()
	yamldoc.Decode(r.Root, &b.doc, r, nil)
	CheckEdition(r, b.doc.Edition)
	b.doc.Include, b.doc.Services = nil, nil
	b.mergeRegionKeys()
	b.readFiles(read)
	if r.Failed() {
		return nil
	}
	if err := b.canonicalize(); err != nil {
		return fmt.Errorf("writing service document: %w", err)
	}
	return nil
}

func (b *Bundle) checkSize() {
	if b.Document == nil {
		return
	}
	if size := len(b.Document) + base64.StdEncoding.EncodedLen(b.Size()-len(b.Document)); size > MaxBundle {
		b.r.Fail(nil, "the document and its files total %d bytes, with the files in base64; the limit is %d", size, MaxBundle)
	}
	if problem := yamldoc.Oversize(b.Document); problem != "" {
		b.r.Fail(nil, "after conversion to JSON, %s", problem)
	}
}

// Err returns the errors that were found while loading, as Problems, or nil. Compile may find more.
func (b *Bundle) Err() error {
	if !b.r.Failed() {
		return nil
	}
	return slices.DeleteFunc(b.r.Sorted(), func(p yamldoc.Problem) bool { return p.Warning })
}

// hashOf returns the SHA-256 of a document and its files. Each part is prefixed with
// its length, so that different bundles cannot produce the same input.
func hashOf(document []byte, files []File) string {
	h := sha256.New()
	add := func(part []byte) {
		h.Write(binary.BigEndian.AppendUint64(nil, uint64(len(part))))
		h.Write(part)
	}
	add(document)
	for _, f := range files {
		add([]byte(f.Name))
		add(f.Data)
	}
	return hex.EncodeToString(h.Sum(nil))
}

// Decoded returns the keys of the document, which must not be changed.
func (b *Bundle) Decoded() *ServiceDocument { return &b.doc }

// Size returns the total size of the document and its files in bytes.
func (b *Bundle) Size() int {
	size := len(b.Document)
	for _, f := range b.Files {
		size += len(f.Data)
	}
	return size
}

// Place returns the position of a key path, such as profiles[0].ttl, in the original
// document. If the key is absent, it returns the position of the nearest parent.
// Callers use it for problems that another node found in the canonical form.
func (b *Bundle) Place(problem string) (file string, line, column int) {
	at := b.r.Place(yamldoc.ParsePath(problem))
	return b.r.SourceOf(at).Name, at.Line, at.Column
}

// File returns a file of the bundle; nil if there is none.
func (b *Bundle) File(name string) *File {
	i, found := slices.BinarySearchFunc(b.Files, name, func(f File, name string) int { return cmp.Compare(f.Name, name) })
	if !found {
		return nil
	}
	return &b.Files[i]
}

var errInvalidDocument = errors.New("the service document has errors")

// Indented returns the document as indented JSON, or unchanged if indenting it would exceed
// the document limits.
func (b *Bundle) Indented() []byte {
	var buf bytes.Buffer
	if json.Indent(&buf, b.Document, "", "  ") != nil || yamldoc.Oversize(buf.Bytes()) != "" {
		return b.Document
	}
	buf.WriteByte('\n')
	return buf.Bytes()
}

// maxFiles is the maximum number of files that a document may refer to.
const maxFiles = 20_000

// fileRef is a file name in a document, with the path of the key that holds it.
type fileRef struct {
	name string
	at   *yamldoc.Path
}

// fileRefs lists the files that the document refers to.
func (b *Bundle) fileRefs() []fileRef {
	var out []fileRef
	add := func(name string, at *yamldoc.Path) {
		if name != "" {
			out = append(out, fileRef{name, at})
		}
	}
	policies := func(d *PoliciesDocument, at *yamldoc.Path) {
		if d != nil {
			add(d.File, at.Key("policies").Key("file"))
		}
	}
	add(b.doc.Geo.Latency, yamldoc.Top("geo").Key("latency"))
	if d := b.doc.Certificates; d != nil {
		add(d.Roots, yamldoc.Top("certificates").Key("roots"))
	}
	for i := range b.doc.Backends {
		b.doc.Backends[i].eachCAFile(i, add)
	}
	for i := range b.doc.Profiles {
		b.doc.Profiles[i].eachCAFile(yamldoc.Top("profiles").Item(i), add)
	}
	b.doc.Access.EachCAFile(add)
	if d := b.doc.ClientAuth; d != nil {
		add(d.CAFile, yamldoc.Top("clientAuth").Key("caFile"))
		add(d.CRLFile, yamldoc.Top("clientAuth").Key("crlFile"))
	}
	for i, d := range b.doc.ClientCertificates {
		add(d.File, yamldoc.Top("clientCertificates").Item(i).Key("file"))
	}
	for i, f := range b.doc.Fragments {
		add(f.File, yamldoc.Top("fragments").Item(i).Key("file"))
	}
	policies(b.doc.Policies, nil)
	for i := range b.doc.Products {
		policies(b.doc.Products[i].Policies, yamldoc.Top("products").Item(i))
	}
	for i := range b.doc.APIs {
		at := yamldoc.Top("apis").Item(i)
		policies(b.doc.APIs[i].Policies, at)
		for j := range b.doc.APIs[i].Operations {
			policies(b.doc.APIs[i].Operations[j].Policies, at.Key("operations").Item(j))
		}
	}
	return out
}

// EachCAFile visits the CA files of the backend at an index.
func (d *BackendDocument) eachCAFile(i int, visit func(name string, at *yamldoc.Path)) {
	if d.TLS.CAFile != "" {
		visit(d.TLS.CAFile, yamldoc.Top("backends").Item(i).Key("tls").Key("caFile"))
	}
	if p := d.Probe; p != nil && (p.TLS.CAFile != "" || len(p.AdditionalChecks) > 0) {
		p.monitor().eachCAFile(yamldoc.Top("backends").Item(i).Key("probe"), visit)
	}
}

// readFiles reads each file that the document refers to once.
func (b *Bundle) readFiles(read func(string) ([]byte, error)) {
	left, done := MaxBundle, map[string]bool{}
	b.refs = b.fileRefs()
	for _, f := range b.refs {
		if done[f.name] {
			continue
		}
		done[f.name] = true
		if len(done) > maxFiles {
			b.r.Fail(f.at, "the document refers to more than %d files", maxFiles)
			return
		}
		if !filepath.IsLocal(filepath.FromSlash(f.name)) || f.name == bundleName {
			b.r.Fail(f.at, "%s must be a relative path inside the document's directory, and must not be %s", yamldoc.Quote(f.name), bundleName)
			continue
		}
		data, err := read(f.name)
		if inner, ok := errors.AsType[*fs.PathError](err); ok {
			err = inner.Err // drop the OS path; the message shows the name from the document
		}
		if err != nil {
			b.r.Fail(f.at, "cannot read %s: %v; the file must be in the document's directory or a subdirectory", yamldoc.Quote(f.name), err)
			continue
		}
		if left -= len(data); left < 0 {
			b.r.Fail(f.at, "with %s, the document and its files exceed the total size limit of %d bytes", yamldoc.Quote(f.name), MaxBundle)
			return
		}
		b.Files = append(b.Files, File{Name: f.name, Data: data})
	}
	slices.SortFunc(b.Files, func(x, y File) int { return cmp.Compare(x.Name, y.Name) })
}

// EndpointWarning returns a warning about an endpoint of the compiled plan, for
// findings that need more than the document, such as the client table. It points
// at the endpoint, or at its location if the document does not list the endpoint.
func (b *Bundle) EndpointWarning(profile routing.ProfileID, endpoint int, location routing.LocationID, message string) yamldoc.Problem {
	p := yamldoc.Top("locations").Item(int(location))
	if int(profile) < len(b.doc.Profiles) && endpoint < len(b.doc.Profiles[profile].Endpoints) {
		p = yamldoc.Top("profiles").Item(int(profile)).Key("endpoints").Item(endpoint)
	}
	out := b.r.Problem(p, message)
	out.Warning = true
	return out
}
