package output

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/jmespath/go-jmespath"
)

// Show writes a result as table, tsv, json or yaml. The function table writes the human-readable form.
func Show(w io.Writer, format, query string, result any, table func(io.Writer)) error {
	s := NewPrinter(w, format == "tsv")
	if query == "" && (format == "table" || format == "tsv") {
		table(s)
		return s.flush()
	}
	plain, err := Query(result, query)
	if err != nil {
		return err
	}
	if text, single := plain.(string); single && format == "tsv" { // read by a script, so it is not escaped
		_, err := fmt.Fprintln(w, Sanitize(text))
		return err
	}
	if format == "table" || format == "tsv" {
		header, lines := tabulate(plain, query)
		Rows(s, header, lines)
		return s.flush()
	}
	return encode(w, format, plain)
}

// Query filters result with a JMESPath expression. Without a query, it returns the whole result.
func Query(result any, query string) (any, error) {
	var plain any // maps and slices, keyed by the JSON field names
	data, err := json.Marshal(result)
	if err == nil {
		err = json.Unmarshal(data, &plain)
	}
	if plain = roundFloats(plain); err != nil || query == "" {
		return plain, err
	}
	if plain, err = jmespath.Search(query, plain); err != nil {
		return nil, fmt.Errorf("invalid query %q: %w", query, err)
	}
	return plain, nil
}

// encode writes a document as YAML or JSON.
func encode(w io.Writer, format string, plain any) error {
	w = PrinterOf(w)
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
			line = append(line, PlainText(v[name]))
		}
	case []any:
		for _, cell := range v {
			line = append(line, PlainText(cell))
		}
	default:
		line = append(line, PlainText(v))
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
		return cmp.Or(at[a]-at[b], strings.Compare(a, b))
	})
}

// PlainText formats a JSON value for a table cell. Objects and arrays are written as
// JSON.
func PlainText(value any) string {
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
