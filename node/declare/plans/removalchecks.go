package plans

import (
	"context"
	"maps"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// checkImmediate refuses to remove a location without draining if clients depend on it. The trial of the
// new plan is not enough, because it needs traffic and would cause a failover.
func (rm *remover) checkImmediate(ctx context.Context, l *snapshot.Live, name routing.LocationName, t api.ChangeOptions) error {
	if !l.Declares(name) || slices.Contains(t.Bypass, catalogue.CheckLiveLocation) {
		return nil
	}
	if err := rm.checkUsers(ctx, l, name, t); err != nil {
		return err
	}
	disable := intent.Command{
		Object: intent.LocationObject(string(name)), Property: intent.DisableGateway, Text: snapshot.True,
		By: t.By, Reason: t.Reason, Bypass: t.Bypass,
	}
	warning, err := rm.dryRun(ctx, []intent.Command{disable}, t)
	if warning != "" && !slices.Contains(t.Bypass, catalogue.CheckMinEnabled) {
		return removalRefused(name, warning)
	}
	return err
}

// checkUsers refuses to remove the active location of a profile, or the last working member of a pool. Either
// can be idle for a long time, so neither the wait for its clients nor the trial of the new plan would notice.
func (rm *remover) checkUsers(ctx context.Context, l *snapshot.Live, name routing.LocationName, t api.ChangeOptions) error {
	if slices.Contains(t.Bypass, catalogue.CheckLiveLocation) {
		return nil
	}
	for _, profile := range slices.Sorted(maps.Keys(l.Active)) {
		if l.Active[profile].Location == name && l.Assess(name).Health != routing.Down {
			return api.Errorf(api.Conflict, "%s is the active location of profile %s. Switch over to another "+
				"location first, or add --bypass %s and a reason", name, profile, catalogue.CheckLiveLocation)
		}
	}
	var commands []intent.Command
	for _, backend := range rm.deletedBackends(l, name) {
		commands = append(commands, intent.Command{
			Object: intent.BackendObject(strings.ToLower(backend)), Property: intent.BackendStatus, Text: snapshot.Disabled,
			By: t.By, Reason: "removing the location", Bypass: []string{catalogue.CheckEmptyPool}, // makes it a warning
		})
	}
	if len(commands) == 0 {
		return nil
	}
	warning, err := rm.dryRun(ctx, commands, t)
	if warning != "" {
		return removalRefused(name, warning)
	}
	return err
}

// dryRun returns the first warning that some commands would leave clients without a working server, or "".
func (rm *remover) dryRun(ctx context.Context, commands []intent.Command, t api.ChangeOptions) (string, error) {
	t.DryRun = true
	out, err := rm.o.Overrides.Execute(ctx, commands, t)
	for _, warning := range out.Findings {
		if err == nil && warning.Rule == api.FindingLastRegion {
			return warning.Text, nil
		}
	}
	return "", err
}

func removalRefused(name routing.LocationName, why string) error {
	return api.Errorf(api.Conflict, "%s cannot be removed: %s. Repair that first, or use --now with --bypass %s and a reason",
		name, why, catalogue.CheckLiveLocation)
}
