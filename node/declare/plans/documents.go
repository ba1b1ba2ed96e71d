package plans

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/base/planhead"
	"meridian/node/declare/plans/merge"
	"meridian/node/declare/plans/planstore"
	"meridian/node/declare/plans/plansync"
	"meridian/node/declare/plans/scope"
	"meridian/node/declare/plans/sources"
	"meridian/node/state/snapshot"
)

// merger merges documents into the active plan.
type merger struct {
	o        *Options
	history  *planstore.History
	syncer   *plansync.Syncer
	sources  *sources.Store
	owners   *Ownership
	failures *Failures
}

// submission is a service document or a team's file that is about to be merged.
type submission struct {
	bundle    *configs.Bundle
	source    sources.Source
	overwrite []string
	exported  intent.PlanVersion // the plan that it was exported from, or zero
	result    *merge.Result      // nil if it replaces the plan
}

func newSubmission(b *configs.Bundle, name, node string) *submission {
	d := &submission{bundle: b, source: sources.Source{Name: name, Node: node, Hash: b.Hash, Document: merge.DocumentOf(b)}}
	if b.Partial {
		d.source.Objects = slices.DeleteFunc(d.source.Document.Objects(), isHostname)
	}
	return d
}

// isHostname reports whether an object is one that a team may list although it does not own it.
func isHostname(object string) bool { return strings.HasPrefix(object, "hostname/") }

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
	d := newSubmission(b, cmp.Or(in.Source, in.Name, defaultDocumentName), "")
	if v := in.Version; v != nil && !b.Partial {
		d.source.Exported, d.exported = v.Text, versionOf(v)
	}
	if d.overwrite = in.Overwrite; b.Partial && len(d.source.Objects) == 0 {
		return nil, api.Errorf(api.Invalid, "%s lists no services or other objects; to delete one, use a command such as "+
			"meridian profile delete", d.source.Name)
	}
	if len(t.Profiles) == 0 {
		return d, nil
	}
	if !b.Partial {
		return nil, notPermitted(t.By, t.Profiles, errors.New("it can apply only a file with lists such as services, "+
			"profiles, apis and backends, and not a whole service document"))
	}
	for _, object := range d.source.Objects {
		kind, name, _ := strings.Cut(object, "/")
		if err := scope.CheckName(t.Profiles, mg.owners.index(l.Generation), kind, name); err != nil {
			return nil, notPermitted(t.By, t.Profiles, err)
		}
	}
	return d, nil
}

// merge sets d.result, unless there is no plan to keep anything of. profiles limits the author.
func (mg *merger) merge(ctx context.Context, l *snapshot.Live, d *submission, profiles []string) {
	replaces := l == nil || l.Provisional() || mg.failures.Refused()
	if d.result = nil; d.bundle.Document == nil || replaces && !d.bundle.Partial {
		return
	}
	list, changes := mg.sources.List(), mg.history.Changes()
	listed, teams := map[string]bool{}, []string(nil) // by the other files of teams
	for _, s := range list.Sources {
		if !s.Is(&d.source) && !s.IsPartOf(&d.source) {
			for _, object := range s.Objects {
				listed[object] = true
			}
			teams = append(teams, profilesIn(s.Objects)...)
		}
	}
	isOthers := func(object string) bool { return len(profiles) > 0 && !mg.owners.mayChange(l, profiles, object) }
	bases, own := mg.bases(ctx, l, d, list), list.Find(d.source.Is)
	isFirstEdit := own != nil && own.Unapplied && len(bases) > 0 && bases[0] == own.Document // of a file that was out of date
	d.result = merge.Merge(merge.Input{
		Bases: bases, Document: d.bundle, Active: l.Bundle, Overwrite: d.overwrite,
		Keep:  func(c api.ObjectDiff) bool { return c.Document == "" && (listed[c.Object] || isOthers(c.Object)) },
		ByKey: func(object string) bool { return isFirstEdit || d.madeLatest(changes.Of(object)) },
		Covers: func(object string) bool {
			if d.bundle.Partial {
				return !listed[object] && mg.owners.index(l.Generation).Owns(profilesIn(d.source.Objects), object) && !isOthers(object)
			}
			return !listed[object] && (teams == nil || !mg.owners.index(l.Generation).Owns(teams, object))
		},
	})
}

// madeLatest reports whether the latest of an object's changes came from a document like d, or undid one that did.
func (d *submission) madeLatest(changes []planstore.Entry) bool {
	if len(changes) > 1 && changes[0].RevertsFrom != 0 {
		changes = changes[1:]
	}
	if len(changes) == 0 || changes[0].Incomplete || d.source.Exported != "" {
		return false
	}
	return changes[0].Document == d.label()
}

// label returns planhead.Head.Document. d may be nil.
func (d *submission) label() string {
	if d == nil {
		return ""
	}
	return headText(strings.TrimPrefix(d.source.Node+":"+d.source.Name, ":"))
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
	if mg.merge(ctx, l, d, p.profiles); d.result == nil {
		return d.bundle, nil
	}
	changes := mg.history.Changes()
	if conflicts := d.result.Conflicts(); len(conflicts) > 0 {
		var objects []string
		for _, c := range conflicts[:min(len(conflicts), maxDescribed)] {
			objects = append(objects, c.Object)
		}
		return nil, api.Errorf(api.Conflict, "nothing was changed, because %s conflicts with changes made outside it: %s. "+
			"To keep those changes, run: meridian plan pull %[1]s %[3]s. To replace them, run: meridian plan apply %[1]s --overwrite=%[4]s",
			d.source.Name, describeDrift(changes, conflicts), strings.Join(objects, " "), strings.Join(objects, ","))
	}
	if drift := d.result.Drift; len(drift) > 0 {
		p.notes = []string{fmt.Sprintf("kept what was changed outside %s: %s. For details, run: meridian plan diff %[1]s",
			d.source.Name, describeDrift(changes, drift))}
	}
	return d.result.Bundle()
}

// describeDrift says who has changed each object.
func describeDrift(changes planstore.Changes, drift []api.ObjectDiff) string {
	texts := make([]string, len(drift))
	for i, d := range drift[:min(len(drift), maxDescribed)] {
		texts[i] = d.Object + " was " + d.Action
		if latest := changes.Of(d.Object); len(latest) > 0 && !latest[0].Incomplete {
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
	if d != nil && d.bundle.Document != nil {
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
