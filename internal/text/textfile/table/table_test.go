package table

import (
	"fmt"
	"strings"
	"testing"
)

func options() Options {
	return Options{Comments: true, IsHeader: func(r Row) bool { return len(r) > 1 && r[0].Name() == "a" }}
}

// readAll returns the cells of all rows, with "!" for a row that has an error.
func readAll(text string) string {
	var rows []string
	for r := Open([]byte(text), options()); ; {
		row, err := r.Next()
		if err != nil {
			rows = append(rows, "!")
			continue
		}
		if row == nil {
			return strings.Join(rows, " / ")
		}
		var cells []string
		for _, c := range row {
			cells = append(cells, c.Text)
		}
		rows = append(rows, strings.Join(cells, "|"))
	}
}

func TestRows(t *testing.T) {
	for text, want := range map[string]string{
		"Title, with \"a quote\n\"open\n\na;b\n1,5;2\r\n;\n": "1,5|2",
		"sep=;\n1;2;3\n":                  "1|2|3",
		"a,b\n1,2\na,b\n3,4":              "1|2 / 3|4",
		"a,\"b\n(%)\"\n\"x\"\"y\",\"\"":   `x"y|`,
		"a\tb\r1\t\t3\r":                  "1||3",
		"ａ,ｂ\n１２,1\u202f234\u00a0\n":      "12|1 234",
		"a,b\n\"up{job=\"x\"}\",2":        "!",
		"a,b\n\"#1\",\"2\" # \"x\n3,4":    "#1|2 / 3|4",
		"a,b\n1,\"open\n2,x\n3,\"y\"\n":   "! / 2|x / 3|y",
		"a,b\n####\n#N/A,1\n1,#WERT!\n":   "#N/A|1 / 1|#WERT!",
		"a,b\n#10.0.0.0/8,1\n1,2 # x,y\n": "1|2",
	} {
		if got := readAll(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestRowLimits(t *testing.T) {
	for _, row := range []string{strings.Repeat("x,", maxColumns), strings.Repeat("x", 2*maxRowBytes)} {
		if got := readAll("a,b\n" + row + "\n1,2"); got != "! / 1|2" {
			t.Errorf("got %.40q, want an error and the next row", got)
		}
	}
}

func TestErrorValues(t *testing.T) {
	for text := range strings.FieldsSeq("#N/A #DIV/0! #VALUE! #NAME? #NV #¡VALOR! #Н/Д #ЗНАЧ! #スピル! ######## Err:502") {
		if !isError(text) {
			t.Errorf("%q: got no error value", text)
		}
	}
	for _, text := range []string{"", "#", "#TODO", "#careful!", "# N/A", "12:300"} {
		if isError(text) {
			t.Errorf("%q: got an error value", text)
		}
	}
}

func TestParseNumber(t *testing.T) {
	for text, want := range map[string]string{
		"71,5": "71.5 false", "0,125": "0.125 false", "1,234": "1.234 true", "-1.234": "-1.234 true", "1234.567": "1234.567 false",
		"1.234,5": "1234.5 false", "1,234,567": "1.234567e+06 false", "1 234,5": "1234.5 false", "1'234.5": "1234.5 false",
		"1’234.5": "1234.5 false", "7,1E+01": "71 false",
		"1,23,4": "", "12 5": "", "NaN": "", "1e999": "", "": "", "1.2.3": "",
	} {
		if n, ok := ParseNumber(text); ok != (want != "") || ok && fmt.Sprint(n.Value, n.Ambiguous) != want {
			t.Errorf("%q: got %+v, %v; want %q", text, n, ok, want)
		}
	}
}

// FuzzRows checks that reading ends for any input.
func FuzzRows(f *testing.F) {
	f.Add("t\na;b\n\"x\"\"\n\";“y”#z\n#N/A;\xff")
	f.Fuzz(func(_ *testing.T, text string) { readAll(text) })
}
