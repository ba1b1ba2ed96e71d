package plans

import (
	"slices"
	"strconv"
	"strings"

	"meridian/admin/api"
	"meridian/node/declare/plans/merge"
	"meridian/node/declare/plans/planstore"
	"meridian/node/declare/plans/sources"
)

// These rules apply to the documents that follow an undo. The mistake must not return, but its author can correct it.

// latestAuthor returns the label of the document that last changed an object, or whose change was last reverted.
// undo is the sequence number of the plan that reverted it, or 0.
func latestAuthor(changes planstore.Changes, object string) (label string, undo uint64) {
	latest := changes.Of(object)
	if len(latest) > 1 && latest[0].RevertsFrom != 0 {
		undo, latest = latest[0].Seq, latest[1:]
	}
	if len(latest) == 0 || latest[0].Incomplete {
		return "", 0
	}
	return latest[0].Document, undo
}

// followUndos completes the input of a merge.
func (d *submission) followUndos(list *sources.List, changes planstore.Changes, in *merge.Input) {
	in.Corrects = func(object string) bool {
		label, _ := latestAuthor(changes, object)
		return label != "" && label == d.label()
	}
	others := map[string]*merge.Document{}
	for _, s := range list.Sources {
		if !s.Is(&d.source) && !s.Exported && s.Overlaps(&d.source) {
			in.Others, others[s.Label()] = append(in.Others, s.Document), s.Document
		}
	}
	in.Undone = func(object string) *merge.Document {
		if label, undo := latestAuthor(changes, object); undo != 0 {
			return others[label]
		}
		return nil
	}
}

// usersOfCorrectedFiles lists the objects that lost a file in an undo, if d has a corrected version of that file.
// The correction would have no effect without them.
func (d *submission) usersOfCorrectedFiles(changes planstore.Changes) (objects []string) {
	for _, c := range d.result.Changes {
		name, isFile := strings.CutPrefix(c.Object, "file/")
		for i := 0; isFile && c.Plan == "" && i < len(d.result.Drift); i++ {
			drift := d.result.Drift[i]
			if !strings.Contains(drift.Document, strconv.Quote(name)) {
				continue
			}
			if label, undo := latestAuthor(changes, drift.Object); undo != 0 && label == d.label() {
				objects = append(objects, drift.Object)
			}
		}
	}
	return objects
}

// refusePartialRedo reports conflicts if d corrects one object of an undone change, and leaves others as they were
// in that change. Applying only the correction would give a plan that nobody has written.
func (d *submission) refusePartialRedo(changes planstore.Changes) {
	if len(d.result.Drift) == 0 || slices.Contains(d.overwrite, api.OverwriteAll) {
		return
	}
	redone := map[uint64]bool{}
	for _, c := range d.result.Changes {
		if label, undo := latestAuthor(changes, c.Object); undo != 0 && label == d.label() {
			redone[undo] = true
		}
	}
	for i := 0; i < len(d.result.Drift) && len(redone) > 0; i++ {
		drift := &d.result.Drift[i]
		label, undo := latestAuthor(changes, drift.Object)
		drift.Conflict = drift.Conflict || redone[undo] && label == d.label()
	}
}
