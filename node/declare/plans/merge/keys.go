package merge

import (
	"maps"
	"slices"
	"strings"
)

// repeats reports whether the document's version of an object may still have a mistake.
func (r *Result) repeats(name string, mistake *Mistake, v versions[string]) bool {
	switch file, isFile := strings.CutPrefix(name, "file/"); {
	case v.document == mistake.Text:
		return true
	case mistake.Text == "" || v.document == "" || v.active == "":
		return false
	case isFile:
		return keepsLines(string(mistake.Plan.File(file).Data), string(r.in.Document.File(file).Data), string(r.in.Active.File(file).Data))
	case strings.HasPrefix(name, "recordSet/"):
		return keepsLines(mistake.Text, v.document, v.active)
	case areMappings(mistake.Text, v.document, v.active):
		return !corrects(decode[any](mistake.Text), decode[any](v.document), decode[any](v.active))
	}
	return strings.HasPrefix(mistake.Text, "[")
}

// keepsLines reports whether a document agrees with a mistake in all the lines and XML tags that an undo has changed.
func keepsLines(mistake, document, active string) bool {
	lines := func(text string) map[string]bool {
		out := map[string]bool{}
		for line := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' || r == '<' }) {
			out[strings.TrimSpace(line)] = true
		}
		return out
	}
	m, d, a := lines(mistake), lines(document), lines(active)
	return !slices.ContainsFunc(slices.Concat(slices.Collect(maps.Keys(m)), slices.Collect(maps.Keys(a))), func(line string) bool {
		return line != "" && m[line] != a[line] && d[line] != m[line]
	})
}

// corrects reports whether a document has replaced every value that an undo has reverted. That is certain only
// for the plain values in a mapping, because an edited list may still contain the mistake.
func corrects(mistake, document, active any) bool {
	m, _ := mistake.(map[string]any)
	d, _ := document.(map[string]any)
	a, _ := active.(map[string]any)
	if m == nil || d == nil || a == nil {
		return false
	}
	for _, key := range slices.Concat(slices.Collect(maps.Keys(m)), slices.Collect(maps.Keys(a))) {
		was, is, reverted := encode(m[key]), encode(d[key]), encode(a[key])
		isReplaced := is != was && !strings.ContainsAny(was[:1]+is[:1], "[{")
		if reverted != was && reverted != is && !isReplaced && !corrects(m[key], d[key], a[key]) {
			return false
		}
	}
	return true
}

func areMappings(texts ...string) bool {
	return !slices.ContainsFunc(texts, func(text string) bool { return !strings.HasPrefix(text, "{") })
}

// mergeKeys merges JSON values key by key. The document takes precedence wherever it has changed.
func mergeKeys(base, document, active string) string {
	b, d, a := decode[map[string]any](base), decode[map[string]any](document), decode[map[string]any](active)
	switch {
	case document == base:
		return active
	case d == nil || a == nil:
		return document
	}
	out := maps.Clone(a)
	maps.Copy(out, d)
	for key := range out {
		if out[key] = decode[any](mergeKeys(encode(b[key]), encode(d[key]), encode(a[key]))); out[key] == nil {
			delete(out, key)
		}
	}
	switch merged := encode(out); merged {
	case encode(d):
		return document
	case encode(a):
		return active
	default:
		return merged
	}
}
