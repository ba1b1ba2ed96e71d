package overrides

import (
	"context"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/state/journal"
	"meridian/node/state/snapshot"
)

// Describer converts overrides for the admin API. It has no state, so components that
// only show overrides do not have to depend on Overrides.
type Describer struct{ nameOf func(cluster.NodeID) string }

// NewDescriber returns a Describer that looks up the names of nodes with nameOf.
func NewDescriber(nameOf func(cluster.NodeID) string) Describer { return Describer{nameOf} }

// Settings returns, for each property of an object, the effective value, the plan's
// value, and the overrides.
func (d Describer) Settings(l *snapshot.Live, object intent.Object, properties ...intent.Property) []api.Setting {
	var out []api.Setting
	for _, p := range properties {
		t := intent.Target{Object: object, Property: p}
		plan, _ := l.PlanText(t)
		s := api.Setting{Property: string(p), Effective: plan, Plan: plan}
		if e, ordered := l.Outcome.Effective[t]; ordered {
			s.Effective = journal.EffectiveText(&e)
			s.Intent = d.Describe(e.DecidingOverride(), l)
			for i := len(e.Layers) - 1; i >= 0; i-- {
				if e.Layers[i] != nil {
					s.Layers = append(s.Layers, *d.Describe(e.Layers[i], l))
				}
			}
		}
		out = append(out, s)
	}
	return out
}

// Describe converts an override for the admin API. It returns nil if h is nil.
func (d Describer) Describe(h *intent.Held, l *snapshot.Live) *api.Intent {
	if h == nil {
		return nil
	}
	out := &api.Intent{
		ID: h.ID.String(), Layer: strings.ToLower(h.Layer.String()), Value: h.Text, By: h.By, Reason: h.Reason,
		Node: d.nameOf(cluster.NodeID(h.ID.Node)), At: h.ID.Time.Wall().UTC(), Until: Until(h, l), Bypass: h.Bypass,
	}
	for _, hold := range l.Outcome.Holds {
		if hold.ID == h.ID && hold.Key == h.Key {
			out.Held = hold.Why
		}
	}
	for _, c := range l.Outcome.Conflicts {
		if c.Key == h.Key {
			for _, id := range c.IDs {
				out.Conflict = append(out.Conflict, id.String())
			}
		}
	}
	return out
}

// Until returns the time at which an override expires, or nil if it does not.
func Until(h *intent.Held, l *snapshot.Live) *time.Time {
	if h.For == 0 {
		return nil
	}
	return api.Instant(l.Folded.Add(h.Left()))
}

// ReadFreeze reports whether automatic failover is paused.
func (o *Overrides) ReadFreeze(context.Context) (api.Freeze, error) {
	l := o.opts.Publisher.Load()
	if l == nil {
		return api.Freeze{}, nil
	}
	e := l.Outcome.At(intent.Target{Object: intent.ServiceObject, Property: intent.Frozen})
	return api.Freeze{Frozen: e.Text == snapshot.True, Intent: o.Describe(e.By, l)}, nil
}
