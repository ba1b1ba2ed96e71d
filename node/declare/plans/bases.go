package plans

import (
	"cmp"
	"context"
	"slices"

	"meridian/node/declare/plans/merge"
	"meridian/node/declare/plans/sources"
	"meridian/node/state/snapshot"
)

// The first document of a source is compared with this much of the history.
const maxPastPlans, maxPastBytes = 200, 32 << 20

// bases returns merge.Input.Bases for a document.
func (mg *merger) bases(ctx context.Context, l *snapshot.Live, d *submission, list *sources.List) []*merge.Document {
	own := list.Find(d.source.Is)
	if d.source.Exported && (own == nil || d.source.Name == "") {
		if b, err := mg.syncer.Bundle(ctx, d.exported); err == nil {
			return []*merge.Document{merge.DocumentOf(b)}
		}
	}
	switch {
	case own != nil && own.Seq > l.Version.Seq && !d.bundle.Partial: // this node has lost the plans since
		return nil
	case own != nil && !own.Unapplied:
		return []*merge.Document{own.Document}
	case d.bundle.Partial && !d.altersObjects(l):
		return []*merge.Document{{}}
	}
	return mg.guessBases(l, d, list)
}

// altersObjects reports whether a team's file differs from the plan in more than new objects.
func (d *submission) altersObjects(l *snapshot.Live) bool {
	none := func(string) bool { return false }
	r := merge.Merge(merge.Input{Bases: []*merge.Document{{}}, Document: d.bundle, Active: l.Bundle, Covers: none})
	return len(r.Drift) > 0
}

// guessBases returns the documents that the first one of a source may descend from. Whatever it has in common
// with one of them may be out of date, and is not applied.
func (mg *merger) guessBases(l *snapshot.Live, d *submission, list *sources.List) (all []*merge.Document) {
	for _, s := range list.Sources {
		if s.Overlaps(&d.source) {
			all = append(all, s.Document)
		}
	}
	past, complete := mg.pastPlans(l)
	all = append(all, past...)
	distances := map[*merge.Document]int{}
	for _, base := range all {
		distances[base] = d.source.Document.Distance(base)
	}
	nearest := slices.MinFunc(all, func(a, b *merge.Document) int { return cmp.Compare(distances[a], distances[b]) })
	switch empty := (&merge.Document{}); {
	case !complete && nearest == past[0]: // it may be much older, so every difference is a conflict
		return append([]*merge.Document{empty}, all...)
	case !complete, d.bundle.Partial: // any object may have been added since
		all = append(all, empty)
	}
	return append([]*merge.Document{nearest}, all...)
}

// pastPlans returns the latest plans, oldest first and ending with the active one. complete is true if they
// reach back to the first plan.
func (mg *merger) pastPlans(l *snapshot.Live) (out []*merge.Document, complete bool) {
	out, size := []*merge.Document{merge.DocumentOf(l.Bundle)}, 0
	for i, e := range slices.Backward(mg.history.Changes()) {
		if e.ByExternalDNS() && i > 0 { // the first plan shows what has been added since
			continue
		}
		parent, err := mg.history.Read(e.Parent)
		if size += e.Bytes; err != nil || len(out) == maxPastPlans || size > maxPastBytes {
			return out, false
		}
		out = slices.Insert(out, 0, merge.DocumentOf(parent.Bundle))
	}
	entries := mg.history.Entries()
	return out, len(entries) == 0 || entries[0].Parent.Hash == ""
}
