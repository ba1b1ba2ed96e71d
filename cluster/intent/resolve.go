package intent

import "slices"

// Conflict describes different values that were written concurrently for the same key.
type Conflict struct {
	Key
	IDs    []ID    // sorted
	Values []Value // in the same order as IDs
}

// Resolve picks the effective override from heads, which holds the overrides stored for one key. It
// ignores superseded and expired overrides. The most restrictive override wins, and the latest
// breaks a tie.
//
// ok is false if no override remains or the winner has Clear set. If the remaining overrides
// disagree, conflict lists their sorted IDs. The scaling properties Units and RemovedUnits never
// conflict.
func Resolve(heads []Held) (v Held, ok bool, conflict []ID) {
	if len(heads) == 1 {
		v = heads[0]
		return v, !v.Ended() && !v.Clear, nil
	}
	live := slices.DeleteFunc(undisplaced(heads), Held.Ended)
	if len(live) == 0 {
		return Held{}, false, nil
	}
	// An operator's override takes precedence over one that was written automatically to end a
	// gradual return of traffic.
	if slices.ContainsFunc(live, func(h Held) bool { return !endsRamp(h) }) {
		live = slices.DeleteFunc(live, endsRamp)
	}
	slices.SortFunc(live, func(a, b Held) int { return byID(&a, &b) })
	v = live[0]
	disagree := false
	for _, h := range live[1:] {
		disagree = disagree || !h.Property.once() && (h.Clear != live[0].Clear || h.Text != live[0].Text)
		if h.severity() >= v.severity() {
			v = h
		}
	}
	if disagree {
		for _, h := range live {
			conflict = append(conflict, h.ID)
		}
	}
	return v, !v.Clear, slices.Compact(conflict)
}

// undisplaced returns the values that have not been superseded by another value in the list.
func undisplaced(values []Held) []Held {
	if len(values) <= 1 {
		return values
	}
	var out []Held
	for _, v := range values {
		if !slices.ContainsFunc(values, func(o Held) bool { return o.Displaces(v.Value) }) {
			out = append(out, v)
		}
	}
	return out
}

// Seen is a version vector. It records which overrides of a key were known when a new one was
// written. Each node ID maps to the timestamp of that node's latest known override.
type Seen map[NodeID]Time

// Has reports whether s includes the write identified by id, or a later write by the same node.
func (s Seen) Has(id ID) bool { return s[id.Node] >= id.Time }

// add merges v's ID and version vector into s.
func (s Seen) add(v Value) {
	s[v.ID.Node] = max(s[v.ID.Node], v.ID.Time)
	for node, t := range v.Seen {
		s[node] = max(s[node], t)
	}
}

// seenOf returns a version vector that covers all the given overrides, or nil if there are none.
func seenOf(heads []Held) Seen {
	if len(heads) == 0 {
		return nil
	}
	s := Seen{}
	for _, h := range heads {
		s.add(h.Value)
	}
	return s
}
