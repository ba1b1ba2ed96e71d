package plans

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/node/declare/plans/merge"
	"meridian/node/declare/plans/sources"
	"meridian/node/state/snapshot"
)

// bases returns merge.Input.Bases and Unrelated for a document.
func (mg *merger) bases(ctx context.Context, l *snapshot.Live, d *submission, list *sources.List) (_ []*merge.Document, unrelated bool) {
	own := list.Find(d.source.Is)
	if origin := mg.originOf(d); origin.Hash != "" && (own == nil || d.source.Name == "") {
		if b, err := mg.syncer.Bundle(ctx, origin); err == nil {
			return []*merge.Document{merge.DocumentOf(b)}, false
		}
	}
	switch {
	case own != nil && !own.Unapplied:
		return []*merge.Document{own.Document}, false
	case d.bundle.Partial && !mg.touchesKnownObjects(l, d):
		return []*merge.Document{{}}, false
	}
	return mg.guessBases(l, d, list)
}

// originOf returns the plan that a document was exported from, or that a node's file was in a release without sources.
func (mg *merger) originOf(d *submission) intent.PlanVersion {
	for _, e := range slices.Backward(mg.history.Entries()) {
		if d.source.Node == "" || e.Document != "" {
			break
		} else if e.By == byFile && !e.Superseded && (e.Standalone || e.Writer == d.source.Node) {
			return e.Version()
		}
	}
	return d.exported
}

// touchesKnownObjects reports whether a team's file differs from the plan in more than objects that are entirely new.
func (mg *merger) touchesKnownObjects(l *snapshot.Live, d *submission) bool {
	none := func(string) bool { return false }
	r := merge.Merge(merge.Input{Bases: []*merge.Document{{}}, Document: d.bundle, Active: l.Bundle, Covers: none})
	changes := mg.history.Changes()
	return len(r.Drift) > 0 || slices.ContainsFunc(r.Changes, func(c api.ObjectDiff) bool { return len(changes.Of(c.Object)) > 0 })
}

// guessBases returns the documents that the first one of a source may descend from. Whatever it has in common
// with one of them may be out of date, and is not applied.
func (mg *merger) guessBases(l *snapshot.Live, d *submission, list *sources.List) (all []*merge.Document, unrelated bool) {
	for _, s := range list.Sources {
		if s.Overlaps(&d.source) {
			all = append(all, s.Document)
		}
	}
	distances := map[*merge.Document]int{}
	distance := func(base *merge.Document) int {
		if _, known := distances[base]; !known {
			distances[base] = d.source.Document.Distance(base)
		}
		return distances[base]
	}
	past, complete := mg.searchHistory(l, distance)
	all = append(all, past...)
	nearest := slices.MinFunc(all, func(a, b *merge.Document) int { return cmp.Compare(distance(a), distance(b)) })
	if !complete || d.bundle.Partial { // any object may have been added since
		all = append(all, &merge.Document{})
	}
	return append([]*merge.Document{nearest}, all...), !complete && nearest == past[0]
}

// searchHistory returns plans from the whole history, oldest first. If there are many, it reads evenly spaced ones,
// and then more around the nearest. complete is true if they reach back to the first plan.
func (mg *merger) searchHistory(l *snapshot.Live, distance func(*merge.Document) int) (out []*merge.Document, complete bool) {
	const bytesPerRound, minPerRound, maxPerRound = 16 << 20, 8, 256
	perRound := min(max(bytesPerRound/l.Bundle.Size(), minPerRound), maxPerRound)
	changes, entries := mg.history.Changes(), mg.history.Entries()
	complete = len(entries) == 0 || entries[0].Parent.Hash == ""
	nearest := len(changes)
	found := map[int]*merge.Document{nearest: merge.DocumentOf(l.Bundle)} // by the index of the next change
	for from, to, step := 0, len(changes), 0; step != 1; from, to = max(0, nearest-step), min(nearest+step, len(changes)) {
		step = 1 + (to-from)/perRound
		for i := from; i < to; i += step {
			if plan, err := mg.history.Read(changes[i].Parent); err != nil {
				complete = complete && i > 0
			} else if found[i] = merge.DocumentOf(plan.Bundle); cmp.Or(distance(found[i])-distance(found[nearest]), i-nearest) < 0 {
				nearest = i
			}
		}
	}
	for _, i := range slices.Sorted(maps.Keys(found)) {
		out = append(out, found[i])
	}
	return out, complete
}
