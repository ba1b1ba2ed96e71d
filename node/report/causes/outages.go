package causes

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/routing"
)

// sameOutage is the time within which services must fail to share a cause.
const sameOutage = 30 * time.Second

// isOutage reports whether a problem is a failing service, or one whose endpoints all went down after a change.
func isOutage(p *api.Problem) bool { return p.Code == catalogue.ServiceFailing || changeIn(p) != "" }

// groupOutages gives one cause to the services that began to fail together, and to the problems of their parts.
func (g *grouping) groupOutages(problems []api.Problem) {
	var failing []*api.Problem
	for i := range problems {
		if isOutage(&problems[i]) {
			failing = append(failing, &problems[i])
		}
	}
	if len(failing) == 0 {
		return
	}
	now := time.Now()
	since := func(p *api.Problem) time.Time { return *cmp.Or(p.Since, &now) }
	slices.SortStableFunc(failing, func(a, b *api.Problem) int { return since(a).Compare(since(b)) })
	causes, first := map[string]string{}, map[string]*api.Problem{} // by subject in lower case, and by change
	for _, p := range failing {
		if causes[p.Subject] != "" {
			continue
		}
		change := changeIn(p)
		if first[change] == nil || since(p).Sub(since(first[change])) > sameOutage {
			first[change] = p
		}
		for _, subject := range append(g.partsOf(p), p.Subject) {
			causes[strings.ToLower(subject)] = first[change].Subject + "/failing"
		}
	}
	g.addDependents(problems, causes)
	g.absorb(problems, causes)
}

// addDependents adds the subjects that are not parts of one service to causes.
func (g *grouping) addDependents(problems []api.Problem, causes map[string]string) {
	for _, p := range problems {
		subject := strings.ToLower(p.Subject)
		if strings.HasPrefix(p.FollowsFrom, "profileLocation/") { // steering's summary of many services
			causes[strings.ToLower(p.FollowsFrom)] = causes[subject]
		}
		if g.Service.Derived[routing.ProfileName(strings.TrimPrefix(p.Subject, "profile/"))] { // a location's own name
			causes[subject] = causes["profile/"+g.Service.Name]
		}
		if host, ok := strings.CutPrefix(p.Subject, "certificate/"); ok && p.Severity == catalogue.Critical {
			for _, id := range g.Service.ProfilesOf(host) {
				service := "profile/" + string(g.Service.Plan.Profiles[id].Name)
				causes[subject] = cmp.Or(causes[subject], causes[service])
			}
		}
	}
}

// absorb sets the causes that are given by subject. An unreachable location remains a cause of its own.
func (g *grouping) absorb(problems []api.Problem, causes map[string]string) {
	for i := range problems {
		p := &problems[i]
		unreachable := g.isSilent(routing.LocationName(strings.TrimPrefix(p.Cause, api.CauseLocation+"/")))
		if isOutage(p) || isSerious(p) && p.Code != catalogue.CheckNeverPassed && !unreachable {
			p.Cause = cmp.Or(causes[strings.ToLower(p.Subject)], p.Cause)
		}
	}
}

// partsOf returns the subjects that can have problems because a service fails.
func (g *grouping) partsOf(p *api.Problem) (subjects []string) {
	service := strings.TrimPrefix(p.Subject, "profile/")
	id, known := g.Structure.ProfileID(routing.ProfileName(service))
	if !known {
		return nil
	}
	for at := range g.AssessProfile(id) {
		if subjects = append(subjects, "profileLocation/"+service+"/"+string(at)); g.lost[at] {
			subjects = append(subjects, "location/"+string(at))
		}
	}
	for endpoint := range g.Endpoints(g.Tree(id)...) {
		for _, target := range g.TargetsOf(g.Structure.Endpoint(endpoint)) {
			subjects = append(subjects, "target/"+string(target))
		}
	}
	if p.Code != catalogue.ServiceFailing {
		return subjects
	}
	var backends []string
	for _, i := range g.Service.Uses[id].APIs {
		backends = append(backends, cmp.Or(g.Service.APIs[i].Backend, "gateway.backend"))
	}
	for _, i := range g.Service.Uses[id].Listeners {
		backends = append(backends, g.Service.Listeners[i].Backends()...)
	}
	for _, name := range backends {
		subjects = append(subjects, "backend/"+name, "pool/"+name)
		for _, member := range g.MembersOf(name) {
			subjects = append(subjects, "backend/"+member.Backend)
		}
	}
	return subjects
}

// changeIn returns the sentences about the preceding change in the text of a problem, or "".
func changeIn(p *api.Problem) string {
	if i := strings.Index(p.Text, api.AfterChange); i >= 0 {
		return p.Text[i+1:]
	}
	return ""
}

// compose sets the text of a cause. It counts the services that fail together.
func (c *cause) compose() {
	others := -1
	for _, p := range c.problems {
		if p.Code == catalogue.ServiceFailing {
			others, c.Since = others+1, cmp.Or(c.Since, p.Since)
		}
	}
	if others > 0 {
		c.Summary = strings.Replace(c.Summary, " is ", " and "+api.Counted(others, "other service")+" are ", 1)
	}
	c.Compose()
}

// outageRank sorts the outages that follow a change first, and then the other failing services.
func outageRank(c *api.Cause) int {
	switch {
	case strings.Contains(c.Text, api.AfterChange):
		return 0
	case c.Code == catalogue.ServiceFailing:
		return 1
	}
	return 2
}
