package policy

import (
	"context"
	"slices"

	"meridian/internal/text/shorten"
)

// traceKind is <trace source="…"><message>…</message><metadata/></trace>, or
// the older form with the text as its content.
func traceKind() kind {
	return kind{
		name: "trace", in: everywhere, content: anything,
		attributes: []attr{
			{name: "source", required: true, code: true, want: wantName},
			{name: "severity", want: wantChoice, choices: []string{"verbose", "information", "error"}},
		},
		compile: compileTrace,
	}
}

type trace struct {
	source, message *term
	severity        string
	metadata        []terms
}

func compileTrace(c *compiler, e *element, t terms) runner {
	o := &trace{source: t["source"], severity: t["severity"].constant()}
	if len(e.children) == 0 {
		o.message = c.value(e, attr{name: "message", code: true})
		if o.message == nil {
			return nil
		}
		return o.run
	}
	if !c.only(e, "message", "metadata") {
		return nil
	}
	for _, child := range e.children {
		if !c.room(child) || !o.child(c, child) {
			return nil
		}
	}
	return o.run
}

// child compiles <message> or <metadata>.
func (o *trace) child(c *compiler, e *element) bool {
	if e.name == "message" {
		o.message = c.value(e, attr{name: "message", code: true})
		return c.known(e, nil) && o.message != nil
	}
	row := attr{required: true, code: true, want: wantText}
	name, value := row, row
	name.name, value.name = "name", "value"
	t, ok := c.terms(e, []attr{name, value})
	o.metadata = append(o.metadata, t)
	return ok && c.holds(e, nothing)
}

func (o *trace) run(_ context.Context, r *run) error {
	text := o.source.text(r)
	if o.message != nil {
		text += ": " + o.message.text(r)
	}
	var pairs []TraceValue
	for _, t := range o.metadata {
		pairs = append(pairs, TraceValue{Name: t["name"].text(r), Value: t["value"].text(r)})
	}
	if r.x.Context.Trace != nil && !r.ownsTrace {
		r.x.Context.Trace(text)
	}
	if r.x.Trace == nil {
		return nil
	}
	if o.severity != "" {
		text = o.severity + ": " + text
	}
	r.values = nil
	for _, p := range pairs {
		r.saw(p.Name, p.Value)
	}
	r.note(text)
	return nil
}

// TraceEntry is one step of a run. Secrets, credentials and results of
// expressions that use them are masked (see hidden).
type TraceEntry struct {
	Section string       `json:"section"`
	Scope   string       `json:"scope"`
	Element string       `json:"element"`
	Key     string       `json:"key,omitempty"`  // of a switch, such as apiDefaults.allow
	Path    string       `json:"path,omitempty"` // choose[1]/when[2]
	File    string       `json:"file,omitempty"`
	Line    int          `json:"line,omitempty"`
	Column  int          `json:"column,omitempty"`
	Depth   int          `json:"depth"`
	Message string       `json:"message"` // what happened
	Values  []TraceValue `json:"values,omitempty"`
}

// TraceValue is the value of an expression.
type TraceValue struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// note adds an entry to the trace: what the running element did, with the
// values of its expressions. Call it only if there is a trace.
func (r *run) note(message string) {
	s := r.step
	entry := TraceEntry{
		Section: r.section.String(), Depth: r.depth - 1, Message: r.hidden.veil(message),
	}
	if s != nil {
		entry.Scope, entry.Element, entry.Key, entry.Path = s.scope.String(), s.name, s.key, s.path
		entry.File, entry.Line, entry.Column = s.file, s.at.Line, s.at.Column
	}
	if len(r.values) > 0 {
		entry.Values = slices.Clone(r.values)
		r.values = r.values[:0]
	}
	r.x.Trace(entry)
}

// did records what an element did, if there is a trace.
func (r *run) did(what string) error {
	if r.x.Trace != nil {
		r.note(what)
	}
	return nil
}

// saw records the value of an expression for the next note.
func (r *run) saw(name, value string) {
	r.values = append(r.values, TraceValue{Name: name, Value: clip(r.hidden.veil(value))})
}

// clip shortens long text.
func clip(s string) string {
	const most = 400
	return shorten.WithEllipsis(s, most)
}
