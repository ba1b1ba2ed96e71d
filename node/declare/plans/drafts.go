package plans

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"meridian/admin/api"
	"meridian/configs/yamldoc"
	"meridian/node/base/members/rpc"
	"meridian/node/base/planhead"
	"meridian/node/declare/plans/merge"
	"meridian/node/declare/plans/sources"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

// draft reads a document that is only previewed, which any node can do.
func (st *Status) draft(ctx context.Context, l *snapshot.Live, in api.Bundle, t api.ChangeOptions) (*submission, error) {
	st.merger.sources.Sync(ctx)
	d, err := st.merger.parse(l, in, t)
	if err != nil {
		return nil, err
	}
	// A copy of the primary's file is previewed as if it were saved there, unless it is applied in its own right.
	list := st.merger.sources.List()
	own, file := list.Find(d.source.Is), list.Find(func(s *sources.Source) bool {
		return s.Node == st.o.Members.NameOf(st.role.Primary()) && (s.Hash == d.source.Hash || s.Name == d.source.Name)
	})
	isCopy := file != nil && d.source.Node == "" && !d.bundle.Partial && st.file.primarySource() == "file"
	if isCopy && (own == nil || own.Seq < file.Seq && file.Hash == d.source.Hash) {
		d.source.Node = file.Node
	}
	return d, nil
}

// compileDraft compiles the plan that a document would result in. l may be nil.
func (st *Status) compileDraft(
	ctx context.Context, l *snapshot.Live, in api.Bundle, t api.ChangeOptions,
) (*snapshot.Generation, proposal, error) {
	p := proposal{source: "api", by: t.By, profiles: t.Profiles, grants: t.AllowedAddresses}
	d, err := st.draft(ctx, l, in, t)
	if err == nil {
		p.bundle, err = st.merger.planFor(ctx, l, d, &p)
	}
	if err != nil {
		return nil, p, err
	}
	g, err := st.merger.owners.compileProposal(l, p, st.role.NextVersion())
	return g, p, err
}

// CompileDraft compiles a plan on this node without applying it.
func (st *Status) CompileDraft(in api.Bundle) (*snapshot.Generation, error) {
	g, _, err := st.compileDraft(st.o.Group.Context(), st.o.Publisher.Load(), in, api.ChangeOptions{})
	if err != nil {
		return nil, api.Errorf(api.Invalid, "%v", err)
	}
	return g, nil
}

// asInvalid converts the problems of a document for the admin API, and returns other errors unchanged.
func asInvalid(err error) error {
	if _, isRefusal := errors.AsType[*api.Error](err); err == nil || isRefusal {
		return err
	}
	return api.Errorf(api.Invalid, "%s", Reason(err))
}

// CheckPlan compiles a plan on this node and on every reachable node, runs the safety
// checks, and reports what would change. It applies nothing.
func (st *Status) CheckPlan(ctx context.Context, in api.Bundle, t api.ChangeOptions) (api.PlanCheck, error) {
	before := st.o.Publisher.Load()
	g, p, err := st.compileDraft(ctx, before, in, t)
	if refusal, ok := errors.AsType[*api.Error](err); ok && (p.document == nil || refusal.Kind == api.NotPermitted) {
		return api.PlanCheck{}, err
	} else if err != nil {
		return api.PlanCheck{Problems: problemsOf(err)}, nil
	}
	warnings, _ := errors.AsType[yamldoc.Problems](p.document.locate(p.bundle, g.Service.Warnings))
	if p.document.bundle.Partial {
		warnings = slices.DeleteFunc(slices.Clone(warnings), func(w yamldoc.Problem) bool { return w.Path == "" || w.File != in.Name })
	}
	v := planhead.ShowVersion(g.Version)
	out := api.PlanCheck{Version: &v, Problems: problemsOf(warnings), Notes: p.notes}
	held, _ := st.checks.check(rpc.WithSkipList(ctx), before, g, nil, true)
	out.OK, out.Nodes = len(held.Dangers)+len(held.Rejections) == 0, held.Rejections
	for _, d := range held.Dangers {
		out.Rules = append(out.Rules, d.Rule+": "+d.Text)
	}
	if before != nil {
		out.Answers = safety.OnlyProfiles(safety.Compare(before, g), t.Profiles)
		out.Hidden = slices.DeleteFunc(overriddenSettings(st.o, before, g), func(h api.HiddenSetting) bool {
			return len(t.Profiles) > 0 && !st.merger.owners.Owns(t.Profiles, h.Object)
		})
	}
	return out, nil
}

// CompareDocument says what a document would change, and what others have changed outside it.
func (st *Status) CompareDocument(ctx context.Context, in api.Bundle, t api.ChangeOptions) (out api.DocumentDiff, err error) {
	l, err := st.o.Publisher.Serving()
	if err != nil {
		return out, err
	}
	take := in.Overwrite
	in.Overwrite = nil
	d, err := st.draft(ctx, l, in, t)
	if err == nil {
		err = d.bundle.Err()
	}
	if err != nil {
		return out, asInvalid(err)
	}
	d.compared = true
	if st.merger.merge(ctx, l, d, t.By, t.Profiles); d.result == nil {
		d.result = merge.Merge(merge.Input{Document: d.bundle, Active: l.Bundle})
	}
	changes := st.history.Changes()
	out = api.DocumentDiff{Version: planhead.ShowVersion(l.Version), Zone: l.Bundle.Decoded().Zone, Changes: d.result.Changes}
	for _, drift := range d.result.Drift {
		if len(t.Profiles) > 0 && !st.merger.owners.mayList(l, t.Profiles, drift.Object) {
			continue
		}
		if latest := changes.Of(drift.Object); len(latest) > 0 && !latest[0].Incomplete {
			drift.Change = new(showEntry(latest[0]))
			drift.Change.Objects = nil
		}
		out.Drift = append(out.Drift, drift)
	}
	out.Pulled, err = d.result.Pulled(take)
	for _, f := range out.Pulled.Files {
		if len(t.Profiles) > 0 && !st.merger.owners.mayList(l, t.Profiles, "file/"+f.Path) {
			return api.DocumentDiff{}, notPermitted(t.By, t.Profiles,
				fmt.Errorf("in the active plan, its objects use the file %s, which others use too", f.Path))
		}
	}
	return out, asInvalid(err)
}
