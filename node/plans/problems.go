package plans

import (
	"time"

	"meridian/node/base"
)

// PlanProblems reports plans that are held, refused, ignored, superseded,
// forked or provisional.
func (pl *Plans) PlanProblems(add base.Add) {
	if h := pl.held.Load(); h != nil {
		add("warning", "plan_held", "plan", "%s", h.Error())
	}
	if r := pl.Refused.Load(); r != nil {
		add("critical", "plan_refused", "plan", "plan %d cannot be served here, the last one stays: %s", r.version.Seq, r.why)
	}
	if hash := pl.ignored.Load(); hash != nil && pl.planHash() != *hash {
		add("info", "plan_file_ignored", "plan", "%s differs from the plan: %s", pl.path, pl.whyIgnored())
	}
	for _, p := range pl.lost() {
		add("warning", "plan_superseded", "plan/"+ShowVersion(p.version()).Text, "%s", describeLost(p))
	}
	if f := pl.fork(); f != nil {
		add("critical", "plan_fork", "plan", "two plans of version %s were written: two nodes took themselves for the writer; the one with the greater hash is kept everywhere", f)
	}
	if l := pl.current.Load(); l != nil && pl.Clustered() && l.Provisional() && time.Since(pl.Started) > 10*settleTime {
		add("warning", "plan_provisional", "plan", "no node has written a plan yet: this one serves its own file")
	}
}

// planHash is the hash of the plan in service; empty where there is none.
func (pl *Plans) planHash() string {
	if l := pl.current.Load(); l != nil {
		return l.Version.Hash
	}
	return ""
}
