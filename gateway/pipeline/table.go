package pipeline

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"meridian/gateway/backend"
	"meridian/gateway/policy"
	"meridian/gateway/policy/expr"
)

// table finds the API and the operation of a request. It is immutable.
type table struct {
	exact map[string]*trie // paths by host in lower case
	below map[string]*trie // paths by what follows "*.", in lower case
	any   *trie            // paths of APIs without hosts
	apis  []*api
}

// api is an API that is ready to serve.
type api struct {
	about      expr.API
	program    *policy.Program // used if there are no operations
	trie       *trie           // nil: there are no operations
	config     *API
	target     *backend.Target // nil: policies must set the backend
	serviceURL *url.URL        // URL of target; nil for a pool or without a target
	keys       *keyCheck       // nil if the API ignores subscription keys
	keyHeader  string          // in canonical form
	counts     *counts
	operations []*operation
	used       resultFlags
}

// operation is one of an API's operations, ready to serve.
type operation struct {
	name, method, text string
	template           *template
	program            *policy.Program
	about              expr.Operation
	used               resultFlags
}

// rank orders operations with the same path: those with more conditions on the
// query first, then those for one method.
func (o *operation) rank() int {
	rank := 2 * len(o.template.query)
	for _, c := range o.template.query {
		if !c.any {
			rank += 2 * maxParams
		}
	}
	if o.method != anyMethod {
		rank++
	}
	return rank
}

func newTable(apis []API) (*table, error) {
	t := &table{exact: map[string]*trie{}, below: map[string]*trie{}, any: &trie{}}
	for i := range apis {
		a, err := newAPI(&apis[i])
		if err == nil {
			err = t.add(a)
		}
		if err != nil {
			return nil, fmt.Errorf("API %q: %w", apis[i].Name, err)
		}
	}
	return t, nil
}

func newAPI(c *API) (*api, error) {
	a := &api{config: c, program: c.Program}
	a.about = expr.API{ID: c.Name, Name: cmp.Or(c.DisplayName, c.Name), Path: strings.Trim(c.Path, "/"), Revision: c.Revision, Version: c.Version, Protocols: c.Protocols}
	a.setAccess(&c.Access)
	if c.URL != nil {
		a.about.ServiceURL = c.URL.String()
	}
	if len(c.Operations) == 0 {
		return a, nil
	}
	a.trie = &trie{}
	for i := range c.Operations {
		op, err := newOperation(&c.Operations[i])
		if err != nil {
			return nil, fmt.Errorf("operation %q: %w", c.Operations[i].Name, err)
		}
		a.operations = append(a.operations, op)
		if clash := a.trie.insert(op); clash != nil {
			return nil, fmt.Errorf("operations %q and %q match the same requests: %s %s", clash.name, op.name, clash.method, clash.text)
		}
	}
	return a, nil
}

func newOperation(c *Operation) (*operation, error) {
	t, err := parseTemplate(c.URLTemplate)
	if err != nil {
		return nil, err
	}
	return &operation{
		name: c.Name, method: strings.ToUpper(c.Method), text: c.URLTemplate, template: t, program: c.Program,
		about: c.about(),
	}, nil
}

// about returns the operation as expressions see it.
func (c *Operation) about() expr.Operation {
	return expr.Operation{ID: c.Name, Name: cmp.Or(c.DisplayName, c.Name), Method: strings.ToUpper(c.Method), URLTemplate: c.URLTemplate}
}

// add enters an API under its hosts.
func (t *table) add(a *api) error {
	t.apis = append(t.apis, a)
	if len(a.config.Hosts) == 0 {
		return t.any.add(a)
	}
	for _, host := range a.config.Hosts {
		host = lower(strings.TrimSuffix(host, "."))
		under := t.exact
		if rest, wild := strings.CutPrefix(host, "*."); wild {
			host, under = rest, t.below
		}
		if under[host] == nil {
			under[host] = &trie{}
		}
		if err := under[host].add(a); err != nil {
			return err
		}
	}
	return nil
}

// add enters an API under its path.
func (t *trie) add(a *api) error {
	segments := strings.Split(lower(strings.Trim(a.config.Path, "/")), "/")
	if segments[0] == "" {
		segments = nil
	}
	if len(segments) > maxSegments || len(a.config.Path) > maxTemplate || slices.Contains(segments, "") {
		return fmt.Errorf("path %q must have at most %d segments and %d bytes, and no empty segment", a.config.Path, maxSegments, maxTemplate)
	}
	for _, s := range segments {
		t = t.down(segment{literals: []string{s}})
	}
	if t.api != nil {
		return fmt.Errorf("path %q is already used by API %q", a.config.Path, t.api.about.Name)
	}
	t.api = a
	return nil
}

// find returns the API with the longest path that at begins with, for a host
// (no port, lower case), and where the rest of the path begins. Exact host
// names take precedence over wildcards, of which the longest wins, and these
// over APIs for all hosts.
func (t *table) find(host string, at path) (*api, int) {
	if p := t.exact[host]; p != nil {
		if a, rest := p.longest(at); a != nil {
			return a, rest
		}
	}
	for len(t.below) > 0 {
		_, above, more := strings.Cut(host, ".")
		if !more {
			break
		}
		if p := t.below[above]; p != nil {
			if a, rest := p.longest(at); a != nil {
				return a, rest
			}
		}
		host = above
	}
	return t.any.longest(at)
}

// longest returns the API with the longest matching path, and where the rest
// begins.
func (t *trie) longest(at path) (found *api, rest int) {
	found = t.api
	for i := 0; i < len(at.text) && at.text[i] == '/' && len(t.literal) > 0; {
		part, end := at.segment(at.begin(i))
		if t = fold(t.literal, part); t == nil {
			break
		}
		if i = end; t.api != nil {
			found, rest = t.api, end
		}
	}
	return found, rest
}

// trie finds the API of a path, or the operation of an API. A node stands for
// the segments that lead to it. Its branches are tried from the most to the
// least specific: a literal, a literal with parameters, a parameter, a
// wildcard. A search visits no node twice by the same path, so that it is
// bounded by the number of operations.
type trie struct {
	literal map[string]*trie // lower case
	mixed   []mixed          // those with the most literal bytes first
	param   *trie
	ends    []*operation // operations whose path ends here
	wild    []*operation // operations with a wildcard for the rest
	api     *api         // API whose path ends here
}

// mixed is a branch for a segment with literals and parameters.
type mixed struct {
	segment segment
	next    *trie
}

// insert adds an operation. If another one matches the same requests, it
// returns that one and adds nothing.
func (t *trie) insert(op *operation) (clash *operation) {
	for _, s := range op.template.segments {
		t = t.down(s)
	}
	list := &t.ends
	if op.template.wild {
		list = &t.wild
	}
	key := op.template.key()
	for _, other := range *list {
		if other.method == op.method && other.template.key() == key {
			return other
		}
	}
	*list = append(*list, op)
	slices.SortStableFunc(*list, func(a, b *operation) int { return b.rank() - a.rank() })
	return nil
}

// down returns the node after a segment, and creates it if needed.
func (t *trie) down(s segment) *trie {
	switch {
	case s.static():
		if t.literal == nil {
			t.literal = map[string]*trie{}
		}
		next := t.literal[s.literals[0]]
		if next == nil {
			next = &trie{}
			t.literal[s.literals[0]] = next
		}
		return next
	case s.free():
		if t.param == nil {
			t.param = &trie{}
		}
		return t.param
	}
	for _, m := range t.mixed {
		if slices.Equal(m.segment.literals, s.literals) {
			return m.next
		}
	}
	next := &trie{}
	t.mixed = append(t.mixed, mixed{s, next})
	slices.SortStableFunc(t.mixed, func(a, b mixed) int { return b.segment.weight() - a.segment.weight() })
	return next
}

// weight is how specific a segment is: the number of its literal bytes.
func (s segment) weight() int {
	n := 0
	for _, l := range s.literals {
		n += len(l)
	}
	return n
}

// find searches the operation for the path from offset at on, which is a slash
// or the end.
func (t *trie) find(s *search, at int) bool {
	from := s.path.begin(at)
	if from >= len(s.path.text)-1 { // a trailing slash is ignored
		return s.pick(t.ends) || s.rest(t.wild, at)
	}
	values := s.n
	part, end := s.path.segment(from)
	if next := fold(t.literal, part); next != nil && next.find(s, end) {
		return true
	}
	if t.valued(s, part, end) {
		return true
	}
	s.n = values
	return s.rest(t.wild, at)
}

// valued continues find in the branches that take a value from the segment.
func (t *trie) valued(s *search, part string, end int) bool {
	values := s.n
	for _, m := range t.mixed {
		if s.n = values; s.take(m.segment, part) && m.next.find(s, end) {
			return true
		}
	}
	s.n = values
	return t.param != nil && s.value(part) && t.param.find(s, end)
}

// fold looks up a segment, ignoring the case of ASCII letters, without
// allocating for one of usual length. It returns the zero value if there is
// none. A literal is never longer than its template.
func fold[T any](m map[string]T, part string) (none T) {
	if len(m) == 0 || len(part) > maxTemplate {
		return none
	}
	if next, ok := m[part]; ok {
		return next
	}
	var buf [64]byte
	b := append(buf[:0], part...)
	for i := range b {
		b[i] = lowerByte(b[i])
	}
	return m[string(b)]
}
