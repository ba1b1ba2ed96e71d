package overrides

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/internal/text/shorten"
	"meridian/node/base/overridetable"
	"meridian/node/base/replica"
	"meridian/node/state/snapshot"
)

// Switch sets or clears overrides for the admin API.
func (o *Overrides) Switch(ctx context.Context, s []api.Switch, t api.ChangeOptions) (api.Change, error) {
	commands := make([]intent.Command, 0, len(s))
	for _, x := range s {
		var detail []byte
		if x.CloseConnections {
			detail = []byte(intent.CloseConnectionsDetail)
		}
		c := intent.Command{
			Object: o.canonical(intent.Object(x.Object)), Property: intent.Property(x.Property), Text: x.Text, Reset: x.Reset, For: x.For,
			By: t.By, Reason: t.Reason, Bypass: t.Bypass, Detail: detail,
		}
		var err error
		if x.Gradual {
			c, err = o.withRamp(c, x.Over)
		} else if c.Property == intent.Maintenance && !c.Reset {
			c.Detail, err = o.pageDetail(c, x.Page)
		}
		if err != nil {
			return api.Change{}, err
		}
		commands = append(commands, c)
	}
	return o.Execute(ctx, append(commands, o.cancelRemovals(commands)...), t)
}

// cancelRemovals returns the commands that cancel the pending removal of any location
// that commands enable or reset.
func (o *Overrides) cancelRemovals(commands []intent.Command) []intent.Command {
	l := o.opts.Publisher.Load()
	var out []intent.Command
	for _, c := range commands {
		if l == nil || c.Property != intent.DisableGateway || c.Text == snapshot.True {
			continue
		}
		if e := l.Outcome.At(intent.Target{Object: c.Object, Property: intent.Removing}); e.Text == snapshot.True {
			out = append(out, intent.Command{Object: c.Object, Property: intent.Removing, Reset: true, By: c.By, Reason: c.Reason})
		}
	}
	return out
}

// Execute executes commands as one atomic change, and waits for the nodes that t asks
// for.
func (o *Overrides) Execute(ctx context.Context, commands []intent.Command, t api.ChangeOptions) (api.Change, error) {
	received := time.Now()
	c, out, err := o.accept(ctx, commands, t, t.StateChecked)
	if err == nil && out.Noop {
		c, out, err = o.reconsider(ctx, commands, t, received)
	}
	if err != nil {
		return out, err
	}
	if t.DryRun {
		o.addForecast(ctx, commands, t, &out)
	}
	if c != nil {
		out = c.Await(ctx, t.Wait, t.Timeout)
	}
	return o.awaitActive(ctx, out, t.Wait, received.Add(t.Timeout)), nil
}

// reconsider handles commands that change nothing as far as this node knows.
// Another node may hold a newer override, so it fetches theirs and decides again.
// If one does not respond, a disable is written again: it then wins over any
// enable that this node has not seen.
func (o *Overrides) reconsider(ctx context.Context, commands []intent.Command, t api.ChangeOptions, received time.Time) (*replica.Change, api.Change, error) {
	missing := o.opts.Table.Any.Refresh(ctx)
	commands = slices.Clone(commands)
	for i := range commands {
		commands[i].Repeat = len(missing) > 0 && !commands[i].Reset
	}
	c, out, err := o.accept(ctx, commands, t, received)
	if err == nil && out.Noop && len(missing) > 0 {
		out.Notes = append(out.Notes, "could not check with "+strings.Join(missing, ", ")+"; an override that was recently set there still applies")
	}
	return c, out, err
}

// checkNotOvertaken rejects commands that would undo an override that was set while
// they were waiting for other nodes, because their author cannot have known about it.
func checkNotOvertaken(commands []intent.Command, values []intent.Held, waited time.Duration) error {
	for _, c := range commands {
		for _, h := range values {
			if !c.Drill && h.Layer != intent.Drill && h.Object == c.Object && h.Property == c.Property && h.Text != c.Text && h.Age <= waited {
				return api.Errorf(api.Conflict, "nothing was changed because %s changed %s of %s while this request was in progress. "+
					"Check the current setting, and repeat the command if it is still needed", api.DescribeCaller(h.By), h.Property, h.Object)
			}
		}
	}
	return nil
}

// accept checks commands and, if they pass, stores and delivers them. If c is nil,
// nothing was written and out describes what would change. waitingSince is set for
// commands that have waited for other nodes.
func (o *Overrides) accept(ctx context.Context, commands []intent.Command, t api.ChangeOptions, waitingSince time.Time) (c *replica.Change, out api.Change, err error) {
	enabled := o.probeEnabled(ctx, commands)
	o.mu.Lock()
	defer o.mu.Unlock()
	l, err := o.opts.Publisher.Serving()
	if err != nil {
		return nil, out, err
	}
	out = api.Change{
		Kind: "intent", Object: string(commands[0].Object), Property: string(commands[0].Property), Value: commands[0].Text,
		By: t.By, Reason: t.Reason, Node: o.opts.Node, Wait: t.Wait, DryRun: t.DryRun, Reached: true,
	}
	for i := range commands { // the audit log has the whole reason
		commands[i].Reason = shorten.To(commands[i].Reason, intent.MaxReason)
	}
	o.numberActivations(commands)
	before := o.inputFor(l.Generation, commands)
	now := time.Now()
	drafts, notes, err := draft(l.Generation, before, commands)
	if err != nil {
		return nil, out, ExplainPool(l, commands[0].Object, err)
	}
	stranded, _ := checkStranded(l, commands[0]) // runSafetyChecks reports the error
	out.Notes = slices.Concat(notes, stranded, stillAnswered(l, commands), rampNotes(commands[0]))
	out.Findings = o.contactFindings(l, commands[0])
	for _, c := range commands {
		out.Notes = slices.Concat(out.Notes, stillDisabled(l, c), o.steeringNotes(l, c), deposingNotes(l, c),
			maintenanceNotes(l, c), outlastingNotes(l, c))
	}
	if len(drafts) > 0 && !waitingSince.IsZero() {
		if err := checkNotOvertaken(commands, before.Values, now.Sub(waitingSince)); err != nil {
			return nil, out, err
		}
	}
	id := intent.ID{Time: o.opts.Table.Tick(now), Node: intent.NodeID(o.opts.Table.Any.ID())}
	warnings, err := o.runSafetyChecks(ctx, l, commands, enabled, drafts, before, id)
	if err != nil {
		return nil, out, err
	}
	out.Findings = append(out.Findings, warnings...)
	if len(drafts) > 0 {
		out.Notes = append(out.Notes, geographyNotesFor(l, before.With(drafts, id))...)
		out.Findings = append(out.Findings, lastRegionFindings(l, before.With(drafts, id), commands[0])...)
	}
	switch {
	case t.DryRun:
		preview(l, before.With(drafts, id), commands, t, &out)
		out.Noop = len(drafts) == 0
		return nil, out, nil
	case len(drafts) == 0:
		out.Noop = true
		return nil, out, nil
	}
	out.ID, out.At = id.String(), now.UTC()
	if f := commands[0].For; f > 0 {
		out.Until = api.Instant(now.Add(f))
	}
	c, err = o.commit(ctx, intent.Stamp(drafts, id), commands, t.Bypass, out)
	return c, out, err
}

// commit applies values on this node and starts to deliver them. A drill can always be
// ended, even if that cannot be saved.
func (o *Overrides) commit(ctx context.Context, values []intent.Value, commands []intent.Command, bypass []string, change api.Change) (*replica.Change, error) {
	if slices.ContainsFunc(commands, endsDrill) {
		bypass = []string{catalogue.CheckStored}
	}
	var drafts []cluster.Draft
	for _, v := range values {
		draft, err := overridetable.Draft(v)
		if err != nil {
			return nil, api.Errorf(api.Invalid, "%v", err)
		}
		drafts = append(drafts, draft)
	}
	// If a restart lost an activation, the previous location would get writes again.
	activates := slices.ContainsFunc(commands, func(c intent.Command) bool { return c.Property == intent.ActiveLocation && !c.Reset })
	return o.opts.Table.Any.Commit(ctx, replica.Batch{Drafts: drafts, Bypass: bypass, SaveFirst: activates, Change: &change})
}

// inputFor returns the input for intent.Fold, which consists of the current overrides
// and the plan's settings for the objects that commands refer to.
func (o *Overrides) inputFor(g *snapshot.Generation, commands []intent.Command) intent.Input {
	in := g.FoldInput(o.opts.Table.Held())
	for _, c := range commands {
		g.AddTarget(in, intent.Target{Object: c.Object, Property: c.Property})
	}
	return in
}

// draft validates commands and returns the values that they would write.
func draft(g *snapshot.Generation, in intent.Input, commands []intent.Command) (drafts []intent.Value, notes []string, err error) {
	now := intent.Fold(in)
	for _, c := range commands {
		if err := c.Validate(); err != nil {
			return nil, nil, api.Errorf(api.Invalid, "%v", err)
		}
		more, err := checkProfileLocation(g, in, c)
		if err = cmp.Or(err, checkSteeringStop(g, in, c), checkActivation(g, in, c), checkMaintenance(g, in, c)); err != nil {
			return nil, nil, err
		}
		notes = append(notes, more...)
		if _, known := in.Plan[intent.Target{Object: c.Object, Property: c.Property}]; !known && !(c.Reset && hasOverride(in, c.Object)) {
			if c.Object == intent.LocationObject(c.Object.Name()) {
				return nil, nil, g.NoLocation(c.Object.Name())
			}
			return nil, nil, api.Errorf(api.NotFound, "%s %q is not in the plan", c.Object.Kind(), c.Object.Name())
		}
		some, note := now.Drafts(c, in)
		drafts = append(drafts, some...)
		if note == intent.NoteDrill {
			notes = append(notes, fmt.Sprintf("%s stays disabled while a drill is running. Wait for the drill to end, or run: meridian drill abort", c.Object))
		}
	}
	intent.LinkShares(drafts)
	return drafts, notes, nil
}

// hasOverride reports whether an object has any override.
func hasOverride(in intent.Input, o intent.Object) bool {
	return slices.ContainsFunc(in.Values, func(h intent.Held) bool { return h.Object == o })
}
