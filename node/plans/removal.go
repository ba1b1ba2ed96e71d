package plans

import (
	"context"
	"fmt"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/current"
	"meridian/node/replica"
	"meridian/routing"
)

// SafeQuiet is how long a disabled location must have received no clients before it is
// safe to stop.
const SafeQuiet = 10 * time.Minute

// removalInterval is how often a location that is being removed is checked.
const removalInterval = 10 * time.Second

// startRemoval disables a location and marks it for removal. The primary removes it
// from the plan once clients stop arriving. The mark is stored as an override, so it
// survives a restart.
func (pl *Plans) startRemoval(ctx context.Context, l *current.Live, name routing.LocationName, t api.ChangeOptions) (api.Change, error) {
	if !l.Declares(name) {
		return api.Change{}, l.NoLocation(string(name))
	}
	if err := pl.checkRemovable(l, name); err != nil {
		return api.Change{}, api.Errorf(api.Conflict, "location %s cannot be removed: %v", name, err)
	}
	object := intent.LocationObject(string(name))
	out, err := pl.opts.Overrides.Execute(ctx, []intent.Command{
		{Object: object, Property: intent.DisableGateway, Text: current.True, By: t.By, Reason: t.Reason, Bypass: t.Bypass},
		{Object: object, Property: intent.Removing, Text: current.True, By: t.By, Reason: t.Reason, Bypass: t.Bypass},
	}, t)
	if err == nil {
		out.Notes = append(out.Notes, fmt.Sprintf("%s is disabled and will be removed from the plan once it has received no clients for %s; use --now to remove it immediately", name, SafeQuiet))
	}
	return out, err
}

// checkRemovable returns an error if the plan would be invalid without the location.
func (pl *Plans) checkRemovable(l *current.Live, name routing.LocationName) error {
	b, err := removeLocation(l.Bundle, name)
	if err == nil {
		_, err = pl.compiler.Compile(b, "api", l.Version, l.Generation)
	}
	return err
}

// finishRemovals removes the marked locations that no longer receive clients. It does
// nothing unless this node is the primary.
func (pl *Plans) finishRemovals(ctx context.Context) {
	l := pl.current.Load()
	if l == nil || time.Since(pl.removalAt) < removalInterval || !pl.IsPrimary() {
		return
	}
	pl.removalAt = time.Now()
	for t, e := range l.Outcome.Effective {
		name := routing.LocationName(t.Object.Name())
		requested := Removing(t, &e) && !pl.fromBackup(e.By) && l.Declares(name)
		if !requested || !l.Assess(name).Disabled() || !pl.opts.SafeToRemove(ctx, l, name) {
			continue
		}
		if err := pl.finishRemoval(ctx, name, e.By); err != nil {
			pl.log.Error("location not removed", "location", string(name), "error", err)
		}
	}
}

// Removing reports whether e is an override that marks a location for removal.
func Removing(t intent.Target, e *intent.Effective) bool {
	return t.Property == intent.Removing && e.Text == current.True && e.By != nil
}

func (pl *Plans) finishRemoval(ctx context.Context, name routing.LocationName, by *intent.Held) error {
	terms := api.ChangeOptions{By: by.By, Reason: by.Reason, Wait: api.WaitNone, Timeout: replica.NodeTimeout}
	p := proposal{source: "api", by: by.By, reason: by.Reason, amend: func(l *current.Live) (*configs.Bundle, error) { return removeLocation(l.Bundle, name) }}
	if _, err := pl.submit(ctx, p, terms); err != nil {
		return err
	}
	pl.event(catalogue.LocationRemoved, string(intent.LocationObject(string(name))), "%s was removed from the plan because it no longer receives clients", name)
	object := intent.LocationObject(string(name))
	_, err := pl.opts.Overrides.Execute(ctx, []intent.Command{
		{Object: object, Property: intent.Removing, Reset: true, By: by.By, Reason: by.Reason},
		{Object: object, Property: intent.DisableGateway, Reset: true, By: by.By, Reason: by.Reason},
		{Object: object, Property: intent.Units, Reset: true, By: by.By, Reason: by.Reason},
	}, terms)
	return err
}

// clearRemoved resets the overrides of a profile in a location, and those of a profile's steering and
// active location, after a new plan has removed the profile or the location. Otherwise they would apply
// to a later one of the same name. Only the primary does so.
func (pl *Plans) clearRemoved(ctx context.Context) {
	l, before := pl.current.Load(), pl.lastPlan
	if pl.lastPlan = l.GenerationOrNil(); before == nil || before == pl.lastPlan || !pl.IsPrimary() {
		return
	}
	terms := api.ChangeOptions{By: "plan", Reason: "the profile or the location was removed", Wait: api.WaitNone, Timeout: replica.NodeTimeout}
	var commands []intent.Command
	for t := range l.Outcome.Effective {
		if !slices.Contains([]string{"profileLocation", "profileSteering", "profileActivation"}, t.Object.Kind()) {
			continue
		}
		_, had := before.PlanText(t)
		if _, has := l.PlanText(t); had && !has {
			commands = append(commands, intent.Command{Object: t.Object, Property: t.Property, Reset: true, By: terms.By, Reason: terms.Reason})
		}
	}
	if len(commands) == 0 {
		return
	}
	if _, err := pl.opts.Overrides.Execute(ctx, commands, terms); err != nil {
		pl.log.Error("overrides of removed profile not reset", "error", err)
	}
}
