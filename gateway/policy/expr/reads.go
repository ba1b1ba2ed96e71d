package expr

import (
	"slices"
	"strings"
)

// Reads lists the parts of the context object that a policy may read. Each is a case-insensitive
// path, such as "context.Request.Headers.Accept". A path includes everything below it. For example,
// "context.Request.Headers" means that any header may be read.
type Reads []string

// The gateway checks whether a policy reads these paths to decide how to forward and cache a
// request.
const (
	RequestHeaders = "context.request.headers"
	// RequestQuery also covers context.Request.OriginalUrl.Query.
	RequestQuery = "context.request.url.query"
	RequestBody  = "context.request.body"
	ResponseBody = "context.response.body"
	// AnyResponseBody stands for the body of any HTTP response object (the policy type IResponse),
	// including a response stored in a variable.
	AnyResponseBody = "iresponse.body"
	// UncaughtJSON is recorded if JSON may be parsed outside a try that catches the error. Such an
	// expression fails on a part of a body.
	UncaughtJSON = "json"
	// Variables is followed by the name of a variable, if that is a constant.
	Variables = "context.variables"
)

// Add records that path may be read. It treats OriginalUrl as Url, and treats a URL's QueryString,
// ToString and ToUri members as reading the whole URL.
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

// Reads returns the parts of the policy's context object that the expression may read.
func (p *Program) Reads() Reads { return p.reads }

// contextPaths tracks which parts of the context object an expression reads. It maps syntax nodes
// to paths such as "context.Request". Accessing a known member narrows the path, for example to
// "context.Request.Method". Any other use counts as reading everything below the path.
type contextPaths map[node]string

// extend records a member access by appending suffix to the path of operand and moving that path to
// parent. For example, operand is the syntax node for "context.Request", suffix is ".Headers", and
// parent is the node for "context.Request.Headers".
func (p contextPaths) extend(operand, parent node, suffix string) {
	if path, ok := p[operand]; ok {
		delete(p, operand)
		p[parent] = path + suffix
	}
}

// lookup records that an expression reads only one header, query parameter or variable, if key is
// a string constant. operand is the collection being indexed, and t is its type.
func (p contextPaths) lookup(operand, parent node, t Type, key typed) {
	if (t.is(kHeaders) || t.is(kVariables)) && key.isConst && key.v.k == kString {
		p.extend(operand, parent, "."+key.v.s)
	}
}

// remove stops counting expression n as a read and returns its path, if its type t is a container
// such as context.Request. Use it when n is only assigned or compared, which does not read a
// container's contents.
//
// For other types, it does nothing and returns "", because even a comparison such as "context.User
// == null" depends on the client.
func (p contextPaths) remove(n node, t Type) (path string) {
	switch t.kind() {
	case kContext, kRequest, kResponse, kHeaders, kURL:
		path = p[n]
		delete(p, n)
	}
	return path
}

// noteMember records which part of the context object the property access n reads. t is the type of
// the value before the dot.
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
