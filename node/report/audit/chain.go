package audit

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"meridian/admin"
	"meridian/admin/api"
)

// run is a sequence of entries in which each one refers to the hash of the previous one.
type run struct {
	first        uint64
	prev         string // of the first entry
	head         api.AuditHead
	lastAt       time.Time
	fingerprints []uint64 // one for each entry
}

// fingerprint returns the beginning of an entry's hash, which must be valid.
func fingerprint(e *api.AuditEntry) uint64 {
	n, _ := strconv.ParseUint(e.Hash[:16], 16, 64)
	return n
}

func (r *run) covers(seq uint64) bool { return r.first <= seq && seq <= r.head.Seq }

func (r *run) fingerprintAt(seq uint64) uint64 { return r.fingerprints[seq-r.first] }

// chain describes the copied entries of one audit log.
type chain struct {
	runs     []*run               // in the order in which they were copied
	fault    *api.AuditChainFault // the first one in a single record
	reported bool                 // the node has recorded a fault of its files
}

type chainKey struct{ node, id string }

type chains map[chainKey]*chain

// of returns a chain, which it creates if necessary.
func (all chains) of(key chainKey) *chain {
	if all[key] == nil {
		all[key] = &chain{}
	}
	return all[key]
}

// chainsOf combines the parts of each chain.
func chainsOf(summaries []*summary) chains {
	all := chains{}
	for _, s := range summaries {
		for key, part := range s.chains {
			c := all.of(key)
			c.runs = append(c.runs, part.runs...)
			c.fault, c.reported = firstFault(c.fault, part.fault), c.reported || part.reported
		}
	}
	return all
}

// add extends the last run with an entry, or starts a new run.
func (c *chain) add(e *api.AuditEntry) {
	previous := api.AuditHead{Seq: e.Seq - 1, Hash: e.Prev}
	if len(c.runs) == 0 || c.runs[len(c.runs)-1].head != previous {
		c.runs = append(c.runs, &run{first: e.Seq, prev: e.Prev})
	}
	r := c.runs[len(c.runs)-1]
	r.head, r.lastAt = api.AuditHead{Seq: e.Seq, Hash: e.Hash}, e.At
	r.fingerprints = append(r.fingerprints, fingerprint(e))
}

func (c *chain) contains(e *api.AuditEntry) bool {
	return slices.ContainsFunc(c.runs, func(r *run) bool {
		return r.covers(e.Seq) && r.fingerprintAt(e.Seq) == fingerprint(e)
	})
}

// conflicts reports whether a different entry with the same number was copied first.
func (c *chain) conflicts(e *api.AuditEntry) bool {
	i := slices.IndexFunc(c.runs, func(r *run) bool { return r.covers(e.Seq) })
	return i >= 0 && c.runs[i].fingerprintAt(e.Seq) != fingerprint(e)
}

// verify checks that the runs form one chain. Its beginning may have expired. A gap is reported only
// if there is no other fault, because it can be temporary.
func (c *chain) verify() api.AuditChain {
	out := api.AuditChain{Fault: c.fault}
	var gap *api.AuditChainFault
	if len(c.runs) == 0 {
		gap = &api.AuditChainFault{What: "missing", Text: "the responding node has no copy of any numbered entry"}
	}
	furthest := &run{first: 1}
	byFirst := func(a, b *run) int { return cmp.Compare(a.first, b.first) }
	for i, r := range slices.SortedStableFunc(slices.Values(c.runs), byFirst) {
		if next := furthest.head.Seq + 1; i == 0 {
			out.First = r.first
		} else if r.first > next && gap == nil {
			text := fmt.Sprintf("the responding node has no copy of entries %d to %d", next, r.first-1)
			gap = &api.AuditChainFault{Seq: next, What: "missing", Text: text}
		}
		out.Fault = firstFault(out.Fault, contradiction(furthest, r))
		if r.head.Seq > furthest.head.Seq {
			furthest = r
		}
	}
	out.Fault = cmp.Or(out.Fault, gap)
	out.Verified, out.Head, out.LastAt = out.Fault == nil, furthest.head, furthest.lastAt
	return out
}

// contradiction returns the first entry at which two runs disagree, or nil. b must not begin before a.
func contradiction(a, b *run) *api.AuditChainFault {
	if err := admin.CheckAuditLink(a.head, b.first, b.prev); err != nil {
		return &api.AuditChainFault{Seq: b.first, What: "edited", Text: err.Error()}
	}
	for seq := b.first; a.covers(seq) && b.covers(seq); seq++ {
		if a.fingerprintAt(seq) != b.fingerprintAt(seq) {
			const text = "two different entries have this number, so the log was rewritten or truncated"
			return &api.AuditChainFault{Seq: seq, What: "edited", Text: text}
		}
	}
	return nil
}

// firstFault returns the fault at the earlier entry. Both may be nil.
func firstFault(a, b *api.AuditChainFault) *api.AuditChainFault {
	if a == nil || b != nil && b.Seq < a.Seq {
		return b
	}
	return a
}
