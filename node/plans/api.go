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
	"meridian/node/journal"
	"meridian/node/members"
)

// Plan shows the plan as the cluster has it.
func (pl *Plans) Plan(context.Context) (api.PlanState, error) {
	l, err := pl.current.Serving()
	if err != nil {
		return api.PlanState{}, err
	}
	out := api.PlanState{
		Version: ShowVersion(l.Version), Source: pl.Config.PlanSource, Writer: pl.showWriter(),
		At: api.Instant(l.Applied), Provisional: l.Provisional(), Fork: pl.fork() != nil, Held: pl.showHeld(), Rejected: pl.showRejected(l),
	}
	if out.Source == "file" && out.Writer.Here {
		out.File = pl.path
	}
	if h, known := pl.members.Replicas.Newest(); known {
		out.At, out.By, out.Reason = api.Instant(h.At), h.By, h.Reason
		if out.Source == "file" {
			out.File = h.Source
		}
	}
	out.Nodes, out.Schedules = pl.planNodes(l), l.Schedules()
	return out, nil
}

func (pl *Plans) showWriter() api.PlanWriter {
	id := pl.Writer()
	if id == "" {
		return api.PlanWriter{Why: "no node of the primary location has registered yet"}
	}
	w := api.PlanWriter{Node: string(id), Name: pl.members.NameOf(id), Here: id == pl.members.Replicas.Id(), Reachable: true}
	if r, known := pl.members.Directory().Node(intent.NodeID(id)); known {
		w.Location = r.Location
	}
	switch h, known := pl.members.Replicas.Newest(); {
	case !pl.Clustered():
		w.Why = "it has no cluster block: it writes its plan alone"
	case known:
		w.Why = fmt.Sprintf("it writes term %d", h.Term)
	default:
		w.Why = "it is the first node with a service document, preferring the primary location"
	}
	if pl.members.Gossip()[id].State != cluster.Alive {
		w.Reachable, w.Why = false, w.Why+", and cannot be reached"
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
	for _, r := range h.Refusals {
		out.Problems = append(out.Problems, showRefusal(r))
	}
	return out
}

func showRefusal(r refusal) api.PlanRefusal {
	return api.PlanRefusal{Node: string(r.Node), Name: r.Name, Problems: showProblems(r.Problems)}
}

func showProblems(lines []problemLine) []api.PlanProblem {
	var out []api.PlanProblem
	for _, p := range lines {
		out = append(out, api.PlanProblem(p))
	}
	return out
}

func (pl *Plans) planNodes(l *current.Live) []api.PlanNode {
	newest := l.Version
	if h, known := pl.members.Replicas.Newest(); known && h.Version().Compare(newest) > 0 {
		newest = h.Version()
	}
	reports, gossip := pl.members.Reports(), pl.members.Gossip()
	var out []api.PlanNode
	for _, r := range pl.members.Registered() {
		x := api.PlanNode{Node: string(r.ID), Name: r.Name, Location: string(r.Place), Reachable: gossip[r.ID].State == cluster.Alive}
		h, known := reports[r.ID]
		if r.ID == pl.members.Replicas.Id() {
			h, known = members.Report{Report: pl.Report(), LastSeen: time.Now()}, true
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

// bundleOf reads a plan from the API.
func bundleOf(b api.Bundle) (*configs.Bundle, error) {
	files := map[string][]byte{}
	for _, f := range b.Files {
		files[f.Path] = f.Data
	}
	out, err := configs.NewBundle(cmp.Or(b.Name, "service.yaml"), []byte(b.Document), func(path string) ([]byte, error) {
		if data, there := files[path]; there {
			return textfile.Decode(data)
		}
		return nil, fmt.Errorf("file %q: it is not among the files sent", path)
	})
	if err != nil {
		return nil, api.Errorf(api.Invalid, "%v", err)
	}
	return out, nil
}

// Draft compiles a plan here. Nothing else is done with it.
func (pl *Plans) Draft(in api.Bundle) (*current.Generation, error) {
	b, err := bundleOf(in)
	if err != nil {
		return nil, err
	}
	g, err := pl.Compiler.Compile(b, "api", pl.NextVersion(), pl.current.Load().Lend())
	if err != nil {
		return nil, api.Errorf(api.Invalid, "%v", err)
	}
	return g, nil
}

// CheckPlan compiles a plan here and at every node that can be reached.
func (pl *Plans) CheckPlan(ctx context.Context, in api.Bundle) (api.PlanCheck, error) {
	b, err := bundleOf(in)
	if err != nil {
		return api.PlanCheck{}, err
	}
	before := pl.current.Load()
	g, err := pl.Compiler.Compile(b, "api", pl.NextVersion(), before.Lend())
	if err != nil {
		return api.PlanCheck{Problems: showProblems(problemsOf(err))}, nil
	}
	v := ShowVersion(g.Version)
	out := api.PlanCheck{OK: true, Version: &v, Problems: showProblems(problemsOf(g.Service.Warnings))}
	if len(g.Service.Warnings) == 0 {
		out.Problems = nil
	}
	for _, d := range pl.dangers(before, g, nil) {
		out.Rules, out.OK = append(out.Rules, d.Rule+": "+d.Text), false
	}
	for _, r := range pl.askOthers(ctx, g) {
		out.Nodes, out.OK = append(out.Nodes, showRefusal(r)), false
	}
	if before != nil {
		out.Answers, out.Hidden = current.Compare(before, g), pl.hidden(before, g)
	}
	return out, nil
}

// hidden lists the settings of a plan that operators' orders override.
func (pl *Plans) hidden(l *current.Live, g *current.Generation) []api.HiddenSetting {
	outcome := intent.Fold(g.WantedOf(pl.members.Replicas.Held()))
	var out []api.HiddenSetting
	for t, e := range outcome.Effective {
		if by := journal.Counting(&e); by != nil && t.Property.Documented() && journal.EffectiveText(&e) != e.Plan {
			out = append(out, api.HiddenSetting{Object: string(t.Object), Property: string(t.Property), Plan: e.Plan, Intent: *pl.orders.Shown(by, l)})
		}
	}
	slices.SortFunc(out, func(a, b api.HiddenSetting) int { return strings.Compare(a.Object+a.Property, b.Object+b.Property) })
	return out
}

// PlanDocument returns a plan; "" is the one in service.
func (pl *Plans) PlanDocument(ctx context.Context, version string) (api.Bundle, error) {
	l := pl.current.Load()
	if l != nil && (version == "" || isNamed(l.Version, version)) {
		return showBundle(l.Bundle, l.Version), nil
	}
	if version == "" {
		return api.Bundle{}, api.Errorf(api.Unavailable, "no plan is in service yet")
	}
	kept, err := pl.pastNamed(ctx, version)
	if err != nil {
		return api.Bundle{}, err
	}
	return showBundle(kept.bundle, kept.version), nil
}

func showBundle(b *configs.Bundle, v intent.PlanVersion) api.Bundle {
	shown := ShowVersion(v)
	out := api.Bundle{Version: &shown, Document: string(b.Document), Name: "service.json"}
	for _, f := range b.Files {
		out.Files = append(out.Files, api.File{Path: f.Name, SHA256: sumOf(f.Data), Data: f.Data})
	}
	return out
}

// PlanHistory lists the plans, newest first.
func (pl *Plans) PlanHistory(_ context.Context, limit int) ([]api.PlanEntry, error) {
	l := pl.current.Load()
	lost := pl.lost()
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
		if slices.ContainsFunc(lost, func(o pastPlan) bool { return o.version() == p.version() }) {
			e.Restore = restoreCommand(p.version())
		}
		out = append(out, e)
	}
	return out, nil
}

// PlanDiff compares the answers of two plans, both with the present health.
func (pl *Plans) PlanDiff(ctx context.Context, from, to string) (api.PlanDiff, error) {
	l, err := pl.current.Serving()
	if err != nil {
		return api.PlanDiff{}, err
	}
	if from == "" {
		from = pl.planBefore(l)
	}
	a, err := pl.compiled(ctx, from, l)
	if err != nil {
		return api.PlanDiff{}, err
	}
	b, err := pl.compiled(ctx, to, l)
	if err != nil {
		return api.PlanDiff{}, err
	}
	former := *l
	former.Folding, former.Intents = a.Fold(nil, l.Verdicts, l.Addresses, nil, l.Folded), nil
	former.Snapshot = former.Folding.Snapshot()
	return api.PlanDiff{
		From: ShowVersion(a.Version), To: ShowVersion(b.Version), Answers: *current.Compare(&former, b),
		Document: documentDiff(a.Bundle, b.Bundle),
	}, nil
}

// compiled returns a plan compiled; "" is the one in service.
func (pl *Plans) compiled(ctx context.Context, name string, l *current.Live) (*current.Generation, error) {
	if name == "" || isNamed(l.Version, name) {
		return l.Generation, nil
	}
	kept, err := pl.pastNamed(ctx, name)
	if err != nil {
		return nil, err
	}
	g, err := pl.Compiler.Compile(kept.bundle, "history", kept.version, l.Generation)
	if err != nil {
		return nil, api.Errorf(api.Invalid, "plan %s cannot be compiled any more: %s", name, Reason(err))
	}
	return g, nil
}

// planBefore names the plan before the one in service; if there was none, the
// one in service.
func (pl *Plans) planBefore(l *current.Live) string {
	before := ""
	for _, p := range pl.history() {
		if !p.Superseded && p.version().Compare(l.Version) < 0 {
			before = ShowVersion(p.version()).Text
		}
	}
	return before
}
