package policy

import (
	"maps"
	"slices"
	"strings"

	"meridian/gateway/policy/expr"
)

// Destinations are the places to which a Program can send a request first.
// Destinations that are used only after that attempt, in a retry, are not
// included.
type Destinations struct {
	Backends []string // backend-ids, in lower case and sorted
	Default  bool     // the backend of the API
	URL      bool     // a base-url
	Any      bool     // a backend-id that is computed from the request
}

// Destinations follows every path through the policies up to its first
// forward-request, without a request. Conditions and backend-ids that depend
// only on s are evaluated; for all others, every outcome is assumed to be
// possible.
func (p *Program) Destinations(s expr.Static) Destinations { return p.Requirements(s).Destinations }

// union returns the destinations that are in d or in o.
func (d Destinations) union(o Destinations) Destinations {
	return Destinations{
		Backends: slices.Compact(slices.Sorted(slices.Values(slices.Concat(d.Backends, o.Backends)))),
		Default:  d.Default || o.Default, URL: d.URL || o.URL, Any: d.Any || o.Any,
	}
}

// flow is the effect of an element on the choice of a backend. It may modify the
// state, and returns nil if no request continues after the element.
type flow func(a *analysis, s *flowState) *flowState

// flowState is what is known about all requests that reach an element.
type flowState struct {
	to        Destinations
	variables map[string]*expr.Value // as in expr.Static
}

func (s *flowState) clone() *flowState {
	return &flowState{to: s.to, variables: maps.Clone(s.variables)}
}

// join returns the state where two paths meet. Either may be nil.
func join(s, o *flowState) *flowState {
	if s == nil {
		return o
	}
	if o == nil {
		return s
	}
	s.to = s.to.union(o.to)
	for _, variables := range []map[string]*expr.Value{s.variables, o.variables} {
		for name := range variables {
			if s.variables[name] != o.variables[name] {
				s.variables[name] = nil
			}
		}
	}
	return s
}

// analysis is the state of one call of Program.Requirements.
type analysis struct {
	p       *Program
	static  expr.Static
	section section
	level   int
	found   Requirements
}

// part follows the current section of the document at a level.
func (a *analysis) part(level int, s *flowState) *flowState {
	if level = a.p.definingLevel(a.section, level); level < 0 {
		if a.section == backend && s != nil {
			return forwardFlow(a, s)
		}
		return s
	}
	outer := a.level
	defer func() { a.level = outer }()
	a.level = level
	return a.steps(a.p.levels[level].parts[a.section].steps, s)
}

func (a *analysis) steps(list []step, s *flowState) *flowState {
	for i := 0; i < len(list) && s != nil; i++ {
		a.found.Dependencies = append(a.found.Dependencies, list[i].needs...)
		if list[i].flow != nil {
			s = list[i].flow(a, s)
		}
	}
	return s
}

// value returns the value of a term, or nil if it depends on the request.
func (a *analysis) value(t *term, s *flowState) *expr.Value {
	if a.static.NoSecrets && t.mayContainSecret() {
		return nil
	}
	if t.program == nil {
		return new(expr.Text(t.literal))
	}
	a.static.Variables = s.variables
	if v, known := t.program.EvalStatic(&a.static); known {
		return &v
	}
	return nil
}

// nestedFlow is the flow of an element that runs other elements.
func nestedFlow(list []step) flow {
	return func(a *analysis, s *flowState) *flowState { return a.steps(list, s) }
}

// outerFlow is the flow of <base />.
func outerFlow(a *analysis, s *flowState) *flowState { return a.part(a.level-1, s) }

// endFlow is the flow of an element that responds without a backend.
func endFlow(*analysis, *flowState) *flowState { return nil }

// forwardFlow is the flow of <forward-request>.
func forwardFlow(a *analysis, s *flowState) *flowState {
	a.found.Destinations = a.found.union(s.to)
	return nil
}

// variableFlow is the flow of <set-variable>.
func variableFlow(name string, value *term) flow {
	return func(a *analysis, s *flowState) *flowState {
		s.variables[name] = a.value(value, s)
		return s
	}
}

// rateFlow is the flow of a rate limit, which can store its counts in variables.
func rateFlow(t terms) flow {
	return func(_ *analysis, s *flowState) *flowState {
		for attribute, value := range t {
			if name := value.constant(); strings.HasSuffix(attribute, "-variable-name") {
				s.variables[name] = nil
			}
		}
		return s
	}
}

func (o *target) flow(a *analysis, s *flowState) *flowState {
	if o.id == nil { // a base-url does not replace a backend-id
		a.addBaseURL(o.address, s)
		s.to.Default, s.to.URL = false, s.to.URL || s.to.Default
	} else if id := a.value(o.id, s); id != nil {
		s.to = Destinations{Backends: []string{strings.ToLower(id.String())}}
	} else {
		s.to = Destinations{Any: true}
	}
	return s
}

func (o *choose) flow(a *analysis, s *flowState) *flowState {
	var after *flowState
	for _, b := range o.branches {
		switch v := a.value(b.condition, s); {
		case v == nil:
			after = join(after, a.steps(b.steps, s.clone()))
		case v.IsTrue() || strings.EqualFold(b.condition.constant(), "true"):
			return join(after, a.steps(b.steps, s))
		}
	}
	return join(after, a.steps(o.otherwise, s))
}
