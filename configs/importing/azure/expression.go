package azure

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"
)

// expression is a parsed expression of a template.
type expression struct {
	text string // the value of a literal, or the function name of a call
	call bool
	args []*expression // arguments of a call
	of   *expression   // if not nil, this expression accesses the property or index args[0] of it
	num  bool          // a literal that is a number
}

// maxExpression is the maximum nesting depth of an expression.
const maxExpression = 60

// expressionIn returns the expression in a string of a template; ok is false
// for a plain string. "[[" is an escaped bracket.
func expressionIn(s string) (text string, ok bool) {
	if !strings.HasPrefix(s, "[") || !strings.HasSuffix(s, "]") || strings.HasPrefix(s, "[[") {
		return "", false
	}
	return s[1 : len(s)-1], true
}

// parser reads an expression. It keeps the first error, and sees no more text after it.
type parser struct {
	rest  string
	depth int
	err   error
}

// parseExpression reads the text between the brackets.
func parseExpression(text string) (*expression, error) {
	p := &parser{rest: text}
	e := p.expression()
	if p.rest != "" {
		p.fail("unexpected %.40q after the expression", p.rest)
	}
	return e, p.err
}

func (p *parser) fail(format string, args ...any) {
	p.rest, p.err = "", cmp.Or(p.err, fmt.Errorf(format, args...))
}

func (p *parser) space() { p.rest = strings.TrimLeft(p.rest, " \t\r\n") }

// next skips white space, and reads the token if it comes next.
func (p *parser) next(token string) (found bool) {
	p.space()
	p.rest, found = strings.CutPrefix(p.rest, token)
	return found
}

func (p *parser) expect(token string) {
	if !p.next(token) {
		p.fail("expected %s at %.40q", token, p.rest)
	}
}

// take reads characters as long as they fit.
func (p *parser) take(fits func(r rune, first bool) bool) (text string) {
	end := len(p.rest)
	for i, r := range p.rest {
		if !fits(r, i == 0) {
			end = i
			break
		}
	}
	text, p.rest = p.rest[:end], p.rest[end:]
	return text
}

func (p *parser) expression() *expression {
	if p.depth++; p.depth > maxExpression {
		p.fail("nested more than %d levels deep", maxExpression)
	}
	defer func() { p.depth-- }()
	for e := p.primary(); ; {
		switch {
		case p.next("."):
			name := p.name()
			if name == "" {
				p.fail("expected a name at %.40q", p.rest)
			}
			e = &expression{of: e, args: []*expression{{text: name}}}
		case p.next("["):
			e = &expression{of: e, args: []*expression{p.expression()}}
			p.expect("]")
		default:
			return e
		}
	}
}

// primary reads a string, a number or a call.
func (p *parser) primary() *expression {
	if p.next("'") {
		return &expression{text: p.quoted()}
	}
	start := p.rest
	inNumber := func(r rune, first bool) bool { return '0' <= r && r <= '9' || first && (r == '+' || r == '-') }
	if number := p.take(inNumber); number != "" {
		return &expression{text: number, num: true}
	}
	name := p.name()
	for name != "" && p.next(".") {
		name += "." + p.name()
	}
	if name == "" || !p.next("(") {
		p.fail("expected an expression at %.40q", start)
		return nil
	}
	return &expression{text: name, call: true, args: p.arguments()}
}

func (p *parser) arguments() []*expression {
	if p.next(")") {
		return nil
	}
	args := []*expression{p.expression()}
	for p.next(",") {
		args = append(args, p.expression())
	}
	p.expect(")")
	return args
}

// quoted reads the rest of a string; two quotes stand for one.
func (p *parser) quoted() string {
	var parts []string
	for more := true; more; p.rest, more = strings.CutPrefix(p.rest, "'") {
		part, rest, closed := strings.Cut(p.rest, "'")
		if !closed {
			p.fail("unterminated string")
		}
		parts, p.rest = append(parts, part), rest
	}
	return strings.Join(parts, "'")
}

func (p *parser) name() string {
	p.space()
	return p.take(func(r rune, first bool) bool {
		return r == '_' || r == '$' || unicode.IsLetter(r) || !first && unicode.IsDigit(r)
	})
}
