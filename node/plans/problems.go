package plans

import (
	"time"

	"meridian/internal/catalogue"
	"meridian/node/support/problems"
)

// ReportProblems reports plans that are held, superseded, forked or provisional, a plan that
// this node cannot apply, and an ignored service document.
func (pl *Plans) ReportProblems(add problems.Add) {
	if h := pl.held.Load(); h != nil {
		add(catalogue.PlanHeld, "plan", "%s", h.Error())
	}
	if r := pl.applyErr.Load(); r != nil {
		add(catalogue.PlanRefused, "plan", refusedFormat, r.version.Seq, r.reason+pl.noPlanAdvice())
	}
	pl.reportCrash(add)
	if hash := pl.ignored.Load(); hash != nil && pl.planHash() != *hash {
		add(catalogue.PlanFileIgnored, "plan", "%s differs from the plan: %s", pl.path, pl.whyIgnored())
	}
	for _, p := range pl.unresolved() {
		add(catalogue.PlanSuperseded, "plan/"+ShowVersion(p.version()).Text, "%s", describeSuperseded(p))
	}
	if f := pl.fork(); f != nil {
		add(catalogue.PlanFork, "plan", "two nodes acted as primary and committed different plans as version %s. All nodes keep the plan with the higher hash. Check that it has your changes with meridian plan show", f)
	}
	if l := pl.current.Load(); l != nil && pl.opts.Clustered && l.Provisional() && time.Since(pl.group.Started()) > 10*settleTime {
		add(catalogue.PlanProvisional, "plan", "no node has committed a plan yet, so this node is serving its local service document. Check that the primary is running and reachable with meridian nodes")
	}
}

// noPlanAdvice returns a sentence to append to a message if this node is a primary that can use none
// of its plans. Without an active plan, it accepts a new one only from a file.
func (pl *Plans) noPlanAdvice() string {
	if pl.path != "" || pl.current.Load() != nil || !pl.Refused() || pl.Primary() != pl.heads.ID() {
		return ""
	}
	return ". This node is the primary and can use none of its saved plans. Promote a node that serves the plan, " +
		"or add service: FILE with a corrected document and planSource: file to this node's file, and restart it"
}

// planHash returns the hash of the active plan, or "" if there is none.
func (pl *Plans) planHash() string {
	if l := pl.current.Load(); l != nil {
		return l.Version.Hash
	}
	return ""
}
