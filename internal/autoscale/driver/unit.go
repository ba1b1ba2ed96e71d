package driver

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"meridian/internal/subprocess"
)

// pace says how fast units are started.
type pace struct {
	settle         time.Duration // a unit that runs this long has started
	pause, longest time.Duration // before a unit that has died is started again: the first time, and at most
}

// usualPace is that of nodes.
func usualPace() pace { return pace{settle: time.Second, pause: time.Second, longest: time.Minute} }

// unit is one that is a process. Its fields are guarded by the driver, but for
// the channel.
type unit struct {
	number int
	up     bool  // it has started, and runs
	ending bool  // it was asked to end
	err    error // why it does not run; nil while it does, or may yet
	quit   chan struct{}
}

// stop asks a unit to end.
func (u *unit) stop() {
	if !u.ending {
		u.ending = true
		close(u.quit)
	}
}

// keep restarts the unit's process whenever it exits, until the unit is stopped.
func (d *processes) keep(u *unit) {
	defer d.change(func() { d.units = slices.DeleteFunc(d.units, func(other *unit) bool { return other == u }) })
	for pause := d.pace.pause; ; pause = min(2*pause, d.pace.longest) {
		began := time.Now()
		err := d.live(u)
		if err == nil {
			return
		}
		d.log.Warn("gateway process exited unexpectedly", "unit", u.number, "error", err)
		d.change(func() { u.up, u.err = false, err })
		if time.Since(began) > d.pace.longest {
			pause = d.pace.pause
		}
		select {
		case <-time.After(pause):
		case <-u.quit:
			return
		}
	}
}

// live runs one process of a unit until it exits. It returns nil if the unit was
// stopped on purpose, and otherwise the reason for the exit.
func (d *processes) live(u *unit) error {
	program := subprocess.Program{
		Run: d.Run, Env: []string{fmt.Sprint(UnitVariable, "=", u.number)},
		Log: filepath.Join(d.Dir, fmt.Sprintf("unit-%d.log", u.number)),
	}
	p, err := subprocess.Start(program)
	if errors.Is(err, subprocess.ErrHeld) { // a killed process exits promptly
		select {
		case <-time.After(d.pace.settle):
			p, err = subprocess.Start(program)
		case <-u.quit:
			return nil
		}
	}
	if err != nil {
		return err
	}
	d.log.Info("gateway process started", "unit", u.number, "pid", p.Pid())
	settled := time.After(d.pace.settle)
	for {
		select {
		case <-settled:
			d.change(func() { u.up, u.err = true, nil })
		case <-p.Ended():
			return p.Failure()
		case <-u.quit:
			d.finish(u, p)
			return nil
		}
	}
}

// finish signals a process to stop, waits for it, and kills it after the timeout.
func (d *processes) finish(u *unit, p *subprocess.Process) {
	began := time.Now()
	_ = p.Signal(syscall.SIGTERM) // if it gets none, its time ends below
	select {
	case <-p.Ended():
		d.log.Info("gateway process stopped", "unit", u.number, "took", time.Since(began))
		return
	case <-time.After(d.StopTimeout):
	case <-d.kill:
	}
	if err := p.Signal(syscall.SIGKILL); err != nil {
		d.log.Error("gateway process not killed", "unit", u.number, "pid", p.Pid(), "error", err)
	}
	<-p.Ended()
	d.log.Warn("gateway process killed", "unit", u.number, "took", time.Since(began))
}
