package plans

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/text/textfile"
	"meridian/node/current"
	"meridian/node/current/safety"
	"meridian/node/members"
	"meridian/node/support/journal"
)

// Plan returns the active plan, its primary, and the plan that each node serves.
func (pl *Plans) Plan(context.Context) (api.PlanState, error) {
	l, err := pl.current.Serving()
	if err != nil {
		return api.PlanState{}, err
	}
	out := api.PlanState{
		Version: ShowVersion(l.Version), Source: pl.primarySource(), Writer: pl.showPrimary(),
		At: api.Instant(l.Applied), Provisional: l.Provisional(), Fork: pl.fork() != nil, Held: pl.showHeld(), Rejected: pl.showRejected(l),
	}
	if out.Source == "file" && out.Writer.Here {
		out.File = pl.path
	}
	if h, known := pl.heads.Newest(); known {
		out.At, out.By, out.Reason = api.Instant(h.At), h.By, h.Reason
		if out.Source == "file" && !out.Writer.Here {
			out.File = h.Source
		}
	}
	out.Nodes, out.Schedules = pl.planNodes(l), l.Schedules()
	return out, nil
}

func (pl *Plans) showPrimary() api.PlanWriter {
	id := pl.Primary()
	if id == "" {
		return api.PlanWriter{Why: "no node in the primary location has registered yet"}
	}
	w := api.PlanWriter{Node: string(id), Name: pl.members.NameOf(id), Here: id == pl.heads.ID(), Reachable: true}
	if r, known := pl.members.Directory().Node(intent.NodeID(id)); known {
		w.Location = r.Location
	}
	switch h, known := pl.heads.Newest(); {
	case !pl.opts.Clustered:
		w.Why = "it is a standalone node (its node file has no cluster block)"
	case h.Restored != nil:
		w.Why = "it was restored from a backup"
	case known:
		w.Why = fmt.Sprintf("it writes term %d", h.Term) // compared verbatim by the compatibility checks in e2e/released
	default:
		w.Why = "it is the first node with a service document; nodes in the primary location are preferred"
	}
	if pl.members.Gossip()[id].State != cluster.Alive {
		w.Reachable, w.Why = false, w.Why+", but it is unreachable"
	}
	return w
}

func (pl *Plans) showHeld() *api.PlanHeld {
	h := pl.held.Load()
	if h == nil {
		return nil
	}
	v := ShowVersion(h.Version)
	out := &api.PlanHeld{Version: &v, Since: h.At.UTC(), Why: h.Error()}
	for _, d := range h.Dangers {
		out.Rules = append(out.Rules, d.Rule)
	}
	for _, r := range h.Rejections {
		out.Problems = append(out.Problems, showRefusal(r))
	}
	return out
}

func showRefusal(r peerRejection) api.PlanRefusal {
	return api.PlanRefusal{Node: string(r.Node), Name: r.Name, Problems: showProblems(r.Problems)}
}

func showProblems(lines []documentProblem) []api.PlanProblem {
	var out []api.PlanProblem
	for _, p := range lines {
		out = append(out, api.PlanProblem(p))
	}
	return out
}

func (pl *Plans) planNodes(l *current.Live) []api.PlanNode {
	newest := l.Version
	if h, known := pl.heads.Newest(); known && h.Version().Compare(newest) > 0 {
		newest = h.Version()
	}
	reports, gossip := pl.members.Reports(), pl.members.Gossip()
	var out []api.PlanNode
	for _, r := range pl.members.Registered() {
		x := api.PlanNode{Node: string(r.ID), Name: r.Name, Location: string(r.Place), Reachable: gossip[r.ID].State == cluster.Alive}
		h, known := reports[r.ID]
		if r.ID == pl.heads.ID() {
			h, known = members.Report{LastSeen: time.Now()}, true
			pl.FillReport(&h.Report, l)
		}
		if known {
			v := ShowVersion(h.Plan())
			x.Version, x.Current, x.LastSeen = &v, h.Plan() == newest, api.Instant(h.LastSeen)
		}
		if h.Refused != "" {
			x.Refusal = &api.PlanRefusal{Node: string(r.ID), Name: r.Name, Problems: []api.PlanProblem{{Message: h.Refused}}}
		}
		out = append(out, x)
	}
	return out
}

// parseBundle converts a plan that was submitted through the admin API.
func parseBundle(b api.Bundle) (*configs.Bundle, error) {
	files := map[string][]byte{}
	for _, f := range b.Files {
		files[f.Path] = f.Data
	}
	out, err := configs.NewBundle(cmp.Or(b.Name, "service.yaml"), []byte(b.Document), func(path string) ([]byte, error) {
		if data, there := files[path]; there {
			return textfile.Decode(data)
		}
		return nil, fmt.Errorf("file %q is referenced by the service document but was not included in the request", path)
	})
	if err != nil {
		return nil, api.Errorf(api.Invalid, "%v", err)
	}
	return out, nil
}

// CompileDraft compiles a plan on this node without applying it.
func (pl *Plans) CompileDraft(in api.Bundle) (*current.Generation, error) {
	b, err := parseBundle(in)
	if err != nil {
		return nil, err
	}
	g, err := pl.compiler.Compile(b, "api", pl.NextVersion(), pl.current.Load().GenerationOrNil())
	if err != nil {
		return nil, api.Errorf(api.Invalid, "%v", err)
	}
	return g, nil
}

// CheckPlan compiles a plan on this node and on every reachable node, runs the safety
// checks, and reports what would change. It applies nothing.
func (pl *Plans) CheckPlan(ctx context.Context, in api.Bundle) (api.PlanCheck, error) {
	b, err := parseBundle(in)
	if err != nil {
		return api.PlanCheck{}, err
	}
	before := pl.current.Load()
	g, err := pl.compiler.Compile(b, "api", pl.NextVersion(), before.GenerationOrNil())
	if err != nil {
		return api.PlanCheck{Problems: showProblems(problemsOf(err))}, nil
	}
	v := ShowVersion(g.Version)
	out := api.PlanCheck{OK: true, Version: &v, Problems: showProblems(problemsOf(g.Service.Warnings))}
	if len(g.Service.Warnings) == 0 {
		out.Problems = nil
	}
	held := pl.check(ctx, before, g, nil, true)
	for _, d := range held.Dangers {
		out.Rules, out.OK = append(out.Rules, d.Rule+": "+d.Text), false
	}
	for _, r := range held.Rejections {
		out.Nodes, out.OK = append(out.Nodes, showRefusal(r)), false
	}
	if before != nil {
		out.Answers, out.Hidden = safety.Compare(before, g), pl.overriddenSettings(before, g)
	}
	return out, nil
}

// overriddenSettings lists the settings of g that have no effect because an override
// takes precedence.
func (pl *Plans) overriddenSettings(l *current.Live, g *current.Generation) []api.HiddenSetting {
	outcome := intent.Fold(g.FoldInput(pl.opts.Held()))
	var out []api.HiddenSetting
	for t, e := range outcome.Effective {
		if by := e.DecidingOverride(); by != nil && t.Property.InDocument() && journal.EffectiveText(&e) != e.Plan {
			out = append(out, api.HiddenSetting{Object: string(t.Object), Property: string(t.Property), Plan: e.Plan, Intent: *pl.opts.Overrides.Describe(by, l)})
		}
	}
	slices.SortFunc(out, func(a, b api.HiddenSetting) int { return strings.Compare(a.Object+a.Property, b.Object+b.Property) })
	return out
}

// PlanDocument returns the document and files of a plan. An empty version selects the
// active plan.
func (pl *Plans) PlanDocument(ctx context.Context, version string) (api.Bundle, error) {
	l := pl.current.Load()
	if l != nil && (version == "" || isNamed(l.Version, version)) {
		return showBundle(l.Bundle, l.Version), nil
	}
	if version == "" {
		return api.Bundle{}, api.Errorf(api.Unavailable, "this node has no active plan yet")
	}
	kept, err := pl.documentNamed(ctx, version)
	if err != nil {
		return api.Bundle{}, err
	}
	return showBundle(kept.bundle, kept.version), nil
}

func showBundle(b *configs.Bundle, v intent.PlanVersion) api.Bundle {
	shown := ShowVersion(v)
	out := api.Bundle{Version: &shown, Document: string(b.Document), Name: "service.json"}
	for _, f := range b.Files {
		out.Files = append(out.Files, api.File{Path: f.Name, SHA256: sha256Hex(f.Data), Data: f.Data})
	}
	return out
}

// PlanHistory lists up to limit plans, newest first.
func (pl *Plans) PlanHistory(_ context.Context, limit int) ([]api.PlanEntry, error) {
	l := pl.current.Load()
	lost := pl.unresolved()
	var out []api.PlanEntry
	for _, p := range slices.Backward(pl.history()) {
		if len(out) == limit {
			break
		}
		e := api.PlanEntry{
			Version: ShowVersion(p.version()), At: p.At, By: p.By, Reason: p.Reason, Writer: p.Writer, Bytes: p.Bytes,
			Serving: l != nil && l.Version == p.version(), Superseded: p.Superseded,
		}
		if p.Parent.Hash != "" {
			e.Parent = new(ShowVersion(p.Parent))
		}
		if slices.ContainsFunc(lost, func(o historyEntry) bool { return o.version() == p.version() }) {
			e.Restore = restoreCommand(p.version())
		}
		out = append(out, e)
	}
	return out, nil
}

// PlanDiff compares the documents of two plans and the DNS answers that they give with
// the current health status.
func (pl *Plans) PlanDiff(ctx context.Context, from, to string) (api.PlanDiff, error) {
	l, err := pl.current.Serving()
	if err != nil {
		return api.PlanDiff{}, err
	}
	if from == "" {
		from = pl.previousVersion(l)
	}
	a, err := pl.compileVersion(ctx, from, l)
	if err != nil {
		return api.PlanDiff{}, err
	}
	b, err := pl.compileVersion(ctx, to, l)
	if err != nil {
		return api.PlanDiff{}, err
	}
	former := *l
	former.Folding, former.Overrides = a.Fold(nil, l.Statuses, l.Addresses, nil, l.Folded), nil
	former.Snapshot = former.Folding.Snapshot()
	return api.PlanDiff{
		From: ShowVersion(a.Version), To: ShowVersion(b.Version), Answers: *safety.Compare(&former, b),
		Document: documentDiff(a.Bundle, b.Bundle),
	}, nil
}

// compileVersion compiles a plan from the history. An empty name selects the active
// plan.
func (pl *Plans) compileVersion(ctx context.Context, name string, l *current.Live) (*current.Generation, error) {
	if name == "" || isNamed(l.Version, name) {
		return l.Generation, nil
	}
	kept, err := pl.documentNamed(ctx, name)
	if err != nil {
		return nil, err
	}
	g, err := pl.compiler.Compile(kept.bundle, "history", kept.version, l.Generation)
	if err != nil {
		return nil, api.Errorf(api.Invalid, "plan %s no longer compiles: %s", name, Reason(err))
	}
	return g, nil
}

// previousVersion returns the version of the plan that preceded the active one, or ""
// if there is none.
func (pl *Plans) previousVersion(l *current.Live) string {
	before := ""
	for _, p := range pl.history() {
		if !p.Superseded && p.version().Compare(l.Version) < 0 {
			before = ShowVersion(p.version()).Text
		}
	}
	return before
}
