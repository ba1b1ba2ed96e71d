package liquid

import (
	"fmt"
	"html"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/osteele/liquid/filters"
	"github.com/osteele/liquid/values"

	"meridian/gateway/policy/expr"
)

const (
	elementBytes = 16 // memory of one element of an array
	maxPatterns  = 64 // different regular expressions in one rendering
)

// filter implements a Liquid filter. If its result can be many times as large as its
// arguments, it must account for the result before creating it.
type filter func(r *rendering, a arguments) any

// arguments are the input of a filter, followed by its parameters.
type arguments []any

func (a arguments) or(i int, fallback any) any {
	if i < len(a) && a[i] != nil {
		return a[i]
	}
	return fallback
}

// libraryFilters holds the library's filters by their names without underscores.
type libraryFilters map[string]filter

// AddFilter implements filters.FilterDictionary.
func (l libraryFilters) AddFilter(name string, fn any) {
	l[strings.ReplaceAll(name, "_", "")] = func(_ *rendering, a arguments) any {
		result, err := values.Call(reflect.ValueOf(fn), a)
		if err != nil {
			panic(err)
		}
		return result
	}
}

// allFilters returns the filters of API Management. Those implemented here are missing
// from the library, differ from DotLiquid's, or need a limit.
// Arithmetic filters convert strings to numbers.
func allFilters() map[string]filter {
	library := libraryFilters{}
	filters.AddStandardFilters(library)
	all := map[string]filter{
		"AtLeast":    func(r *rendering, a arguments) any { return max(r.number(a[0]), r.number(a.or(1, 0))) },
		"AtMost":     func(r *rendering, a arguments) any { return min(r.number(a[0]), r.number(a.or(1, 0))) },
		"Capitalize": capitalize, "Currency": currency, "Date": date, "Escape": escape, "H": escape,
		"Join": join, "Replace": replace, "Size": size, "Sort": sorted, "Split": split,
		"Truncate": truncate, "TruncateWords": truncateWords, "Uniq": uniq,
		"DividedBy": func(r *rendering, a arguments) any {
			if _, integer := a[0].(int); !integer {
				a = arguments{r.number(a[0]), r.number(a.or(1, 0))}
			}
			return library["dividedby"](r, a)
		},
		"StripNewlines": func(r *rendering, a arguments) any {
			return strings.NewReplacer("\r\n", "", "\n", "").Replace(r.text(a[0]))
		},
	}
	for name := range strings.FieldsSeq("Compact Default First Last Map Slice") {
		all[name] = library[strings.ToLower(name)]
	}
	for name := range strings.FieldsSeq("Abs Minus Modulo Plus Round Times") {
		all[name] = converting(library[strings.ToLower(name)], func(r *rendering, v any) any {
			if n, err := strconv.Atoi(r.text(v)); err == nil {
				return n
			}
			return r.number(v)
		})
	}
	for name := range strings.FieldsSeq(`Append Downcase Lstrip NewlineToBr Prepend Remove RemoveFirst ReplaceFirst
		Rstrip Strip StripHtml Upcase UrlDecode UrlEncode`) {
		all[name] = converting(library[strings.ToLower(name)], func(r *rendering, v any) any { return r.text(v) })
	}
	return all
}

// converting returns a filter that converts each argument before it calls f.
func converting(f filter, convert func(*rendering, any) any) filter {
	return func(r *rendering, a arguments) any {
		for i := range a {
			a[i] = convert(r, a[i])
		}
		return f(r, a)
	}
}

// apply runs a filter and accounts for its result.
func (r *rendering) apply(f filter, a arguments) any {
	r.step()
	for i := range a {
		if numbers, ok := a[i].(values.Range); ok {
			if numbers.Len() < 1 || numbers.Len() > maxSteps || numbers.Index(numbers.Len()-1) == math.MaxInt {
				panic(limitError("A range outside a loop must have between 1 and %d elements.", maxSteps))
			}
			r.Allocate(numbers.Len() * elementBytes)
			a[i] = numbers.AsArray()
		}
	}
	result := f(r, a)
	switch v := result.(type) {
	case string:
		r.Allocate(len(v))
	case []any:
		r.Allocate(len(v) * elementBytes)
	case int64: // the library accepts only an int as an index or a limit
		return int(v)
	}
	return result
}

// text returns a value as it appears in the output.
func (r *rendering) text(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case string:
		return v
	case float64:
		return r.FormatNumber(v, "G15")
	case *object:
		return v.String()
	case []any:
		return r.joined(v, "")
	}
	return fmt.Sprint(v)
}

func (r *rendering) joined(list []any, separator string) string {
	parts := make([]string, len(list))
	for i, v := range list {
		parts[i] = r.text(v)
		r.Allocate(len(parts[i]) + len(separator))
	}
	return strings.Join(parts, separator)
}

// number returns 0 for a value that is not a number, as Liquid does.
func (r *rendering) number(v any) float64 {
	n, _ := strconv.ParseFloat(strings.TrimSpace(r.text(v)), 64)
	return n
}

func elements(v any) []any {
	switch v := v.(type) {
	case nil:
		return nil
	case []any:
		return v
	case *object:
		return v.elements()
	}
	return []any{v}
}

func output(r *rendering, a arguments) any { return r.text(a[0]) }

// orderKey converts a large integer to a number, which the library can compare with others.
func orderKey(r *rendering, a arguments) any {
	if _, ok := a[0].(expr.BigInteger); ok {
		return r.number(a[0])
	}
	return a[0]
}

func join(r *rendering, a arguments) any { return r.joined(elements(a[0]), r.text(a.or(1, " "))) }

func escape(r *rendering, a arguments) any {
	return strings.ReplaceAll(html.EscapeString(r.text(a[0])), "&#34;", "&quot;")
}

func size(_ *rendering, a arguments) any {
	if s, ok := a[0].(string); ok {
		return utf8.RuneCountInString(s)
	}
	return len(elements(a[0]))
}

func capitalize(r *rendering, a arguments) any {
	previous := ' '
	return strings.Map(func(c rune) rune {
		if unicode.IsSpace(previous) {
			c = unicode.ToTitle(c)
		}
		previous = c
		return c
	}, r.text(a[0]))
}

func currency(r *rendering, a arguments) any {
	if a.or(1, "en-US") != "en-US" {
		panic(values.TypeError("Currency supports only the culture en-US"))
	}
	return strings.Replace("$"+r.FormatNumber(r.number(a[0]), "N2"), "$-", "-$", 1)
}

func date(r *rendering, a arguments) any {
	value := expr.Text(r.text(a[0]))
	if o, ok := a[0].(*object); ok {
		if inner, ok := o.container.(*inspected); ok {
			value = inner.value
		}
	}
	return r.FormatDate(value, r.text(a.or(1, "")))
}

func split(r *rendering, a arguments) any {
	var out []any
	for part := range strings.SplitSeq(r.text(a[0]), r.text(a.or(1, " "))) {
		if part != "" {
			r.Allocate(elementBytes)
			out = append(out, part)
		}
	}
	return out
}

func sorted(r *rendering, a arguments) any {
	key := func(v any) any {
		if o, ok := v.(*object); ok && len(a) > 1 {
			v = o.member(r.text(a[1]))
		}
		return orderKey(r, arguments{v})
	}
	return slices.SortedStableFunc(slices.Values(elements(a[0])), func(x, y any) int {
		r.step()
		switch x, y = key(x), key(y); {
		case values.Less(x, y):
			return -1
		case values.Less(y, x):
			return 1
		}
		return 0
	})
}

func uniq(r *rendering, a arguments) any {
	seen := map[string]bool{}
	return slices.DeleteFunc(slices.Clone(elements(a[0])), func(v any) bool {
		key := r.text(v)
		duplicate := seen[key]
		seen[key] = true
		return duplicate
	})
}

func truncate(r *rendering, a arguments) any {
	s, length, ellipsis := r.text(a[0]), max(0, int(r.number(a.or(1, 50)))), r.text(a.or(2, "..."))
	if utf8.RuneCountInString(s) <= length {
		return s
	}
	return string([]rune(s)[:max(0, length-utf8.RuneCountInString(ellipsis))]) + ellipsis
}

func truncateWords(r *rendering, a arguments) any {
	words, count := elements(split(r, a[:1])), max(0, int(r.number(a.or(1, 15))))
	if len(words) <= count {
		return a[0]
	}
	return r.joined(words[:count], " ") + r.text(a.or(2, "..."))
}

// patternCache holds the regular expressions of one rendering.
type patternCache map[string]*compiledPattern

type compiledPattern struct {
	*regexp.Regexp
	searchSteps func(text string) int
}

func (c patternCache) compile(pattern string) *compiledPattern {
	if c[pattern] == nil {
		if len(c) >= maxPatterns || len(pattern) > 256 {
			panic(limitError("Replace accepts up to %d different patterns of up to 256 bytes.", maxPatterns))
		}
		re, err := regexp.Compile(pattern)
		if err != nil {
			panic(err)
		}
		c[pattern] = &compiledPattern{re, expr.SearchSteps(pattern)}
	}
	return c[pattern]
}

// replace takes a regular expression, as DotLiquid's Replace does.
func replace(r *rendering, a arguments) any {
	s, pattern, with := r.text(a[0]), r.text(a.or(1, "")), r.text(a.or(2, ""))
	if pattern == "" {
		return s
	}
	re, references := r.patterns.compile(pattern), strings.Count(with, "$")
	r.Compute(re.searchSteps(s))
	re.ReplaceAllStringFunc(s, func(match string) string {
		r.step()
		r.Allocate(len(with) + references*len(match))
		return ""
	})
	if references > 0 { // in Go, $1x and $x would name groups
		with = r.patterns.compile(`\$(\d+|[${])?`).ReplaceAllStringFunc(with, func(reference string) string {
			switch reference {
			case "$", "$$":
				return "$$"
			case "${":
				return reference
			}
			return "${" + reference[1:] + "}"
		})
	}
	return re.ReplaceAllString(s, with)
}
