package replica

import (
	"context"
	"slices"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/catalogue"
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
		records = append(records, s.table(kind).writtenBy(id)...)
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
	revocations := map[*AnyTable][]cluster.Draft{}
	for _, t := range s.tables {
		revocations[t] = t.revocations(id)
	}
	c, err := s.former.Any.Commit(ctx, Batch{Drafts: []cluster.Draft{n.draft(id)}, Bypass: bypass, Change: &change})
	if err != nil {
		return nil, err
	}
	for t, drafts := range revocations {
		for _, d := range drafts { // one at a time, so that a forged version affects only its own record
			if _, err := t.Commit(ctx, Batch{Drafts: []cluster.Draft{d}, Bypass: []string{catalogue.CheckStored}}); err != nil {
				s.o.Logger.Warn("discarded record not marked as deleted", "error", err)
			}
		}
		_ = t.Save() // the saver logs errors and retries
	}
	return c, nil
}

// revocations returns the deletions for the keys that have only records by one author.
func (t *AnyTable) revocations(author cluster.NodeID) (drafts []cluster.Draft) {
	if t.spec.Revoke == nil {
		return nil
	}
	byOther := func(e cluster.Entry[any]) bool { return cluster.IDOf(e.Record.Author) != author }
	for _, e := range t.ledger.Entries() {
		if slices.ContainsFunc(t.ledger.Of(e.Record.Key), byOther) {
			continue
		}
		// A version near the limit is forged, and deleting it would block the name forever.
		if d, ok := t.spec.Revoke(e.Value); ok && d.Version.Major < MaxVersion/2 {
			drafts = append(drafts, d)
		}
	}
	return drafts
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
