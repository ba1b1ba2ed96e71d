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
	"meridian/node/plans/primary"
	"meridian/node/replica"
	"meridian/routing"
)

// remover removes locations once they are drained, and the overrides of removed objects.
type remover struct {
	o       *Options
	role    *primary.Role
	submits *submitter

	lastPlan  *current.Generation // as of the last call of clearRemoved
	removalAt time.Time           // last check of pending removals
}

// SafeQuiet is how long a disabled location must have received no clients before it is
// safe to stop.
const SafeQuiet = 10 * time.Minute

// removalInterval is how often a location that is being removed is checked.
const removalInterval = 10 * time.Second

// startRemoval disables a location and marks it for removal. The primary removes it
// from the plan once clients stop arriving. The mark is stored as an override, so it
// survives a restart.
func (rm *remover) startRemoval(ctx context.Context, l *current.Live, name routing.LocationName, t api.ChangeOptions) (api.Change, error) {
	if !l.Declares(name) {
		return api.Change{}, l.NoLocation(string(name))
	}
	if err := rm.checkRemovable(l, name); err != nil {
		return api.Change{}, api.Errorf(api.Conflict, "location %s cannot be removed: %v", name, err)
	}
	object := intent.LocationObject(string(name))
	out, err := rm.o.Overrides.Execute(ctx, []intent.Command{
		{Object: object, Property: intent.DisableGateway, Text: current.True, By: t.By, Reason: t.Reason, Bypass: t.Bypass},
		{Object: object, Property: intent.Removing, Text: current.True, By: t.By, Reason: t.Reason, Bypass: t.Bypass},
	}, t)
	if err == nil {
		out.Notes = append(out.Notes, fmt.Sprintf("%s is disabled and will be removed from the plan once it has received no clients for %s; use --now to remove it immediately", name, SafeQuiet))
	}
	return out, err
}

// checkRemovable returns an error if the plan would be invalid without the location.
func (rm *remover) checkRemovable(l *current.Live, name routing.LocationName) error {
	b, err := removeLocation(l.Bundle, name)
	if err == nil {
		_, err = rm.o.Compiler.Compile(b, "api", l.Version, l.Generation)
	}
	return err
}

// finishRemovals removes the marked locations that no longer receive clients. It does
// nothing unless this node is the primary.
func (rm *remover) finishRemovals(ctx context.Context) {
	l := rm.o.Publisher.Load()
	if l == nil || time.Since(rm.removalAt) < removalInterval || !rm.role.IsPrimary() {
		return
	}
	rm.removalAt = time.Now()
	for t, e := range l.Outcome.Effective {
		name := routing.LocationName(t.Object.Name())
		requested := Removing(t, &e) && !rm.fromBackup(e.By) && l.Declares(name)
		if !requested || !l.Assess(name).Disabled() || !rm.o.SafeToRemove(ctx, l, name) {
			continue
		}
		if err := rm.finishRemoval(ctx, name, e.By); err != nil {
			rm.o.Logger.Error("location not removed", "location", string(name), "error", err)
		}
	}
}

// Removing reports whether e is an override that marks a location for removal.
func Removing(t intent.Target, e *intent.Effective) bool {
	return t.Property == intent.Removing && e.Text == current.True && e.By != nil
}

func (rm *remover) finishRemoval(ctx context.Context, name routing.LocationName, by *intent.Held) error {
	terms := api.ChangeOptions{By: by.By, Reason: by.Reason, Wait: api.WaitNone, Timeout: replica.NodeTimeout}
	p := proposal{source: "api", by: by.By, reason: by.Reason, amend: func(l *current.Live) (*configs.Bundle, error) { return removeLocation(l.Bundle, name) }}
	if _, err := rm.submits.submit(ctx, p, terms); err != nil {
		return err
	}
	rm.o.Event(catalogue.LocationRemoved, string(intent.LocationObject(string(name))),
		"%s was removed from the plan because it no longer receives clients", name)
	object := intent.LocationObject(string(name))
	_, err := rm.o.Overrides.Execute(ctx, []intent.Command{
		{Object: object, Property: intent.Removing, Reset: true, By: by.By, Reason: by.Reason},
		{Object: object, Property: intent.DisableGateway, Reset: true, By: by.By, Reason: by.Reason},
		{Object: object, Property: intent.Units, Reset: true, By: by.By, Reason: by.Reason},
	}, terms)
	return err
}

// clearRemoved resets the overrides of a profile in a location, and those of a profile's steering and
// active location, after a new plan has removed the profile or the location. Otherwise they would apply
// to a later one of the same name. Only the primary does so.
func (rm *remover) clearRemoved(ctx context.Context) {
	l, before := rm.o.Publisher.Load(), rm.lastPlan
	if rm.lastPlan = l.GenerationOrNil(); before == nil || before == rm.lastPlan || !rm.role.IsPrimary() {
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
	if _, err := rm.o.Overrides.Execute(ctx, commands, terms); err != nil {
		rm.o.Logger.Error("overrides of removed profile not reset", "error", err)
	}
}

// fromBackup reports whether both an override and the plan are from a backup. Such an
// override must not change the plan, because only an operator may risk superseding the plans
// of nodes that are out of reach.
func (rm *remover) fromBackup(override *intent.Held) bool {
	h, _ := rm.o.Heads.Newest()
	return h.Restored != nil && override.Age > rm.o.Heads.NewestAge()
}
