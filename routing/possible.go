package routing

import (
	"slices"
)

// PossibleAnswers returns the answers that some client of a profile can get. Nested profiles are
// assumed to get all kinds of clients. If drained is true, it covers only the clients that every
// partial drain sends elsewhere.
func (s *Snapshot) PossibleAnswers(id ProfileID, drained bool) (out []SetID) {
	type table struct {
		at   nodeID
		pick *pick
	}
	seen := map[table]bool{}
	for todo := []table{{nodeID(id), s.picks[id]}}; len(todo) > 0; todo = todo[1:] {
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
				todo = append(todo, table{t.at, s.picks[t.at].groups[i]})
			default:
				todo = append(todo, table{next, s.picks[next]})
			}
		}
	}
	slices.Sort(out)
	return slices.DeleteFunc(slices.Compact(out), func(id SetID) bool { return id == NoSet })
}

// usedOptions returns the options of a table that some client gets.
func (s *Snapshot) usedOptions(p *pick, drained bool) (out []option) {
	switch p.kind {
	case pickFixed:
		return []option{p.fixed}
	case pickSpread:
		return p.options
	case pickByRange:
		return slices.Concat(p.ranges[IPv4].options, p.ranges[IPv6].options)
	case pickByClass:
		return optionsAt(p.options, s.proj[p.proj].win)
	case pickWeighted:
		return optionsAt(p.options, p.weights.cumOf)
	case pickRing:
		for _, id := range slices.Concat(p.windows.ids[:]...) {
			out = append(out, option{choice: Choice(id)})
		}
	case pickSplit, pickByFamily:
		for i, part := range p.split.parts {
			if i == 0 || !drained || p.kind == pickByFamily {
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
