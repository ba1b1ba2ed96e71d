package merge

import (
	"maps"
	"slices"
	"strings"
)

// repeats reports whether a document has a value that an undo has reverted.
func repeats(mistake, document, active string) bool {
	return document == mistake ||
		areMappings(mistake, document, active) && !corrects(decode[any](mistake), decode[any](document), decode[any](active))
}

// corrects reports whether a document has replaced every value that an undo has reverted. That is certain only
// for the plain values in a mapping. An edited list, file or record set may still contain the mistake.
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
