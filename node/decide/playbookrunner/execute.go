package playbookrunner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/playbook"
	"meridian/routing"
)

// execution is one turn of a run on this node.
type execution struct {
	*Runner
	run     *run   // as it was when the current step began
	id      string // of the run, for other goroutines
	by      string
	bypass  []string
	entry   playbook.Entry         // about the current step
	turn    int                    // entry.Turn, for other goroutines
	contact []routing.LocationName // those in contact when the operator gave the command
	cancel  context.CancelFunc
}

// takeTurn writes an operator's entry, and executes the steps from there on.
func (p *Runner) takeTurn(ctx context.Context, r *run, e playbook.Entry, bypass []string, more ...record) (api.Change, error) {
	x := &execution{Runner: p, run: r, id: r.spec.ID, by: e.By, bypass: slices.Concat(r.bypass, bypass), entry: e, turn: e.Turn}
	if _, x.contact = p.inContact(); r.RealLoss {
		x.contact = slices.DeleteFunc(x.contact, func(at routing.LocationName) bool { return at == r.Playbook.From })
	}
	var turn context.Context
	turn, x.cancel = context.WithCancel(p.opts.Group.Context())
	if previous, found := p.executing.Swap(r.spec.ID, x); found {
		previous.(*execution).cancel()
	}
	out, err := p.write(ctx, r, e, more...)
	p.opts.Group.Go(func() {
		defer p.executing.CompareAndDelete(r.spec.ID, x)
		defer x.cancel()
		if err == nil {
			x.execute(turn)
		}
	})
	out.Reached = true // the run continues without the nodes that are missing
	return out, err
}

// stopReplaced interrupts the steps of the runs that have been aborted, or continued on another node.
func (p *Runner) stopReplaced() {
	for _, v := range p.executing.Range {
		if x := v.(*execution); x.replaced() {
			x.cancel()
		}
	}
}

func (x *execution) replaced() bool {
	r := x.store.find(x.id)
	if r == nil || r.Head().Turn < x.turn { // the first entry is being written
		return false
	}
	return r.Head().Turn > x.turn || r.Head().Node != x.opts.Node || r.Head().Status == playbook.Aborted
}

// execute runs steps until one fails or needs an operator.
func (x *execution) execute(ctx context.Context) {
	for x.entry.Passed() && x.entry.Step+1 < len(x.run.Steps) || x.entry.Status == playbook.Running {
		if x.entry.Passed() {
			x.entry = playbook.Entry{Turn: x.turn, Step: x.entry.Step + 1, Status: playbook.Running, Began: time.Now()}
		}
		if x.attempt(ctx); !x.save(ctx) || x.replaced() || ctx.Err() != nil {
			break
		}
	}
	// The node that aborted the run may have missed this node's last move.
	if r := x.store.find(x.run.spec.ID); r != nil && x.opts.Group.Context().Err() == nil {
		if err := x.undo(x.opts.Group.Context(), r, false); err != nil {
			x.opts.Logger.Warn("services not returned", "run", r.spec.ID, "error", err)
		}
	}
}

func (x *execution) save(ctx context.Context) bool {
	_, err := x.write(ctx, x.run, x.entry)
	if err != nil {
		x.opts.Logger.Error("playbook step not recorded", "run", x.run.spec.ID, "error", err)
	}
	return err == nil
}

// attempt executes the current step, and completes its entry.
func (x *execution) attempt(ctx context.Context) {
	e := &x.entry
	if rival := x.outrankedBy(); rival != nil {
		e.Status, e.Ended, e.Text = playbook.Aborted, time.Now(), replacedBy(rival)
		return
	}
	if x.run.Steps[e.Step].Waits() {
		e.Status = playbook.Waiting
		return
	}
	var result string
	err := errors.New("the step could not be recorded")
	e.Open = x.run.Steps[e.Step].Kind == playbook.Call // in case this node is lost
	if x.save(ctx) {
		if err = cmp.Or(ctx.Err(), x.mayProceed()); err == nil {
			result, err = x.perform(ctx, &x.run.Steps[e.Step])
		}
	}
	e.Status, e.Ended, e.Text = playbook.Done, time.Now(), result
	e.Open = errors.Is(err, errNoResponse)
	if err != nil && ctx.Err() != nil {
		e.Status, e.Text = playbook.Failed, playbook.Interrupted
	} else if err != nil {
		e.Status, e.Text = playbook.Failed, err.Error()
	}
}

// outrankedBy returns a rival that takes precedence, or nil. Two runs can have begun without knowing of each other.
func (x *execution) outrankedBy() *run {
	for _, o := range x.rivals(x.run) {
		if o.RealLoss && !x.run.RealLoss || o.RealLoss == x.run.RealLoss && o.spec.ID < x.run.spec.ID {
			return o
		}
	}
	return nil
}

// mayProceed stops a node that has been cut off, because an operator may take over on the other side. It also
// stops after an alarm, but never during a pause, which would then become an outage.
func (x *execution) mayProceed() error {
	_, now := x.inContact()
	lost := slices.DeleteFunc(slices.Clone(x.contact), func(at routing.LocationName) bool { return slices.Contains(now, at) })
	if len(lost) > 0 && 2*len(lost) >= len(x.contact) {
		return fmt.Errorf("node %s has lost contact with %s", x.opts.Node, configs.Listed(lost))
	}
	r := x.store.find(x.run.spec.ID)
	if r == nil || x.replaced() {
		return context.Canceled
	}
	x.run = r
	if alarm := r.PendingAlarm(); alarm != nil && len(r.PausedAt(x.entry.Step)) == 0 {
		return fmt.Errorf("it was stopped by the %s", alarm.By)
	}
	return nil
}
