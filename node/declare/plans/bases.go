package plans

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/declare/plans/merge"
	"meridian/node/declare/plans/sources"
	"meridian/node/state/snapshot"
)

// setBases sets in.Bases, in.Unrelated and in.ByKey for a document that by has sent. It returns the sequence number of
// the latest plan that is not newer than the base, or 0 if that is not known.
func (mg *merger) setBases(ctx context.Context, l *snapshot.Live, d *submission, by string, in *merge.Input) (seq uint64) {
	list := mg.sources.List().UpTo(l.Version.Seq)
	own := list.Find(d.source.Is)
	if origin := mg.originOf(d); origin.Hash != "" && (own == nil || d.source.Name == "") {
		if b, err := mg.syncer.Bundle(ctx, origin); err == nil {
			in.Bases = []*merge.Document{merge.DocumentOf(b)}
			return origin.Seq
		}
	}
	switch {
	case own != nil && !own.Unapplied:
		in.Bases = []*merge.Document{own.Document}
		return own.Seq
	case d.bundle.Partial && !mg.touchesKnownObjects(l, d):
		in.Bases = []*merge.Document{{}}
	default:
		in.Bases, in.Unrelated = mg.guessBases(l, d, by, list)
		if own != nil && in.Bases[0] == own.Document { // an outdated file was edited
			in.Bases, in.ByKey = in.Bases[:1], true
		}
	}
	return 0
}

// originOf returns the plan that a document was exported from, or the latest one that a node's file has replaced
// as a whole, as in a release without sources.
func (mg *merger) originOf(d *submission) intent.PlanVersion {
	for _, e := range slices.Backward(mg.history.Entries()) {
		if d.source.Node == "" || e.By != byFile || e.Superseded || !e.Standalone && e.Writer != d.source.Node {
			continue
		}
		if e.Objects == nil {
			return e.Version()
		}
		break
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
func (mg *merger) guessBases(l *snapshot.Live, d *submission, by string, list *sources.List) (all []*merge.Document, unrelated bool) {
	var documents []pastDocument
	for _, s := range list.Sources {
		if s.Is(&d.source) { // the outdated file of a node
			documents = append(documents, pastDocument{s.Document, d.source.Document.Distance(s.Document)})
		} else if s.Overlaps(&d.source) {
			all = append(all, s.Document)
		}
	}
	past, complete := mg.searchHistory(l, d.source.Document, by)
	documents = append(documents, past...)
	nearest := slices.MinFunc(documents, func(a, b pastDocument) int { return cmp.Compare(a.distance, b.distance) })
	all = slices.Insert(all, 0, nearest.Document)
	for _, p := range documents {
		all = append(all, p.Document)
	}
	if !complete || d.bundle.Partial { // any object may have been added since
		all = append(all, &merge.Document{})
	}
	return all, !complete && nearest == past[0]
}

type pastDocument struct {
	*merge.Document
	distance int // from the document whose base is sought
}

// searchHistory returns plans from the whole history, oldest first. If there are many, it reads evenly spaced ones,
// and then more around the nearest. complete is true if they reach back to the first plan.
//
// A plan by somebody else is never near, because the sender may not have seen it.
func (mg *merger) searchHistory(l *snapshot.Live, d *merge.Document, sender string) (out []pastDocument, complete bool) {
	const bytesPerRound, minPerRound, maxPerRound = 16 << 20, 8, 256
	perRound := min(max(bytesPerRound/l.Bundle.Size(), minPerRound), maxPerRound)
	changes, entries := mg.history.Changes(), mg.history.Entries()
	complete = len(entries) == 0 || entries[0].Parent.Hash == ""
	measure := func(next int, b *configs.Bundle) pastDocument {
		p := pastDocument{merge.DocumentOf(b), math.MaxInt}
		if next == 0 || changes[next-1].By == sender {
			p.distance = d.Distance(p.Document)
		}
		return p
	}
	nearest := len(changes)
	found := map[int]pastDocument{nearest: measure(nearest, l.Bundle)} // by the index of the next change
	for from, to, step := 0, len(changes), 0; step != 1; from, to = max(0, nearest-step), min(nearest+step, len(changes)) {
		step = 1 + (to-from)/perRound
		for i := from; i < to; i += step {
			if plan, err := mg.history.ReadSimilar(changes[i].Parent, l.Bundle); err != nil {
				complete = complete && i > 0
			} else if found[i] = measure(i, plan.Bundle); cmp.Or(found[i].distance-found[nearest].distance, i-nearest) < 0 {
				nearest = i
			}
		}
	}
	for _, i := range slices.Sorted(maps.Keys(found)) {
		out = append(out, found[i])
	}
	return out, complete
}

// mistakes returns merge.Input.Undone for a base that is as new as the plan with the sequence number base.
func (mg *merger) mistakes(ctx context.Context, l *snapshot.Live, base uint64) func(string) *merge.Mistake {
	changes, reverted := mg.history.Changes(), map[uint64]map[string]*merge.Mistake{}
	return func(object string) *merge.Mistake {
		latest := changes.Of(object)
		if len(latest) == 0 || latest[0].RevertsFrom == 0 {
			return nil
		}
		if len(latest) > 1 && latest[1].RevertsFrom != 0 { // it has restored somebody's change
			return nil
		}
		undo := latest[0]
		if _, known := reverted[undo.Seq]; !known {
			reverted[undo.Seq] = map[string]*merge.Mistake{}
			if before, err := mg.syncer.Bundle(ctx, undo.Parent); err == nil {
				for _, c := range merge.Merge(merge.Input{Document: before, Active: l.Bundle}).Changes {
					reverted[undo.Seq][c.Object] = &merge.Mistake{Text: c.Document, Plan: before, BeforeBase: undo.Seq <= base}
				}
			}
		}
		return reverted[undo.Seq][object]
	}
}
