package demo

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"meridian/admin/api"
)

// Clients send requests for leadTime before a location is disabled, and for lateTime
// afterwards.
const (
	leadTime = time.Second
	lateTime = 2 * time.Second
)

// underLoad runs do while clients send requests to the gateways of the sites, and
// checks that all requests succeed.
func (t *tour) underLoad(ctx context.Context, sites []*site, do func() error) (loadCounts, error) {
	l := newLoad(sites)
	err := sleep(ctx, leadTime)
	if err == nil {
		err = do()
	}
	if err == nil {
		err = sleep(ctx, lateTime)
	}
	counts := l.stop()
	if err != nil {
		return counts, err
	}
	printLine(t.out, "  meanwhile: %s", counts)
	t.fail(counts.check())
	return counts, nil
}

// toggle disables West US 2 through the node in West Europe, and enables it through the
// node in Japan East.
func (t *tour) toggle(ctx context.Context) error {
	_, err := t.underLoad(ctx, t.sites, func() error {
		if _, err := t.applyOverride(ctx, t.disable(0, 1)); err != nil {
			return err
		}
		if err := sleep(ctx, lateTime); err != nil {
			return err
		}
		_, err := t.applyOverride(ctx, t.enable(0, 2))
		return err
	})
	return err
}

// override is a change to the location "of", sent to the node "at".
type override struct {
	action string
	of     *site
	at     *site
	send   func(context.Context) (api.Change, error)
}

func (t *tour) disable(of, at int) override { return t.patch("disable", of, at, true) }

func (t *tour) enable(of, at int) override { return t.patch("enable", of, at, false) }

func (t *tour) patch(action string, of, at int, off bool) override {
	node := t.sites[at].api
	return override{action, t.sites[of], t.sites[at], func(ctx context.Context) (api.Change, error) {
		return node.PatchLocation(ctx, string(t.sites[of].ID), api.LocationPatch{DisableGateway: &off}, api.ChangeOptions{Reason: "demo tour"})
	}}
}

// applyOverride sends an override, and watches the name servers of all running nodes.
func (t *tour) applyOverride(ctx context.Context, o override) (*api.Change, error) {
	watches, err := watchesOf(t.runningSites(), t.clientsOf(o.of.Addr))
	if err != nil {
		return nil, err
	}
	start := time.Now()
	var accepted atomic.Pointer[api.Change]
	ordered := make(chan error, 1)
	go func() {
		c, err := o.send(ctx)
		accepted.Store(&c)
		ordered <- err
	}()
	deadline := start.Add(overrideLimit + t.grace + overtime)
	err = runWatches(ctx, watches, deadline, func(context.Context, *site) (*api.Incident, error) {
		if accepted.Load() == nil {
			return nil, nil
		}
		return &api.Incident{Verdict: time.Now()}, nil
	})
	if err := errors.Join(err, <-ordered); err != nil {
		return nil, err
	}
	c := accepted.Load()
	t.printOverride(o, start, c, watches)
	return c, nil
}

// printOverride reports how quickly each node applied an override, and checks the time
// limit.
func (t *tour) printOverride(o override, start time.Time, c *api.Change, watches []*watch) {
	printLine(t.out, "  %s %s, sent to the node in %s at %s; expected on every node within %s", o.action, o.of.Display, o.at.Display, clock(start), seconds(overrideLimit))
	for _, w := range watches {
		seen := &w.seen
		if seen.changed.IsZero() {
			t.fail(fmt.Errorf("%s %s: the answers of %s did not change", o.action, o.of.Display, seen.server.Display))
			continue
		}
		took := seen.changed.Sub(start)
		printLine(t.out, "    %-12s %s   first changed answer after %s: %s now gets %s",
			seen.server.Display, applied(c, seen.server), millis(took), w.clients[0].Country, placeName(seen.after[0]))
		if took > overrideLimit+t.grace {
			t.fail(fmt.Errorf("%s %s should reach %s within %s, but took %s", o.action, o.of.Display, seen.server.Display, seconds(overrideLimit), seconds(took)))
		}
	}
	for _, m := range c.Missing {
		printLine(t.out, "    %-12s has not applied it: %s", m.Name, m.Reason)
	}
}

// applied formats the time that a location's node reports for applying a change.
func applied(c *api.Change, p place) string {
	for _, a := range c.Applied {
		if a.Location == string(p.ID) {
			return fmt.Sprintf("applied after %6.1f ms (reported by the node)", a.Ms)
		}
	}
	return "applied, time not reported yet"
}
