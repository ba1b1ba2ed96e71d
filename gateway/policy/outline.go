package policy

// OutlineEntry describes one policy element. It leaves out attributes and text, which may
// contain secrets.
type OutlineEntry struct {
	Section string // inbound, backend, outbound or on-error
	Element string
	Key     string // of a switch
	Scope   Scope
	Depth   int // number of elements that enclose it within the section
	File    string
	Line    int
}

// Outline lists the elements of a program in execution order, with <base /> replaced by
// the elements that it inherits. Nested elements follow their parent. The implicit
// forward-request is left out, because no document contains it.
func (p *Program) Outline() []OutlineEntry {
	if p == nil {
		return nil
	}
	out := appendOutline(nil, inbound, p.switches, 0)
	for s := range section(sectionCount) {
		if s == backend {
			out = appendOutline(out, s, p.headerSwitches, 0)
		}
		out = appendOutline(out, s, p.effective(s, len(p.levels)-1), 0)
	}
	return out
}

func appendOutline(out []OutlineEntry, s section, steps []step, depth int) []OutlineEntry {
	for i := range steps {
		e := &steps[i]
		if e.at.Line == 0 { // the implicit forward-request
			continue
		}
		out = append(out, OutlineEntry{
			Section: s.String(), Element: e.name, Key: e.key, Scope: e.scope, Depth: depth, File: e.file, Line: e.at.Line,
		})
		out = appendOutline(out, s, e.inner, depth+1)
	}
	return out
}
