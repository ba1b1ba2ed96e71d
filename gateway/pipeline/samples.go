package pipeline

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// unlisted stands for a label, a segment or a value that no host name or template has.
const unlisted = "~"

// SampleHost returns a host name that matches a pattern, and no pattern that is more specific.
func SampleHost(pattern string) string { return strings.Replace(pattern, "*", unlisted, 1) }

// pattern is the requests that a route could match.
type pattern struct {
	template // with the segments of the API's path
	method   string
}

// patternOf returns the pattern of an operation, or of everything below apiPath if op is nil.
func patternOf(apiPath string, op *operation) pattern {
	p := pattern{template{wild: true}, anyMethod}
	if op != nil {
		p = pattern{*op.template, op.method}
	}
	var prefix []segment
	for name := range strings.FieldsFuncSeq(lower(apiPath), func(r rune) bool { return r == '/' }) {
		prefix = append(prefix, segment{[]string{name}})
	}
	p.segments = append(prefix, p.segments...)
	return p
}

// mayOverlap is false if no path matches both patterns.
func (p *pattern) mayOverlap(other *pattern) bool {
	a, b := p.segments, other.segments
	for i := range min(len(a), len(b)) {
		if a[i].static() && b[i].static() && a[i].literals[0] != b[i].literals[0] {
			return false
		}
	}
	return (p.wild || len(a) >= len(b)) && (other.wild || len(b) >= len(a))
}

// sampleRequests returns the least specific requests that match all patterns, if there are any. If another route
// takes all of these, it takes every request that matches the patterns. No route has more than depth segments.
func sampleRequests(depth int, patterns ...pattern) (out []*http.Request) {
	var text strings.Builder
	query, methods, length, wild := url.Values{}, []string{http.MethodHead}, 0, true
	for _, p := range patterns {
		methods, length, wild = append(methods, p.method), max(length, len(p.segments)), wild && p.wild
		for _, c := range p.query {
			if !c.any {
				query.Set(c.name, c.value)
			} else if !query.Has(c.name) {
				query.Set(c.name, unlisted)
			}
		}
	}
	slices.Sort(methods)
	methods = slices.Compact(methods)
	for i := 0; i <= length || wild && i <= depth+1; i++ {
		if i >= length {
			u, _ := url.Parse(cmp.Or(text.String(), "/") + "?" + query.Encode()) // its segments are escaped
			for _, method := range methods {
				out = append(out, &http.Request{Method: method, URL: u})
			}
		}
		text.WriteString("/" + url.PathEscape(sampleSegment(i, patterns)))
	}
	return out
}

// sampleSegment returns a text that matches segment i of all patterns, if there is one.
func sampleSegment(i int, patterns []pattern) string {
	prefix, middle, suffix := "", unlisted, ""
	for _, p := range patterns {
		if i >= len(p.segments) {
			continue
		}
		literals := p.segments[i].literals
		if len(literals) == 1 {
			return literals[0]
		}
		if first := literals[0]; len(first) > len(prefix) {
			prefix = first
		}
		if last := literals[len(literals)-1]; len(last) > len(suffix) {
			suffix = last
		}
		middle += strings.Join(literals[1:len(literals)-1], unlisted) + unlisted
	}
	return prefix + middle + suffix
}
