package expr

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// maxJSON is how deep a document may be nested, as in Newtonsoft.Json.
const maxJSON = 64

// parseAs is JObject.Parse and the same method of other types.
func parseAs(s string, k kind) *Token {
	t := parseJSON(s)
	if k != kJToken && t.k != k {
		what := map[kind]string{kJObject: "an object", kJArray: "an array"}[k]
		panic(fail(BadJSON, fmt.Sprintf("Error reading %s from JsonReader. Current JsonReader item is not %s: %s. Path '', line 1, position 1.", Type(k), what, t.typeName())))
	}
	return t
}

// jsonReader reads JSON as Newtonsoft.Json does: comments, single quotes, bare
// names and trailing commas are allowed.
type jsonReader struct {
	s     string
	i     int
	depth int
}

// parseJSON reads a document.
func parseJSON(s string) *Token {
	r := &jsonReader{s: strings.TrimPrefix(s, "\ufeff")}
	t := r.value()
	if r.peek() != 0 {
		panic(r.failf("Additional text encountered after finished reading JSON content: %s.", r.char()))
	}
	return t
}

func (r *jsonReader) char() string {
	_, n := utf8.DecodeRuneInString(r.s[r.i:])
	return r.s[r.i : r.i+n]
}

func (r *jsonReader) failf(text string, args ...any) *Error {
	done := r.s[:r.i]
	return fail(BadJSON, fmt.Sprintf(text+" Path '', line %d, position %d.", append(args, 1+strings.Count(done, "\n"), len(done)-strings.LastIndexByte(done, '\n')-1)...))
}

// peek skips white space and comments and returns the next byte, 0 at the end.
func (r *jsonReader) peek() byte {
	for r.i < len(r.s) {
		rest := r.s[r.i:]
		switch {
		case strings.IndexByte(" \t\r\n", rest[0]) >= 0:
			r.i++
		case strings.HasPrefix(rest, "//"):
			line, _, _ := strings.Cut(rest, "\n")
			r.i += len(line)
		case strings.HasPrefix(rest, "/*"):
			comment, _, _ := strings.Cut(rest[2:], "*/")
			r.i = min(r.i+len(comment)+4, len(r.s))
		default:
			return rest[0]
		}
	}
	return 0
}

func (r *jsonReader) value() *Token {
	switch c := r.peek(); c {
	case 0:
		panic(r.failf("Error reading JToken from JsonReader."))
	case '{', '[':
		r.depth++
		if r.depth > maxJSON {
			panic(r.failf("The reader's MaxDepth of %d has been exceeded.", maxJSON))
		}
		t := r.container(c)
		r.depth--
		return t
	case '"', '\'':
		return newValue(Text(r.text(c)))
	}
	return r.word()
}

func (r *jsonReader) container(c byte) *Token {
	t, end := &Token{k: kJArray}, byte(']')
	if c == '{' {
		t, end = &Token{k: kJObject}, '}'
	}
	places := map[string]int{} // positions of the properties
	r.i++
	for r.peek() != end {
		if t.k == kJArray {
			t.hold(r.value())
		} else {
			p := &Token{k: kJProperty, name: r.name()}
			p.hold(r.value())
			if at, ok := places[p.name]; ok { // the later one is used
				t.items[at], p.parent = p, t
			} else {
				places[p.name] = len(t.items)
				t.hold(p)
			}
		}
		switch r.peek() {
		case end:
		case ',':
			r.i++
		case 0:
			panic(r.failf("Unexpected end of content while loading %s.", Type(t.k)))
		default:
			panic(r.failf("After parsing a value an unexpected character was encountered: %s.", r.char()))
		}
	}
	r.i++
	return t
}

// hold appends a token that has no parent yet.
func (t *Token) hold(it *Token) {
	it.parent = t
	t.items = append(t.items, it)
}

// name reads a property's name and its colon.
func (r *jsonReader) name() string {
	c := r.peek()
	if c == 0 {
		panic(r.failf("Unexpected end when reading JSON."))
	}
	var name string
	if c == '"' || c == '\'' {
		name = r.text(c)
	} else if name = r.bare(); name == "" {
		panic(r.failf("Invalid property identifier character: %s.", r.char()))
	}
	if r.peek() != ':' {
		panic(r.failf("Invalid character after parsing property name. Expected ':'."))
	}
	r.i++
	return name
}

// bare reads letters, digits and the other characters of numbers.
func (r *jsonReader) bare() string {
	start := r.i
	for r.i < len(r.s) && (alphanumeric(r.s[r.i]) || strings.IndexByte("_$+-.", r.s[r.i]) >= 0) {
		r.i++
	}
	return r.s[start:r.i]
}

// word reads true, false, null and numbers.
func (r *jsonReader) word() *Token {
	start := r.i
	w := r.bare()
	switch w {
	case "true", "false":
		return newValue(boolean(w == "true"))
	case "null", "undefined":
		return newValue(null())
	}
	if w != "" && strings.IndexByte("-.0123456789", w[0]) >= 0 {
		if n, err := strconv.ParseInt(w, 10, 64); err == nil {
			return newValue(long(n))
		}
		if d, err := strconv.ParseFloat(w, 64); err == nil {
			return newValue(double(d))
		}
	}
	r.i = start
	panic(r.failf("Unexpected character encountered while parsing value: %s.", r.char()))
}

// text reads a string in quotes q.
func (r *jsonReader) text(q byte) string {
	start := r.i
	r.i++
	var sb strings.Builder
	for {
		rest := r.s[r.i:]
		end := strings.IndexAny(rest, string([]byte{q, '\\'}))
		if end < 0 || rest[end] != q && end+1 == len(rest) {
			r.i = start
			panic(r.failf("Unterminated string. Expected delimiter: %c.", q))
		}
		sb.WriteString(rest[:end])
		r.i += end
		if rest[end] == q {
			r.i++
			return sb.String()
		}
		r.escape(&sb)
	}
}

func (r *jsonReader) escape(sb *strings.Builder) {
	if i := strings.IndexByte(`"\/'bfnrt`, r.s[r.i+1]); i >= 0 {
		sb.WriteByte("\"\\/'\b\f\n\r\t"[i])
		r.i += 2
		return
	}
	c, n := hexEscape(r.s[r.i:])
	if n == 0 || r.s[r.i+1] != 'u' {
		r.i++
		panic(r.failf("Bad JSON escape sequence: \\%s.", r.char()))
	}
	sb.WriteRune(c)
	r.i += n
}

// jsonWriter writes a token as Newtonsoft.Json does, up to slightly more than a
// limit.
type jsonWriter struct {
	b      []byte
	limit  int
	indent bool
	level  int
}

func writeJSON(t *Token, indent bool, limit int) string {
	w := &jsonWriter{limit: limit, indent: indent}
	w.token(t)
	return string(w.b)
}

// json returns the text of t and charges its bytes.
func (f *frame) json(t *Token, indent bool) Value { return f.made(writeJSON(t, indent, f.room)) }

// maxText bounds the text of a token if there is no budget.
const maxText = 16 << 20

// String is JToken.ToString(): the text of a value, JSON of anything else.
func (t *Token) String() string {
	if t.k == kJValue {
		return t.val.String()
	}
	return writeJSON(t, true, maxText)
}

func (w *jsonWriter) token(t *Token) {
	if len(w.b) > w.limit {
		return
	}
	switch t.k {
	case kJObject:
		w.container(t, '{', '}')
	case kJArray:
		w.container(t, '[', ']')
	case kJProperty:
		w.text(t.name)
		w.b = append(w.b, ':')
		if w.indent {
			w.b = append(w.b, ' ')
		}
		for _, v := range t.items {
			w.token(v)
		}
	default:
		w.value(t.val)
	}
}

func (w *jsonWriter) container(t *Token, open, end byte) {
	w.b = append(w.b, open)
	w.level++
	for i, it := range t.items {
		if i > 0 {
			w.b = append(w.b, ',')
		}
		w.line()
		w.token(it)
	}
	w.level--
	if len(t.items) > 0 {
		w.line()
	}
	w.b = append(w.b, end)
}

func (w *jsonWriter) line() {
	if w.indent {
		w.b = append(w.b, '\r', '\n')
		w.b = append(w.b, strings.Repeat("  ", w.level)...)
	}
}

func (w *jsonWriter) value(v Value) {
	s := v.String()
	switch v.k {
	case kNull:
		s = "null"
	case kBool:
		s = strings.ToLower(s)
	case kLong, kInt:
	case kDouble:
		if !strings.ContainsAny(s, ".EN") {
			s += ".0"
		}
	case kDateTime:
		w.text(formatTime(v, "yyyy-MM-ddTHH:mm:ss.FFFFFFFK"))
		return
	default:
		w.text(s)
		return
	}
	w.b = append(w.b, s...)
}

// text writes a string with quotes.
func (w *jsonWriter) text(s string) {
	w.b = append(w.b, '"')
	for _, r := range s {
		switch i := strings.IndexRune("\"\\\b\f\n\r\t", r); {
		case i >= 0:
			w.b = append(w.b, '\\', `"\bfnrt`[i])
		case r < ' ' || r == 0x85 || r == 0x2028 || r == 0x2029:
			w.b = fmt.Appendf(w.b, `\u%04x`, r)
		default:
			w.b = utf8.AppendRune(w.b, r)
		}
	}
	w.b = append(w.b, '"')
}
