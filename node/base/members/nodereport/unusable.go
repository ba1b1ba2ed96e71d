package nodereport

import "slices"

// maxUnusableBytes limits the names of unusable backends in a report.
const maxUnusableBytes = 4 << 10

// SetUnusable records the backends that a gateway cannot use. With private backends, these
// include all those of other regions. Names that do not fit become a bitmap over all, which
// lists the backends of the reported plan.
func (r *Report) SetUnusable(names, all []string) {
	size := 0
	cut := slices.IndexFunc(names, func(name string) bool {
		size += len(name) + len(`"",`)
		return size > maxUnusableBytes
	})
	if r.Unusable = names; cut < 0 {
		return
	}
	rest := setOf(names[cut:])
	r.Unusable, r.MoreUnusable = names[:cut], make([]byte, (len(all)+7)/8)
	for i, name := range all {
		if rest[name] {
			r.MoreUnusable[i/8] |= 1 << (i % 8)
		}
	}
}

// UnusableSet reverses SetUnusable, given the hash and the backends of the caller's plan. If
// the report is about another plan, the backends that it does not name count as usable.
func (r *Report) UnusableSet(hash string, all []string) map[string]bool {
	set := setOf(r.Unusable)
	for i, name := range all[:min(len(all), 8*len(r.MoreUnusable))] {
		if r.MoreUnusable[i/8]&(1<<(i%8)) != 0 && hash == r.Hash {
			set[name] = true
		}
	}
	return set
}

func setOf(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}
