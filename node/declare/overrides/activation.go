package overrides

import (
	"context"
	"fmt"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// activePollInterval is how often a change checks whether its location has become active.
const activePollInterval = 100 * time.Millisecond

// checkActivation validates a command if it sets or clears the active location of a profile. Overrides
// can always be reset.
func checkActivation(g *snapshot.Generation, in intent.Input, c intent.Command) error {
	if c.Property != intent.ActiveLocation || c.Reset && hasOverride(in, c.Object) {
		return nil
	}
	id, err := g.NamedProfile(c.Object.Name())
	switch {
	case err != nil:
		return err
	case !g.Service.Plan.Profiles[id].SingleActive:
		return api.Errorf(api.Invalid, "profile %s has no active location, because it does not have singleActive. "+
			"To move its clients, run: meridian location disable LOCATION --profile %[1]s", c.Object.Name())
	case c.Reset:
		return nil
	}
	outcome, location := intent.Fold(in), routing.LocationName(c.Text)
	if err := g.Fold(&outcome, nil, nil, nil, time.Now()).CheckActivation(id, location); err != nil {
		kind := api.Conflict
		if len(g.EndpointsIn(location, id)) == 0 {
			kind = api.Invalid
		}
		return api.Errorf(kind, "%s cannot be activated for profile %s, because %v", location, c.Object.Name(), err)
	}
	return nil
}

// numberActivations adds the detail to each command that activates a location.
func (o *Overrides) numberActivations(commands []intent.Command) {
	for i, c := range commands {
		if c.Property == intent.ActiveLocation && !c.Reset {
			commands[i].Detail = o.opts.ActivationDetail(routing.ProfileName(c.Object.Name()), routing.LocationName(c.Text))
		}
	}
}

// deposingNotes says what follows if a command replaces the active location of a profile.
func deposingNotes(l *snapshot.Live, c intent.Command) (notes []string) {
	var note string
	switch id, at, isForProfile := l.ProfileLocationOf(c.Object); {
	case c.Reset || c.Drill:
	case c.Property == intent.DisableGateway && c.Property.Off(c.Text):
		note = l.DeposingNote(routing.LocationName(c.Object.Name()), l.SingleActiveProfiles())
	case c.Property == intent.DisableLocation && c.Property.Off(c.Text) && isForProfile:
		note = l.DeposingNote(at, []routing.ProfileID{id})
	case c.Property == intent.ActiveLocation:
		name, to := routing.ProfileName(c.Object.Name()), routing.LocationName(c.Text)
		if a := l.Active[name]; a.Deposed.Has(to) {
			note = c.Text + " is deposed, so it may lack the latest writes"
		} else if a.Location != "" && a.Location != to && l.Service.ManualFailback[name] {
			note = "an activation deposes the other locations. For a planned move, use meridian profile switchover"
		}
	}
	if note != "" {
		notes = append(notes, note)
	}
	return notes
}

// checkPromotion rejects a change that would make a standby take over before a playbook has promoted its database.
// It compares the input of the election, so the kind of override does not matter.
func (o *Overrides) checkPromotion(l, next *snapshot.Live, c intent.Command) error {
	if c.Drill || slices.Contains(c.Bypass, catalogue.CheckPromotion) {
		return nil
	}
	for _, id := range l.SingleActiveProfiles() {
		name := l.Service.Plan.Profiles[id].Name
		at, run := l.Active[name].Location, o.opts.Promoting(name)
		if at == "" || run == "" || l.FollowsPrimary(name) || l.ElectionView(id).Replaces(at) {
			continue
		}
		if next.Snapshot == nil {
			next.Snapshot = next.SnapshotFrom(l, snapshot.Changes{Nodes: true})
		}
		if next.ElectionView(id).Replaces(at) {
			return api.Errorf(api.Conflict, "a standby would take over from %s before the playbook of %s has promoted "+
				"its database. Continue that run, or use --bypass %s with a reason", at, run, catalogue.CheckPromotion)
		}
	}
	return nil
}

// activationNotes qualifies a forecast while a location is activated, because forecasts follow only
// DNS. It names no profile, which may belong to another team.
func activationNotes(l *snapshot.Live) []string {
	if !slices.ContainsFunc(l.SingleActiveProfiles(), func(id routing.ProfileID) bool { return l.ForcedLocation(id) != "" }) {
		return nil
	}
	return []string{"if a location that an operator has activated for a profile fails, no other location serves that " +
		"profile, even if DNS sends its clients there"}
}

// contactFindings warns if a command sets or clears an active location while nodes of other locations
// are out of contact.
func (o *Overrides) contactFindings(l *snapshot.Live, c intent.Command) []api.Finding {
	if c.Property != intent.ActiveLocation {
		return nil
	}
	silent := slices.DeleteFunc(o.silentLocations(), func(location string) bool { return location == c.Text })
	if len(silent) == 0 {
		return nil
	}
	effect := "If they are still running, two locations can serve " + c.Object.Name() + " at the same time. " +
		"Make sure that they are stopped"
	if c.Reset {
		id, err := l.NamedProfile(c.Object.Name())
		if err != nil || l.ForcedLocation(id) == "" {
			return nil
		}
		name := l.Service.Plan.Profiles[id].Name
		switch forced := string(l.ForcedLocation(id)); {
		case slices.Contains(silent, forced):
			effect = forced + " cannot learn of this, so it remains the active location until it is in contact again"
		case l.Active[name].ByMajority:
			effect = "Without the override, " + c.Object.Name() + " is not served by nodes that lack a majority"
		case l.FollowsPrimary(name):
			effect = "Without the override, " + c.Object.Name() + " stops if its primaryCheck does not pass"
		default:
			effect = "Without the override, " + c.Object.Name() + " is not served after a restart of the nodes in " + forced
		}
	}
	text := fmt.Sprintf("nodes in %s are out of contact. %s", configs.Listed(silent), effect)
	return []api.Finding{{Rule: api.FindingOutOfContact, Severity: "warning", Text: text}}
}

// silentLocations lists the locations that have a node that is out of contact.
func (o *Overrides) silentLocations() (silent []string) {
	reports := o.opts.Members.Reports()
	for _, n := range o.opts.Members.Registered() {
		if n.State != intent.Left && n.ID != o.opts.Table.Any.ID() && !reports[n.ID].InContact(time.Now()) {
			silent = append(silent, string(n.Place))
		}
	}
	slices.Sort(silent)
	return slices.Compact(silent)
}

// awaitActive waits until the location that a change activates has taken over, and adds the result to
// the change. That takes longer than applying the override, because the previous location stops first.
// If the deadline passes first, the override stays in force.
func (o *Overrides) awaitActive(ctx context.Context, c api.Change, wait string, deadline time.Time) api.Change {
	if c.Property != string(intent.ActiveLocation) || c.Value == "" || c.DryRun || wait == api.WaitNone {
		return c
	}
	profile, location := routing.ProfileName(intent.Object(c.Object).Name()), routing.LocationName(c.Value)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for !o.opts.IsActive(profile, location) {
		if !backoff.Sleep(ctx.Done(), activePollInterval) {
			c.Reached, c.Noop = false, false // otherwise clients report a repeated activation as successful
			c.Notes = append(slices.Clip(c.Notes), fmt.Sprintf("%s is not active yet. Its gateways must be in contact "+
				"with this node, and they wait for the previous location to stop", location))
			return c
		}
	}
	c.Notes = append(slices.Clip(c.Notes), fmt.Sprintf("%s is active. Automatic failover is off for %s while this "+
		"override lasts. To end it, run: meridian profile activate %[2]s auto", location, profile))
	return c
}
