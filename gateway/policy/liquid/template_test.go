package liquid

import (
	"errors"
	"html"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"meridian/gateway/policy/expr"
	"meridian/internal/testing/longtest"
)

const (
	orderJSON = `{"id":9007199254740993,"paid":true,"none":[],"at":"2024-03-05T10:20:30Z","note":"say \"hi\"\n","size":{"b":1,"a":2},
		"lines":[{"sku":"b","price":2.5},{"sku":"a","price":10}]}`
	orderXML = `<?xml version="1.0" encoding="utf-8"?><s:Envelope xmlns:s="urn:s" xmlns:i="http://www.w3.org/2001/XMLSchema-instance"><s:Body>
		<Lines><Line n="1"><Sku>a&amp;b</Sku></Line><Line n="2"><Sku>c</Sku></Line><Total unit="EUR">7</Total></Lines><Note i:nil="true"/></s:Body></s:Envelope>`
)

func input(contentType, body string) Input {
	req := httptest.NewRequest(http.MethodPost, "http://example.com/a?q=1", strings.NewReader(body))
	req.Header["X-Tag"] = []string{"a", "b"}
	x := &expr.Context{
		Request: &expr.Request{HTTP: req}, Variables: map[string]expr.Value{"n": expr.Number(2)},
		Now: func() time.Time { return time.Date(2025, 1, 2, 0, 0, 0, 0, time.UTC) },
	}
	return Input{Context: x, Message: x.Request, ContentType: contentType, Timeout: time.Hour}
}

func run(t *testing.T, source string, in Input) (string, error) {
	t.Helper()
	template, failure := Compile(source, html.UnescapeString)
	if failure != nil {
		t.Errorf("%s: %v", source, failure)
		return "", failure
	}
	out, err := template.Render(in)
	return string(out), err
}

func check(t *testing.T, in Input, cases map[string]string) {
	t.Helper()
	for source, want := range cases {
		if got, err := run(t, source, in); got != want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", source, got, err, want)
		}
	}
}

func TestTags(t *testing.T) {
	check(t, input("application/problem+json; charset=utf-8", orderJSON), map[string]string{
		`{"id":{{body.id}}}`: `{"id":9007199254740993}`,
		`{{body.paid}} {{body.lines[1].sku}} {{body.lines.size}} {{body.no.such}}.`:                           "true a 2 .",
		`[{% JSONArrayFor l in body.lines -%} {{l.price}} {%- endJSONArrayFor %}]`:                            "[2.5,10]",
		`[{% JSONArrayFor l in body.none %}x{% endJSONArrayFor %}]`:                                           "[]",
		`{% for p in body.size %}{{p.Key}}{{p.Value}}{{p[0]}}{% endfor %}`:                                    "b1ba2a",
		`{% if body.none == empty and body.note != blank and body.x == null %}y{% endif %}`:                   "y",
		`{% if 1 &gt; 2 %}a{% elseif body.paid %}b{% else %}c{% endif %}`:                                     "b",
		`{% case context.Variables["n"] %} {% when 2 %}two{% endcase %}`:                                      "two",
		`{% for i in (1..5) %}{% if i > 2 %}{% break %}{% endif %}{% cycle 'a', 'b' %}{% endfor %}`:           "ab",
		`{% raw %}{{ a | b }}{% endraw %}{% comment %}{% include x %}{% endcomment %}`:                        "{{ a | b }}",
		`{% assign r = context.Request %}{{r.Method}} {{r.Headers["x-tag"]}} {{r.Url.Query.q}} {{r.HasBody}}`: "POST a,b 1 true",
		`{{context.Request.OriginalUrl}}{{context.Request.HTTP}}{{context.Len}}`:                              "http://example.com/a?q=1",
	})
}

func TestStringsHaveNoEscapes(t *testing.T) {
	check(t, input("application/json", orderJSON), map[string]string{
		`{{ "C:\new\\table" }} {{ 'C:\new' }}`:                  `C:\new\\table C:\new`,
		`{{ "a\" | Append: "b" }}`:                              `a\b`,
		`{% assign q = "\" %}{{ "a/b" | Replace: "/", q }}`:     `a\b`,
		`{% if "\n" == '\n' and 1 &lt; 2 %}the same{% endif %}`: "the same",
	})
}

func TestLargeIntegers(t *testing.T) {
	check(t, input("application/json", `{"a":12345678901234567891,"b":12345678901234567892,"all":[100000000000000000000,7,-99999999999999999999]}`), map[string]string{
		`{{body.a}} {{body.b | Append: "x"}}`:                                                    "12345678901234567891 12345678901234567892x",
		`{% if body.a > 5 and 5<body.b and body.a != body.b and body.a == body.a %}y{% endif %}`: "y",
		`{{body.all | Sort | Join}}`:                                                             "-99999999999999999999 7 100000000000000000000",
	})
}

func TestFilters(t *testing.T) {
	check(t, input("text/json", orderJSON), map[string]string{
		`{{body.at | Date: "yyyyMMdd HH:mm"}} {{"now" | Date: "yyyy"}} {{"x" | Date: "yyyy"}}`:           "20240305 10:20 2025 x",
		`{{body.lines | Sort: "sku" | Map: "price" | Join: ";"}}`:                                        "10;2.5",
		`{{"b,a,,b" | Split: "," | Uniq | Sort | Join}} {{(1..3) | Last}} {{"é" | Size}}`:                "a b 3 1",
		`{{body.note | Replace: '\n', '\n' | Replace: '(")', '\$1'}}`:                                    `say \"hi\"\n`,
		`{{"ab" | Replace: '(a)', '$1x$y'}} {{"aa" | ReplaceFirst: "a", "b"}}`:                           "ax$yb ba",
		`{{7 | DividedBy: 2}} {{7.5 | DividedBy: 2}} {{0.1 | Plus: 0.2}} {{"3" | Times: 2 | Modulo: 4}}`: "3 3.75 0.3 2",
		`{{-3 | Abs | AtLeast: 4 | AtMost: 5}} {{1.256 | Round: 2}} {{1234.5 | Currency}}`:               "4 1.26 $1,234.50",
		`{{"é b" | Capitalize | Append: 1 | UrlEncode}} {{body.x | Default: "a|b" | Upcase}}`:            "%C3%89+B1 A|B",
		`{{"abcdef" | Truncate: 5}} {{"a b c" | TruncateWords: 2}} {{"abc" | Slice: 1, 2}}`:              "ab... a b... bc",
		`{{body.note | StripNewlines | Escape}}`:                                                         "say &quot;hi&quot;",
	})
}

func TestXML(t *testing.T) {
	const lines, note = `{% assign l = body.envelope.body.Lines %}`, `{% if body.Envelope.Body.Note %}blank{% endif %}`
	in := input("application/soap+xml", orderXML)
	check(t, in, map[string]string{
		lines + `{{l.Line[0].Sku}} {{l.Total | Plus: 1}} {{l.Total.unit}}`:         "a&b 8 EUR",
		lines + `{% JSONArrayFor x in l where Line %}{{x.n}}{% endJSONArrayFor %}`: "1,2",
		lines + `{% for x in l %}.{% endfor %}`:                                    "...",
		note:                                                                       "blank",
	})
	in.NilAsNull = true
	check(t, in, map[string]string{note: ""})
}

func TestInvalidBody(t *testing.T) {
	for _, tt := range [][2]string{
		{"text/json", "{"},
		{"text/xml", "<a>"},
		{"text/xml", `<!DOCTYPE a [<!ENTITY e "x">]><a>&e;</a>`},
		{"text/xml", strings.Repeat("<a>", 100) + strings.Repeat("</a>", 100)},
	} {
		if got, err := run(t, "{{body.a}}", input(tt[0], tt[1])); err == nil {
			t.Errorf("%s: got %q; want an error", tt[1], got)
		}
		check(t, input(tt[0], tt[1]), map[string]string{`{{"body"}}`: "body"})
	}
}

func TestSyntaxErrors(t *testing.T) {
	for source, want := range map[string]string{
		`{% include "a" %}`:              `the tag "include" is not supported`,
		`{% render "a" %}`:               `the tag "render" is not supported`,
		`{% step -1 %}`:                  `the tag "step" is not supported`,
		`{{ a | upcase }}`:               `unknown filter "upcase"`,
		`{{ a | Default: 1, k: 2 }}`:     `the named argument "k" is not supported`,
		`{{ a b }}`:                      `syntax error in "a b"`,
		`{% if a %}`:                     `unterminated "if" block`,
		`{% raw %}`:                      "endraw",
		`{{ a }}{{ b`:                    "is not closed",
		strings.Repeat("{% if a %}", 65): "nested",
	} {
		_, err := Compile("\n"+source, html.UnescapeString)
		if err == nil || err.Line != 2 || !strings.Contains(err.Message, want) {
			t.Errorf("%s: got %#v; want %q on line 2", source, err, want)
		}
	}
}

func TestLimits(t *testing.T) {
	longtest.MarkUnlessRace(t)
	const loop = `{% assign s = "xx" %}{% for i in (1..1000000000) %}`
	long := strings.Repeat("x", 1000)
	for _, tt := range []struct {
		source, want string
		timeout      time.Duration
	}{
		{loop + `{% endfor %}`, "steps", time.Hour},
		{loop + `{% endfor %}`, "too long", 0},
		{loop + long + `{% endfor %}`, "allocates", time.Hour},
		{loop + `{% raw %}` + long + `{% endraw %}{% endfor %}`, "allocates", time.Hour},
		{loop + `{% capture s %}{{s}}{{s}}{% endcapture %}{% endfor %}`, "allocates", time.Hour},
		{loop + `{% assign s = s | Append: s %}{% endfor %}`, "allocates", time.Hour},
		{loop + `{% assign s = s | Replace: "x", s %}{% endfor %}`, "allocates", time.Hour},
		{`{{ (1..1000000000) | First }}`, "range", time.Hour},
	} {
		in := input("", "")
		in.Timeout = tt.timeout
		_, err := run(t, tt.source, in)
		if e, ok := errors.AsType[*expr.Error](err); !ok || e.Kind != expr.Limit || !strings.Contains(e.Message, tt.want) {
			t.Errorf("%.120s: got %v; want a limit error with %q", tt.source, err, tt.want)
		}
	}
}
