package policy

import (
	"strings"

	"meridian/gateway/policy/expr"
	"meridian/gateway/policy/liquid"
)

// bodySource produces a body that is reserved in the request's memory account.
type bodySource func(r *run) ([]byte, error)

// bodySource compiles the content of <set-body>. It returns nil after reporting an error.
// A template's body is the one that is being replaced, so it is empty in a new request or response.
func (c *compiler) bodySource(e *element, t terms) bodySource {
	if t["template"].constant() != "liquid" {
		if value := c.raw(e, attr{name: "body", code: true}); value != nil {
			return value.body
		}
		return nil
	}
	template := c.template(e)
	if template == nil {
		return nil
	}
	reads, readsBody := template.Reads()
	c.reads = append(c.reads, reads...)
	if reads.Includes(expr.ResponseBody) {
		c.reads.Add(successBody)
	}
	if readsBody {
		c.noteBodyRead()
	}
	nilAsNull, response := t["xsi-nil"].constant() == "null", c.toResponse()
	return func(r *run) ([]byte, error) {
		in := liquid.Input{Context: &r.x.Context, NilAsNull: nilAsNull, Timeout: MaxTime - r.worked()}
		switch {
		case !response:
			in.Message = r.x.Request
		case r.into != nil:
			in.Message = r.into
		case r.x.Response != nil:
			in.Message = r.x.Response
		}
		header, _ := r.header(response)
		in.ContentType = header.Get("Content-Type")
		return template.Render(in)
	}
}

// template compiles a Liquid template, and reports an error at the start of its line.
// Named values are substituted first, so they take precedence over template variables with the same name.
func (c *compiler) template(e *element) *liquid.Template {
	var text strings.Builder
	for _, p := range e.parts {
		if p.code != nil {
			c.refuse(e.src, p.at, `a Liquid template cannot contain an expression; remove template="liquid", or store the value with <set-variable>`)
			return nil
		}
		text.WriteString(p.text.value)
	}
	content := e.src.text[e.inner[0]:e.inner[1]]
	whole := part{at: e.inner[0]}
	whole.text.value = content
	if c.lacks(e.src, whole) {
		return nil
	}
	source, unescape := text.String(), func(tag string) string { return tag }
	if len(e.children) > 0 { // markup keeps its entities, except in Liquid tags
		source, unescape = content, func(tag string) string { return decode(tag).value }
	}
	template, err := liquid.Compile(strings.TrimSpace(source), unescape)
	if err != nil {
		const space = " \t\r\n"
		rest := strings.TrimLeft(content, space)
		rest = strings.TrimLeft(strings.TrimPrefix(rest, "<![CDATA["), space)
		for range err.Line - 1 {
			_, rest, _ = strings.Cut(rest, "\n")
		}
		c.refuse(e.src, e.inner[1]-len(strings.TrimLeft(rest, space)), "invalid Liquid template: %s", err.Message)
	}
	return template
}
