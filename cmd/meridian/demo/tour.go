package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

// tour is one run through all scenarios of the demo.
type tour struct {
	*Demo
	out      io.Writer
	traffic  *traffic[queryCounts] // background queries to the name server that is never stopped
	failures []error               // checks that failed
}

// Tour runs every scenario and prints its measurements, while a light DNS load runs in
// the background. The returned error lists the checks that failed.
func (d *Demo) Tour(ctx context.Context) error {
	select {
	case d.actionLock <- struct{}{}:
		defer func() { <-d.actionLock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	d.touring.Store(true)
	defer d.touring.Store(false)
	t := &tour{Demo: d, out: d.options.Out, traffic: newTrickle(d.sites[2:])}
	start := time.Now()
	err := t.runSteps(ctx)
	counts := t.traffic.stop()
	if err != nil {
		return err
	}
	return t.summary(time.Since(start), counts)
}

// runSteps runs the steps in order.
func (t *tour) runSteps(ctx context.Context) error {
	for i, step := range t.steps() {
		printLine(t.out, "\n%d. %s", i+1, step.title)
		if err := step.do(ctx); err != nil {
			return fmt.Errorf("%s: %w", step.title, err)
		}
		if err := sleep(ctx, t.options.Pause); err != nil {
			return err
		}
	}
	return nil
}

// step is one scenario of the tour.
type step struct {
	title string
	do    func(context.Context) error
}

func (t *tour) steps() []step {
	return []step{
		{"Each name server routes clients by their country", t.countries},
		{"Each routing method has its own profile", t.methods},
		{"Weighted routing splits client networks by weight", t.shares},
		{"A region is lost: its node is killed", t.lose},
		{"The region comes back", t.restore},
		{"A location is disabled and enabled under load, through other nodes", t.toggle},
		{"A drill runs under load and ends automatically", t.drill},
		{"A location scales from one gateway to three and back", t.grow},
		{"The plan changes when the primary's service.yaml is edited", t.edit},
		{"An invalid service.yaml is rejected", t.breakDocument},
		{"The primary is lost, and a location can still be disabled", t.losePrimary},
		{"The primary comes back and picks up the override", t.restartPrimary},
	}
}

// fail records a failed check. It does nothing if err is nil.
func (t *tour) fail(err error) {
	if err != nil {
		t.failures = append(t.failures, err)
		printLine(t.out, "  CHECK FAILED: %v", err)
	}
}

// summary prints the totals of the tour, and returns the failed checks as an error.
func (t *tour) summary(took time.Duration, c queryCounts) error {
	t.fail(c.check())
	printLine(t.out, "\nsummary: %d steps in %.0f s", len(t.steps()), took.Seconds())
	printLine(t.out, "  %s", c)
	if len(t.failures) == 0 {
		printLine(t.out, "  all checks passed")
		return nil
	}
	return fmt.Errorf("%d of the tour's checks failed: %w", len(t.failures), errors.Join(t.failures...))
}
