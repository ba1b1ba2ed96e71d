package playbookrunner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/playbook"
	"meridian/node/base/members/rpc"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// pause holds no requests if a call before the end of the pause would fail. Its result says if it drained nothing.
func (x *execution) pause(ctx context.Context, services []routing.ProfileName) (string, error) {
	step := x.entry.Step
	for i := step + 1; !x.hurries() && len(x.run.PausedAt(i)) > 0; i++ {
		if s := &x.run.Steps[i]; s.Kind == playbook.Call {
			if err := x.checkCall(ctx, s, true); err != nil {
				return "", fmt.Errorf("nothing was paused, because step %d would fail: %w", i+1, err)
			}
		}
	}
	to := x.run.Destination(step)
	moved := slices.DeleteFunc(slices.Clone(services), func(name routing.ProfileName) bool {
		return !x.opts.Elections.IsActive(name, to)
	})
	result, err := x.switchOver(ctx, services, true)
	if len(moved) > 0 {
		result = fmt.Sprintf("%s had already moved to %s, without a pause", configs.Listed(moved), to)
	}
	return result, err
}

// switchOver moves services with singleActive to the destination, or only pauses them for that.
func (x *execution) switchOver(ctx context.Context, services []routing.ProfileName, pause bool) (result string, err error) {
	to := x.run.Destination(x.entry.Step)
	err = x.retry(ctx, patience, func() error {
		notes, errs := rpc.Each(services, func(name routing.ProfileName) (string, error) {
			return x.switchOne(ctx, name, to, pause)
		})
		slices.Sort(notes)
		result = strings.TrimSpace(strings.Join(slices.Compact(notes), " "))
		return cmp.Or(errs...)
	})
	return result, err
}

func (x *execution) switchOne(ctx context.Context, name routing.ProfileName, to routing.LocationName, pause bool) (string, error) {
	l, t := x.opts.Snapshots.Load(), x.changeOptions()
	id, known := l.Structure.ProfileID(name)
	if !known || x.opts.Elections.IsActive(name, to) {
		return "", nil
	}
	if err := cmp.Or(x.checkPause(l, name, to), deposed(l, name, to)); err != nil {
		return "", err
	}
	_, contact := x.inContact()
	cannotDrain := !slices.Contains(contact, x.run.Playbook.From) && !l.Active[name].ByMajority
	switch {
	case x.hurries() && (cannotDrain || l.ForcedLocation(id) == to):
		return x.activate(ctx, l, id, pause)
	case x.run.RealLoss && x.returning() && l.ForcedLocation(id) == x.run.Playbook.To:
		if err := x.override(ctx, activation(name, ""), t); err != nil {
			return "", err
		}
	}
	c, err := x.opts.Elections.Switchover(ctx, string(name), string(to), pause, t)
	if err == nil && !c.Reached {
		err = errors.New(strings.Join(c.Notes, "; "))
	}
	return "", err
}

// activate replaces a switchover, which is impossible without a witness, because the operator has declared the
// location lost. That is deposed before the promotion, or it would accept writes again if it returned meanwhile.
func (x *execution) activate(ctx context.Context, l *snapshot.Live, id routing.ProfileID, pause bool) (string, error) {
	name, to := l.Service.Plan.Profiles[id].Name, x.run.Playbook.To
	if !l.FollowsPrimary(name) && l.ForcedLocation(id) != to {
		if err := x.override(ctx, activation(name, to), x.changeOptions()); err != nil {
			return "", err
		}
	}
	if pause {
		return fmt.Sprintf("%s was out of contact, so it could not be drained", x.run.Playbook.From), nil
	}
	return "", fmt.Errorf("%s is not the active location of %s yet", to, name)
}

// activation returns the command that activates a location, or that ends an activation if it is "".
func activation(name routing.ProfileName, at routing.LocationName) []intent.Command {
	object := intent.ProfileActivationObject(string(name))
	return []intent.Command{{Object: object, Property: intent.ActiveLocation, Text: string(at), Reset: at == ""}}
}

// checkPause refuses to complete a move if another location has become active since the pause, as in an automatic
// failover. The promotion is then out of date, and only a primaryCheck would show that.
func (x *execution) checkPause(l *snapshot.Live, name routing.ProfileName, to routing.LocationName) error {
	id, _ := l.Structure.ProfileID(name)
	endsPause := x.run.Steps[x.entry.Step].Kind == playbook.Move && slices.Contains(x.run.PausedAt(x.entry.Step), name)
	at := cmp.Or(l.ForcedLocation(id), l.Active[name].Location, to)
	if !endsPause || at == to || l.FollowsPrimary(name) {
		return nil
	}
	return fmt.Errorf("%w, and %s is the active location of %s. Run: meridian profile switchover %[3]s %[4]s --pause. "+
		"Then promote the database in %[4]s, and continue", errPauseEnded, at, name, to)
}
