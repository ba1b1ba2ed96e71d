package views

import (
	"slices"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// failingServices reports the services whose clients are not served, and the locations in which
// the requests of another service fail.
func (l liveView) failingServices() (out []api.Problem) {
	symptoms := [...]string{
		snapshot.NoUsableBackend: "no backend is usable",
		snapshot.ServerErrors:    "requests end in server errors",
		snapshot.Rejections:      "requests are rejected, time out or fail the TLS handshake",
	}
	for _, id := range l.Service.Services {
		name := l.Service.Plan.Profiles[id].Name
		if f, failing := l.Applications.Failing[name]; failing {
			out = append(out, api.NewProblem(catalogue.ServiceFailing, "profile/"+string(name),
				"%s is failing: %s", name, symptoms[f.Symptom]).From(api.Instant(f.Since)))
			continue
		}
		for _, at := range l.failingIn(id) {
			a, subject := l.AssessFor(id, routing.LocationName(at)), "profileLocation/"+string(name)+"/"+at
			if a.Application == snapshot.RequestsFail && !a.Withheld() {
				out = append(out,
					api.NewProblem(catalogue.RequestsFailing, subject, "%s in %s: requests do not succeed", name, at))
			}
		}
	}
	return out
}

// withoutReported returns the problems of failingServices, except for the locations that already have a warning.
func withoutReported(failing, reported []api.Problem) []api.Problem {
	return slices.DeleteFunc(slices.Clone(failing), func(f api.Problem) bool {
		saysSo := func(p api.Problem) bool { return p.Subject == f.Subject && p.Severity != catalogue.Info }
		return f.Code == catalogue.RequestsFailing && slices.ContainsFunc(reported, saysSo)
	})
}

func (l liveView) isFailing(service routing.ProfileID) bool {
	_, failing := l.Applications.Failing[l.Service.Plan.Profiles[service].Name]
	return failing
}

// failsIn reports whether the application of a service fails in a location.
func (l liveView) failsIn(service routing.ProfileID, at routing.LocationName) bool {
	a := l.AssessProfile(service)[at]
	return a.Application.Down() || l.isFailing(service) && a.Reason == snapshot.ReasonDown
}

// failingIn lists the locations in which the application of a service fails.
func (l liveView) failingIn(service routing.ProfileID) (out []string) {
	for at := range l.AssessProfile(service) {
		if at != "" && l.failsIn(service, at) {
			out = append(out, string(at))
		}
	}
	slices.Sort(out)
	return out
}

// failingAt lists the services whose application fails in a location.
func (l liveView) failingAt(at routing.LocationName) (out []string) {
	for _, id := range l.Service.Services {
		if l.failsIn(id, at) {
			out = append(out, string(l.Service.Plan.Profiles[id].Name))
		}
	}
	return out
}
