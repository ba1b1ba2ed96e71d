package admin

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/internal/catalogue"
)

// This file removes the objects of others from the responses to limited tokens.

// owned returns the entries of a list whose object the caller owns.
func owned[T any](ctx context.Context, r *routes, all []T, object func(*T) string) []T {
	if !isLimited(ctx) {
		return all
	}
	out, _ := listed(all, len(all), func(v *T) bool { return r.owns(ctx, object(v)) })
	return out
}

// limitBeforeFilter returns the limit for reading a list that will be filtered for the caller,
// so that the entries of others do not crowd out its own.
func limitBeforeFilter(ctx context.Context, limit int) int {
	if isLimited(ctx) {
		return math.MaxInt
	}
	return limit + 1 // for firstPage
}

// ownStatus keeps the caller's services and problems. The counts remain those of the cluster.
func (r *routes) ownStatus(ctx context.Context, s api.Status) api.Status {
	if !isLimited(ctx) {
		return s
	}
	s.Headroom = nil
	s.LimitedTo, s.Plan.Rejected, s.Units, s.Audit = PrincipalOf(ctx).profiles(), "", nil, nil
	s.Services = owned(ctx, r, s.Services, func(s *api.ServiceStatus) string { return "profile/" + s.Profile })
	s.Problems = r.ownProblems(ctx, s.Problems)
	s.Causes = r.ownCauses(ctx, s.Causes, s.Problems)
	s.OK = !slices.ContainsFunc(s.Problems, func(p api.Problem) bool { return p.Severity != catalogue.Info })
	return s
}

// ownProblems keeps the caller's problems. Of several profiles that fail for the same reason, the
// first one's text names all of them, so a group that includes other teams gets a text of its own.
// Unrestricted callers and the receivers of notifications still see the problems of every team.
func (r *routes) ownProblems(ctx context.Context, all []api.Problem) (out []api.Problem) {
	shared := map[string]bool{} // by the subject of the group's first problem
	for _, p := range all {
		if strings.HasPrefix(p.FollowsFrom, "profile/") && (!r.owns(ctx, p.Subject) || !r.owns(ctx, p.FollowsFrom)) {
			shared[p.FollowsFrom] = true
		}
	}
	for _, p := range all {
		if p.Code != catalogue.NoPlan && !r.owns(ctx, p.Subject) {
			continue
		}
		text, change, _ := strings.Cut(p.Text, api.AfterChange)
		p.Text = text
		unserved := p.Code == catalogue.ServingNothing || p.Code == catalogue.ServingBestEffort
		if unserved && shared[cmp.Or(p.FollowsFrom, p.Subject)] {
			name := strings.TrimPrefix(p.Subject, "profile/")
			p.Text = name + " has no endpoint that is enabled and up. For details, run: meridian profile show " + name
		}
		if c := p.Change; c != nil && r.seesChange(ctx, &api.Change{By: c.By, Object: c.Subject}) {
			p.Text += api.AfterChange + change
		} else if change != "" {
			p.Text, p.Change = p.Text+api.AfterChange+"a change that an administrator can see in the status", nil
		}
		if !r.owns(ctx, p.FollowsFrom) {
			p.FollowsFrom = ""
		}
		p.Remedies = owned(ctx, r, p.Remedies, func(subject *string) string { return *subject })
		out = append(out, p)
	}
	return out
}

// ownCauses keeps the causes of the caller's problems, and the failed locations and addresses that affect
// its services. Each is described again without the objects of others. It renames the Cause of problems.
func (r *routes) ownCauses(ctx context.Context, all []api.Cause, problems []api.Problem) (out []api.Cause) {
	members := map[string][]*api.Problem{}
	for i := range problems {
		members[problems[i].Cause] = append(members[problems[i].Cause], &problems[i])
	}
	for _, c := range all {
		own := members[c.ID]
		c.Services = owned(ctx, r, c.Services, func(s *api.AffectedService) string { return "profile/" + s.Profile })
		shared := c.Failure && api.CauseWidth(c.ID) >= api.CauseWidth(api.CauseID(api.CauseServices, ""))
		if len(own) == 0 && (!shared || len(c.Services) == 0) {
			continue
		}
		c.Problems, c.Severity = len(own), catalogue.Warning
		if len(own) > 0 {
			c.Severity, c.Code, c.Advice = own[0].Severity, own[0].Code, catalogue.ProblemOf(own[0].Code).PlainAdvice()
		}
		switch {
		case shared && c.Kind == api.CauseServices:
			c.Subject = ""
		case shared, c.Failure && r.owns(ctx, c.Subject):
		default:
			c.ID, c.Kind = api.CauseID(api.CauseOther, own[0].Code+"/"+own[0].Subject), api.CauseOther
			c.Subject, c.Summary, c.Failure, c.Since = own[0].Subject, own[0].Text, false, nil
		}
		for _, p := range own {
			p.Cause = c.ID
		}
		c.Compose()
		out = append(out, c)
	}
	slices.SortStableFunc(out, func(a, b api.Cause) int { return catalogue.Rank(a.Severity) - catalogue.Rank(b.Severity) })
	return out
}

func (r *routes) ownEvents(ctx context.Context, all []api.Event) []api.Event {
	return owned(ctx, r, all, func(e *api.Event) string { return e.Subject })
}

// ownTimeline lists the events of the caller's objects, without the names of other profiles.
func (r *routes) ownTimeline(ctx context.Context, q api.EventQuery) (api.Events, error) {
	if isLimited(ctx) {
		q.Visible = func(e *api.Event) bool { return r.ownsEvent(ctx, e) }
	}
	out, err := r.sources.Timeline.Query(ctx, q)
	r.hideOtherProfiles(ctx, out.Events)
	return out, err
}

func (r *routes) hideOtherProfiles(ctx context.Context, events []api.Event) {
	for i := range events {
		events[i].Profiles = owned(ctx, r, events[i].Profiles, func(name *string) string { return "profile/" + *name })
	}
}

// visibleEvents returns a filter for the events of the timeline that the caller may see.
func (r *routes) visibleEvents(ctx context.Context) func(*api.Event) bool {
	return func(e *api.Event) bool { return !isLimited(ctx) || r.ownsEvent(ctx, e) }
}

// ownsEvent reports whether a limited caller may see an event of the timeline.
func (r *routes) ownsEvent(ctx context.Context, e *api.Event) bool {
	if strings.HasPrefix(e.Subject, "drill/") || strings.HasPrefix(e.Subject, "target/") { // they may no longer exist
		return len(e.Profiles) > 0 && r.owns(ctx, "profile/"+e.Profiles[0])
	}
	return r.owns(ctx, e.Subject)
}

// seesChange reports whether the caller made a change or owns its object.
func (r *routes) seesChange(ctx context.Context, c *api.Change) bool {
	return c.By == PrincipalOf(ctx).Name || r.owns(ctx, c.Object)
}

func (r *routes) ownDrills(ctx context.Context, limit int) (api.Drills, error) {
	out, err := r.sources.Reports.Drills(ctx, limitBeforeFilter(ctx, limit))
	own := owned(ctx, r, out.Drills, func(d *api.Drill) string { return "profile/" + d.Profile })
	out.Drills, _ = firstPage(own, limit)
	running := slices.DeleteFunc(own[len(out.Drills):], func(d api.Drill) bool { return d.Ended != nil })
	out.Drills = append(out.Drills, running...)
	out.More = len(out.Drills) < len(own)
	if isLimited(ctx) {
		out.Playbooks = nil
	}
	out.Schedules = owned(ctx, r, out.Schedules, func(s *api.DrillSchedule) string { return "profile/" + s.Profile })
	return out, err
}

func (r *routes) ownLocations(ctx context.Context, all []api.Location) []api.Location {
	all = slices.Clone(all)
	for i := range all {
		all[i].Failing = owned(ctx, r, all[i].Failing, func(name *string) string { return "profile/" + *name })
		all[i].Profiles = owned(ctx, r, all[i].Profiles, func(s *api.ProfileSettings) string { return "profile/" + s.Profile })
	}
	return all
}
