package main

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/jmespath/go-jmespath"
	"golang.org/x/sys/unix"
)

// show writes result in the format selected by --output and --query. The function table
// writes the human-readable form.
func (a *globalFlags) show(w io.Writer, result any, table func(io.Writer)) error {
	format := a.format
	if a.query != "" && !a.formatSet() {
		format = "json"
	}
	s := newPrinter(w, format == "tsv")
	if a.query == "" && (format == "table" || format == "tsv") {
		table(s)
		return s.flush()
	}
	plain, err := a.applyQuery(result)
	if err != nil {
		return err
	}
	if text, single := plain.(string); single && format == "tsv" { // read by a script, so it is not escaped
		_, err := fmt.Fprintln(w, sanitize(text))
		return err
	}
	if format == "table" || format == "tsv" {
		header, lines := tabulate(plain, a.query)
		rows(s, header, lines)
		return s.flush()
	}
	return encode(w, format, plain)
}

// applyQuery filters result with --query. Without a query, it returns the whole result.
func (a *globalFlags) applyQuery(result any) (any, error) {
	plain, err := toJSONValue(result)
	if err != nil || a.query == "" {
		return plain, err
	}
	if plain, err = jmespath.Search(a.query, plain); err != nil {
		return nil, fmt.Errorf("invalid query %q: %w", a.query, err)
	}
	return plain, nil
}

// encode writes a document as YAML or JSON.
func encode(w io.Writer, format string, plain any) error {
	w = printerOf(w)
	if format == "yaml" {
		data, err := marshalYAML(plain)
		if err != nil {
			return fmt.Errorf("writing YAML: %w", err)
		}
		_, err = w.Write(data)
		return err
	}
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(plain)
}

// structuredOutput reports whether the output is JSON, YAML or a query result, rather
// than the command's own text.
func (a *globalFlags) structuredOutput() bool {
	return a.query != "" || a.format == "json" || a.format == "yaml"
}

// toJSONValue converts result to plain maps and slices, keyed by its JSON field names.
func toJSONValue(result any) (out any, err error) {
	data, err := json.Marshal(result)
	if err == nil {
		err = json.Unmarshal(data, &out)
	}
	return roundFloats(out), err
}

// roundFloats removes floating-point noise, so that 1.5430000000000001 becomes 1.543.
func roundFloats(value any) any {
	switch v := value.(type) {
	case float64:
		if v != math.Trunc(v) {
			v, _ = strconv.ParseFloat(strconv.FormatFloat(v, 'g', 12, 64), 64)
		}
		return v
	case []any:
		for i := range v {
			v[i] = roundFloats(v[i])
		}
	case map[string]any:
		for k := range v {
			v[k] = roundFloats(v[k])
		}
	}
	return value
}

// tabulate converts a query result to a table, with one row for each element. The
// columns are in the same order as in the query.
func tabulate(found any, query string) (header []any, lines [][]any) {
	all, list := found.([]any)
	if !list {
		all = []any{found}
	}
	names := objectKeys(all)
	sortByQuery(names, query)
	for _, name := range names {
		header = append(header, strings.ToUpper(name))
	}
	for _, one := range all {
		lines = append(lines, lineOfValues(one, names))
	}
	return header, lines
}

// objectKeys returns the sorted union of the keys of all objects.
func objectKeys(all []any) []string {
	set := map[string]any{}
	for _, one := range all {
		if object, is := one.(map[string]any); is {
			maps.Copy(set, object)
		}
	}
	return slices.Sorted(maps.Keys(set))
}

func lineOfValues(one any, names []string) (line []any) {
	switch v := one.(type) {
	case map[string]any:
		for _, name := range names {
			line = append(line, plainText(v[name]))
		}
	case []any:
		for _, cell := range v {
			line = append(line, plainText(cell))
		}
	default:
		line = append(line, plainText(v))
	}
	return line
}

// sortByQuery sorts names by their position in a query such as {id: name}. Names that
// are not in the query come last, in alphabetical order.
func sortByQuery(names []string, query string) {
	at := map[string]int{}
	for _, name := range names {
		at[name] = len(query)
		if found := regexp.MustCompile(`(?:^|[^\w-])"?` + regexp.QuoteMeta(name) + `"?\s*:`).FindStringIndex(query); found != nil {
			at[name] = found[0]
		}
	}
	slices.SortFunc(names, func(a, b string) int {
		if at[a] != at[b] {
			return at[a] - at[b]
		}
		return strings.Compare(a, b)
	})
}

// plainText formats a JSON value for a table cell. Objects and arrays are written as
// JSON.
func plainText(value any) string {
	switch v := value.(type) {
	case nil:
		return ""
	case string:
		return v
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	}
	data, _ := json.Marshal(value) // cannot fail, because value was decoded from JSON
	return string(data)
}

// defaultWidth is the number of columns to assume if the terminal does not report its
// size.
const defaultWidth = 100

// isTerminal reports whether w is a terminal.
func isTerminal(w io.Writer) bool {
	f, is := w.(*os.File)
	if !is {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// useColor reports whether output to w should be colored (see no-color.org).
func useColor(w io.Writer) bool {
	return os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb" && isTerminal(w)
}

// terminalWidth returns the number of columns of w. COLUMNS takes precedence over the
// size that the terminal reports. If w is not a terminal, the result is 0, which
// disables truncation and wrapping.
func terminalWidth(w io.Writer) int {
	if !isTerminal(w) {
		return 0
	}
	if n, err := strconv.Atoi(os.Getenv("COLUMNS")); err == nil && n > 0 {
		return n
	}
	columns := defaultWidth
	raw, err := w.(*os.File).SyscallConn()
	if err != nil {
		return columns
	}
	_ = raw.Control(func(fd uintptr) { // on error, keep the default
		if size, err := unix.IoctlGetWinsize(int(fd), unix.TIOCGWINSZ); err == nil && size.Col > 0 {
			columns = int(size.Col)
		}
	})
	return columns
}
