package routing

import (
	"slices"
)

// PossibleAnswers returns every answer that a profile can give to any client. It assumes that any
// client can reach each nested profile. If drained is true, an endpoint that is partly drained is
// treated as fully drained.
func (s *Snapshot) PossibleAnswers(id ProfileID, drained bool) (out []SetID) {
	type table struct {
		at   nodeID
		pick *lookupTable
	}
	seen := map[table]bool{}
	for todo := []table{{nodeID(id), s.tables[id]}}; len(todo) > 0; todo = todo[1:] {
		t := todo[0]
		if seen[t] {
			continue
		}
		seen[t] = true
		for _, o := range s.usedOptions(t.pick, drained) {
			next, isNode := o.choice.node()
			switch i, isGroup := next.group(); {
			case !isNode:
				out = append(out, SetID(o.choice))
			case isGroup:
				todo = append(todo, table{t.at, s.tables[t.at].groups[i]})
			default:
				todo = append(todo, table{next, s.tables[next]})
			}
		}
	}
	slices.Sort(out)
	return slices.DeleteFunc(slices.Compact(out), func(id SetID) bool { return id == NoSet })
}

// usedOptions returns the routing results in table p that at least one client can get. If drained
// is true, an endpoint that is partly drained is treated as fully drained.
func (s *Snapshot) usedOptions(p *lookupTable, drained bool) (out []option) {
	switch p.kind {
	case tableFixed:
		return []option{p.fixed}
	case tableSpread:
		return p.options
	case tableByRange:
		return slices.Concat(p.ranges[IPv4].options, p.ranges[IPv6].options)
	case tableByClass:
		return optionsAt(p.options, s.proj[p.proj].options)
	case tableWeighted:
		return optionsAt(p.options, p.weights.candidates)
	case tableRing:
		for _, id := range slices.Concat(p.windows.ids[:]...) {
			out = append(out, option{choice: Choice(id)})
		}
	case tableSparing:
		spared := slices.Clone(s.usedOptions(p.split.parts[0], drained))
		spared = slices.DeleteFunc(spared, func(o option) bool { return !o.isEndpoint() })
		return append(spared, s.usedOptions(p.split.parts[1], drained)...)
	case tableSplit, tableByFamily:
		for i, part := range p.split.parts {
			if i == 0 || !drained || p.kind == tableByFamily {
				out = append(out, s.usedOptions(part, drained)...)
			}
		}
	}
	return out
}

// optionsAt returns the options at the given positions, each once.
func optionsAt[T uint8 | uint16](options []option, positions []T) (out []option) {
	used := make([]bool, len(options))
	for _, i := range positions {
		if !used[i] {
			used[i], out = true, append(out, options[i])
		}
	}
	return out
}
