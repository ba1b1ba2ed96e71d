package overrides

import (
	"context"
	"errors"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/gateway/backend"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// runSafetyChecks returns an error if the drafts fail a safety check, and otherwise its warnings.
func (o *Overrides) runSafetyChecks(
	ctx context.Context, l *snapshot.Live, commands []intent.Command, enabled []enabling,
	drafts []intent.Value, in intent.Input, id intent.ID,
) ([]api.Finding, error) {
	var refused *intent.Refusal
	switch err := intent.Admit(drafts, in, id); {
	case errors.As(err, &refused):
		return nil, api.Errorf(api.Conflict, "%s. Enable another location first, or use --bypass %s with a reason", refused.Why, refused.Rule)
	case err != nil:
		return nil, api.Errorf(api.Invalid, "%v", err)
	case len(drafts) == 0:
		return nil, nil
	}
	next := l.WithOverrides(in.With(drafts, id))
	relays := map[routing.LocationName]error{} // a playbook moves many profiles out of one location
	checkRelay := func(at routing.LocationName) error {
		if _, checked := relays[at]; !checked {
			relays[at] = o.opts.CheckRelay(ctx, l, at)
		}
		return relays[at]
	}
	if slices.ContainsFunc(commands, func(c intent.Command) bool { return c.Property == intent.DisableLocation }) {
		next.Snapshot = next.SnapshotFrom(l, snapshot.Changes{})
	}
	for _, c := range commands {
		var err error
		switch {
		case c.Property == intent.DisableGateway && c.Object.Kind() == "location":
			err = o.checkLocation(ctx, l, next, c)
		case c.Property == intent.DisableLocation:
			err = checkProfile(l, next, c, checkRelay)
		case c.Property == intent.BackendStatus:
			err = checkBackend(l, next, c)
		}
		if err != nil {
			return nil, err
		}
	}
	if err := o.checkPromotion(l, next, commands[0]); err != nil {
		return nil, err
	}
	warnings, err := checkApplications(l, next, commands)
	warnings = append(warnings, lastBackendFindings(l, next, commands[0])...)
	for i := 0; i < len(enabled) && err == nil; i++ {
		var more []api.Finding
		more, err = o.checkEnabled(l, next, enabled[i])
		warnings = append(warnings, more...)
	}
	return warnings, err
}

// checkLocation rejects enabling a location whose gateways are down, and disabling one
// that could not relay the clients that still arrive. The end of a drill is never
// rejected.
func (o *Overrides) checkLocation(ctx context.Context, l, next *snapshot.Live, c intent.Command) error {
	name := routing.LocationName(c.Object.Name())
	at, known := l.Structure.LocationID(name)
	if !known {
		return nil
	}
	if _, err := checkStranded(l, c); err != nil {
		return err
	}
	is := next.Location(at)
	was, off := l.Assess(name).OutOfService(), is.Switch != routing.On
	if was && !off && !c.Drill && l.Structure.StatusWith(name, is.Gateways) == routing.Degraded && !slices.Contains(c.Bypass, catalogue.CheckDegraded) {
		return api.Errorf(api.Conflict, "the gateways of %s are down. If it is enabled, clients will be sent there whenever no other location is healthy. To enable it anyway, use --bypass %s with a reason", name, catalogue.CheckDegraded)
	}
	if !was && off && !slices.Contains(c.Bypass, catalogue.CheckRelay) {
		return o.opts.CheckRelay(ctx, l, name)
	}
	return nil
}

// checkBackend rejects disabling the last enabled member of a pool, because every
// request to the pool would get a 503 response.
func checkBackend(l, next *snapshot.Live, c intent.Command) error {
	if slices.Contains(c.Bypass, catalogue.CheckEmptyPool) {
		return nil
	}
	for i := range l.Service.Pools {
		p := &l.Service.Pools[i]
		has := slices.ContainsFunc(p.Members, func(m backend.Member) bool { return strings.EqualFold(m.Backend, c.Object.Name()) })
		if has && hasEnabledMember(l, p) && !hasEnabledMember(next, p) {
			return api.Errorf(api.Conflict,
				"pool %s would have no enabled member (it has %d). Enable another member first, or use --bypass %s with a reason",
				p.Name, len(p.Members), catalogue.CheckEmptyPool)
		}
	}
	return nil
}

// hasEnabledMember reports whether a pool has a member that operators have not disabled.
func hasEnabledMember(l *snapshot.Live, p *backend.Pool) bool {
	return slices.ContainsFunc(p.Members, func(m backend.Member) bool { return isEnabled(l, m) })
}

func isEnabled(l *snapshot.Live, m backend.Member) bool {
	t := intent.Target{Object: intent.BackendObject(strings.ToLower(m.Backend)), Property: intent.BackendStatus}
	return l.Outcome.At(t).Text != snapshot.Disabled
}

// ExplainPool replaces err with a more helpful error if the object was given as a
// backend but is a pool.
func ExplainPool(l *snapshot.Live, o intent.Object, err error) error {
	if o.Kind() != "backend" {
		return err
	}
	for i := range l.Service.Pools {
		p := &l.Service.Pools[i]
		if !strings.EqualFold(p.Name, o.Name()) {
			continue
		}
		var names []string
		for _, m := range p.Members {
			names = append(names, m.Backend)
		}
		return api.Errorf(api.NotFound, "%q is a pool, not a backend; its members are %s", p.Name, strings.Join(names, ", "))
	}
	return err
}
