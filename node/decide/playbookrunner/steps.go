package playbookrunner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/internal/playbook"
	"meridian/node/state/election"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	// patience is how long a step retries before it fails.
	patience = election.PauseTime
	// retryInterval is the time between those tries.
	retryInterval = 200 * time.Millisecond
	// explainAfter is when a step begins to show what it is waiting for.
	explainAfter = 3 * time.Second
)

// perform executes a step, and describes its result.
func (x *execution) perform(ctx context.Context, s *playbook.Step) (string, error) {
	switch s.Kind {
	case playbook.Move:
		return x.move(ctx, s.Services)
	case playbook.Pause:
		return x.pause(ctx, s.Services)
	case playbook.Call:
		// A pause can have ended while the run waited, and a database must not be promoted under writes.
		if _, err := x.switchOver(ctx, x.run.PausedAt(x.entry.Step), true); err != nil {
			return "", err
		}
		return x.call(x.opts.Group.Context(), s) // an abort cannot stop the webhook, so its result still matters
	case playbook.Disable, playbook.Enable:
		return "", x.retry(ctx, patience, func() error {
			return x.switchLocation(ctx, []routing.ProfileName{""}, s.Kind == playbook.Disable)
		})
	case playbook.Approve, playbook.Stay:
	}
	return "", fmt.Errorf("node %s cannot execute a step of the kind %q; continue on another node", x.opts.Node, s.Kind)
}

// errPauseEnded is not retried, because the move would end the operator's new pause before the promotion.
var errPauseEnded = errors.New("the pause has ended")

// errNotApplied is not retried, because each try writes the override again.
var errNotApplied = errors.New("the override is in force, but not confirmed")

// retry calls try until it succeeds, or returns its last error after limit.
func (x *execution) retry(ctx context.Context, limit time.Duration, try func() error) error {
	for began := time.Now(); ; {
		err := try()
		if err == nil || errors.Is(err, errPauseEnded) || errors.Is(err, errNotApplied) || time.Since(began) > limit {
			return err
		}
		if text := "waiting, because " + err.Error(); time.Since(began) > explainAfter && text != x.entry.Text {
			x.entry.Text = text
			x.save(ctx)
		}
		if !backoff.Sleep(ctx.Done(), retryInterval) {
			return ctx.Err()
		}
		if err := x.mayProceed(); err != nil {
			return err
		}
	}
}

func (x *execution) returning() bool { return x.entry.Step > x.run.Stay() }

// hurries reports whether the step must not wait for a location, because it has been lost.
func (x *execution) hurries() bool { return x.run.RealLoss && !x.returning() }

func (x *execution) changeOptions() api.ChangeOptions {
	t := api.ChangeOptions{
		By: x.by, Reason: "playbook " + x.run.Playbook.Name + prefixed(": ", x.run.spec.Reason),
		Bypass: slices.Clone(x.bypass), Wait: api.WaitReachable, Timeout: 2 * drill.Settle,
	}
	if x.hurries() {
		t.Bypass, t.Timeout = append(t.Bypass, catalogue.CheckRelay, catalogue.CheckPromotion), peerTimeout
	}
	slices.Sort(t.Bypass)
	t.Bypass = slices.Compact(t.Bypass)
	return t
}

// move ends the pauses first, so that requests are held as briefly as possible.
func (x *execution) move(ctx context.Context, services []routing.ProfileName) (string, error) {
	singleActive, others := x.run.Playbook.Split(services)
	result, err := x.switchOver(ctx, singleActive, false)
	if x.entry.Recovery = time.Since(x.entry.Began); err != nil || len(others) == 0 {
		return result, err
	}
	err = x.retry(ctx, patience, func() error {
		l := x.opts.Snapshots.Load()
		if err := unready(l, others, x.run.Playbook.From, x.returning()); err != nil && !x.hurries() {
			return err
		}
		return x.switchLocation(ctx, others, !x.returning())
	})
	if err != nil {
		return "", err
	}
	l := x.opts.Snapshots.Load()
	x.entry.Cached = x.cacheTime(l, others, x.run.Playbook.From)
	if x.entry.Recovery = time.Since(x.entry.Began) + x.entry.Cached; x.hurries() {
		// The service may need the database that a later step promotes.
		if err := unserved(l, others, x.run.Playbook.From, false); err != nil {
			x.entry.Recovery, result = 0, "moved, but "+err.Error()
		}
		return result, nil
	}
	return result, x.awaitClients(ctx, others)
}

// awaitClients waits until services have been served at their destination for long enough that open requests
// have ended, cached answers have expired, and failures would have been noticed.
func (x *execution) awaitClients(ctx context.Context, services []routing.ProfileName) error {
	hold, since := max(drill.Settle, x.entry.Cached), time.Now()
	for began := since; time.Since(since) < hold; {
		if !backoff.Sleep(ctx.Done(), retryInterval) {
			return ctx.Err()
		}
		check := func() error { return unserved(x.opts.Snapshots.Load(), services, x.run.Playbook.From, x.returning()) }
		if check() == nil {
			continue
		}
		if err := x.retry(ctx, patience-time.Since(began), check); err != nil {
			return err
		}
		since, x.entry.Recovery = time.Now(), max(x.entry.Recovery, time.Since(x.entry.Began))
	}
	return nil
}

// switchLocation disables the playbook's location for some services, or undoes that. The name "" stands for the
// whole location. It leaves alone what an operator has disabled.
func (x *execution) switchLocation(ctx context.Context, services []routing.ProfileName, disable bool) error {
	l, t := x.opts.Snapshots.Load(), x.changeOptions()
	var commands []intent.Command
	for _, name := range services {
		id, known := l.Structure.ProfileID(name)
		if disable && known && l.Service.Plan.Profiles[id].SingleActive {
			return fmt.Errorf("service %s got singleActive during this run. Abort it, and start the playbook again", name)
		}
		if c, needed := x.command(l, name, disable); needed && (known || name == "" || !disable) {
			commands = append(commands, c)
		}
	}
	return x.override(ctx, commands, t)
}

// command returns the command of switchLocation for one service. It repeats what an earlier attempt has written,
// because the other nodes may not have confirmed that.
func (x *execution) command(l *snapshot.Live, name routing.ProfileName, disable bool) (c intent.Command, needed bool) {
	c = intent.Command{
		Object: snapshot.ObjectOf(name, x.run.Playbook.From), Property: intent.DisableLocation, Reset: !disable, Repeat: true,
	}
	if name == "" {
		c.Property = intent.DisableGateway
	}
	target := intent.Target{Object: c.Object, Property: c.Property}
	layers := l.Outcome.At(target).Layers
	h := layers[intent.Standing]
	if !disable {
		_, planned := l.PlanText(target)
		isCleared := func(h intent.Held) bool {
			return h.Clear && h.Key == intent.Key{Object: c.Object, Property: c.Property}
		}
		returned := planned && h == nil && layers[intent.Timed] == nil && slices.ContainsFunc(l.Overrides, isCleared)
		return c, returned || h != nil && h.ByPlaybook()
	}
	c.Text, c.Detail = snapshot.True, json.RawMessage(x.detail())
	return c, h == nil || !h.Off() || h.ByPlaybook()
}

func (x *execution) detail() string {
	if x.run.RealLoss {
		return intent.PlaybookLossDetail
	}
	return intent.PlaybookDrillDetail
}

func (x *execution) override(ctx context.Context, commands []intent.Command, t api.ChangeOptions) error {
	if len(commands) == 0 {
		return nil
	}
	for i := range commands {
		commands[i].By, commands[i].Reason, commands[i].Bypass = t.By, t.Reason, t.Bypass
	}
	c, err := x.opts.Override(ctx, commands, t)
	if err != nil || x.hurries() {
		return err
	}
	for _, m := range c.Missing {
		if m.Reachable {
			return fmt.Errorf("%w by node %s: %s", errNotApplied, m.Name, m.Reason)
		}
	}
	return nil
}
