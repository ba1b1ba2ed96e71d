package views

import (
	"strings"

	"meridian/admin/api"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/routing"
)

// withMaintenance adds the services that are in maintenance to a list of problems, and makes the other
// problems of those services and their backends informational.
func (l liveView) withMaintenance(list []api.Problem) []api.Problem {
	if !l.HasMaintenance() {
		return list
	}
	idle := l.BackendsInMaintenance()
	for i, p := range list {
		kind, name, _ := strings.Cut(p.Subject, "/")
		isIdle := (kind == "backend" || kind == "pool") && idle[strings.ToLower(name)]
		if id, known := l.Structure.ProfileID(l.profileOfSubject(p.Subject)); isIdle || known && l.MaintenanceOf(id) != nil {
			list[i] = p.As(catalogue.Info)
		}
	}
	for _, id := range l.Service.Services {
		if m := l.MaintenanceOf(id); m != nil {
			name := string(l.Service.Plan.Profiles[id].Name)
			list = append(list, api.NewProblem(catalogue.InMaintenance, "profile/"+name,
				"%s is in maintenance%s. To end it, run: meridian service maintenance %[1]s --off", name, l.describeOverride(m.By)))
		}
	}
	return list
}

// profileOfSubject returns the profile that the subject of a problem belongs to, or "". The checks of a
// gateway belong to none, because all services depend on them.
func (l liveView) profileOfSubject(subject string) routing.ProfileName {
	target, isTarget := strings.CutPrefix(subject, "target/")
	if m := l.Index.Monitor[healthprobe.TargetID(target)]; isTarget && m != nil && m.Gateway == "" {
		return m.Profile
	}
	profile, _ := profileAndLocation(subject)
	return routing.ProfileName(profile)
}
