package views

import (
	"cmp"
	"maps"
	"slices"

	"meridian/admin/api"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
)

// notChecked notes the targets that no location can probe, grouped by reason.
func (l liveView) notChecked() (out []api.Problem) {
	byReason := map[healthprobe.Reason][]string{}
	var withdrawn []string
	for id, d := range l.Statuses {
		if d.NotChecked != "" && d.Failing {
			withdrawn = append(withdrawn, string(id))
		} else if d.NotChecked != "" {
			byReason[d.NotChecked] = append(byReason[d.NotChecked], string(id))
		}
	}
	if slices.Sort(withdrawn); len(withdrawn) > 0 {
		problems.Collect(&out)(catalogue.TargetNeverReached, "prober/"+string(healthprobe.ReasonNoHairpin),
			"this node has never reached %s in its own location, and no other location is in contact to check, "+
				"so DNS prefers endpoints that pass their probes", problems.Abbreviate(withdrawn))
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		slices.Sort(byReason[reason])
		out = append(out, api.NewProblem(catalogue.TargetNotChecked, "prober/"+string(reason),
			"no location can probe %s (%s), so DNS follows any other targets in the same location",
			problems.Abbreviate(byReason[reason]), reason))
	}
	return out
}

// vantageProblems reports the targets on which this node does not vote because of where it is
// or what it lacks.
func (l liveView) vantageProblems(verdicts []healthprobe.Verdict) (out []api.Problem) {
	var silent, unplaced, unavailable []string
	var lack string
	for i := range verdicts {
		v := &verdicts[i]
		if why := v.Unavailable(); why != "" {
			unavailable, lack = append(unavailable, string(v.Target)), cmp.Or(lack, why)
		}
		switch {
		case v.Doubted:
			silent = append(silent, string(v.Target))
		case v.Trouble.Reason == healthprobe.ReasonNeverReached:
			unplaced = append(unplaced, string(v.Target))
		}
	}
	add := problems.Collect(&out)
	if len(unavailable) > 0 {
		add(catalogue.ProbeUnavailable, "prober",
			"this node cannot run a check of %s: %s", problems.Abbreviate(unavailable), lack)
	}
	if len(silent) > 0 {
		add(catalogue.OwnNetworkDoubtful, "prober", "this node cannot reach %s, but its own public network may be at fault, "+
			"so the other nodes ignore its vote. For details, run: meridian health --matrix", problems.Abbreviate(silent))
	}
	if len(unplaced) > 0 {
		add(catalogue.TargetNeverReached, "prober",
			"this node has never reached %s, although other locations do, so it does not vote. "+
				"Check the firewall or, if the endpoint is in this location, set its location", problems.Abbreviate(unplaced))
	}
	return out
}
