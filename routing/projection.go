package routing

import "slices"

// maxExact limits the number of projections (mappings from client to routing result) for which
// Snapshot.Exact computes the shortest client subnet scopes. Each one costs a byte per CIDR block
// in the ClientTable. The rest keep longer scopes, which are correct but less cacheable.
const maxExact = 256

// projection maps every class of clients (see ClassInfo) to one of the routing results in a lookup
// table. Profiles with the same mapping share one projection. Projections are cached across
// snapshots, so returning to an earlier state does not recompute them.
type projection struct {
	// options holds, for each ClassID, the index of its result in lookupTable.options.
	options []uint16
	// ties lists the sets of locations over which some clients are spread, because the locations
	// are equally near and at least two of them are available.
	ties [][]LocationID
	// bits holds the shortest valid client subnet scope for each BlockID, as a prefix length. It is
	// nil until Snapshot.Exact computes it.
	bits []uint8

	// explore is used instead of options for queries that are redirected to measure latency. It is
	// nil if it would equal options.
	explore []uint16
}

// project maps each class of clients to the result index that optionOf returns for it.
func (s *Structure) project(optionOf func(*ClassInfo) uint16) *projection {
	p := &projection{options: make([]uint16, s.clients.Classes())}
	for i := range p.options {
		info := s.clients.Info(ClassID(i))
		p.options[i] = optionOf(&info)
	}
	return p
}

// liveProjections reports, for each cached client mapping in s.proj, whether a lookup table still
// uses it.
func (s *Snapshot) liveProjections() []bool {
	live := make([]bool, len(s.proj))
	var mark func(p *lookupTable)
	mark = func(p *lookupTable) {
		if p.kind == tableByClass {
			live[p.proj] = true
		}
		if p.split != nil {
			for _, part := range p.split.parts {
				mark(part)
			}
		}
	}
	for _, p := range s.tables {
		mark(p)
	}
	return live
}

// onlyLiveProjections returns copies of the caches s.proj and s.projByKey without the entries that
// no lookup table uses.
func (s *Snapshot) onlyLiveProjections() ([]*projection, map[string]int32) {
	live := s.liveProjections()
	var list []*projection
	byKey := map[string]int32{}
	for key, i := range s.projByKey {
		if live[i] {
			byKey[key] = int32(len(list))
			list = append(list, s.proj[i])
		}
	}
	return list, byKey
}

// Exact returns a copy of the snapshot with minimal EDNS Client Subnet (ECS) scopes. A minimal
// scope is the shortest prefix in which all clients get the same decision. Publish may return
// longer scopes, which are correct but less cacheable. Call Exact in the background, because it
// takes several milliseconds for each new mapping from clients to results.
func (s *Snapshot) Exact() *Snapshot {
	out := *s
	out.proj = slices.Clone(s.proj)
	exact := 0
	for i, live := range s.liveProjections() {
		if !live {
			continue
		}
		if exact++; exact > maxExact {
			break
		}
		if s.proj[i].bits == nil {
			next := *s.proj[i]
			next.bits = s.clients.minimalScopes(s.clients.separateUnroutable(next.outcomes()))
			out.proj[i] = &next
		}
	}
	return &out
}

// mergedPrefix is a CIDR prefix formed by merging adjacent blocks of a ClientTable.
type mergedPrefix struct {
	first   int // index of the first block in the prefix
	bits    uint8
	option  uint16
	uniform bool // true if all blocks in the prefix are routed identically
}

// inheritScopes takes the results of Exact from a snapshot of another plan, where they still apply. s is not
// published yet, and shares no projections.
func (s *Snapshot) inheritScopes(prev *Snapshot) {
	if s.clients != prev.clients {
		return
	}
	for key, i := range s.projByKey {
		if j, known := prev.projByKey[key]; known && slices.Equal(s.proj[i].outcomes(), prev.proj[j].outcomes()) {
			s.proj[i].bits = prev.proj[j].bits
		}
	}
}

// minimalScopes returns, for each CIDR block, the length of the shortest enclosing prefix in which
// all clients get the same routing result. options holds the result for each ClassID.
//
// It merges sibling prefixes bottom-up. The blocks are sorted, so a stack can hold each left
// sibling until its right sibling is complete.
//
// A length of 0 tells resolvers that the answer is valid for every client. It is therefore used
// only if all of IPv4 and IPv6 get the same result.
func (t *ClientTable) minimalScopes(options []uint16) []uint8 {
	out := make([]uint8, len(t.bits))
	n4 := len(t.start4)
	t.merge(out, options, 0, n4)
	t.merge(out, options, n4, len(t.bits))
	if out[0] == 0 && out[n4] == 0 && options[t.class[0]] == options[t.class[n4]] {
		return out
	}
	for i := range out {
		out[i] = max(out[i], 1)
	}
	return out
}

func (t *ClientTable) merge(out []uint8, options []uint16, from, to int) {
	var stack []mergedPrefix
	for i := from; i < to; i++ {
		stack = append(stack, mergedPrefix{i, t.bits[i], options[t.class[i]], true})
		for end := i + 1; len(stack) > 1; {
			a, b := stack[len(stack)-2], stack[len(stack)-1]
			if a.bits != b.bits {
				break
			}
			parent := mergedPrefix{a.first, a.bits - 1, a.option, a.uniform && b.uniform && a.option == b.option}
			if !parent.uniform {
				setScope(out, a, b.first)
				setScope(out, b, end)
			}
			stack = append(stack[:len(stack)-2], parent)
		}
	}
	for _, s := range stack { // only the /0 prefix remains
		setScope(out, s, to)
	}
}

// setScope stores the prefix length of s in out[s.first:end], as the client subnet scope of those
// CIDR blocks. It does nothing unless all of them are routed identically.
func setScope(out []uint8, s mergedPrefix, end int) {
	if !s.uniform {
		return
	}
	for i := s.first; i < end; i++ {
		out[i] = s.bits
	}
}
