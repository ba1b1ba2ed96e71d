package pipeline

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// Limits of a template.
const (
	maxTemplate = 1000 // bytes, as in API Management
	maxSegments = 64
	maxParams   = 16
)

// template is a parsed urlTemplate: the segments of its path, and conditions on
// the query.
type template struct {
	segments []segment
	params   []string // names, in the order in which their values are found
	wild     bool     // it ends with "*" or "{*name}", which match any rest, also an empty one
	captured bool     // wild has a name, so that the rest is a value
	query    []condition
}

// segment is a part of a path between slashes: literals and parameters in turn.
// Literals are compared ignoring the case of ASCII letters.
type segment struct {
	literals []string // one more than parameters; lower case
}

func (s segment) static() bool { return len(s.literals) == 1 }

// free reports whether the segment consists of a single parameter.
func (s segment) free() bool {
	return len(s.literals) == 2 && s.literals[0] == "" && s.literals[1] == ""
}

// condition is a query parameter that an operation requires, with a fixed value
// or any.
type condition struct {
	name  string
	value string
	any   bool
}

// parseTemplate parses a urlTemplate such as "/users/{id}/*?view={view}".
func parseTemplate(text string) (*template, error) {
	if len(text) > maxTemplate {
		return nil, fmt.Errorf("urlTemplate is %d bytes long; the maximum is %d", len(text), maxTemplate)
	}
	path, query, _ := strings.Cut(text, "?")
	t := &template{}
	err := t.parsePath(strings.Trim(path, "/"))
	for one := range strings.SplitSeq(query, "&") {
		if err == nil && one != "" {
			err = t.parseCondition(one)
		}
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("%q: %w", text, err)
	case len(t.params) > maxParams:
		return nil, fmt.Errorf("%q has %d parameters; the maximum is %d", text, len(t.params), maxParams)
	}
	return t, nil
}

// TemplateKey checks a urlTemplate and returns a key that is equal for all
// templates that match the same requests.
func TemplateKey(text string) (string, error) {
	t, err := parseTemplate(text)
	if err != nil {
		return "", err
	}
	return t.key(), nil
}

func (t *template) parsePath(path string) error {
	if path == "" {
		return nil
	}
	parts := strings.Split(path, "/")
	if len(parts) > maxSegments {
		return fmt.Errorf("the path has %d segments; the maximum is %d", len(parts), maxSegments)
	}
	for i, part := range parts {
		t.captured = strings.HasPrefix(part, "{*") && strings.HasSuffix(part, "}")
		t.wild = t.captured || part == "*"
		var err error
		switch {
		case t.wild && i < len(parts)-1:
			err = fmt.Errorf("%q must be the last segment", part)
		case t.captured:
			err = t.param(strings.Trim(part, "{*}"))
		case !t.wild:
			err = t.parseSegment(part)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// param adds a parameter.
func (t *template) param(name string) error {
	switch {
	case name == "" || strings.ContainsAny(name, "{}*"):
		return fmt.Errorf("parameter %q must have the form {name}", name)
	case slices.Contains(t.params, name):
		return fmt.Errorf("duplicate parameter %q", name)
	}
	t.params = append(t.params, name)
	return nil
}

func (t *template) parseSegment(part string) error {
	var s segment
	for left := part; ; {
		before, rest, found := strings.Cut(left, "{")
		literal, err := url.PathUnescape(before)
		if err != nil || strings.ContainsAny(before, "}*") {
			return fmt.Errorf("segment %q must consist of text and {parameters}; * is only allowed as the whole last segment", part)
		}
		if found && len(s.literals) > 0 && before == "" {
			return fmt.Errorf("segment %q must have text between its parameters", part)
		}
		if s.literals = append(s.literals, lower(literal)); !found {
			t.segments = append(t.segments, s)
			return nil
		}
		name, after, closed := strings.Cut(rest, "}")
		if !closed {
			return fmt.Errorf("segment %q must write each parameter as {name}", part)
		}
		if err := t.param(name); err != nil {
			return err
		}
		left = after
	}
}

// parseCondition parses name=value or name={parameter}.
func (t *template) parseCondition(one string) error {
	wrong := fmt.Errorf("query %q must have the form name=value or name={parameter}", one)
	name, value, _ := strings.Cut(one, "=")
	name, err := url.QueryUnescape(name)
	if err != nil || name == "" {
		return wrong
	}
	param, free := strings.CutPrefix(value, "{")
	if free {
		param, closed := strings.CutSuffix(param, "}")
		if !closed {
			return wrong
		}
		t.query = append(t.query, condition{name: name, any: true})
		return t.param(param)
	}
	if value, err = url.QueryUnescape(value); err != nil {
		return wrong
	}
	t.query = append(t.query, condition{name: name, value: value})
	return nil
}

// key is equal for templates that match the same requests.
func (t *template) key() string {
	var b strings.Builder
	for _, s := range t.segments {
		b.WriteString("/" + strings.Join(s.literals, "{}"))
	}
	if t.wild {
		b.WriteString("/*")
	}
	for _, c := range t.query {
		fmt.Fprintf(&b, "?%q=%q,%t", c.name, c.value, c.any)
	}
	return b.String()
}

// lower converts ASCII letters to lower case, for comparing paths.
func lower(s string) string {
	for i := range len(s) {
		if 'A' <= s[i] && s[i] <= 'Z' {
			b := []byte(s)
			for ; i < len(b); i++ {
				b[i] = lowerByte(b[i])
			}
			return string(b)
		}
	}
	return s
}

func lowerByte(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		return c + 'a' - 'A'
	}
	return c
}
