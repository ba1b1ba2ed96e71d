package pipeline

import (
	"errors"
	"net/http"
	"net/url"
	"strings"

	"meridian/gateway/policy"
)

// match is the API and the operation that match a request.
type match struct {
	api  *api
	op   *operation // nil: the API has none
	path path
	rest int    // offset in path at which the part below the API's path begins
	over string // the protocol of the request, if the API does not accept it
	search

	// unsafePath is set if the path has control characters or dot segments. It is the response if a policy
	// reads or rewrites the path.
	unsafePath *refusal

	consumer consumer // set by authorize
}

// program returns the policies of the operation or API that matches the
// request, including those of its product.
func (m *match) program() *policy.Program {
	if m.op != nil {
		return m.consumer.product.link(m.op.program)
	}
	return m.consumer.product.link(m.api.program)
}

// matched returns the values of the template's parameters.
func (m *match) matched() map[string]string {
	if m.op == nil || len(m.op.template.params) == 0 {
		return nil
	}
	out := map[string]string{}
	for i, name := range m.op.template.params {
		out[name] = m.values[i]
	}
	return out
}

// find fills in m and reports whether an API, and an operation if the API has
// any, matches the request.
func (g *generation) find(m *match, r *http.Request) bool { return g.findAt(m, r, pathOf(r.URL)) }

// answersOver reports whether the matching API accepts the request's protocol.
// If not, none of its operations matches the request.
func (m *match) answersOver(r *http.Request, scheme string) bool {
	if m.over = policy.Foreign(m.api.config.Protocols, scheme, r.Header); m.over != "" {
		m.op = nil
	}
	return m.over == ""
}

// notFound returns the refusal of a request that matches no API or operation.
func (m *match) notFound() *refusal {
	out := refuseNotFound()
	if m.over != "" { // the client gets the same 404
		out.reason, out.err = ReasonProtocol, errors.New(policy.ForeignText(m.api.config.Protocols, m.over))
	}
	return out
}

// findAt is find for a path other than the request's.
func (g *generation) findAt(m *match, r *http.Request, at path) bool {
	m.path = at
	if m.api, m.rest = g.table.find(hostOf(r.Host), m.path); m.api == nil {
		return false
	}
	if m.api.trie == nil {
		return true
	}
	m.search = search{method: r.Method, path: m.path, query: r.URL.RawQuery}
	if !m.api.trie.find(&m.search, m.rest) {
		return false
	}
	m.op = m.found
	return true
}

// hostOf converts a Host header to the form used in the table. It is as lenient as backends are, so that a
// malformed name cannot reach a site through the API of another.
func hostOf(host string) string {
	start := strings.IndexByte(host, ']') + 1
	if !strings.HasPrefix(host, "[") {
		start = 0
	}
	if i := strings.IndexByte(host[start:], ':'); i >= 0 {
		host = host[:start+i]
	}
	return lower(strings.TrimRight(host, "."))
}

// claim fills in m and reports whether anything matches the request. It rejects a path
// that a backend could interpret as belonging to another API or operation, because the
// request would bypass that API's or operation's policies.
func (g *generation) claim(m *match, r *http.Request) (claimed bool, no *refusal) {
	p := pathOf(r.URL)
	if !p.odd() {
		return g.find(m, r), nil
	}
	loosest := p.loosest()
	switch {
	case strings.ContainsFunc(p.plain(0), isControl): // a backend may end the path there, or a line of its log
		m.unsafePath = refusePath("The path has a control character")
	case dots(loosest):
		m.unsafePath = refuseDots()
	}
	claimed = g.find(m, r)
	if m.unsafePath != nil && !g.table.settles(m, hostOf(r.Host)) {
		return false, m.unsafePath
	}
	if (claimed || m.api == nil) && loosest != p.text && g.other(m, r, path{text: loosest}) {
		return false, refusePath("The path is ambiguous and could match another API or operation")
	}
	return claimed, nil
}

// other reports whether a path belongs to another API, or to another operation
// unless the API has AsWritten.
func (g *generation) other(m *match, r *http.Request, at path) bool {
	var there match
	g.findAt(&there, r, at)
	switch {
	case there.api == nil:
		return false
	case there.api != m.api:
		return true
	}
	return there.op != nil && there.op != m.op && !m.api.config.AsWritten
}

// search is the state of the search for an operation.
type search struct {
	method string
	path   path
	query  string // raw
	parsed url.Values
	values [maxParams]string // of parameters, in the order of the template
	n      int
	tail   int // start of the rest that a wildcard matches
	found  *operation
}

// value records the value of a parameter.
func (s *search) value(v string) bool {
	if s.n == len(s.values) {
		return false
	}
	s.values[s.n] = v
	s.n++
	return true
}

// take matches a segment that has literals and parameters. A parameter matches
// as few bytes as possible, but at least one.
func (s *search) take(to segment, part string) bool {
	first, last := to.literals[0], to.literals[len(to.literals)-1]
	if len(part) < len(first)+len(last) || !foldPrefix(part, first) || !foldPrefix(part[len(part)-len(last):], last) {
		return false
	}
	part = part[len(first) : len(part)-len(last)]
	for _, literal := range to.literals[1 : len(to.literals)-1] {
		at := foldIndex(part, literal)
		if at < 1 || !s.value(part[:at]) {
			return false
		}
		part = part[at+len(literal):]
	}
	return part != "" && s.value(part)
}

// rest tries operations with a wildcard for the rest of the path.
func (s *search) rest(ops []*operation, at int) bool {
	if len(ops) == 0 {
		return false
	}
	s.tail = at
	return s.pick(ops)
}

// pick takes the first operation whose method and query match. GET also matches
// a HEAD without an operation of its own (RFC 9110 §9.3.2).
func (s *search) pick(ops []*operation) bool {
	return s.pickFor(ops, s.method) || s.method == http.MethodHead && s.pickFor(ops, http.MethodGet)
}

func (s *search) pickFor(ops []*operation, method string) bool {
	for _, op := range ops {
		if (op.method == method || op.method == anyMethod) && s.asked(op) {
			s.found = op
			return true
		}
	}
	return false
}

// asked reports whether the query has the parameters that an operation
// requires, and records their values.
func (s *search) asked(op *operation) bool {
	if len(op.template.query) > 0 && s.query == "" {
		return false
	}
	values := s.n
	if op.template.captured {
		s.value(strings.TrimPrefix(s.path.plain(min(s.tail, len(s.path.text))), "/"))
	}
	if len(op.template.query) == 0 {
		return true
	}
	if s.parsed == nil {
		s.parsed, _ = url.ParseQuery(s.query) // unreadable parts count as missing
	}
	for _, c := range op.template.query {
		if !s.has(c) {
			s.n = values
			return false
		}
	}
	return true
}

// has reports whether the query meets a condition, and records its value.
func (s *search) has(c condition) bool {
	got, there := s.parsed[c.name]
	if !there || c.any {
		return there && s.value(got[0])
	}
	return got[0] == c.value
}

// foldPrefix is strings.HasPrefix, ignoring the case of s; prefix is lower
// case.
func foldPrefix(s, prefix string) bool {
	if len(s) < len(prefix) {
		return false
	}
	for i := range len(prefix) {
		if lowerByte(s[i]) != prefix[i] {
			return false
		}
	}
	return true
}

// foldIndex is strings.Index, ignoring the case of s; part is lower case.
func foldIndex(s, part string) int {
	for i := 0; i+len(part) <= len(s); i++ {
		if foldPrefix(s[i:], part) {
			return i
		}
	}
	return -1
}
