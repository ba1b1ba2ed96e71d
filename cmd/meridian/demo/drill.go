package demo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
)

// drillTime is the duration of the tour's drill. drillSlack is how early or late it may
// end on any node.
const (
	drillTime  = 6 * time.Second
	drillSlack = 2 * time.Second
)

// drill drains West US 2 under load. The drill is started on the node in West Europe,
// and ends automatically on every node.
func (t *tour) drill(ctx context.Context) error {
	before, err := t.relayedCount(ctx)
	if err != nil {
		return err
	}
	var id string
	counts, err := t.underLoad(ctx, t.sites, func() (err error) {
		id, err = t.drain(ctx)
		return err
	})
	if err != nil {
		return err
	}
	after, err := t.relayedCount(ctx)
	if err != nil {
		return err
	}
	printLine(t.out, "  relayed requests: %d counted by the gateways, %d by the clients", after-before, counts.relayed)
	if after-before != counts.relayed {
		t.fail(fmt.Errorf("the gateways counted %d relayed requests, but the clients counted %d", after-before, counts.relayed))
	}
	d, err := t.sites[1].api.Drill(ctx, id)
	if err != nil {
		return err
	}
	printLine(t.out, "  limit (no request fails): %s", d.Verdict)
	if d.Verdict != "met" {
		findings := slices.Concat([]string{d.Verdict}, d.Incomplete, d.Regressions)
		t.fail(fmt.Errorf("the drill's result is %s", strings.Join(findings, "; ")))
	}
	return nil
}

// relayedCount returns how many late requests the gateways of West US 2 have relayed
// since they started.
func (t *tour) relayedCount(ctx context.Context) (uint64, error) {
	l, err := t.sites[1].api.Location(ctx, string(t.sites[0].ID))
	if err != nil || l.Arrivals == nil {
		return 0, errors.Join(errors.New("the request counts of West US 2 are not available"), err)
	}
	return l.Arrivals.Relayed, nil
}

// drain starts the drill and waits for its end.
func (t *tour) drain(ctx context.Context) (string, error) {
	none := int64(0)
	s, node := t.sites[0], t.sites[1]
	c, err := t.applyOverride(ctx, override{"start a " + seconds(drillTime) + " drain drill in", s, node, func(ctx context.Context) (api.Change, error) {
		return node.api.StartDrill(ctx, api.DrillOrder{
			Location: string(s.ID), Mode: "drain", For: drillTime.String(), Hypothesis: &api.DrillHypothesis{MaxErrors: &none},
		}, api.ChangeOptions{Reason: "demo tour"})
	}})
	if err != nil {
		return "", err
	}
	id := strings.TrimPrefix(c.Object, "drill/")
	if c.Until == nil {
		return id, fmt.Errorf("drill %s: the node did not report an end time", id)
	}
	return id, t.awaitDrillEnd(ctx, id, *c.Until)
}

// awaitDrillEnd waits until a drill has ended on every node and the location is back in
// DNS.
func (t *tour) awaitDrillEnd(ctx context.Context, id string, until time.Time) error {
	watches, err := watchesOf(t.sites, t.clientsOf(t.sites[0].Addr))
	if err != nil {
		return err
	}
	ended := func(ctx context.Context, s *site) (*api.Incident, error) {
		d, err := s.api.Drill(ctx, id)
		if err != nil || d.Ended == nil {
			return nil, err
		}
		return &api.Incident{Verdict: *d.Ended}, nil
	}
	if err := runWatches(ctx, watches, until.Add(drillSlack+t.grace+overtime), ended); err != nil {
		return err
	}
	printLine(t.out, "  the drill ends automatically at %s; expected on every node within %s of that time", clock(until), seconds(drillSlack))
	for _, w := range watches {
		t.printEnd(&w.seen, until)
	}
	return nil
}

// printEnd reports when a name server began to return the location again.
func (t *tour) printEnd(seen *observation, until time.Time) {
	if seen.changed.IsZero() {
		t.fail(fmt.Errorf("%s did not return the location again after the drill", seen.server.Display))
		return
	}
	off := seen.changed.Sub(until)
	printLine(t.out, "    %-12s returned the location again at %+.0f ms", seen.server.Display, float64(off.Microseconds())/1000)
	if off.Abs() > drillSlack+t.grace {
		t.fail(fmt.Errorf("the drill should end in %s within %s of its end time, but was off by %s", seen.server.Display, seconds(drillSlack), seconds(off)))
	}
}
