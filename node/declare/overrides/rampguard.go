package overrides

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/outlier"
	"meridian/routing/steering"
)

// rampAuthor is the author of the overrides that stop or complete a ramp.
const rampAuthor = "meridian"

// RampGuard stops the ramps of failing locations, and removes completed ones. It runs on every
// node, so that a new owner knows which faults are older than a ramp.
type RampGuard struct {
	Overrides *Overrides

	earlier map[intent.ID][]string // for each ramp, the faults that have lasted since its start
}

// Check examines the running ramps. Only the owner changes them. It is not safe for concurrent use.
// A ramp also stops if its location is disabled or drilled for only a share of its clients.
func (g *RampGuard) Check(ctx context.Context, d *steering.Decisions, owner bool) (err error) {
	l, before := g.Overrides.opts.Publisher.Load(), g.earlier
	if l == nil {
		return nil
	}
	g.earlier = map[intent.ID][]string{}
	for _, e := range l.Outcome.Effective {
		ramp := e.Layers[intent.Standing]
		if r, _ := ramp.Ramp(); r.Over <= 0 {
			continue
		}
		reason, faults := rampFaults(l, d, ramp.Object)
		if e.Layers[intent.Timed] != nil || e.Drill != nil { // the share would grow without being tested
			reason = "the location was disabled or drilled for a share of its clients"
		}
		earlier, known := before[ramp.ID]
		var lasting []string
		for _, fault := range faults {
			if !known || slices.Contains(earlier, fault) {
				lasting = append(lasting, fault)
			} else if reason == "" {
				reason = fault
			}
		}
		g.earlier[ramp.ID] = lasting
		if owner && (reason != "" || ramp.Text == "0") {
			err = errors.Join(err, g.Overrides.endRamp(ctx, ramp, reason))
		}
	}
	return err
}

// rampFaults returns a reason to stop a ramp, if there is one, and the faults that stop it only if
// they are new. Otherwise one broken service would keep a whole region from returning.
func rampFaults(l *snapshot.Live, d *steering.Decisions, object intent.Object) (reason string, faults []string) {
	profiles, at := l.Service.Services, routing.LocationName(object.Name())
	if id, location, ok := l.ProfileLocationOf(object); ok {
		profiles, at = []routing.ProfileID{id}, location
	}
	switch {
	case snapshot.Frozen(l.Outcome):
		return "automatic failover was paused", nil
	case outOfService(l, object):
		return "the location was disabled or drilled", nil
	}
	healthy, down := false, false
	for _, id := range profiles {
		name := l.Service.Plan.Profiles[id].Name
		move, tier := d.Profiles[name].Moves[at], l.AssessFor(id, at).Rank
		healthy, down = healthy || tier > routing.TierDegraded, down || tier == routing.TierDegraded
		switch {
		case tier == routing.TierDegraded:
			faults = append(faults, fmt.Sprintf("the health checks of %s failed", name))
		case move.Phase == outlier.Avoided && !move.Returning:
			reason = fmt.Sprintf("more requests for %s failed or were slow than in other locations", name)
		case move.Failing, move.Phase == outlier.Comparing, l.AssessFor(id, at).Application == snapshot.RequestsFail:
			faults = append(faults, fmt.Sprintf("many requests for %s failed or were slow", name))
		}
	}
	if down && !healthy {
		reason = "its health checks failed"
	}
	return reason, faults
}

// endRamp replaces a ramp by its present share, unless an operator has replaced it. If that happens
// on another node at the same time, intent.Resolve prefers the value of the operator.
func (o *Overrides) endRamp(ctx context.Context, ramp *intent.Held, reason string) error {
	c := intent.Command{
		Object: ramp.Object, Property: ramp.Property, Text: ramp.Text, Detail: intent.Ramp{Ended: true}.Detail(),
		By: rampAuthor, Reason: "the gradual return stopped because " + reason,
	}
	if c.Text == "0" {
		c.Text, c.Reset, c.Reason = "", true, "the gradual return is complete"
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	// Other layers are left out, so that a timed override stays in force.
	values := slices.DeleteFunc(o.opts.Table.Held(), func(h intent.Held) bool { return h.Key != ramp.Key })
	in := intent.Input{Values: values}
	if by := intent.Fold(in).At(ramp.Target()).By; by == nil || by.ID != ramp.ID {
		return nil
	}
	drafts, _ := intent.Drafts(c, in)
	now := time.Now()
	id := intent.ID{Time: o.opts.Table.Tick(now), Node: intent.NodeID(o.opts.Table.Any.ID())}
	// A full disk must not let the share of a failing location grow.
	_, err := o.commit(ctx, intent.Stamp(drafts, id), nil, []string{catalogue.CheckStored}, api.Change{
		ID: id.String(), At: now.UTC(), Kind: "intent", Object: string(c.Object), Property: string(c.Property), Value: c.Text,
		By: c.By, Reason: c.Reason, Node: o.opts.Node, Wait: api.WaitNone,
	})
	return err
}
