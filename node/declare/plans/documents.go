package plans

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/base/planhead"
	"meridian/node/declare/plans/merge"
	"meridian/node/declare/plans/planstore"
	"meridian/node/declare/plans/plansync"
	"meridian/node/declare/plans/sources"
	"meridian/node/state/snapshot"
)

// merger merges documents into the active plan.
type merger struct {
	o       *Options
	history *planstore.History
	syncer  *plansync.Syncer
	sources *sources.Store
	owners  *Ownership
}

// submission is a service document or a team's file that is about to be merged.
type submission struct {
	bundle    *configs.Bundle
	name      string         // of its file, for messages
	source    sources.Source // without a name, it is not remembered
	overwrite []string
	exported  intent.PlanVersion // the plan that it was exported from, or zero
	knowsPlan bool               // its author has read the active plan, so it replaces that like a rollback
	compared  bool               // it is only compared, which is worth looking for the objects that a team's file lacks
	result    *merge.Result      // nil if it replaces the plan
}

func newSubmission(b *configs.Bundle, name, node string) *submission {
	d := &submission{bundle: b, name: name, source: sources.Source{Name: name, Node: node, Hash: b.Hash, Document: merge.DocumentOf(b)}}
	if b.Partial {
		d.source.Objects = d.source.Document.Objects()
	}
	return d
}

// fileSubmission returns the document of this node's file.
func fileSubmission(o *Options, b *configs.Bundle) *submission {
	return newSubmission(b, filepath.Base(o.File), o.Node)
}

// parse reads a document from the admin API. l may be nil. A team can send only a file with its own objects.
func (mg *merger) parse(l *snapshot.Live, in api.Bundle, t api.ChangeOptions) (*submission, error) {
	b, err := parseBundle(l, in)
	if err != nil {
		return nil, err
	}
	if b.Document == nil && (b.Partial || len(t.Profiles) > 0) {
		return nil, b.Err()
	}
	d := newSubmission(b, cmp.Or(in.Source, in.Name, "the request"), "")
	if node, isFile := strings.CutPrefix(in.Source, sources.NodePrefix); isFile && !b.Partial {
		d = newSubmission(b, cmp.Or(in.Name, defaultDocumentName), node)
	} else if v := in.Version; v != nil && !b.Partial {
		d.name, d.exported = cmp.Or(in.Name, d.name), versionOf(v)
		d.source.Name, d.source.Exported = in.Source, true
	}
	if d.overwrite = in.Overwrite; b.Partial && len(d.source.Objects) == 0 {
		return nil, api.Errorf(api.Invalid, "%s lists no services or other objects; to delete one, use a command such as "+
			"meridian profile delete", d.name)
	}
	if len(t.Profiles) == 0 {
		return d, nil
	}
	if err := mg.checkTeam(l, d, t.Profiles); err != nil {
		return nil, notPermitted(t.By, t.Profiles, err)
	}
	return d, nil
}

// checkTeam rejects a document that names the objects of others, because comparing them would reveal them.
func (mg *merger) checkTeam(l *snapshot.Live, d *submission, profiles []string) error {
	if !d.bundle.Partial {
		return errors.New("it can apply only a file with lists such as services, profiles, apis and backends, " +
			"and not a whole service document")
	}
	for _, object := range slices.Concat(d.source.Objects, d.overwrite) {
		if object != api.OverwriteAll && !mg.owners.mayList(l, profiles, object) {
			return fmt.Errorf("%s does not belong only to the token's profiles", object)
		}
	}
	return nil
}

// merge sets d.result, unless there is no plan to keep anything of. by has sent d, and is limited to profiles.
func (mg *merger) merge(ctx context.Context, l *snapshot.Live, d *submission, by string, profiles []string) {
	if d.result = nil; d.bundle.Document == nil || l == nil || l.Provisional() && !d.bundle.Partial {
		return
	}
	in := merge.Input{Document: d.bundle, Active: l.Bundle, Overwrite: d.overwrite}
	if d.knowsPlan {
		in.Keep = mg.keptByRollback(l, d.bundle, nil)
	} else {
		in.Undone = mg.mistakes(ctx, l, mg.setBases(ctx, l, d, by, &in))
		mg.limitToScope(l, d, profiles, &in)
	}
	d.result = merge.Merge(in)
	d.result.Hide(func(object string) bool { return len(profiles) > 0 && !mg.owners.mayList(l, profiles, object) })
}

// limitToScope keeps a merge away from the objects of teams with files of their own, and a team's merge from all
// others. The objects that only a copy of d has count as drift.
func (mg *merger) limitToScope(l *snapshot.Live, d *submission, profiles []string, in *merge.Input) {
	all := mg.sources.List()
	listed, copied, teams := otherFiles(all, &d.source)
	isTaken := func(object string) bool { return listed[object] || copied[object] }
	if all.UpTo(l.Version.Seq).Find(d.source.Is) == nil && slices.ContainsFunc(d.source.Objects, isTaken) {
		in.Bases = slices.Insert(in.Bases, 0, &merge.Document{}) // two files must not replace each other's objects
	}
	own := profilesIn(d.source.Objects)
	isOthers := func(object string) bool { return len(profiles) > 0 && !mg.owners.mayChange(l, profiles, object) }
	in.Keep = func(c api.ObjectDiff) bool { return c.Document == "" && (listed[c.Object] || isOthers(c.Object)) }
	in.Covers = func(object string) bool {
		switch {
		case listed[object]:
			return false
		case d.bundle.Partial:
			return (copied[object] || d.compared && mg.owners.index(l.Generation).Owns(own, object)) && !isOthers(object)
		}
		return teams == nil || !mg.owners.index(l.Generation).Owns(teams, object)
	}
}

// otherFiles returns the objects and the profiles in the other files of teams. A file with one of the profiles of own
// is probably a copy of it.
func otherFiles(all *sources.List, own *sources.Source) (listed, copied map[string]bool, profiles []string) {
	listed, copied = map[string]bool{}, map[string]bool{}
	for _, s := range all.Sources {
		if s.Is(own) || s.IsPartOf(own) {
			continue
		}
		objects := listed
		if s.SharesProfile(own) {
			objects = copied
		}
		for _, object := range s.Objects {
			objects[object] = true
		}
		profiles = append(profiles, profilesIn(s.Objects)...)
	}
	return listed, copied, profiles
}

func profilesIn(objects []string) (out []string) {
	for _, object := range objects {
		if name, isProfile := strings.CutPrefix(object, "profile/"); isProfile {
			out = append(out, name)
		}
	}
	return out
}

// planFor returns the plan that results from applying a document, and completes the proposal.
func (mg *merger) planFor(ctx context.Context, l *snapshot.Live, d *submission, p *proposal) (*configs.Bundle, error) {
	p.document = d
	if mg.merge(ctx, l, d, p.by, p.profiles); d.result == nil {
		return d.bundle, nil
	}
	changes := mg.history.Changes()
	if conflicts := d.result.Conflicts(); len(conflicts) > 0 {
		objects := toResolve(changes, d.result)
		return nil, api.Errorf(api.Conflict, "nothing was changed, because %s conflicts with changes made outside it: %s. "+
			"To keep those changes, run: meridian plan pull FILE %s. To replace them, run: meridian plan apply FILE --overwrite=%s",
			d.name, describeDrift(changes, conflicts), strings.Join(objects, " "), strings.Join(objects, ","))
	}
	if drift := d.result.Drift; len(drift) > 0 {
		p.notes = []string{fmt.Sprintf("kept what was changed outside %s: %s. For details, run: meridian plan diff FILE. "+
			"To make an object match the file, add --overwrite=OBJECT",
			d.name, describeDrift(changes, drift))}
	}
	if kept := d.result.NotRemoved; len(kept) > 0 {
		p.notes = append(p.notes, fmt.Sprintf("did not delete %s, because another team's file has listed it, or it belongs to others. "+
			"To delete it, add --overwrite=%s", configs.Listed(kept), strings.Join(kept[:min(len(kept), maxListed)], ",")))
	}
	return d.result.Bundle()
}

// toResolve lists the conflicts, and the rest of each undone change that they are part of. A backend that an undo
// has removed is of no use without its place in a pool, nor a file without the API that names it.
func toResolve(changes planstore.Changes, r *merge.Result) (objects []string) {
	undoOf := func(object string) uint64 {
		if latest := changes.Of(object); len(latest) > 0 && latest[0].RevertsFrom != 0 {
			return latest[0].Seq
		}
		return 0
	}
	undos := map[uint64]bool{}
	for _, c := range r.Conflicts() {
		undo := undoOf(c.Object)
		objects, undos[undo] = append(objects, c.Object), undo != 0
	}
	for _, d := range r.Drift {
		usesFile := slices.ContainsFunc(objects, func(object string) bool {
			name, isFile := strings.CutPrefix(object, "file/")
			return isFile && strings.Contains(d.Document, strconv.Quote(name)) && !strings.Contains(d.Plan, strconv.Quote(name))
		})
		if !d.Conflict && (d.Plan == "" || usesFile) && undos[undoOf(d.Object)] {
			objects = append(objects, d.Object)
		}
	}
	return objects[:min(len(objects), maxListed)]
}

// describeDrift says who has changed each object.
func describeDrift(changes planstore.Changes, drift []api.ObjectDiff) string {
	texts := make([]string, len(drift))
	for i, d := range drift[:min(len(drift), maxDescribed)] {
		texts[i] = d.Object + " was " + d.Action
		latest := changes.Of(d.Object)
		if d.Conflict && d.Document == "" { // the document removes it together with its endpoints or members
			texts[i], latest = d.Object+" was changed", changes.Within(d.Object)
		}
		if len(latest) > 0 && !latest[0].Incomplete {
			if latest[0].RevertsFrom != 0 {
				texts[i] = d.Object + " was reverted"
			}
			texts[i] += " by " + describeChange(latest[0])
		}
	}
	return strings.Join(firstOf(texts, maxDescribed), ", ")
}

// describeChange names the author of a change, and its ID.
func describeChange(e planstore.Entry) string {
	if e.By == byFile {
		return "an edit of the service document (" + changeID(e.Version()) + ")"
	}
	return api.DescribeCaller(e.By) + " (" + changeID(e.Version()) + ")"
}

const changePrefix = "plan-"

func changeID(v intent.PlanVersion) string { return changePrefix + planhead.ShowVersion(v).Text }

// record remembers a document whose changes are all in the plan with the given sequence number. d may be nil.
func (mg *merger) record(d *submission, seq uint64) {
	if d != nil && d.bundle.Document != nil && d.source.Name != "" {
		s := d.source
		s.Seq = seq
		mg.sources.Record(&s)
	}
}

// locate moves the problems of a merged plan to their places in the document. d may be nil.
func (d *submission) locate(merged *configs.Bundle, err error) error {
	if d == nil || d.result == nil {
		return err
	}
	return d.result.Locate(merged, err)
}
