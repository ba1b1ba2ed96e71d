package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

// tour is one run through everything that the demo can show.
type tour struct {
	*Demo
	out     io.Writer
	traffic *traffic[queryCounts] // at the servers that run all the time
	faults  []string              // promises that were not kept
	shown   int                   // findings
}

// Tour shows unattended what the demo can show, with measured figures, while
// queries are sent at a slow pace. Its error lists the promises that were not
// kept.
func (d *Demo) Tour(ctx context.Context) error {
	select {
	case d.turn <- struct{}{}:
		defer func() { <-d.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	d.touring.Store(true)
	defer d.touring.Store(false)
	t := &tour{Demo: d, out: d.options.Out}
	var err error
	if t.traffic, err = newTrickle(d.sites[2:]); err != nil {
		return err
	}
	start := time.Now()
	err = t.walk(ctx)
	counts := t.traffic.stop()
	if err != nil {
		return err
	}
	return t.summary(time.Since(start), counts)
}

// walk runs every step in turn.
func (t *tour) walk(ctx context.Context) error {
	for _, step := range t.steps() {
		t.shown++
		say(t.out, "\n%d. %s", t.shown, step.title)
		if err := step.do(ctx); err != nil {
			return fmt.Errorf("%s: %w", step.title, err)
		}
		if err := wait(ctx, t.options.Pause); err != nil {
			return err
		}
	}
	return nil
}

// step is one finding of the tour.
type step struct {
	title string
	do    func(context.Context) error
}

func (t *tour) steps() []step {
	return []step{
		{"answers of each server, by the client's country", t.countries},
		{"methods: one name each", t.methods},
		{"weighted: shares of client networks", t.shares},
		{"a region is lost: its process is killed", t.lose},
		{"the region comes back", t.restore},
		{"a location is disabled at another node, and enabled at a third, under load", t.toggle},
		{"a drill under load: it ends by itself", t.drill},
		{"a location grows under load from one gateway to three, and shrinks again", t.grow},
		{"the plan is changed: service.yaml of the primary is edited", t.edit},
		{"a service.yaml that cannot be used changes nothing", t.breakDocument},
		{"the primary is lost; a location is disabled without it", t.headless},
		{"the primary comes back and learns what was ordered meanwhile", t.restartPrimary},
	}
}

// fault records a promise that was not kept.
func (t *tour) fault(err error) {
	if err != nil {
		t.faults = append(t.faults, err.Error())
		say(t.out, "  PROMISE BROKEN: %v", err)
	}
}

// summary writes what the whole tour showed.
func (t *tour) summary(took time.Duration, c queryCounts) error {
	t.fault(c.broken())
	say(t.out, "\nsummary: %d findings in %.0f s", t.shown, took.Seconds())
	say(t.out, "  %s", c)
	if len(t.faults) == 0 {
		say(t.out, "  every promise was kept")
		return nil
	}
	var errs []error
	for _, f := range t.faults {
		errs = append(errs, errors.New(f))
	}
	return fmt.Errorf("promises that were not kept, %d: %w", len(errs), errors.Join(errs...))
}
