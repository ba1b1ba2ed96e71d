package plans

import (
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/node/current"
	"meridian/node/members/nodereport"
)

// rejection describes why this node's service document was rejected. It returns nil if
// it was not.
func (pl *Plans) rejection(l *current.Live) *nodereport.Rejection {
	if l == nil || l.Rejected == "" {
		return nil
	}
	out := &nodereport.Rejection{File: pl.path, Since: pl.group.Started().UTC(), Why: l.Rejected}
	if since := pl.rejectedAt.Load(); since != nil {
		out.Since = since.UTC()
	}
	if h := pl.held.Load(); h != nil {
		out.Held = h.Error() == out.Why
	}
	return out
}

// findRejection returns the rejection of this node's service document, or else that of
// the primary's, together with the node's name. r is nil if neither was rejected, or if
// this node already reports its document as a held plan.
func (pl *Plans) findRejection(l *current.Live) (r *nodereport.Rejection, name string) {
	switch r = pl.rejection(l); {
	case r != nil && r.Held:
		return nil, ""
	case r != nil:
		return r, pl.opts.Node
	}
	w := pl.Primary()
	if w == "" || w == pl.heads.ID() {
		return nil, ""
	}
	return pl.members.Reports()[w].Rejected, pl.members.NameOf(w)
}

// showRejected converts the result of findRejection for the admin API. It returns nil
// if no document was rejected.
func (pl *Plans) showRejected(l *current.Live) *api.PlanRejected {
	r, name := pl.findRejection(l)
	if r == nil {
		return nil
	}
	return &api.PlanRejected{Node: name, File: r.File, Since: r.Since, Why: r.Why}
}

// RejectionProblems reports a rejected service document on this node or on the primary.
func (pl *Plans) RejectionProblems(l *current.Live) []api.Problem {
	r, name := pl.findRejection(l)
	if r == nil {
		return nil
	}
	code := catalogue.PlanRejected
	if r.Held {
		code = catalogue.PlanHeld
	}
	return []api.Problem{api.NewProblem(code, "plan", "%s on node %s has been rejected since %s, so plan %d is still active: %s",
		r.File, name, r.Since.Format(time.RFC3339), l.Serial, strings.TrimSpace(r.Why)).From(api.Instant(r.Since))}
}

// FillReport adds the active plan, and any rejected, failed or superseded plans, to
// this node's report.
func (pl *Plans) FillReport(r *nodereport.Report, l *current.Live) {
	r.Term, r.Seq, r.Hash, r.Provisional = l.Version.Term, l.Version.Seq, l.Version.Hash, l.Provisional()
	r.PlanSource = pl.source()
	r.Rejected = pl.rejection(l).Short()
	if f := pl.applyErr.Load(); f != nil {
		r.Refused, r.RefusedSeq = f.reason, f.version.Seq
	}
	lost := pl.unresolved()
	for _, p := range lost[:min(len(lost), maxReportedSuperseded)] {
		r.Superseded = append(r.Superseded, p.version())
	}
}
