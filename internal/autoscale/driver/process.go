package driver

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strconv"
	"sync"

	"meridian/internal/await"
	"meridian/internal/storage/store"
)

// maxProcesses is the maximum number of units on one machine.
const maxProcesses = 100

// processes is the driver that runs units as local processes. The node itself is unit 1. The other
// units are started one at a time and stopped in reverse order. Every state change triggers
// reconcile.
type processes struct {
	*Process
	log    *slog.Logger
	timing timing
	state  *store.Store // persists the unit count across restarts

	running sync.WaitGroup // one supervisor goroutine per unit
	kill    chan struct{}  // closed when the shutdown deadline passes

	mu      sync.Mutex
	wanted  int // unit count of the latest request
	reached int // unit count of the latest completed request
	closing bool
	units   []*unit       // units[i] is unit number i+2
	changed chan struct{} // closed and replaced after each change
}

// unitCountKey is the name under which the unit count is stored.
const unitCountKey = "units"

// newProcesses creates the driver and starts as many units as were running before the node
// restarted.
func newProcesses(o *Process, log *slog.Logger, p timing) (*processes, error) {
	state, err := store.Open(o.Dir)
	if err != nil {
		return nil, fmt.Errorf("opening the directory of the units: %w", err)
	}
	d := &processes{Process: o, log: log, timing: p, state: state, kill: make(chan struct{}), changed: make(chan struct{})}
	last, err := state.Load(unitCountKey)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("unit count not restored", "error", err)
	}
	before, _ := strconv.Atoi(string(last.Data)) // Scale stores only valid numbers; a missing value yields 0
	d.change(func() { d.reached = max(before, 1); d.wanted = d.reached })
	return d, nil
}

// Units returns the unit count of the latest completed request. This includes crashed units that
// are being restarted.
func (d *processes) Units(context.Context) (n int, known bool, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.reached, true, nil
}

// Scale blocks until the requested units are running or one fails to start. It does not wait for
// surplus units to stop.
func (d *processes) Scale(ctx context.Context, req Request) (string, error) {
	if req.To < 1 || req.To > maxProcesses {
		return "", fmt.Errorf("cannot scale to %d units: the count includes this node and must be between 1 and %d", req.To, maxProcesses)
	}
	d.change(func() { d.wanted = req.To })
	for {
		status, changed, err := d.progress(req.To)
		if err != nil {
			return "", err
		}
		if status != "" {
			d.change(func() { d.reached = req.To })
			return status, d.state.Save(unitCountKey, []byte(strconv.Itoa(req.To)))
		}
		if await.Done(ctx, changed) != nil {
			return "", fmt.Errorf("starting units: %w", context.Cause(ctx))
		}
	}
}

// progress returns a status message if Scale can return. Otherwise it returns a channel that is
// closed at the next state change.
func (d *processes) progress(wanted int) (status string, changed <-chan struct{}, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	up := 1
	for _, u := range d.units {
		if u.err != nil && u.number <= wanted {
			return "", nil, fmt.Errorf("unit %d: %w", u.number, u.err)
		}
		if u.up && !u.stopping {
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

// change runs f under the lock, reconciles the units and wakes all waiters.
func (d *processes) change(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
	d.reconcile()
	close(d.changed)
	d.changed = make(chan struct{})
}

// reconcile starts or stops one unit to approach the requested count. It does nothing while a unit
// is stopping. It starts a unit only after the previous one is up.
func (d *processes) reconcile() {
	number := len(d.units) + 1 // highest unit number
	settled := number == 1 || d.units[number-2].up
	switch {
	case d.closing || number > 1 && d.units[number-2].stopping:
	case number > d.wanted:
		d.units[number-2].stop()
	case number < d.wanted && settled:
		u := &unit{number: number + 1, quit: make(chan struct{})}
		d.units = append(d.units, u)
		d.running.Go(func() { d.supervise(u) })
	}
}

// Shutdown stops all units, and kills any that are still running when ctx ends. The stored unit
// count is kept for the next start.
func (d *processes) Shutdown(ctx context.Context) error {
	d.change(func() {
		d.closing = true
		for _, u := range d.units {
			u.stop()
		}
	})
	defer context.AfterFunc(ctx, func() { close(d.kill) })()
	d.running.Wait()
	return d.state.Close()
}
