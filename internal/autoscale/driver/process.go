package driver

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strconv"
	"sync"

	"meridian/internal/storage/store"
)

// maxProcesses is the most units on one machine.
const maxProcesses = 100

// processes is the driver whose units are processes of this machine. The node
// itself is unit 1. Whatever changes, an order or a unit, is followed by the next
// step: others are started one by one, and the highest one ends first.
type processes struct {
	*Process
	log   *slog.Logger
	pace  pace
	state *store.Store // keeps the number for the next run of the node

	running sync.WaitGroup // a count for each unit
	kill    chan struct{}  // closed when units have no more time to end

	mu      sync.Mutex
	wanted  int // of the last order
	reached int // of the last order that was carried out
	closing bool
	units   []*unit       // units[i] has the number i+2; only the last one ends, unless the node does
	changed chan struct{} // closed and replaced after each change
}

// reachedName is the name of the number in the state.
const reachedName = "units"

// newProcesses returns the driver, and starts the units that the last run of the
// node had.
func newProcesses(o *Process, log *slog.Logger, p pace) (*processes, error) {
	state, err := store.Open(o.Dir)
	if err != nil {
		return nil, fmt.Errorf("opening the directory of the units: %w", err)
	}
	d := &processes{Process: o, log: log, pace: p, state: state, kill: make(chan struct{}), changed: make(chan struct{})}
	last, err := state.Load(reachedName)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("unit count not restored", "error", err)
	}
	before, _ := strconv.Atoi(string(last.Data)) // nothing but Scale writes it
	d.change(func() { d.reached = max(before, 1); d.wanted = d.reached })
	return d, nil
}

// Units returns the number of the last order that was carried out. Of those, one
// that has died is being started again.
func (d *processes) Units(context.Context) (n int, known bool, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.reached, true, nil
}

// Scale returns when the units that are wanted run, or with the reason why one
// does not. Those that are to end may still be at it.
func (d *processes) Scale(ctx context.Context, o Order) (string, error) {
	if o.To < 1 || o.To > maxProcesses {
		return "", fmt.Errorf("cannot scale to %d units: the count includes this node and must be between 1 and %d", o.To, maxProcesses)
	}
	d.change(func() { d.wanted = o.To })
	for {
		answer, changed, err := d.progress(o.To)
		if err != nil {
			return "", err
		}
		if answer != "" {
			d.change(func() { d.reached = o.To })
			return answer, d.state.Save(reachedName, []byte(strconv.Itoa(o.To)))
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return "", fmt.Errorf("starting units: %w", context.Cause(ctx))
		}
	}
}

// progress returns an answer once an order is carried out as far as Scale waits
// for it, else a channel that is closed after the next change.
func (d *processes) progress(wanted int) (answer string, changed <-chan struct{}, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	up := 1
	for _, u := range d.units {
		if u.err != nil && u.number <= wanted {
			return "", nil, fmt.Errorf("unit %d: %w", u.number, u.err)
		}
		if u.up && !u.ending {
			up++
		}
	}
	switch surplus := len(d.units) + 1 - wanted; {
	case d.closing:
		return "", nil, errors.New("the node is shutting down")
	case d.wanted != wanted:
		return "", nil, fmt.Errorf("scaling to %d units was superseded by a request for %d", wanted, d.wanted)
	case surplus > 0:
		return fmt.Sprintf("stopping %d of %d units, starting with the highest number", surplus, len(d.units)+1), nil, nil
	case up == wanted:
		return fmt.Sprintf("%d of %d units are running", up, wanted), nil, nil
	}
	return "", d.changed, nil
}

// change modifies the state under the lock, takes the next step, and wakes all waiters.
func (d *processes) change(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
	d.step()
	close(d.changed)
	d.changed = make(chan struct{})
}

// step starts or ends one unit, if the last one has settled.
func (d *processes) step() {
	number := len(d.units) + 1 // of the last one
	settled := number == 1 || d.units[number-2].up
	switch {
	case d.closing || number > 1 && d.units[number-2].ending:
	case number > d.wanted:
		d.units[number-2].stop()
	case number < d.wanted && settled:
		u := &unit{number: number + 1, quit: make(chan struct{})}
		d.units = append(d.units, u)
		d.running.Go(func() { d.keep(u) })
	}
}

// Shutdown ends all units, and kills those that run when ctx ends. The next run
// of the node starts as many.
func (d *processes) Shutdown(ctx context.Context) error {
	d.change(func() {
		d.closing = true
		for _, u := range d.units {
			u.stop()
		}
	})
	ended := make(chan struct{})
	go func() {
		d.running.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-ctx.Done():
		close(d.kill)
		<-ended
	}
	return d.state.Close()
}
