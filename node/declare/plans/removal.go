package plans

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/configs/plandiff"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/base/replica"
	"meridian/node/declare/plans/primary"
	"meridian/node/declare/plans/resource"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// remover removes locations once they are drained, and the overrides of removed objects.
type remover struct {
	o       *Options
	role    *primary.Role
	submits *submitter

	lastPlan  *snapshot.Generation // as of the last call of clearRemoved
	nextCheck time.Time            // of pending removals
	// heldUntil delays the next attempt at a removal that was held, because each trial can fail requests.
	heldUntil map[routing.LocationName]time.Time
}

// SafeQuiet is how long a disabled location must have received no clients before it is
// safe to stop.
const SafeQuiet = 10 * time.Minute

// removalInterval is how often a location that is being removed is checked.
const removalInterval = 10 * time.Second

// startRemoval disables a location and marks it for removal. The primary removes it
// from the plan once clients stop arriving. The mark is stored as an override, so it
// survives a restart.
func (rm *remover) startRemoval(ctx context.Context, l *snapshot.Live, name routing.LocationName, t api.ChangeOptions) (api.Change, error) {
	if !l.Declares(name) {
		return api.Change{}, l.NoLocation(string(name))
	}
	b, deletions, err := rm.without(l, name)
	if err == nil {
		_, err = rm.o.Compiler.Compile(b, "api", l.Version, l.Generation)
	}
	if err != nil {
		return api.Change{}, api.Errorf(api.Conflict, "location %s cannot be removed: %v", name, err)
	}
	if err := rm.checkUsers(ctx, l, name, t); err != nil {
		return api.Change{}, err
	}
	object := intent.LocationObject(string(name))
	out, err := rm.o.Overrides.Execute(ctx, []intent.Command{
		{Object: object, Property: intent.DisableGateway, Text: snapshot.True, By: t.By, Reason: t.Reason, Bypass: t.Bypass},
		{Object: object, Property: intent.Removing, Text: snapshot.True, By: t.By, Reason: t.Reason, Bypass: t.Bypass},
	}, t)
	if out.Deletions = deletions; err == nil {
		out.Notes = append(out.Notes, fmt.Sprintf("%s is disabled and will be removed from the plan once it has had "+
			"no traffic for %s, or immediately with --now. To see what the removal waits for, run: "+
			"meridian location show %[1]s", name, SafeQuiet))
	}
	return out, err
}

// deletedBackends lists the backends, other than pools, that the removal of a location deletes.
func (rm *remover) deletedBackends(l *snapshot.Live, name routing.LocationName) (names []string) {
	_, deletions, _ := rm.without(l, name) // the removal itself reports the error
	for _, c := range deletions {
		if c.Kind == "backend" && slices.Contains(l.Index.Backends, strings.ToLower(c.Name)) {
			names = append(names, c.Name)
		}
	}
	return names
}

// without returns the plan without a location and the objects that belong to it, and lists the deletions.
func (rm *remover) without(l *snapshot.Live, name routing.LocationName) (*configs.Bundle, []api.ResourceChange, error) {
	plan, nodes := plandiff.Compiled{Service: l.Service, Bundle: l.Bundle}, rm.o.Members.Registered()
	changes, err := locationDeletions(plan, string(name), func(address any) bool {
		a, _ := netip.ParseAddr(fmt.Sprint(address)) // the plan is valid
		at := slices.DeleteFunc(slices.Clone(nodes), func(n members.Registration) bool { return !n.HasAddress(a) })
		return len(at) > 0 && !slices.ContainsFunc(at, func(n members.Registration) bool { return n.Place != name })
	})
	b, refusal := resource.Apply(l.Bundle, api.ResourceEdit{Changes: changes})
	return b, changes, cmp.Or(err, refusal)
}

// locationDeletions limits resource.LocationRemoval to the endpoints and name servers that `location add`
// could have written. Any other endpoint in the location makes the removal fail.
func locationDeletions(plan plandiff.Compiled, name string, hosts func(any) bool) ([]api.ResourceChange, error) {
	changes, err := resource.LocationRemoval(plan, name, hosts)
	d, _ := resource.Open(plan.Bundle) // a compiled plan is valid
	return slices.DeleteFunc(changes, func(c api.ResourceChange) bool {
		switch r, _ := d.Get(c.Kind, c.Name); c.Kind {
		case "nameServer":
			addresses, _ := r.Value["addresses"].([]any)
			return slices.ContainsFunc(addresses, func(a any) bool { return !hosts(a) })
		case "endpoint":
			profile, endpoint, _ := strings.Cut(c.Name, "/")
			p, _ := d.Get("profile", profile)
			method := p.Value["trafficRoutingMethod"]
			generated := endpoint == name || strings.TrimRight(endpoint, "0123456789") == name+"-"
			return !generated || method == "Geographic" || method == "Subnet" || r.Value["profile"] != nil
		}
		return false
	}), err
}

// finishRemovals removes the marked locations that no longer receive clients. It does
// nothing unless this node is the primary.
func (rm *remover) finishRemovals(ctx context.Context) {
	l := rm.o.Publisher.Load()
	if l == nil || time.Now().Before(rm.nextCheck) || !rm.role.IsPrimary() {
		return
	}
	rm.nextCheck = time.Now().Add(removalInterval)
	for t, e := range l.Outcome.Effective {
		name := routing.LocationName(t.Object.Name())
		requested := Removing(t, &e) && !rm.fromBackup(e.By) && l.Declares(name)
		if !requested || !rm.isDue(ctx, l, name) {
			continue
		}
		p, edit := proposal{source: "api", by: e.By.By, reason: e.By.Reason}, &api.PlanEdit{Remove: string(name)}
		p.amend = func(l *snapshot.Live, _ *proposal) (*configs.Bundle, error) { return rm.editLocation(l, edit) }
		terms := api.ChangeOptions{By: p.by, Reason: p.reason, Wait: api.WaitNone, Timeout: replica.NodeTimeout}
		err := rm.checkUsers(ctx, l, name, api.ChangeOptions{By: p.by, Bypass: e.By.Bypass, Timeout: terms.Timeout})
		if err == nil {
			_, err = rm.submits.submit(ctx, p, terms)
		}
		if err != nil {
			rm.o.Logger.Error("location not removed", "location", string(name), "error", err)
			rm.delayIfHeld(name, err)
			continue
		}
		rm.o.Event(catalogue.LocationRemoved, string(t.Object),
			"%s was removed from the plan because it no longer receives clients", name)
	}
}

// isDue reports whether to attempt the removal of a marked location now.
func (rm *remover) isDue(ctx context.Context, l *snapshot.Live, name routing.LocationName) bool {
	if !l.Assess(name).Disabled() || time.Now().Before(rm.heldUntil[name]) {
		return false
	}
	return rm.o.SafeToRemove(ctx, l, name, len(rm.deletedBackends(l, name)) > 0)
}

func (rm *remover) delayIfHeld(name routing.LocationName, err error) {
	if refusal, ok := errors.AsType[*api.Error](err); ok && refusal.Kind == api.Conflict {
		if rm.heldUntil == nil {
			rm.heldUntil = map[routing.LocationName]time.Time{}
		}
		rm.heldUntil[name] = time.Now().Add(SafeQuiet)
	}
}

// Removing reports whether e is an override that marks a location for removal.
func Removing(t intent.Target, e *intent.Effective) bool {
	return t.Property == intent.Removing && e.Text == snapshot.True && e.By != nil
}

// clearRemoved resets the overrides of a profile in a location, and those of a profile's steering and
// active location, after a new plan has removed the profile or the location. Otherwise they would apply
// to a later one of the same name. The same goes for a location that was marked for removal.
// Only the primary does so.
func (rm *remover) clearRemoved(ctx context.Context) {
	l, before := rm.o.Publisher.Load(), rm.lastPlan
	if rm.lastPlan = l.GenerationOrNil(); before == nil || before == rm.lastPlan || !rm.role.IsPrimary() {
		return
	}
	terms := api.ChangeOptions{By: "plan", Reason: "the profile or the location was removed", Wait: api.WaitNone, Timeout: replica.NodeTimeout}
	kinds := []string{"profileLocation", "profileSteering", "profileActivation", "profileMaintenance"}
	var commands []intent.Command
	for t := range l.Outcome.Effective {
		mark := l.Outcome.At(intent.Target{Object: t.Object, Property: intent.Removing})
		if mark.By == nil && !slices.Contains(kinds, t.Object.Kind()) {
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
