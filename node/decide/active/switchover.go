package active

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/healthprobe"
	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/node/state/election"
	"meridian/node/state/journal"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	// pollInterval is how often a command checks whether it has taken effect.
	pollInterval = 20 * time.Millisecond
	// commitTimeout allows for the election of a new leader.
	commitTimeout = 5 * time.Second
)

// command is an operator's change of a profile's Record.
type command struct {
	api.Change
	profile  routing.ProfileName
	location routing.LocationName
	timeout  time.Duration
	event    api.Event // recorded once the command is committed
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
	if a := l.Active[c.profile]; t.DryRun {
		c.State = api.StateOf(a.Location, a.Switching, a.Deposed.Has(c.location))
		c.Findings = []api.Finding{{
			Rule: api.FindingCurrentState, Severity: catalogue.Info,
			Text: fmt.Sprintf("the active location of %s is %s", c.profile, cmp.Or(a.Location, "unknown")),
		}}
	}
	return c, c.refusal(api.Invalid, l.CheckCandidate(id, c.location))
}

// describe sets the event of the command.
func (c *command) describe(kind, format string, args ...any) {
	c.event = api.Event{
		At: c.At, Kind: kind, Subject: c.Object, By: c.By, Reason: c.Reason,
		Text: fmt.Sprintf(format, args...) + journal.Attribution(c.By, c.Reason),
	}
}

func (c *command) refusal(kind api.Kind, err error) error {
	if err == nil {
		return nil
	}
	return api.Errorf(kind, "the %s of profile %s and location %s is refused, because %v",
		c.Property, c.profile, c.location, err)
}

// edit returns the Record that a command wants.
type edit = func(*election.Election) (election.Record, error)

// run commits a command, and waits until done is true and the nodes in contact know the result.
func (s *Service) run(ctx context.Context, c *command, change edit, done func() bool) (err error) {
	unchanged := func(e *election.Election) (election.Record, error) { return e.Record(c.profile) }
	deadline := time.Now().Add(commitTimeout)
	for range backoff.Polls(ctx.Done(), pollInterval) {
		if _, c.Noop, err = s.prepare(c.profile, change); !errors.Is(err, election.ErrPending) || time.Now().After(deadline) {
			break
		}
	}
	if err == nil && !c.Noop && !c.DryRun {
		// A proposal that cannot be saved would otherwise take effect whenever the disks work again.
		if err = s.commit(ctx, c.profile, unchanged); err == nil {
			err = s.commit(ctx, c.profile, change)
		}
		if err == nil {
			s.opts.Record(c.event)
		}
	}
	if c.Reached = true; err != nil || c.DryRun || c.Wait == api.WaitNone {
		return c.refusal(api.Conflict, err)
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	for (!done() || !s.isShared(c.profile)) && backoff.Sleep(ctx.Done(), pollInterval) {
	}
	c.Reached = done()
	return nil
}

// prepare returns the Record to propose, and whether that equals the present one.
func (s *Service) prepare(name routing.ProfileName, change edit) (next election.Record, same bool, err error) {
	err = errNotStarted
	s.step(func(e *election.Election, _ time.Time) {
		present, _ := e.Record(name)
		next, err = change(e)
		same = next == present
	})
	return next, same, err
}

// commit proposes a change until the Record has a new version and includes the change.
func (s *Service) commit(ctx context.Context, name routing.ProfileName, change edit) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	var proposed election.Record
	var proposedAt time.Time
	for range backoff.Polls(ctx.Done(), pollInterval) {
		next, same, err := s.prepare(name, change)
		if errors.Is(err, election.ErrPending) {
			continue
		}
		if isNew := next.Version != proposed.Version; err != nil || same && isNew && !proposedAt.IsZero() {
			return err
		} else if isNew || time.Since(proposedAt) >= proposalInterval {
			proposed, proposedAt = next, time.Now()
			s.step(func(e *election.Election, _ time.Time) { s.replica.Propose(e.Proposer(), election.Records{name: next}) })
		}
	}
	return errors.New("too few nodes have saved it. Check their disks, and then run: meridian status")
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
	c.describe(catalogue.Switchover, "%s is %s to %s", c.profile, switchoverAction(pause), to)
	l := s.opts.Live()
	if id, known := l.Structure.ProfileID(c.profile); known && l.Active[c.profile].Location != c.location &&
		l.AssessFor(id, c.location).Application.Down() {
		c.Findings = append(c.Findings, api.Finding{
			Rule: api.FindingLastRegion, Severity: "warning",
			Text: "the application in " + to + " fails now. Unless the promotion fixes that, requests will fail",
		})
	}
	if r := s.outcome().results[c.profile]; l.FollowsPrimary(c.profile) && !pause && r.Location != c.location && !r.Primaries.Has(c.location) {
		c.Findings = append(c.Findings, api.Finding{
			Rule: api.FindingLastRegion, Severity: "warning",
			Text: to + " does not pass its primaryCheck. Requests are held for up to 30 s, until you promote its database",
		})
	}
	err = s.run(ctx, c, func(e *election.Election) (election.Record, error) {
		return e.Switchover(c.profile, c.location, pause)
	}, func() bool {
		r := s.outcome().results[c.profile].Switchover
		return pause && r.To == c.location && r.Drained || s.IsActive(c.profile, c.location)
	})
	c.Noop = false // a repeated command continues to wait
	if r := s.outcome().results[c.profile]; !t.DryRun {
		serves := s.IsActive(c.profile, r.Location)
		if err == nil && r.Location != c.location {
			c.Notes = append(c.Notes, "the switchover has ended, because "+to+" did not pass its checks in time")
		}
		c.Notes = append(c.Notes, describeSwitchover(c.profile, &r, serves, l.FollowsPrimary(c.profile)))
	}
	return c.Change, err
}

func switchoverAction(pause bool) string {
	if pause {
		return "paused for a switchover"
	}
	return "switched over"
}

// describeSwitchover says which location is active, and what an operator must do next.
func describeSwitchover(name routing.ProfileName, r *election.Result, serves, followsPrimary bool) string {
	var next string
	switch {
	case serves:
		return fmt.Sprintf("%s is the active location of %s%s", r.Location, name, because(r))
	case r.Switchover.To == "":
		return fmt.Sprintf("%s is the active location of %s, but does not serve. For the reason, run: meridian status", r.Location, name)
	case !r.Switchover.Drained:
		return fmt.Sprintf("%s may still have requests for %s, so do not promote the database in %s yet. To keep waiting, "+
			"repeat the switchover command", r.Previous, name, r.Location)
	case r.Switchover.Paused:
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
	c.describe(catalogue.LocationReleased, "%s is released as a standby of %s", location, c.profile)
	err = s.run(ctx, c, func(e *election.Election) (election.Record, error) {
		return e.Release(c.profile, c.location)
	}, func() bool { return !s.opts.Live().Active[c.profile].Deposed.Has(c.location) })
	if !c.Noop && !t.DryRun {
		c.Notes = append(c.Notes, fmt.Sprintf("%s is a standby again. To make it active, see: "+
			"meridian profile switchover --help", location))
	}
	return c.Change, err
}

// ActivationDetail returns the detail of the override that activates a location now.
func (s *Service) ActivationDetail(name routing.ProfileName, location routing.LocationName) (detail json.RawMessage) {
	s.step(func(e *election.Election, _ time.Time) {
		detail, _ = json.Marshal(e.NextActivation(name, location)) // it has only a string and a number
	})
	return detail
}

// releaseStandbys ends the manual failback of targets that have recovered. The Record keeps a stale location passive.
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
