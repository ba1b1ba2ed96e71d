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
	"meridian/node/members"
	"meridian/routing"
)

// OrderUnits gives a location a number of units, until a rule acts or a limit is
// broken. It is refused where no node could carry it out.
func (s *Scaling) OrderUnits(ctx context.Context, location string, units int, t api.Terms) (api.Change, error) {
	l, err := s.current.Serving()
	if err != nil {
		return api.Change{}, err
	}
	name := routing.LocationName(location)
	if !l.Declares(name) {
		return api.Change{}, l.NoLocation(location)
	}
	if units < 1 || units > intent.MaxUnits {
		return api.Change{}, api.Errorf(api.Invalid, "%d units: want 1 .. %d; meridian location disable takes a location out of service", units, intent.MaxUnits)
	}
	r := s.roster(time.Now())
	n, err := r.able(name)
	if err != nil {
		return api.Change{}, err
	}
	is, last := overview(l, &r, &configs.Region{Name: name}), orderFor(l, name)
	if is.Wanted == units && is.Attempts == 0 && (last == nil || last.to == units) {
		return api.Change{
			Kind: "intent", Object: string(intent.LocationObject(location)), Property: string(intent.Units), Value: fmt.Sprint(units),
			By: t.By, Reason: t.Reason, Node: s.Config.Name, Wait: t.Wait, DryRun: t.DryRun, Reached: true, Noop: true,
		}, nil
	}
	c, err := command(name, is.Units, units, last.nextCooldowns(nil, r.now), t.By, t.Reason, last.past(!r.applied(name, last.id())))
	if err != nil {
		return api.Change{}, err
	}
	out, err := s.orders.Order(ctx, []intent.Command{c}, t)
	if err != nil {
		return out, err
	}
	if covered := l.Service.Autoscale[name]; covered != nil {
		out.Notes = append(out.Notes, remarks(covered.Setting.Name, s.evaluationAt(ctx, n.ID, units), units, last.state(), r.now)...)
	}
	if id, err := intent.ParseID(out.ID); err == nil && t.Wait != api.WaitNone {
		out.Notes = append(out.Notes, s.outcome(ctx, n, id, r.now.Add(t.Timeout)))
	}
	return out, nil
}

// remarks describes what will become of a number that a person has ordered, by what the
// rules of a setting find with it.
func remarks(setting string, e *api.Evaluation, units int, state autoscale.State, now time.Time) []string {
	switch {
	case e == nil || e.Waits != "":
		return nil
	case units < e.Minimum || units > e.Maximum:
		return []string{fmt.Sprintf("profile %s allows %d to %d units: autoscale will correct it", e.Profile, e.Minimum, e.Maximum)}
	case e.Wanted == 0 || e.Wanted == units:
		return nil
	}
	when := "at once"
	if cooled := state.LastAction.Add(cooldownOf(e, units)); cooled.After(now) {
		when = "after the cooldown, at " + cooled.UTC().Format("15:04:05Z")
	}
	return []string{
		fmt.Sprintf("autoscale will change it %s: %s", when, e.Text),
		fmt.Sprintf("to keep it, set enabled: false in autoscale setting %s, or have rules and verdicts wait with meridian freeze", setting),
	}
}

// cooldownOf returns the cooldown that delays the change that an evaluation asks
// for: the shortest of the scale-out rules that hold, or the longest of the scale-in
// rules.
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

// pollEvery is how often outcome reads the reports.
const pollEvery = 100 * time.Millisecond

// outcome waits until a node has tried to carry out an order, and describes how
// that went. n acted for the location when it was given; another may take over.
func (s *Scaling) outcome(ctx context.Context, n members.Registration, order intent.ID, until time.Time) string {
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	ticker := time.NewTicker(pollEvery)
	defer ticker.Stop()
	for {
		r := s.roster(time.Now())
		if acting, known := r.acting(n.Place); known {
			n = acting
		}
		if r.applied(n.Place, order) {
			return "carried out by " + n.Name
		}
		if report := r.reports[n.ID].Scaling; report != nil && report.Order == order && report.Attempts > 0 {
			return fmt.Sprintf("%s could not carry it out, and tries again: %s", n.Name, report.Error)
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return n.Name + " has not carried it out yet: see meridian autoscale show " + string(n.Place)
		}
	}
}
