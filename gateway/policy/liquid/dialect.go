package liquid

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/osteele/liquid/expressions"
	"github.com/osteele/liquid/parser"
)

// These names appear only in translated templates.
const (
	stepTag      = "step"
	outputFilter = "output"
	whereFilter  = "where"
	orderFilter  = "orderkey"
)

// translator rewrites a template for the library, and preserves its line numbers.
type translator struct {
	template *Template
	unescape func(string) string
	filters  map[string]filter
	out      strings.Builder
	depth    int
	until    string // the tag that ends the current raw or comment block
	pending  int    // bytes of literal text that no step accounts for yet

	names, emptyTest, whereClause, inequality, selector *regexp.Regexp
}

func newTranslator(t *Template, unescape func(string) string) *translator {
	const quoted = `"[^"]*"|'[^']*'`
	const operand = `((?:[\w.-]|\[[^\[\]]*\])+)`
	return &translator{
		template: t, unescape: unescape, filters: allFilters(),
		names:       regexp.MustCompile(quoted + `|\|\s*([\w-]+)|,\s*([\w-]+\??):|\.\.|\.?[\w-]+`),
		inequality:  regexp.MustCompile(quoted + `|(?:^|\s)` + operand + `\s*([<>]=?)\s*` + operand + `(?:\s|$)`),
		selector:    regexp.MustCompile(`^(?:\.([\pL\pM\pN_-]+\??)|\[\s*(?:"([^"\\]*)"|'([^'\\]*)')\s*\])`),
		emptyTest:   regexp.MustCompile(quoted + `|((?:[\w.-]|\[[^\]]*\])+)\s*([=!]=)\s*(?:empty|blank)\b`),
		whereClause: regexp.MustCompile(`\swhere +([\w.-]+)$`),
	}
}

func (t *translator) translate(source string) (string, *SyntaxError) {
	line := 1
	for _, token := range parser.Scan(source, parser.SourceLoc{LineNo: 1}, nil) {
		if token.Source == "" { // a trim marker, which is also part of its tag's source
			continue
		}
		if t.until == "" {
			line = token.SourceLoc.LineNo
		}
		text, err := t.token(token)
		if err != nil {
			return "", &SyntaxError{Line: line, Message: err.Error()}
		}
		t.out.WriteString(text)
		if t.until == "" && token.Type == parser.TagTokenType {
			t.out.WriteString(step(t.pending))
			t.pending = 0
		}
	}
	if t.until != "" {
		return "", &SyntaxError{Line: line, Message: "{% " + t.until + " %} is missing"}
	}
	return t.out.String(), nil
}

func step(size int) string { return fmt.Sprintf("{%% %s %d %%}", stepTag, size) }

func (t *translator) token(token parser.Token) (string, error) {
	switch {
	case t.until != "":
		t.pending += len(token.Source)
		if token.Name == t.until {
			t.until = ""
		}
		return token.Source, nil
	case token.Type == parser.TextTokenType:
		if i := max(strings.Index(token.Source, "{{"), strings.Index(token.Source, "{%")); i >= 0 {
			return "", fmt.Errorf("%.20q is not closed; expected %%}, or }} on the same line", token.Source[i:])
		}
		return step(len(token.Source)) + token.Source, nil
	}
	args, err := t.arguments(token.Args)
	if err != nil {
		return "", err
	}
	if token.Type == parser.TagTokenType {
		return t.tag(token, args)
	}
	_, err = expressions.Parse(args) // so that an error quotes the original
	return withContent(token, "("+args+") | "+outputFilter), err
}

// withContent replaces the text between the delimiters and trim markers of a token.
func withContent(token parser.Token, content string) string {
	s := token.Source
	start, end := 2, len(s)-2
	if s[start] == '-' {
		start++
	}
	if s[end-1] == '-' {
		end--
	}
	lines := max(0, strings.Count(s, "\n")-strings.Count(content, "\n"))
	return s[:start] + " " + content + " " + strings.Repeat("\n", lines) + s[end:]
}

// arguments translates the expressions in a tag, and records what they use.
func (t *translator) arguments(args string) (string, error) {
	if len(args) > maxTag {
		return "", fmt.Errorf("a tag is longer than %d bytes", maxTag)
	}
	args = t.emptyTest.ReplaceAllStringFunc(t.unescape(args), func(s string) string {
		if m := t.emptyTest.FindStringSubmatch(s); m[1] != "" {
			return "(" + m[1] + " | Size) " + m[2] + " 0"
		}
		return s
	})
	t.noteReads(args)
	for _, m := range t.names.FindAllStringSubmatch(args, -1) {
		if m[2] != "" { // the library would pass it as a map
			return "", fmt.Errorf("the named argument %q is not supported; filters take their arguments in order", m[2])
		}
		name := m[1]
		if name == "" {
			continue
		}
		if t.filters[name] == nil {
			return "", fmt.Errorf("unknown filter %q; supported filters are %s", name, strings.Join(slices.Sorted(maps.Keys(t.filters)), ", "))
		}
		t.template.filters[name] = t.filters[name]
	}
	args = t.inequality.ReplaceAllStringFunc(args, func(s string) string {
		if m := t.inequality.FindStringSubmatch(s); m[1] != "" {
			return fmt.Sprintf(" (%s | %s) %s (%s | %s) ", m[1], orderFilter, m[2], m[3], orderFilter)
		}
		return s
	})
	// Liquid strings have no escape sequences, but the library reads them between double quotes.
	return t.names.ReplaceAllStringFunc(args, func(s string) string {
		if s[0] == '"' {
			return strings.ReplaceAll(s, `\`, `\\`)
		}
		return s
	}), nil
}

// noteReads records each use of body and context. It follows only constant members, so an object
// that is assigned, iterated over or indexed by a variable counts as read in full.
func (t *translator) noteReads(args string) {
	for _, at := range t.names.FindAllStringIndex(args, -1) {
		switch path, rest := args[at[0]:at[1]], args[at[1]:]; path {
		case "body":
			t.template.readsBody = true
		case "context":
			for m := t.selector.FindStringSubmatch(rest); m != nil && m[1] != "size"; m = t.selector.FindStringSubmatch(rest) {
				path, rest = path+"."+m[1]+m[2]+m[3], rest[len(m[0]):]
			}
			t.template.reads.Add(path)
		}
	}
}

func (t *translator) tag(token parser.Token, args string) (string, error) {
	name, suffix := token.Name, ""
	switch name {
	case "JSONArrayFor":
		name, suffix = "for", step(1)+"{% unless forloop.first %},{% endunless %}"
		args = t.whereClause.ReplaceAllString(args, " | "+whereFilter+": '$1'")
	case "endJSONArrayFor":
		name = "endfor"
	case "elseif":
		name = "elsif"
	}
	switch name {
	case "raw", "comment":
		t.until = "end" + name
	case "for", "if", "unless", "case", "capture":
		t.depth++
	case "endfor", "endif", "endunless", "endcase", "endcapture":
		t.depth--
	case "cycle":
		t.pending = len(args)
	case "assign", "break", "continue", "else", "elsif", "when":
	default:
		return "", fmt.Errorf("the tag %q is not supported; supported tags are assign, break, capture, case, comment, continue, cycle, for, if, JSONArrayFor, raw and unless", name)
	}
	if t.depth > maxDepth {
		return "", fmt.Errorf("blocks are nested more than %d levels deep", maxDepth)
	}
	text := withContent(token, name+" "+args)
	if suffix != "" && strings.HasSuffix(text, "-%}") {
		suffix = strings.TrimSuffix(suffix, "%}") + "-%}"
	}
	return text + suffix, nil
}
