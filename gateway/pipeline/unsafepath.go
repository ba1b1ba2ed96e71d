package pipeline

import (
	"slices"
	"strings"
)

// A backend may keep a control character, remove it or end the path there, and it may resolve dot segments
// at any stage of decoding. Instead of trying every combination, this file finds the leading segments that
// none of them can change, and checks that those alone select the API and the operation.

func isControl(c rune) bool { return c < ' ' || c == 0x7f }

// stablePrefix returns the leading segments that every interpretation of the path has, unescaped. oneMore
// reports whether exactly one segment always follows them. ok is false if the path could leave its root.
func (p path) stablePrefix() (prefix []string, oneMore, ok bool) {
	at := p.begin(0)
	for at < len(p.text) {
		part, end := p.segment(at)
		if strings.Contains(part, "/") || (path{text: "/" + part}).odd() {
			break
		}
		prefix, at = append(prefix, part), p.begin(end)
	}
	rest := path{p.text[at:], p.escaped}.loosest()
	stripped := path{text: strings.Join(strings.FieldsFunc(rest, isControl), "")}.loosest()
	if stripped == "" || strings.Contains(p.plain(at)+rest, "\x00") {
		return nil, false, false
	}
	parents := strings.Count(strings.ReplaceAll(stripped, " ", ""), "/..")
	if parents > len(prefix) {
		return nil, false, false
	}
	named := len(rest) > 1 && rest[1] > '/' && rest[1] != 0x7f // it cannot become empty or a dot segment
	return prefix[:len(prefix)-parents], named && strings.Count(stripped, "/") == 1, true
}

// settles reports whether every interpretation of m's path has the same API and operation, and stays below
// the API's path.
func (t *table) settles(m *match, host string) bool {
	prefix, oneMore, ok := m.path.stablePrefix()
	if !ok {
		return false
	}
	stable := path{text: "/" + strings.Join(prefix, "/")}
	a, rest := t.find(host, stable)
	if a != m.api || t.hasAPIBelow(host, prefix) {
		return false
	}
	if a == nil || a.trie == nil {
		return true
	}
	return m.op != nil && !a.trie.dependsOnRest(prefix[strings.Count(stable.text[:rest], "/"):], oneMore)
}

// hasAPIBelow reports whether more segments after prefix could select another API. It visits the hosts in
// the same order as find.
func (t *table) hasAPIBelow(host string, prefix []string) bool {
	roots := []*trie{t.exact[host]}
	for _, above, more := strings.Cut(host, "."); more; _, above, more = strings.Cut(above, ".") {
		roots = append(roots, t.below[above])
	}
	for _, node := range append(roots, t.any) {
		matched := false
		for i := 0; node != nil; i++ {
			matched = matched || node.api != nil
			if i == len(prefix) {
				break
			}
			node = fold(node.literal, prefix[i])
		}
		if below := node != nil && len(node.literal) > 0; below || matched {
			return below
		}
	}
	return false
}

// dependsOnRest reports whether the segments after prefix could affect which operation matches.
func (t *trie) dependsOnRest(prefix []string, oneMore bool) bool {
	switch {
	case t == nil:
		return false
	case len(prefix) == 0:
		return len(t.literal) > 0 || len(t.mixed) > 0 || !oneMore && (t.param != nil || len(t.ends) > 0)
	}
	depends := func(next *trie) bool { return next.dependsOnRest(prefix[1:], oneMore) }
	return depends(fold(t.literal, prefix[0])) || depends(t.param) ||
		slices.ContainsFunc(t.mixed, func(m mixed) bool { return depends(m.next) })
}
