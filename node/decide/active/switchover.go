package active

import (
	"context"
	"fmt"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/healthprobe"
	"meridian/node/state/election"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// pollInterval is how often a command checks whether it has taken effect.
const pollInterval = 20 * time.Millisecond

// command is an operator's change of a profile's Record.
type command struct {
	api.Change
	profile  routing.ProfileName
	location routing.LocationName
	timeout  time.Duration
}

func (s *Service) newCommand(action, profile, location string, t api.ChangeOptions) (*command, error) {
	l := s.opts.Live()
	if l == nil {
		return nil, api.Errorf(api.Conflict, "this node has no plan yet")
	}
	id, err := l.NamedProfile(profile)
	if err != nil {
		return nil, err
	}
	c := &command{profile: l.Service.Plan.Profiles[id].Name, location: routing.LocationName(location), timeout: t.Timeout}
	c.Change = api.Change{
		Kind: "cluster", Object: subjectOf(c.profile), Property: action, Value: location,
		At: time.Now(), By: t.By, Reason: t.Reason, Node: s.opts.Self.Name, Wait: t.Wait, DryRun: t.DryRun,
	}
	return c, c.refusal(api.Invalid, l.CheckCandidate(id, c.location))
}

func (c *command) refusal(kind api.Kind, err error) error {
	if err == nil {
		return nil
	}
	return api.Errorf(kind, "the %s of profile %s and location %s is refused, because %v",
		c.Property, c.profile, c.location, err)
}

// run applies a command, and waits until done is true and the nodes in contact know the result.
func (s *Service) run(ctx context.Context, c *command, apply func(*election.Election) error, done func() bool) error {
	err := errNotStarted
	s.step(func(e *election.Election, _ time.Time) {
		if err = e.CheckChange(c.profile); err == nil {
			err = apply(e)
		}
	})
	if c.Reached = true; err != nil || c.DryRun || c.Wait == api.WaitNone {
		return c.refusal(api.Conflict, err)
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	for (!done() || !s.isShared(c.profile)) && ctx.Err() == nil {
		time.Sleep(pollInterval)
	}
	c.Reached = done()
	return nil
}

func (s *Service) isShared(name routing.ProfileName) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.election.Shared(name)
}

// Switchover implements admin.ActiveLocations.
func (s *Service) Switchover(ctx context.Context, profile, to string, pause bool, t api.ChangeOptions) (api.Change, error) {
	c, err := s.newCommand("switchover", profile, to, t)
	if err != nil {
		return api.Change{}, err
	}
	l := s.opts.Live()
	if id, known := l.Structure.ProfileID(c.profile); known && l.Active[c.profile].Location != c.location &&
		l.AssessFor(id, c.location).Application.Down() {
		c.Findings = append(c.Findings, api.Finding{
			Rule: api.FindingLastRegion, Severity: "warning",
			Text: "the application in " + to + " fails now. Unless the promotion fixes that, requests will fail",
		})
	}
	failures, err := s.testDisks(ctx, moves{c.profile: {To: c.location, Cause: election.CauseSwitchover}})
	if err != nil {
		return api.Change{}, err
	}
	err = s.run(ctx, c, func(e *election.Election) error {
		err := e.CheckSwitchover(c.profile, c.location, pause)
		if failed := failures[c.profile]; err == nil && failed != "" {
			err = fmt.Errorf("nodes in %s cannot write to their disks, so the change could be lost in a restart. %s",
				configs.Listed(failed.List()), diskRemedy(c.profile))
		}
		if err == nil && !t.DryRun {
			e.Switchover(c.profile, c.location, pause)
		}
		return err
	}, func() bool {
		r := s.outcome().results[c.profile]
		paused := pause && r.Location == c.location && r.Drained
		return paused || s.IsActive(c.profile, c.location)
	})
	if r := s.outcome().results[c.profile]; !t.DryRun {
		serves := s.IsActive(c.profile, r.Location)
		c.Notes = append(c.Notes, describeSwitchover(c.profile, &r, serves, l.FollowsPrimary(c.profile)))
	}
	return c.Change, err
}

// describeSwitchover says which location is active, and what an operator must do next.
func describeSwitchover(name routing.ProfileName, r *election.Result, serves, followsPrimary bool) string {
	var next string
	switch {
	case serves:
		return fmt.Sprintf("%s is the active location of %s%s", r.Location, name, because(r.Record))
	case r.Unsaved != "":
		return describeUnsaved(name, r)
	case !r.Drained:
		return fmt.Sprintf("%s may still have requests for %s, so do not promote the database in %s yet. To keep waiting, "+
			"repeat the switchover command", r.Previous, name, r.Location)
	case r.Phase == election.Paused:
		next = fmt.Sprintf("Promote the database in %s, and then run: meridian profile switchover %s %[1]s", r.Location, name)
	default:
		next = string(r.Location) + " opens as soon as it passes its checks, so check its application and database"
	}
	afterPause := "fail"
	if followsPrimary {
		afterPause = fmt.Sprintf("return to %s if it is still the primary, or else fail", r.Previous)
	}
	return fmt.Sprintf("%s is the active location of %s, but is not open yet. %s is drained. Requests are held for the "+
		"first %.0f s, and then %s. %s. To go back instead, make sure that the primary database is in %[3]s, and run: "+
		"meridian profile switchover %[2]s %[3]s",
		r.Location, name, r.Previous, election.PauseTime.Seconds(), afterPause, next)
}

// Release implements admin.ActiveLocations.
func (s *Service) Release(ctx context.Context, profile, location string, t api.ChangeOptions) (api.Change, error) {
	c, err := s.newCommand("release", profile, location, t)
	if err != nil {
		return api.Change{}, err
	}
	err = s.run(ctx, c, func(e *election.Election) error {
		if c.Noop = !s.latest.results[c.profile].Deposed.Has(c.location); !c.Noop && !t.DryRun {
			e.Release(c.profile, c.location, false)
			c.Notes = append(c.Notes, fmt.Sprintf("%s is a standby again. To make it active, see: "+
				"meridian profile switchover --help", location))
		}
		return nil
	}, func() bool { return t.DryRun || !s.opts.Live().Active[c.profile].Deposed.Has(c.location) })
	return c.Change, err
}

// ReleaseTarget lets profiles return to a deposed location, because an operator has released a health
// check with failback: manual there. It returns their names.
func (s *Service) ReleaseTarget(target healthprobe.TargetID) (released []string) {
	l := s.opts.Live()
	if l == nil || l.Index.Monitor[target] == nil || l.Index.Monitor[target].Check.Failback != healthprobe.FailbackManual {
		return nil
	}
	m := l.Index.Monitor[target]
	s.step(func(e *election.Election, _ time.Time) {
		for _, id := range l.SingleActiveProfiles() {
			name, at := l.Service.Plan.Profiles[id].Name, l.HomeOf(m)
			applies := m.Gateway != "" || slices.Contains(l.OwnTargetsIn(id, at), target)
			if applies && s.latest.results[name].Deposed.Has(at) {
				e.Release(name, at, true)
				released = append(released, string(name))
			}
		}
	})
	return released
}

// releaseStandbys ends the manual failback of targets that have recovered in a location that was not
// deposed.
func (s *Service) releaseStandbys(l *snapshot.Live) {
	manual := func(m configs.Monitor) bool { return m.Check.Failback == healthprobe.FailbackManual }
	if len(l.Active) == 0 || s.opts.Prober() == nil || !slices.ContainsFunc(l.Service.Monitors, manual) {
		return
	}
	for _, v := range s.opts.Prober().Verdicts() {
		if v.Waiting == "release" && l.MayRelease(v.Target) {
			_ = s.opts.Prober().Release(v.Target) // the target may have left the plan
		}
	}
}
