package expr

import (
	"slices"
	"strings"
)

// Reads lists the parts of the context object that a policy may read. Each is a case-insensitive
// path, such as "context.Request.Headers.Accept". A path includes everything below it. For example,
// "context.Request.Headers" means that any header may be read.
type Reads []string

// Paths that decide how a request is forwarded and cached.
const (
	RequestHeaders = "context.request.headers"
	RequestQuery   = "context.request.url.query" // also stands for the query of OriginalUrl
	RequestBody    = "context.request.body"
	ResponseBody   = "context.response.body"
	// AnyResponseBody is the body of any IResponse, including one in a variable.
	AnyResponseBody = "iresponse.body"
)

// Add records a path.
func (r *Reads) Add(path string) {
	const url = "context.request.url"
	path = strings.Replace(strings.ToLower(path), "context.request.originalurl", url, 1)
	if hasPathPrefix(path, url+".querystring") || hasPathPrefix(path, url+".tostring") || hasPathPrefix(path, url+".touri") {
		path = url
	}
	*r = append(*r, path)
}

// Includes reports whether anything at or below path may be read.
func (r Reads) Includes(path string) bool {
	path = strings.ToLower(path)
	return slices.ContainsFunc(r, func(read string) bool { return hasPathPrefix(read, path) || hasPathPrefix(path, read) })
}

// Names reports whether r lists path or something below it. Unlike Includes, it returns false if r
// lists only a parent of path.
func (r Reads) Names(path string) bool {
	path = strings.ToLower(path)
	return slices.ContainsFunc(r, func(read string) bool { return hasPathPrefix(read, path) })
}

func hasPathPrefix(path, parent string) bool {
	rest, ok := strings.CutPrefix(path, parent)
	return ok && (rest == "" || rest[0] == '.')
}

// Reads returns the parts of context that the expression may read.
func (p *Program) Reads() Reads { return p.reads }

// contextPaths tracks which parts of the context object an expression reads. It maps syntax nodes
// to paths such as "context.Request". Accessing a known member narrows the path, for example to
// "context.Request.Method". Any other use counts as reading everything below the path.
type contextPaths map[node]string

// extend records a member access, such as ".Headers" on "context.Request". It replaces the entry
// for operand with an entry for parent, whose path has suffix appended.
func (p contextPaths) extend(operand, parent node, suffix string) {
	if path, ok := p[operand]; ok {
		delete(p, operand)
		p[parent] = path + suffix
	}
}

// lookup records that an expression reads only one header or query parameter, if key is a string
// constant. operand is the collection being indexed, and t is its type.
func (p contextPaths) lookup(operand, parent node, t Type, key typed) {
	if t.is(kHeaders) && key.isConst && key.v.k == kString {
		p.extend(operand, parent, "."+key.v.s)
	}
}

// remove is called when the expression n, of type t, is only assigned or compared. If n is a
// container such as context.Request, that does not read its contents, so remove deletes the entry
// for n and returns its path.
//
// For other types, it keeps the entry and returns "", because even a comparison such as
// "context.User == null" depends on the client.
func (p contextPaths) remove(n node, t Type) (path string) {
	switch t.kind() {
	case kContext, kRequest, kResponse, kHeaders, kURL:
		path = p[n]
		delete(p, n)
	}
	return path
}

// noteMember records access to a property of a value of the type t.
func (c *compiler) noteMember(n *memberNode, t Type) {
	switch t.kind() {
	case kContext, kRequest, kResponse, kURL:
		c.paths.extend(n.x, n, "."+n.name)
	}
	switch { // Match by type, so that indirect reads, such as those through a variable, are recorded too.
	case t.is(kResponse) && n.name == "Body":
		c.reads.Add(AnyResponseBody)
	case t.is(kContext) && n.name == "Response": // even a null check depends on whether the backend responded
		c.reads.Add("context.Response.StatusCode")
	case t.is(kRequest) && n.name == "Certificate":
		c.reads.Add("context.Request.Certificate")
	}
}
