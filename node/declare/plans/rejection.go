package plans

import (
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/node/base/members/nodereport"
	"meridian/node/state/snapshot"
)

// maxReportedSuperseded limits the superseded plans listed in a node's report.
const maxReportedSuperseded = 4

// rejection describes why this node's service document was rejected. It returns nil if
// it was not.
func (st *Status) rejection(l *snapshot.Live) *nodereport.Rejection {
	if l == nil || l.Rejected == "" {
		return nil
	}
	out := &nodereport.Rejection{File: st.o.File, Since: st.o.Group.Started().UTC(), Why: l.Rejected}
	if since := st.loader.rejectedAt.Load(); since != nil {
		out.Since = since.UTC()
	}
	if h := st.failures.held.Load(); h != nil {
		out.Held = h.Error() == out.Why
	}
	return out
}

// findRejection returns the rejection of this node's service document, or else that of
// the primary's, together with the node's name. r is nil if neither was rejected, or if
// this node already reports its document as a held plan.
func (st *Status) findRejection(l *snapshot.Live) (r *nodereport.Rejection, name string) {
	switch r = st.rejection(l); {
	case r != nil && r.Held:
		return nil, ""
	case r != nil:
		return r, st.o.Node
	}
	w := st.role.Primary()
	if w == "" || w == st.o.Heads.Any.ID() {
		return nil, ""
	}
	return st.o.Members.Reports()[w].Rejected, st.o.Members.NameOf(w)
}

// showRejected converts the result of findRejection for the admin API. It returns nil
// if no document was rejected.
func (st *Status) showRejected(l *snapshot.Live) *api.PlanRejected {
	r, name := st.findRejection(l)
	if r == nil {
		return nil
	}
	return &api.PlanRejected{Node: name, File: r.File, Since: r.Since, Why: r.Why}
}

// RejectionProblems reports a rejected service document on this node or on the primary.
func (st *Status) RejectionProblems(l *snapshot.Live) []api.Problem {
	r, name := st.findRejection(l)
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
func (st *Status) FillReport(r *nodereport.Report, l *snapshot.Live) {
	r.Term, r.Seq, r.Hash = l.Version.Term, l.Version.Seq, l.Version.Hash
	r.PlanSource = st.file.source()
	r.Rejected = st.rejection(l).Short()
	if f := st.failures.applyErr.Load(); f != nil {
		r.Refused, r.RefusedSeq = f.reason, f.version.Seq
	}
	lost := st.history.Unresolved()
	for _, p := range lost[:min(len(lost), maxReportedSuperseded)] {
		r.Superseded = append(r.Superseded, p.Version())
	}
}
