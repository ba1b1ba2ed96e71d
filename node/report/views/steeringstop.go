package views

import (
	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
	"meridian/routing"
)

// steeringStops reports the overrides that stop automatic steering.
func (l liveView) steeringStops() (out []api.Problem) {
	add := problems.Collect(&out)
	for t := range l.Outcome.Effective {
		if _, inPlan := l.PlanText(t); t.Property != intent.SteeringStopped || !inPlan {
			continue
		}
		scope, command := "all profiles", "meridian steering resume"
		if profile, one := t.Object.ProfileSteering(); one {
			scope, command = "profile "+profile, command+" "+profile
		}
		if h := l.SteeringStop(t.Object); h != nil {
			add(catalogue.SteeringStopped, string(t.Object), "automatic steering of %s is stopped%s. To resume it, run: %s",
				scope, l.describeOverride(h), command)
		}
	}
	return sorted(out)
}

// steeringState returns api.ServiceStatus.SteeringState.
func (l liveView) steeringState(id routing.ProfileID) string {
	switch {
	case l.SteeringStopped(id):
		return "stopped"
	case l.SteeringMode(id) == routing.SteeringApply:
		return "active"
	}
	return ""
}
