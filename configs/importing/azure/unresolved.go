package azure

import "strings"

// Some template expressions can only be evaluated by Azure. Such an unresolved value is
// represented inside a string as its reason between two NUL characters, so that it
// survives concatenation and formatting. A string that consists of a single marker
// stands for an unresolved value of any type.

// unresolved returns the marker for an unresolved value.
func unresolved(why string) string { return "\x00" + strings.ReplaceAll(why, "\x00", "") + "\x00" }

// hasUnresolved reports whether a string contains a marker.
func hasUnresolved(text string) bool { return strings.Contains(text, "\x00") }

// isUnresolved reports whether the value as a whole is unresolved.
func isUnresolved(v any) bool {
	text, ok := v.(string)
	return ok && strings.HasPrefix(text, "\x00") && strings.Count(text, "\x00") == 2 && strings.HasSuffix(text, "\x00")
}

// unresolvedReason returns the reason in the first marker of a string.
func unresolvedReason(text string) string {
	_, rest, _ := strings.Cut(text, "\x00")
	why, _, _ := strings.Cut(rest, "\x00")
	return why
}

// firstUnresolved returns the reason for the first unresolved part of a value, or "" if
// the value is fully resolved.
func firstUnresolved(v any) string {
	switch v := v.(type) {
	case string:
		return unresolvedReason(v)
	case []any:
		for _, item := range v {
			if why := firstUnresolved(item); why != "" {
				return why
			}
		}
	case map[string]any:
		for _, key := range (node{v: v}).keys() {
			if why := firstUnresolved(v[key]); why != "" {
				return why
			}
		}
	}
	return ""
}
