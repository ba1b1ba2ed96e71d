package policy

import "strings"

// Reference is a document's use of something that other documents can use too. Unlike
// Requirements, references cover every element, whether or not a request can reach it.
type Reference struct {
	Kind     ReferenceKind
	Name     string // may contain a secret named value
	Computed bool   // the name depends on the request, and Name is only its constant prefix
	Scope    Scope
}

// ReferenceKind says what the name of a Reference refers to.
type ReferenceKind string

// The kinds of Reference.
const (
	RefBackend     ReferenceKind = "backend"
	RefBaseURL     ReferenceKind = "base URL"
	RefCallURL     ReferenceKind = "URL" // of an external call or its proxy
	RefCertificate ReferenceKind = "client certificate"
	RefFragment    ReferenceKind = "fragment"
	RefIdentity    ReferenceKind = "identity" // the client ID and the resource
	RefLogger      ReferenceKind = "logger"
	RefKey         ReferenceKind = "key"                // of a cached value or a counter
	RefUnset       ReferenceKind = "unset named value"  // the references of its element are unknown
	RefProviderURL ReferenceKind = "provider URL"       // of an OpenID provider
	RefRedirect    ReferenceKind = "redirect"           // any host that a backend redirects to
	RefExposed     ReferenceKind = "exposed credential" // of a global document; the name is a description
)

// References lists the references of a document and its fragments. t may be nil.
func (t *Tree) References() []Reference {
	if t == nil {
		return nil
	}
	return t.references
}

// References lists the references of all documents of p, which may be nil.
func (p *Program) References() (out []Reference) {
	if p != nil {
		for _, t := range p.levels {
			out = append(out, t.references...)
		}
	}
	return out
}

// NamedValues lists the names that the text of a document has between {{ and }}.
func NamedValues(text []byte) (names []string) {
	for start, end, name := nextNamed(text, 0); start >= 0; start, end, name = nextNamed(text, end) {
		names = append(names, strings.TrimSpace(name))
	}
	return names
}

// refer records the reference that a compiled value makes, if any.
func (c *compiler) refer(t *term) {
	if t == nil || t.attr.refers == "" {
		return
	}
	r := Reference{Kind: t.attr.refers, Name: t.literal, Scope: c.scope}
	if t.program != nil {
		r.Name, r.Computed = t.program.Prefix(), true
	}
	c.references = append(c.references, r)
}

// referToIdentity records the use of an identity. client is nil for the default one.
func (c *compiler) referToIdentity(client, resource *term) {
	c.references = append(c.references, Reference{
		Kind: RefIdentity, Name: strings.TrimSpace(client.constant() + " for " + resource.constant()), Scope: c.scope,
		Computed: resource.program != nil || client != nil && client.program != nil,
	})
}
