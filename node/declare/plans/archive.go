package plans

import (
	"context"
	"slices"

	"meridian/admin/api"
	"meridian/node/base/planhead"
	"meridian/node/declare/plans/planstore"
	"meridian/node/declare/plans/plansync"
	"meridian/node/declare/plans/sources"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

// Archive provides the active and earlier plans to the admin API and to backups.
type Archive struct {
	o       *Options
	history *planstore.History
	syncer  *plansync.Syncer
	sources *sources.Store
	owners  *Ownership
}

// PlanDocument returns the document and files of a plan. An empty version selects the
// active plan.
func (ar *Archive) PlanDocument(ctx context.Context, version string) (api.Bundle, error) {
	l, err := ar.o.Publisher.Serving()
	if l != nil && (version == "" || planhead.IsNamed(l.Version, version)) {
		return showBundle(l.Bundle, l.Version), nil
	}
	if version == "" {
		return api.Bundle{}, err
	}
	kept, err := ar.syncer.DocumentNamed(ctx, version)
	if err != nil {
		return api.Bundle{}, err
	}
	return showBundle(kept.Bundle, kept.Version), nil
}

// PlanHistory lists up to limit plans, newest first. With profiles, it lists only their changes.
func (ar *Archive) PlanHistory(_ context.Context, limit int, profiles []string) ([]api.PlanEntry, error) {
	l := ar.o.Publisher.Load()
	lost := ar.history.Unresolved()
	var out []api.PlanEntry
	for _, p := range slices.Backward(ar.history.Entries()) {
		if len(out) == limit {
			break
		}
		if len(profiles) > 0 {
			isOthers := func(object string) bool { return !ar.owners.isOwn(l, profiles, object) }
			if p.Objects = slices.DeleteFunc(slices.Clone(p.Objects), isOthers); len(p.Objects) == 0 {
				continue
			}
		}
		e := showEntry(p)
		e.Serving = l != nil && l.Version == p.Version()
		if slices.ContainsFunc(lost, func(o planstore.Entry) bool { return o.Version() == p.Version() }) {
			e.Restore = planstore.RestoreCommand(p.Version())
		}
		out = append(out, e)
	}
	return out, nil
}

func showEntry(p planstore.Entry) api.PlanEntry {
	const maxObjects = 100
	e := api.PlanEntry{
		Version: planhead.ShowVersion(p.Version()), At: p.At, By: p.By, Reason: p.Reason, Writer: p.Writer, Bytes: p.Bytes,
		Superseded: p.Superseded, Objects: p.Objects[:min(len(p.Objects), maxObjects)], MoreObjects: len(p.Objects) > maxObjects,
	}
	if p.Parent.Hash != "" {
		e.Parent = new(planhead.ShowVersion(p.Parent))
	}
	return e
}

// PlanDiff compares the documents of two plans and the DNS answers that they give with
// the current health status.
func (ar *Archive) PlanDiff(ctx context.Context, from, to string) (api.PlanDiff, error) {
	l, err := ar.o.Publisher.Serving()
	if err != nil {
		return api.PlanDiff{}, err
	}
	if from == "" {
		from = ar.previousVersion(l)
	}
	a, err := ar.compileVersion(ctx, from, l)
	if err != nil {
		return api.PlanDiff{}, err
	}
	b, err := ar.compileVersion(ctx, to, l)
	if err != nil {
		return api.PlanDiff{}, err
	}
	former := *l
	former.Folding, former.Overrides = a.Fold(nil, l.Statuses, l.Addresses, nil, l.Folded), nil
	former.Snapshot = former.Folding.Snapshot()
	return api.PlanDiff{
		From: planhead.ShowVersion(a.Version), To: planhead.ShowVersion(b.Version), Answers: *safety.Compare(&former, b),
		Document: documentDiff(a.Bundle, b.Bundle),
	}, nil
}

// compileVersion compiles a plan from the history. An empty name selects the active
// plan.
func (ar *Archive) compileVersion(ctx context.Context, name string, l *snapshot.Live) (*snapshot.Generation, error) {
	if name == "" || planhead.IsNamed(l.Version, name) {
		return l.Generation, nil
	}
	kept, err := ar.syncer.DocumentNamed(ctx, name)
	if err != nil {
		return nil, err
	}
	g, err := ar.o.Compiler.Compile(kept.Bundle, "history", kept.Version, l.Generation)
	if err != nil {
		return nil, api.Errorf(api.Invalid, "plan %s no longer compiles: %s", name, Reason(err))
	}
	return g, nil
}

// previousVersion returns the version of the plan that preceded the active one, or ""
// if there is none.
func (ar *Archive) previousVersion(l *snapshot.Live) string {
	before := ""
	for _, p := range ar.history.Entries() {
		if !p.Superseded && p.Version().Compare(l.Version) < 0 {
			before = planhead.ShowVersion(p.Version()).Text
		}
	}
	return before
}
