package demo

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
)

// reloadTimeout is how long the tour waits for an edited file to take effect. It is
// generous because the primary waits for the editor to finish writing, compares the
// answers for all client groups, and has every node compile the plan.
const reloadTimeout = 20 * time.Second

// edit disables Japan East in the service document, and then enables it again.
func (t *tour) edit(ctx context.Context) error {
	old, err := os.ReadFile(t.service)
	if err != nil {
		return err
	}
	place := t.sites[2].place
	on := []byte("- name: " + place.Display + "\n    disableGateway: false")
	off := bytes.Replace(on, []byte("false"), []byte("true"), 1)
	if !bytes.Contains(old, on) {
		return fmt.Errorf("%s does not contain %q", t.service, on)
	}
	if err := t.replace(ctx, place, bytes.Replace(old, on, off, 1), "disableGateway: true"); err != nil {
		return err
	}
	return t.replace(ctx, place, old, "disableGateway: false")
}

// replace writes the service document and watches the answers for a location's clients.
func (t *tour) replace(ctx context.Context, p place, document []byte, what string) error {
	watches, err := watchesOf(t.sites, t.clientsOf(p.Addr))
	if err != nil {
		return err
	}
	start := time.Now()
	if err := replaceFile(t.service, document); err != nil {
		return err
	}
	changed := func(ctx context.Context, s *site) (*api.Incident, error) { return s.planChange(ctx, start) }
	if err := runWatches(ctx, watches, start.Add(reloadTimeout), changed); err != nil {
		return err
	}
	printLine(t.out, "  %s: %s written at %s", p.Display, what, clock(start))
	for _, w := range watches {
		t.printReload(w, start)
	}
	return t.printDifference(ctx, start)
}

// planChange returns the latest plan change after since, as an incident that a watch
// can use.
func (s *site) planChange(ctx context.Context, since time.Time) (*api.Incident, error) {
	e, err := s.lastEvent(ctx, since, catalogue.PlanChanged)
	if err != nil || e == nil {
		return nil, err
	}
	return &api.Incident{Verdict: e.At}, nil
}

func (t *tour) printReload(w *watch, start time.Time) {
	s := &w.seen
	if s.changed.IsZero() || len(s.after) == 0 {
		t.fail(fmt.Errorf("the answers of %s did not change after the service document was edited", s.server.Display))
		return
	}
	took := s.changed.Sub(start)
	printLine(t.out, "    %-12s first changed answer after %s: %s now gets %s", s.server.Display, millis(took), w.clients[0].Country, placeName(s.after[0]))
}

// printDifference prints the primary's summary of the plan change.
func (t *tour) printDifference(ctx context.Context, since time.Time) error {
	e, err := t.sites[0].lastEvent(ctx, since, catalogue.PlanChanged)
	if err != nil {
		return err
	}
	if e == nil {
		t.fail(fmt.Errorf("%s did not report the reload", t.sites[0].Display))
		return nil
	}
	printLine(t.out, "    difference: %s", e.Text)
	return nil
}

// breakDocument writes an invalid document, waits until it is rejected, and restores
// the original.
func (t *tour) breakDocument(ctx context.Context) error {
	old, err := os.ReadFile(t.service)
	if err != nil {
		return err
	}
	start, before := time.Now(), t.traffic.counts()
	if err := replaceFile(t.service, append(bytes.Clone(old), "ttl: soon\n"...)); err != nil {
		return err
	}
	refused, err := t.sites[0].awaitRejection(ctx, start)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		t.fail(fmt.Errorf("%s did not reject the invalid document: %w", t.sites[0].Display, err))
	} else {
		printLine(t.out, "  %s", refused)
	}
	printLine(t.out, "  meanwhile: %s", t.traffic.counts().minus(before))
	return replaceFile(t.service, old)
}

// awaitRejection waits until the node rejects a document, and returns the reason.
func (s *site) awaitRejection(ctx context.Context, since time.Time) (text string, err error) {
	ctx, cancel := context.WithTimeout(ctx, reloadTimeout)
	defer cancel()
	err = poll(ctx, 20*time.Millisecond, func() (bool, error) {
		e, err := s.lastEvent(ctx, since, catalogue.PlanRejected)
		if e != nil {
			text = e.Text
		}
		return e != nil, err
	})
	return text, err
}
