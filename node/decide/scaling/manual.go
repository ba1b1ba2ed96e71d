package scaling

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/autoscale"
	"meridian/internal/backoff"
	"meridian/node/base/members"
	"meridian/routing"
)

// OrderUnits scales a location to a number of units, which lasts until a rule fires or
// a limit is exceeded. It returns an error if no node could execute the request.
func (s *Scaler) OrderUnits(ctx context.Context, location string, units int, t api.ChangeOptions) (api.Change, error) {
	l, err := s.opts.Snapshots.Serving()
	if err != nil {
		return api.Change{}, err
	}
	name := routing.LocationName(location)
	if !l.Declares(name) {
		return api.Change{}, l.NoLocation(location)
	}
	if units < 1 || units > intent.MaxUnits {
		return api.Change{}, api.Errorf(api.Invalid, "cannot scale to %d units: the number must be between 1 and %d; to take a location out of service, use `meridian location disable`", units, intent.MaxUnits)
	}
	r := s.roster(time.Now())
	n, err := r.requireActing(name)
	if err != nil {
		return api.Change{}, err
	}
	is, last := overview(l, &r, &configs.Region{Name: name}), latestRequest(l, name)
	if is.Wanted == units && is.Attempts == 0 && (last == nil || last.to == units) {
		return s.unchanged(location, units, t), nil
	}
	c, err := command(name, is.Units, units, last.nextCooldowns(nil, r.now), t.By, t.Reason, last.history(!r.applied(name, last.id())))
	if err != nil {
		return api.Change{}, err
	}
	out, err := s.opts.Override(ctx, []intent.Command{c}, t)
	if err != nil {
		return out, err
	}
	if covered := l.Service.Autoscale[name]; covered != nil {
		out.Notes = append(out.Notes, autoscaleNotes(covered.Setting.Name, s.evaluationAt(ctx, n.ID, units), units, last.state(), r.now)...)
	}
	if id, err := intent.ParseID(out.ID); err == nil && t.Wait != api.WaitNone {
		out.Notes = append(out.Notes, s.awaitOutcome(ctx, n, id, r.now.Add(t.Timeout)))
	}
	return out, nil
}

// unchanged returns the result of a request for the number of units that a location has already.
func (s *Scaler) unchanged(location string, units int, t api.ChangeOptions) api.Change {
	out := t.NewChange("intent", string(intent.LocationObject(location)), s.opts.Node)
	out.Property, out.Value, out.Noop = string(intent.Units), fmt.Sprint(units), true
	if t.DryRun {
		out.State = api.StateOf(units)
	}
	return out
}

// autoscaleNotes warns an operator if autoscaling will change the number of units that
// they requested. e is the evaluation of the setting's rules with that number.
func autoscaleNotes(setting string, e *api.Evaluation, units int, state autoscale.State, now time.Time) []string {
	switch {
	case e == nil || e.Waits != "":
		return nil
	case units < e.Minimum || units > e.Maximum:
		return []string{fmt.Sprintf("profile %s allows %d to %d units, so autoscale will bring the number back into that range", e.Profile, e.Minimum, e.Maximum)}
	case e.Wanted == 0 || e.Wanted == units:
		return nil
	}
	when := "immediately"
	if cooled := state.LastAction.Add(cooldownOf(e, units)); cooled.After(now) {
		when = "after the cooldown, at " + cooled.UTC().Format("15:04:05Z")
	}
	return []string{
		fmt.Sprintf("autoscale will change this number %s: %s", when, e.Text),
		fmt.Sprintf("to keep this number, set enabled: false in autoscale setting %s, or run `meridian freeze` to pause both autoscaling and automatic failover", setting),
	}
}

// cooldownOf returns the cooldown that delays the change an evaluation calls for: the
// shortest one among the scale-out rules that fire, or the longest one among the
// scale-in rules.
func cooldownOf(e *api.Evaluation, units int) time.Duration {
	var seconds []float64
	for _, r := range e.Rules {
		if r.Holds && (e.Wanted < units || !strings.HasPrefix(r.Action, "-")) {
			seconds = append(seconds, r.Cooldown)
		}
	}
	switch {
	case len(seconds) == 0:
		return 0
	case e.Wanted < units:
		return time.Duration(slices.Max(seconds) * float64(time.Second))
	}
	return time.Duration(slices.Min(seconds) * float64(time.Second))
}

// pollEvery is how often a waiting goroutine checks the reports or the latest request.
const pollEvery = 100 * time.Millisecond

// awaitOutcome waits until a node has tried to execute a request, and describes the
// result. n was the acting node when the request was made, but another node may take
// over.
func (s *Scaler) awaitOutcome(ctx context.Context, n members.Registration, order intent.ID, until time.Time) string {
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	for range backoff.Polls(ctx.Done(), pollEvery) {
		r := s.roster(time.Now())
		if acting, known := r.acting(n.Place); known {
			n = acting
		}
		if r.applied(n.Place, order) {
			return "executed by " + n.Name
		}
		if report := r.reports[n.ID].Scaling; report != nil && report.Order == order && report.Attempts > 0 {
			return fmt.Sprintf("node %s failed to execute the request and will retry: %s", n.Name, report.Error)
		}
	}
	return n.Name + " has not executed the request yet; to follow it, run: meridian autoscale show " + string(n.Place)
}
