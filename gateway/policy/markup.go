package policy

import (
	"sort"
	"strings"
	"unicode/utf8"
)

// element is a node of a document's tree.
type element struct {
	src        *source
	name       string
	at         int // offset of its opening <
	attributes []attribute
	children   []*element
	parts      []part // of the content, without the children
	inner      [2]int // start and end offset of the content
}

// attribute is a name and a value.
type attribute struct {
	name  string
	at    int // offset of the name
	parts []part
}

// part is a piece of a value: literal text or an expression.
type part struct {
	at   int // offset of its first byte; for an expression, of the @
	text text
	code *code
	open bool // an expression that is not closed: reported and skipped
}

// blank reports whether the part is white space.
func (p part) blank() bool { return p.code == nil && !p.open && strings.TrimSpace(p.text.value) == "" }

// end returns the offset after the part's last byte.
func (p part) end() int {
	if p.code != nil {
		return p.code.at + len(p.code.raw)
	}
	return p.at + p.text.origin(len(p.text.value))
}

// attribute returns the attribute with a name, or nil.
func (e *element) attribute(name string) *attribute {
	for i := range e.attributes {
		if e.attributes[i].name == name {
			return &e.attributes[i]
		}
	}
	return nil
}

// literal returns the attribute's text; false if there is no such attribute, or
// an expression in it.
func (a *attribute) literal() (string, bool) {
	if a == nil || len(a.parts) > 1 || len(a.parts) == 1 && a.parts[0].code != nil {
		return "", false
	}
	if len(a.parts) == 0 {
		return "", true
	}
	return a.parts[0].text.value, true
}

// markup parses the elements of one source. It reports errors and continues
// after them.
type markup struct {
	src      *source
	report   *report
	i        int
	open     []*element // open elements, the innermost last; open[0] holds elements without a parent
	elements int
	typed    bool     // something is not valid XML: read expressions as typed
	comments [][2]int // start and end offsets
	broken   int      // expressions that are not closed
	stopped  bool     // a limit was reached
}

// readMarkup returns a root element that holds the source's elements.
func readMarkup(src *source, r *report) (root *element, m *markup) {
	root = &element{src: src}
	m = &markup{src: src, report: r, open: []*element{root}}
	if !utf8.ValidString(src.text) {
		m.refuse(invalidAt(src.text), "the file is not valid UTF-8; save it as UTF-8")
		return root, m
	}
	for m.i < len(src.text) && !m.stopped {
		m.step()
	}
	m.closeTo(0, len(src.text))
	src.comments = m.comments
	m.named(root)
	return root, m
}

// invalidAt returns the offset of the first byte that is not valid UTF-8.
func invalidAt(s string) int {
	for i, r := range s {
		if r != utf8.RuneError {
			continue
		}
		if _, n := utf8.DecodeRuneInString(s[i:]); n == 1 {
			return i
		}
	}
	return len(s)
}

func (m *markup) refuse(at int, format string, args ...any) {
	m.report.refuse(m.src, at, "", format, args...)
}

func (m *markup) rest() string  { return m.src.text[m.i:] }
func (m *markup) top() *element { return m.open[len(m.open)-1] }

// step parses one item: a tag, a comment, CDATA or text.
func (m *markup) step() {
	s := m.rest()
	switch {
	case s[0] != '<':
		m.text(&m.top().parts, '<', "")
	case strings.HasPrefix(s, "<!--"):
		at := m.i
		m.i += len("<!--") // <!--> does not end a comment
		end := m.skip("-->", "a comment")
		m.comments = append(m.comments, [2]int{at, end})
	case strings.HasPrefix(s, "<![CDATA["):
		m.cdata()
	case strings.HasPrefix(s, "<?"):
		m.skip("?>", "a processing instruction")
	case strings.HasPrefix(s, "<!"):
		m.refuse(m.i, "document types and other declarations are not allowed")
		m.declaration()
	case strings.HasPrefix(s, "</"):
		m.endTag()
	default:
		m.startTag()
	}
}

// skip moves to the position after the next stop and returns it.
func (m *markup) skip(stop, what string) int {
	if i := strings.Index(m.rest(), stop); i >= 0 {
		m.i += i + len(stop)
		return m.i
	}
	m.refuse(m.i, "%s is not closed; expected %s", what, stop)
	m.i = len(m.src.text)
	return m.i
}

// declaration skips <!…>, including anything in [ ].
func (m *markup) declaration() {
	inner, end := strings.IndexByte(m.rest(), '['), strings.IndexByte(m.rest(), '>')
	if inner >= 0 && inner < end {
		m.skip("]", "a declaration")
	}
	m.skip(">", "a declaration")
}

// cdata parses <![CDATA[…]]>. It may hold an expression, in which entities are
// not decoded.
func (m *markup) cdata() {
	at := m.i + len("<![CDATA[")
	end := m.skip("]]>", "a CDATA section") - len("]]>")
	end = max(at, min(end, len(m.src.text)))
	body := m.src.text[at:end]
	lead := len(body) - len(strings.TrimLeft(body, " \t\r\n"))
	if startsCode(body[lead:]) {
		c, stop, _, ok := scanCode(body, lead, 0, true)
		if ok && strings.TrimSpace(body[stop:]) == "" {
			c.at += at
			m.add(part{at: at + lead, code: &c})
			return
		}
	}
	m.add(part{at: at, text: text{value: body}})
}

// add appends a part to the innermost element's content.
func (m *markup) add(p part) { m.top().parts = append(m.top().parts, p) }

// startsCode reports whether s starts with @( or @{.
func startsCode(s string) bool {
	return len(s) > 1 && s[0] == '@' && (s[1] == '(' || s[1] == '{')
}

// text parses literal text and the expressions in it. It stops at the next <
// or, in the value of the attribute name, at its closing quote; expressions may
// contain either.
func (m *markup) text(parts *[]part, stop byte, name string) {
	s, from, where := m.src.text, m.i, ""
	if name != "" {
		where = "in the value of " + name + ", "
	}
	literal := func() {
		if from < m.i {
			*parts = append(*parts, part{at: from, text: decode(s[from:m.i])})
		}
	}
	for m.i < len(s) && s[m.i] != stop {
		switch {
		case startsCode(s[m.i:]) && (m.i == 0 || !namedByte(s[m.i-1])): // not in a@(b)
			literal()
			*parts = append(*parts, m.expression(stop, len(*parts) == 0, name))
			from = m.i
			continue
		case s[m.i] == '<':
			m.refuse(m.i, "< %smust be written as &lt; outside an expression", where)
		case s[m.i] == '&' && !startsEntity(s[m.i:]):
			m.refuse(m.i, "& %smust be written as &amp; outside an expression", where)
		}
		m.i++
	}
	literal()
}

// expression parses the expression at the current position. If it begins a
// value, the closing quote must follow; otherwise a bracket is missing, and the
// one that was found belongs to other text.
func (m *markup) expression(stop byte, first bool, name string) part {
	s, at := m.src.text, m.i
	c, end, xml, ok := scanCode(s, at, stop, false)
	if ok && name != "" && first {
		ok = strings.HasPrefix(strings.TrimLeft(s[end:], " \t\r\n"), string(stop))
	}
	switch {
	case ok:
		m.typed = m.typed || !xml
		m.i = end
		return part{at: at, code: &c}
	case name != "":
		tag := m.top().children[len(m.top().children)-1] // its start tag is being parsed
		m.refuse(at, "the expression in %s of <%s> is not closed, or is followed by more text; expected %s and then the closing quote", name, tag.name, closing(s[at:]))
		m.i = recoverValue(s, at, stop)
	default:
		inside := ""
		if m.top().name != "" {
			inside = " in <" + m.top().name + ">"
		}
		m.refuse(at, "the expression%s is not closed; expected %s", inside, closing(s[at:]))
		if m.i = len(s); strings.Contains(s[at:], "</") {
			m.i = at + strings.Index(s[at:], "</")
		}
	}
	m.broken++ // the search went to the end of the text
	m.stopped = m.stopped || m.broken > MaxProblems
	return part{at: at, open: true}
}

func closing(s string) string {
	if strings.HasPrefix(s, "@{") {
		return "a matching }"
	}
	return "a matching )"
}

// closeTo closes the elements inside open[n] that have no end tag.
func (m *markup) closeTo(n, end int) {
	for len(m.open) > n+1 {
		e := m.top()
		if !m.stopped {
			m.refuse(e.at, "<%s> is not closed; expected </%s>", e.name, e.name)
		}
		e.inner[1] = end
		m.open = m.open[:len(m.open)-1]
	}
}

// named reports names in {{ }} that no named value has, except in comments and
// in Liquid templates, which use such braces themselves.
func (m *markup) named(root *element) {
	for _, n := range m.src.unknown {
		switch {
		case m.commented(n.at) || inTemplate(root, n.at):
		case strings.TrimSpace(n.name) != n.name:
			m.report.warn(m.src, n.at, "", "{{%s}} does not match a named value and is left unchanged", n.name)
		default:
			m.refuse(n.at, "named value %q does not exist", n.name)
		}
	}
}

func (m *markup) commented(at int) bool {
	i := sort.Search(len(m.comments), func(i int) bool { return m.comments[i][1] > at })
	return i < len(m.comments) && m.comments[i][0] <= at
}

// inTemplate reports whether an offset is inside an element with a Liquid template.
func inTemplate(e *element, at int) bool {
	for e != nil {
		if template, _ := e.attribute("template").literal(); template == "liquid" {
			return true
		}
		e = e.around(at)
	}
	return false
}

// around returns the child that contains an offset, or nil.
func (e *element) around(at int) *element {
	i := sort.Search(len(e.children), func(i int) bool { return e.children[i].inner[1] > at })
	if i < len(e.children) && e.children[i].inner[0] <= at {
		return e.children[i]
	}
	return nil
}

// startTag parses <name attributes> or <name attributes/>.
func (m *markup) startTag() {
	at := m.i
	m.i++
	name := m.name()
	if name == "" {
		m.refuse(at, "< must be followed by an element name, or be written as &lt; outside an expression")
		return
	}
	if !m.room(at) {
		return
	}
	e := &element{src: m.src, name: name, at: at}
	m.top().children = append(m.top().children, e)
	for m.attribute(e) {
		continue
	}
	closed := strings.HasPrefix(m.rest(), "/")
	if closed {
		m.i++
	}
	if !strings.HasPrefix(m.rest(), ">") {
		m.refuse(m.i, "the tag <%s> is not closed; expected an attribute, > or />", name)
		m.resync()
	} else {
		m.i++
	}
	e.inner = [2]int{m.i, m.i}
	if !closed {
		m.open = append(m.open, e)
	}
}

// resync continues after the next >, or at the next <.
func (m *markup) resync() {
	i := strings.IndexAny(m.rest(), "<>")
	if i < 0 {
		m.i = len(m.src.text)
		return
	}
	m.i += i
	if m.src.text[m.i] == '>' {
		m.i++
	}
}

// room reports whether the document may have another element; if not, it
// reports the limit here.
func (m *markup) room(at int) bool {
	m.elements++
	switch {
	case m.elements > MaxElements:
		m.refuse(at, "the document has more than %d elements", MaxElements)
	case len(m.open) > MaxDepth:
		m.refuse(at, "elements are nested more than %d levels deep", MaxDepth)
	default:
		return true
	}
	m.stopped = true
	return false
}

// endTag parses </name> and closes the element.
func (m *markup) endTag() {
	at := m.i
	m.i += 2
	name := m.name()
	m.space()
	if strings.HasPrefix(m.rest(), ">") {
		m.i++
	} else {
		m.refuse(at, "the end tag </%s is not closed; expected >", name)
		m.resync()
	}
	for n := len(m.open) - 1; n > 0; n-- {
		if m.open[n].name == name {
			m.closeTo(n, at)
			m.top().inner[1] = at
			m.open = m.open[:n]
			return
		}
	}
	expected := ""
	if len(m.open) > 1 {
		expected = "; expected </" + m.top().name + ">"
	}
	m.refuse(at, "</%s> has no matching start tag%s", name, expected)
}

// name parses a name; "" if there is none.
func (m *markup) name() string {
	from := m.i
	s := m.src.text
	for m.i < len(s) && (namedByte(s[m.i]) || s[m.i] == ':' || s[m.i] >= 0x80) {
		if m.i == from && (s[m.i] == '-' || s[m.i] == '.' || s[m.i] >= '0' && s[m.i] <= '9') {
			break
		}
		m.i++
	}
	return s[from:m.i]
}

func (m *markup) space() {
	for m.i < len(m.src.text) && strings.IndexByte(" \t\r\n", m.src.text[m.i]) >= 0 {
		m.i++
	}
}

// attribute parses name="value"; false if none follows.
func (m *markup) attribute(e *element) bool {
	m.space()
	a := attribute{at: m.i}
	a.name = m.name()
	if a.name == "" {
		return false
	}
	m.space()
	if !strings.HasPrefix(m.rest(), "=") {
		m.refuse(a.at, "attribute %s of <%s> has no value; expected %s=\"…\"", a.name, e.name, a.name)
		return true
	}
	m.i++
	m.space()
	if s := m.rest(); s == "" || s[0] != '"' && s[0] != '\'' {
		m.refuse(m.i, "the value of %s must be in quotes", a.name)
		return false
	}
	m.value(&a)
	if e.attribute(a.name) != nil {
		m.refuse(a.at, "duplicate attribute %s", a.name)
		return true
	}
	e.attributes = append(e.attributes, a)
	if len(e.attributes) > MaxAttributes {
		m.refuse(a.at, "the element has more than %d attributes", MaxAttributes)
		m.stopped = true
	}
	return !m.stopped
}

// value parses the value of an attribute after its opening quote.
func (m *markup) value(a *attribute) {
	quote, start := m.src.text[m.i], m.i
	m.i++
	m.text(&a.parts, quote, a.name)
	if m.i >= len(m.src.text) {
		m.refuse(start, "the value of %s is not closed; expected %c", a.name, quote)
		return
	}
	m.i++
}

// recoverValue returns the offset of the quote that most likely ends a value
// with a broken expression: the first one followed by white space, / or >.
func recoverValue(s string, at int, quote byte) int {
	for i := at; i < len(s)-1; i++ {
		if s[i] == quote && strings.IndexByte(" \t\r\n/>", s[i+1]) >= 0 {
			return i
		}
	}
	return len(s)
}
