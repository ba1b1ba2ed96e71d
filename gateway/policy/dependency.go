package policy

// Dependency is something that a document needs and that only a node can provide.
type Dependency struct {
	Kind     DependencyKind
	Name     string
	Resource string  // for NeedsIdentity; empty if it is not known without a request
	At       Problem // its position, without a message
}

// DependencyKind says what the name of a Dependency refers to.
type DependencyKind uint8

// The kinds of Dependency.
const (
	NeedsHost     DependencyKind = iota // a host that the address guard must allow
	NeedsIdentity                       // a client ID, or "" for the default identity
	NeedsLogger                         // a logger-id
	NeedsSecret                         // a named value or certificate whose secret is not set
)

// Dependencies returns what the document needs from the node file.
func (t *Tree) Dependencies() []Dependency { return t.dependencies }

// depend records a dependency at the position of t.
func (c *compiler) depend(t *term, d Dependency) {
	at := t.src.position(t.at)
	d.At = Problem{File: t.src.name, Line: at.Line, Column: at.Column, Path: c.where()}
	c.dependencies = append(c.dependencies, d)
}
