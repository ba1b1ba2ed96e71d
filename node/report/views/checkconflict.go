package views

import (
	"slices"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/base/problems"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// checkConflicts reports the checks that services make of locations while the cluster has nodes
// that ignore them. Those nodes do not vote, so this node's own probes are the only evidence.
func (vw *Views) checkConflicts(l *snapshot.Live) []api.Problem {
	if vw.o.Prober == nil || !slices.ContainsFunc(vw.o.Registry.Others(), members.Registration.IsOld) {
		return nil
	}
	return liveView{l}.checkConflicts(vw.o.Prober.Verdicts())
}

// checkConflicts reports one problem for each profile whose own check gives another result than
// the check of a gateway, or has no result yet. A rolling upgrade must not continue in either case.
func (l liveView) checkConflicts(verdicts []healthprobe.Verdict) (out []api.Problem) {
	add, reported := problems.Collect(&out), map[routing.ProfileName]bool{}
	for i := range verdicts {
		v := &verdicts[i]
		m := l.Index.Monitor[v.Target]
		if m == nil || m.Refines == "" || m.Service != "" || reported[m.Profile] {
			continue
		}
		if why := l.conflict(m, v); why != "" {
			reported[m.Profile] = true
			add(catalogue.CheckConflict, "profile/"+string(m.Profile),
				"%s %s. Nodes of release 0.3.0 or earlier ignore this check, and it takes effect once all are upgraded, "+
					"so do not upgrade another node yet. "+
					"For details, run: meridian health probe %[1]s", v.Target, why)
		}
	}
	return out
}

// conflict explains how a service's check differs from that of its gateway, or returns "".
func (l liveView) conflict(m *configs.Monitor, v *healthprobe.Verdict) string {
	const advice = ". Correct or remove the profile's monitorConfig"
	gatewayDown := l.Health(m.Refines) == routing.Down
	switch {
	case l.Leaving(l.Index.Monitor[m.Refines].Gateway), l.outageDrillOf(m.ID, m.Refines) != "":
	case v.Observed.IsZero() && v.Trouble.At.IsZero() && !gatewayDown:
		return "has not been probed yet"
	case v.Last.Reason.Failure() && !gatewayDown:
		return "fails (" + string(v.Last.Reason) + "), although its gateway is up" + advice
	case v.Last.Reason == healthprobe.ReasonOK && gatewayDown:
		return "succeeds, although its gateway is down, so clients would stay there" + advice
	}
	return ""
}
