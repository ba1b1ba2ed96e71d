package policy

import (
	"fmt"

	"meridian/gateway/mtls"
)

// Document is the text of one policy document or fragment.
type Document struct {
	Name string // file name, for messages
	Text []byte // UTF-8, at most MaxText bytes
}

// Options are the names that a document may refer to.
type Options struct {
	NamedValues map[string]string      // by name, for {{name}}
	Secret      func(name string) bool // reports whether a named value must be masked in traces; if nil, none is secret
	Missing     func(name string) bool // reports whether a named value is not set yet; if nil, all are set
	Fragments   map[string]Document    // by fragment-id
	Backend     func(name string) bool // reports whether a backend or pool can receive requests; if nil, all names are accepted
	MutualTLS   *mtls.Config           // certificates and CAs of the service; if nil, references to them are not checked

	// Library is shared by the documents of a plan. If it is nil, the document shares nothing, and
	// its memory is not limited.
	Library *Library

	// Subscriptions is set if requests can have a subscription or a product. Otherwise,
	// policies that depend on one get a warning.
	Subscriptions bool

	// Region reports whether a location has this display name. The comparison is
	// case-sensitive unless ignoreCase is set. If Region is nil, every name is accepted.
	Region func(display string, ignoreCase bool) bool
}

// Limits of a document. Each is checked before the work or memory is spent.
const (
	MaxText       = 1 << 20 // bytes, before and after named values are filled in
	MaxElements   = 10_000  // with included fragments
	MaxDepth      = 100     // levels of nested elements, with included fragments
	MaxIncludes   = 16      // levels of nested fragments
	MaxAttributes = 100     // of one element
	MaxProblems   = 100     // reported for one document
)

// Scope is the level to which a document belongs, from the outermost to the
// innermost.
type Scope uint8

// The scopes. The zero Scope is the global one.
const (
	ScopeGlobal Scope = iota
	ScopeWorkspace
	ScopeProduct
	ScopeAPI
	ScopeOperation
)

// String returns the name that context.LastError.Scope uses.
func (s Scope) String() string {
	names := [...]string{"global", "workspace", "product", "api", "operation"}
	if int(s) < len(names) {
		return names[s]
	}
	return fmt.Sprintf("scope(%d)", uint8(s))
}

// ParseScope is the inverse of String.
func ParseScope(name string) (Scope, error) {
	for s := ScopeGlobal; s <= ScopeOperation; s++ {
		if s.String() == name {
			return s, nil
		}
	}
	return 0, fmt.Errorf("scope %q must be global, workspace, product, api or operation", name)
}

// section is one of the four parts of a document.
type section uint8

const (
	inbound section = iota
	backend
	outbound
	onError
	sectionCount = 4
)

// String returns the name of the section's element.
func (s section) String() string {
	return [sectionCount]string{"inbound", "backend", "outbound", "on-error"}[s]
}

// parseSection is the inverse of String.
func parseSection(name string) (section, bool) {
	for s := range section(sectionCount) {
		if s.String() == name {
			return s, true
		}
	}
	return 0, false
}

// sections is a set of sections.
type sections uint8

const everywhere sections = 1<<sectionCount - 1

func in(list ...section) sections {
	var set sections
	for _, s := range list {
		set |= 1 << s
	}
	return set
}

func (set sections) has(s section) bool { return set&(1<<s) != 0 }

// String lists the sections.
func (set sections) String() string {
	var names []string
	for s := range section(sectionCount) {
		if set.has(s) {
			names = append(names, s.String())
		}
	}
	return list(names)
}
