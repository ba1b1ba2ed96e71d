package policy

import (
	"context"

	"meridian/gateway/policy/expr"
)

// variableKind is <set-variable>. A literal is stored as a string. The result
// of an expression keeps its type, on which later casts depend.
func variableKind() kind {
	return kind{
		name: "set-variable", in: everywhere,
		attributes: []attr{
			{name: "name", required: true, want: wantName},
			{name: "value", required: true, code: true},
		},
		compile: func(c *compiler, _ *element, t terms) runner {
			name, term := t["name"].constant(), t["value"]
			c.flow = variableFlow(name, term)
			return func(_ context.Context, r *run) error {
				value := term.typedValue(r)
				r.store(name, value)
				if r.x.Trace != nil {
					term.saw(r, value.String())
					if term.secret(r) {
						r.hidden.name(name)
					}
					r.note("variable " + name)
				}
				return nil
			}
		},
	}
}

// store sets context.Variables[name].
func (r *run) store(name string, value expr.Value) {
	if r.x.Variables == nil {
		r.x.Variables = map[string]expr.Value{}
	}
	r.x.Variables[name] = value
}
