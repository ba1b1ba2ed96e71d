package plans

import (
	"context"
	"path/filepath"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/base/planhead"
	"meridian/node/base/problems"
	"meridian/node/declare/plans/planstore"
	"meridian/node/declare/plans/primary"
	"meridian/node/declare/plans/sources"
	"meridian/node/state/snapshot"
)

// Status describes the active plan, its problems and the effect of a draft.
type Status struct {
	o        *Options
	history  *planstore.History
	role     *primary.Role
	file     *serviceFile
	failures *Failures
	checks   *checker
	loader   *Loader
	merger   *merger

	confirmations sync.Map // results of compareSuperseded, by the hash of the superseded plan
}

// Plan returns the active plan, its primary, and the plan that each node serves.
func (st *Status) Plan(context.Context) (api.PlanState, error) {
	l, err := st.o.Publisher.Serving()
	if err != nil {
		return api.PlanState{}, err
	}
	out := api.PlanState{
		Version: planhead.ShowVersion(l.Version), Source: st.file.primarySource(), Writer: st.role.Show(),
		At: api.Instant(l.Applied), Provisional: l.Provisional(), Fork: st.failures.fork() != nil,
		Held: st.showHeld(), Rejected: st.showRejected(l), Trial: st.o.Canary.Progress(),
	}
	if path, err := filepath.Abs(st.o.File); err == nil && st.file.source() == "file" {
		out.LocalFile = &api.NodeFile{Path: path, Source: sources.NodePrefix + st.o.Node}
	}
	if out.Source == "file" && out.Writer.Here {
		out.File = st.o.File
	}
	if h, known := st.o.Heads.Newest(); known {
		out.At, out.By, out.Reason = api.Instant(h.At), h.By, h.Reason
		if out.Source == "file" && !out.Writer.Here {
			out.File = h.Source
		}
	}
	out.Nodes, out.Schedules = st.planNodes(l), l.Schedules()
	return out, nil
}

func (st *Status) showHeld() *api.PlanHeld {
	h := st.failures.held.Load()
	if h == nil {
		return nil
	}
	v := planhead.ShowVersion(h.Version)
	out := &api.PlanHeld{Version: &v, Since: h.At.UTC(), Why: h.Error(), Problems: h.Rejections}
	for _, d := range h.Dangers {
		out.Rules = append(out.Rules, d.Rule)
	}
	return out
}

func (st *Status) planNodes(l *snapshot.Live) []api.PlanNode {
	newest := l.Version
	if h, known := st.o.Heads.Newest(); known && h.Version().Compare(newest) > 0 {
		newest = h.Version()
	}
	reports, gossip := st.o.Members.Reports(), st.o.Members.Gossip()
	var out []api.PlanNode
	for _, r := range st.o.Members.Registered() {
		x := api.PlanNode{Node: string(r.ID), Name: r.Name, Location: string(r.Place), Reachable: gossip[r.ID].State == cluster.Alive}
		h, known := reports[r.ID]
		if r.ID == st.o.Heads.Any.ID() {
			h, known = members.Report{LastSeen: time.Now()}, true
			st.FillReport(&h.Report, l)
		}
		if known {
			v := planhead.ShowVersion(h.Plan())
			x.Version, x.Current, x.LastSeen = &v, h.Plan() == newest, api.Instant(h.LastSeen)
		}
		if h.Refused != "" {
			x.Refusal = &api.PlanRefusal{Node: string(r.ID), Name: r.Name, Problems: []api.PlanProblem{{Message: h.Refused}}}
		}
		out = append(out, x)
	}
	return out
}

// ReportProblems reports plans that are held, superseded, forked or provisional, a plan that
// this node cannot apply, and an ignored service document.
func (st *Status) ReportProblems(add problems.Add) {
	if h := st.failures.held.Load(); h != nil {
		add(catalogue.PlanHeld, "plan", "%s", h.Error())
	}
	if r := st.failures.applyErr.Load(); r != nil {
		add(catalogue.PlanRefused, "plan", refusedFormat, r.version.Seq, r.reason+st.failures.noPlanAdvice())
	}
	st.o.Crashes.ReportCrash(add)
	st.file.reportProblem(add)
	for _, p := range st.history.Unresolved() {
		add(catalogue.PlanSuperseded, "plan/"+planhead.ShowVersion(p.Version()).Text, "%s%s",
			planstore.DescribeSuperseded(p), st.compareSuperseded(p.Version()).confirmation)
	}
	if f := st.failures.fork(); f != nil {
		add(catalogue.PlanFork, "plan", "two nodes acted as primary and committed different plans as version %s. "+
			"All nodes keep the plan with the higher hash. Check that it has your changes with meridian plan show", f)
	}
	l := st.o.Publisher.Load()
	if l != nil && st.o.Clustered && l.Provisional() && time.Since(st.o.Group.Started()) > 10*primary.SettleTime {
		add(catalogue.PlanProvisional, "plan",
			"no primary has committed a plan yet, so this node serves its local service document (%s)", st.role.Show().Why)
	}
}
