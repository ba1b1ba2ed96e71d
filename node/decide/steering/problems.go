package steering

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
	"meridian/node/state/snapshot"
	"meridian/routing/steering"
)

// maxListed is the number of similar findings in a location above which they are summarized.
const maxListed = 3

// Problems returns the status problems of automatic steering.
func (s *Service) Problems(l *snapshot.Live) []api.Problem {
	out := summarize(allFindings(l, s.opts.Gates.Decisions()))
	if since := s.waitingSince.Load(); since != nil && time.Since(*since) > decisionLifetime {
		p := api.NewProblem(catalogue.SteeringUnavailable, "steering",
			"this node receives no steering decisions, so it cannot avoid failing locations. For the cause, run: meridian steering").From(api.Instant(*since))
		if anyApplies(l) {
			p.Severity = warning
		}
		out = append(out, p)
	}
	return out
}

// summarize turns findings into problems. Those that are summarized remain as consequences of
// the summary, so that each team still sees its own.
func summarize(findings []finding) (out []api.Problem) {
	groups := map[string][]finding{}
	for _, f := range findings {
		if f.Profile == "" {
			out = append(out, api.Problem{Severity: f.severity, Code: f.code, Subject: f.subject(), Text: f.sentence()})
		} else if f.code != "" {
			subject := fmt.Sprintf("profileLocation//%s/%s/%s", f.Location, f.code, f.severity) // no team owns the empty name
			groups[subject] = append(groups[subject], f)
		}
	}
	for _, subject := range slices.Sorted(maps.Keys(groups)) {
		group, cause := groups[subject], ""
		if f := group[0]; len(group) > maxListed {
			var names []string
			for _, member := range group {
				names = append(names, string(member.Profile))
			}
			cause = subject
			out = append(out, api.Problem{Severity: f.severity, Code: f.code, Subject: subject, Text: fmt.Sprintf(
				"%d services in %s are affected (%s). For example, %s: %s. To see all, run: meridian steering", len(group), f.Location, problems.Abbreviate(names), f.Profile, f.text)})
		}
		for _, f := range group {
			out = append(out, api.Problem{Severity: f.severity, Code: f.code, Subject: f.subject(), Text: f.sentence(), FollowsFrom: cause})
		}
	}
	return out
}

// announce writes an event for each finding that has begun, changed or ended.
func (s *Service) announce(l *snapshot.Live, d *steering.Decisions) {
	// stage leaves out the figures, which change every second.
	stage := func(f *finding) string {
		p := d.Profiles[f.Profile]
		m := p.Moves[f.Location]
		return fmt.Sprint(f.code, m.Phase, m.Strained, m.FailOpen, m.ShedFailures > 0, p.Excluded[f.Location])
	}
	var changed []finding
	next := map[steering.Target]string{}
	for _, f := range allFindings(l, d) {
		if f.code == "" {
			continue
		}
		if next[f.Target] = stage(&f); next[f.Target] != s.announced[f.Target] {
			changed = append(changed, f)
		}
	}
	for t := range s.announced {
		if next[t] == "" {
			changed = append(changed, finding{Target: t, code: catalogue.SteeringEnded, text: "automatic steering no longer reports a problem or moves traffic"})
		}
	}
	s.announced = next
	for _, f := range changed {
		s.opts.Event(f.code, f.subject(), "%s", f.sentence())
	}
}
