package plans

import (
	"fmt"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/node/current"
	"meridian/node/replica"
)

// rejection returns what is wrong with this node's document; nil: nothing.
func (pl *Plans) rejection(l *current.Live) *replica.Rejection {
	if l == nil || l.Rejected == "" {
		return nil
	}
	out := &replica.Rejection{File: pl.path, Since: pl.Started.UTC(), Why: l.Rejected}
	if since := pl.rejectedAt.Load(); since != nil {
		out.Since = since.UTC()
	}
	if h := pl.held.Load(); h != nil {
		out.Held = h.Error() == out.Why
	}
	return out
}

// rejectedAnywhere returns the document that should be in service and is not:
// that of this node, else that of the node that writes the plan. name is the
// name of that node. r is nil if there is none, or if this node reports it as a
// held plan.
func (pl *Plans) rejectedAnywhere(l *current.Live) (r *replica.Rejection, name string) {
	switch r = pl.rejection(l); {
	case r != nil && r.Held:
		return nil, ""
	case r != nil:
		return r, pl.Config.Name
	}
	w := pl.Writer()
	if w == "" || w == pl.members.Replicas.Id() {
		return nil, ""
	}
	return pl.members.Reports()[w].Rejected, pl.members.NameOf(w)
}

// showRejected shows the document that is not in service; nil: there is none.
func (pl *Plans) showRejected(l *current.Live) *api.PlanRejected {
	r, name := pl.rejectedAnywhere(l)
	if r == nil {
		return nil
	}
	return &api.PlanRejected{Node: name, File: r.File, Since: r.Since, Why: r.Why}
}

// RejectedProblem reports it as a problem.
func (pl *Plans) RejectedProblem(l *current.Live) []api.Problem {
	r, name := pl.rejectedAnywhere(l)
	if r == nil {
		return nil
	}
	code := "plan_rejected"
	if r.Held {
		code = "plan_held"
	}
	return []api.Problem{{
		Severity: "warning", Code: code, Subject: "plan", Since: api.Instant(r.Since),
		Text: fmt.Sprintf("%s of node %s cannot be taken over since %s, and plan %d goes on being served: %s",
			r.File, name, r.Since.Format(time.RFC3339), l.Serial, strings.TrimSpace(r.Why)),
	}}
}

// ReportPlan adds to a report which plan this node serves, and which it cannot.
func (pl *Plans) ReportPlan(r *replica.Report, l *current.Live) {
	r.Term, r.Seq, r.Hash, r.Provisional = l.Version.Term, l.Version.Seq, l.Version.Hash, l.Provisional()
	r.Rejected = pl.rejection(l).Short()
	if f := pl.Refused.Load(); f != nil {
		r.Refused, r.RefusedSeq = f.why, f.version.Seq
	}
	lost := pl.lost()
	for _, p := range lost[:min(len(lost), maxReportedLost)] {
		r.Superseded = append(r.Superseded, p.version())
	}
}
