package policy

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"meridian/gateway/policy/expr"
)

// use says what becomes of the values that a step reads. A policy that only reads a body must not
// refuse or change a message, but a check or a filter must not be evaded with a coding or a range.
type use uint8

const (
	// useObserves is for traces, logs and metrics. They accept any coding and any range.
	useObserves use = iota
	// useAnnotates is for headers, the query and the choice of a backend. They accept any coding and
	// any range, but their errors fail the request.
	useAnnotates
	// useNeedsWhole is for external calls, and for annotations that are taken from JSON. They accept
	// any coding, but need the whole body.
	useNeedsWhole
	// useDecides is for everything else, which may refuse a request or replace a body. It needs the
	// whole body, decoded.
	useDecides
)

// successStatuses returns the statuses that a Range header chooses between.
func successStatuses() []int { return []int{http.StatusOK, http.StatusPartialContent} }

// responseNeeds says what the policies need from the body of a response.
type responseNeeds struct {
	text  bool // it must be decodable
	whole bool // it must not be a byte range
}

// bodyUses describes how the policies of a Program use bodies, directly or through variables.
type bodyUses struct {
	variables      map[string]use // the highest use of each variable; "" stands for any variable
	backend, calls responseNeeds
	anyStatus      bool // conditions on the status cannot be relied on; see hidesSuccess
	changed        bool // the current pass of findBodyUses has learned something
}

// findBodyUses returns nil if no policy reads a body.
func (p *Program) findBodyUses() *bodyUses {
	if !slices.ContainsFunc([]string{expr.RequestBody, expr.ResponseBody, expr.AnyResponseBody}, p.reads.Includes) {
		return nil
	}
	u := &bodyUses{variables: map[string]use{}, changed: true}
	for u.changed {
		u.changed = false
		for s := range section(sectionCount) {
			for level := range p.levels {
				if p.reaches(s, level) {
					u.visit(p.levels[level].parts[s].steps, bodyScope{section: s})
				}
			}
		}
	}
	return u
}

// reaches reports whether a section of the document at a level can run, because all inner
// documents inherit it or have a <base />.
func (p *Program) reaches(s section, level int) bool {
	return !slices.ContainsFunc(p.levels[level+1:], func(t *Tree) bool {
		return !t.parts[s].inherits && !slices.ContainsFunc(appendSteps(nil, t.parts[s].steps), (*step).isBase)
	})
}

func (s *step) isBase() bool { return s.outer }

// bodyScope is what a step takes over from the steps around it.
type bodyScope struct {
	section    section
	errorsOnly bool
	call       *step // the enclosing external call, if any
}

// visit goes through steps backwards, because a variable is usually read after it is set.
func (u *bodyUses) visit(steps []step, around bodyScope) {
	for i := len(steps) - 1; i >= 0; i-- {
		s, in := &steps[i], around
		in.errorsOnly = in.errorsOnly || s.errorsOnly
		if s.name == "send-request" || s.name == "send-one-way-request" {
			in.call = s
		}
		if in.hidesSuccess(s) {
			u.changed, u.anyStatus = u.changed || !u.anyStatus, true
		}
		u.visit(s.inner, in)
		if len(s.reads) > 0 || s.copies {
			u.note(s, in)
		}
	}
}

// hidesSuccess reports whether a step can bring a successful response into a branch for errors.
func (in bodyScope) hidesSuccess(s *step) bool {
	if in.errorsOnly {
		return s.name == "forward-request"
	}
	return s.name == "set-status" && in.section != onError && !strings.Contains(s.path, "return-response[")
}

// note records the use of the variables and the response bodies that a step reads.
func (u *bodyUses) note(s *step, in bodyScope) {
	how := u.useOf(cmp.Or(in.call, s))
	for _, name := range s.variablesRead() {
		if u.variables[name] < how {
			u.variables[name], u.changed = how, true
		}
	}
	// A limit cannot show a client what it reads, and on-error does not see a successful response.
	need := responseNeeds{text: how == useDecides, whole: how >= useNeedsWhole && !s.isLimit() && in.section != onError}
	if s.reads.Includes(expr.AnyResponseBody) {
		u.calls.add(need)
	}
	if s.reads.Includes(successBody) && !in.errorsOnly || u.anyStatus && s.reads.Includes(expr.ResponseBody) {
		u.backend.add(need)
	}
}

func (n *responseNeeds) add(o responseNeeds) { n.text, n.whole = n.text || o.text, n.whole || o.whole }

// Headers and the query can also pass a value from one policy to another, so they have keys in
// bodyUses.variables. headerVariable precedes the name of a header, and stands alone for any header.
const headerVariable, queryVariable = "header:", "query:"

// variablesRead returns the keys in bodyUses.variables that a step reads.
func (s *step) variablesRead() (keys []string) {
	if s.copies {
		keys = append(keys, headerVariable)
	}
	if s.copies || s.reads.Includes(expr.RequestQuery) {
		keys = append(keys, queryVariable)
	}
	for _, c := range []struct{ collection, prefix string }{
		{expr.Variables, ""}, {expr.RequestHeaders, headerVariable}, {"context.response.headers", headerVariable},
	} {
		for _, path := range s.reads {
			if name, found := strings.CutPrefix(path, c.collection+"."); found {
				keys = append(keys, variableKey(c.prefix+name))
			} else if (expr.Reads{path}).Includes(c.collection) {
				keys = append(keys, c.prefix)
			}
		}
	}
	return keys
}

// variableKey ignores case and everything after a dot, which paths cannot tell from a member.
func variableKey(name string) string {
	key, _, _ := strings.Cut(strings.ToLower(name), ".")
	return key
}

// useOf returns the use of what a step reads.
func (u *bodyUses) useOf(s *step) use {
	how := u.useOfResult(s)
	if how == useAnnotates && s.reads.Includes(expr.UncaughtJSON) {
		return useNeedsWhole
	}
	return how
}

// useOfResult returns the use of what a step computes. A condition has the highest use of its
// branches, and a variable that of its readers.
func (u *bodyUses) useOfResult(s *step) (how use) {
	switch s.name {
	case "choose", "include-fragment":
		for i := range s.inner {
			how = max(how, u.useOf(&s.inner[i]))
		}
		return how
	case "set-variable":
		return u.useOfVariable(s.variable)
	case "send-request":
		return max(useNeedsWhole, u.useOfVariable(s.variable))
	case "set-header":
		return max(useAnnotates, u.variables[headerVariable], u.variables[variableKey(s.variable)])
	case "set-query-parameter":
		return max(useAnnotates, u.variables[queryVariable])
	case "set-backend-service":
		return useAnnotates
	}
	if s.records() || s.name == "send-one-way-request" {
		return useObserves
	}
	return useDecides
}

func (u *bodyUses) useOfVariable(name string) use {
	if name == "" {
		return useDecides
	}
	return max(u.variables[""], u.variables[variableKey(name)])
}

// ofBackend returns the needs for the backend's response. u may be nil.
func (u *bodyUses) ofBackend() responseNeeds {
	if u == nil {
		return responseNeeds{}
	}
	return u.backend
}

// ofCalls returns the needs for the responses of external calls. u may be nil.
func (u *bodyUses) ofCalls() responseNeeds {
	if u == nil {
		return responseNeeds{}
	}
	return u.calls
}
