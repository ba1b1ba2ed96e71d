package replica

import (
	"context"
	"slices"

	"meridian/admin/api"
	"meridian/cluster"
)

// Authors lists the nodes that have written records which would outlive them.
func (s *Set) Authors() (ids []cluster.NodeID) {
	for _, kind := range s.kinds(func(t *AnyTable) bool { return !t.DropWithAuthor }) {
		for _, key := range s.table(kind).ledger.Authors() {
			ids = append(ids, cluster.IDOf(key))
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// WrittenBy lists the records whose newest version was written by a node, after fetching
// those of the other nodes. It omits the records about that node itself. missing names the
// nodes that did not respond.
func (s *Set) WrittenBy(ctx context.Context, id cluster.NodeID) (records []Description, missing []string) {
	kinds := s.kinds(func(t *AnyTable) bool { return !t.DropWithAuthor })
	missing = s.refresh(ctx, kinds...)
	for _, kind := range kinds {
		records = append(records, s.table(kind).typed.writtenBy(id)...)
	}
	return records, missing
}

// Discard makes all nodes drop the records of another node, and never trust it again.
// records is the result of WrittenBy.
func (s *Set) Discard(ctx context.Context, id cluster.NodeID, records []Description, change api.Change, bypass []string) (*Change, error) {
	n := s.trust.Load().former[id]
	n.Discarded, n.Lost = true, slices.Clone(n.Lost)
	for _, r := range records {
		if !slices.Contains(n.Lost, r.Type) {
			n.Lost = append(n.Lost, r.Type)
		}
	}
	return s.former.Commit(ctx, Batch{Drafts: []cluster.Draft{n.draft(id)}, Bypass: bypass, Change: &change})
}

// Discarded reports whether a record with this Description.Type has ever been discarded.
func (t *AnyTable) Discarded(recordType string) bool {
	for _, n := range t.set.trust.Load().former {
		if slices.Contains(n.Lost, recordType) {
			return true
		}
	}
	return false
}
