package plans

import (
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/node/state/journal"
	"meridian/node/state/snapshot"
)

// overriddenSettings lists the settings of g that have no effect because an override
// takes precedence.
func overriddenSettings(o *Options, l *snapshot.Live, g *snapshot.Generation) []api.HiddenSetting {
	outcome := intent.Fold(g.FoldInput(o.Held()))
	var out []api.HiddenSetting
	for t, e := range outcome.Effective {
		inDocument := t.Property.InDocument() && e.Plan != "" // a removed object has no setting
		if by := e.DecidingOverride(); by != nil && inDocument && journal.EffectiveText(&e) != e.Plan {
			out = append(out, api.HiddenSetting{
				Object: string(t.Object), Property: string(t.Property), Plan: e.Plan,
				Intent: *o.Overrides.Describe(by, l),
			})
		}
	}
	slices.SortFunc(out, func(a, b api.HiddenSetting) int { return strings.Compare(a.Object+a.Property, b.Object+b.Property) })
	return out
}
