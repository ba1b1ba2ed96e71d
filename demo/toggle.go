package demo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"meridian/admin/api"
)

// leadTime is how long clients send before a location is disabled, lateTime how
// long they continue.
const (
	leadTime = time.Second
	lateTime = 2 * time.Second
)

// underLoad runs a function while clients send requests to the gateways of
// locations, and checks that all are answered.
func (t *tour) underLoad(ctx context.Context, sites []*site, do func() error) (loadCounts, error) {
	l := newLoad(sites)
	err := wait(ctx, leadTime)
	if err == nil {
		err = do()
	}
	if err == nil {
		err = wait(ctx, lateTime)
	}
	counts := l.stop()
	if err != nil {
		return counts, err
	}
	say(t.out, "  meanwhile: %s", counts)
	t.fault(counts.broken())
	return counts, nil
}

// toggle disables West US 2 at the node of West Europe and enables it at that of
// Japan East.
func (t *tour) toggle(ctx context.Context) error {
	_, err := t.underLoad(ctx, t.sites, func() error {
		if _, err := t.carry(ctx, t.disable(0, 1)); err != nil {
			return err
		}
		if err := wait(ctx, lateTime); err != nil {
			return err
		}
		_, err := t.carry(ctx, t.enable(0, 2))
		return err
	})
	return err
}

// order is an operator's order for a location at a node.
type order struct {
	verb string
	of   *site
	at   *site
	send func(context.Context) (api.Change, error)
}

func (t *tour) disable(of, at int) order { return t.patch("disable", of, at, true) }

func (t *tour) enable(of, at int) order { return t.patch("enable", of, at, false) }

func (t *tour) patch(verb string, of, at int, off bool) order {
	node := t.sites[at].api
	return order{verb, t.sites[of], t.sites[at], func(ctx context.Context) (api.Change, error) {
		return node.PatchLocation(ctx, string(t.sites[of].ID), api.LocationPatch{DisableGateway: &off}, api.Terms{Reason: "the demo's tour"})
	}}
}

// carry gives an order and watches the name servers of all running nodes.
func (t *tour) carry(ctx context.Context, o order) (*api.Change, error) {
	watches, err := watchesOf(t.living(), t.livingAt(o.of.Addr))
	defer closeWatches(watches)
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
	err = runAll(ctx, watches, start.Add(togglePromise+t.grace+overtime), func(*site) known {
		return func(context.Context) (*api.Incident, error) {
			if accepted.Load() == nil {
				return nil, nil
			}
			return &api.Incident{Verdict: time.Now()}, nil
		}
	})
	if err := errors.Join(err, <-ordered); err != nil {
		return nil, err
	}
	c := accepted.Load()
	t.printOrder(o, start, c, watches)
	return c, nil
}

// printOrder writes the outcome of an order and compares it with the promise.
func (t *tour) printOrder(o order, start time.Time, c *api.Change, watches []*watch) {
	say(t.out, "  %s %s, asked of the node in %s at %s; promised: everywhere within %s", o.verb, o.of.Display, o.at.Display, clock(start), seconds(togglePromise))
	for _, w := range watches {
		seen := &w.seen
		if seen.changed.IsZero() {
			t.fault(fmt.Errorf("%s %s: no answer of %s changed", o.verb, o.of.Display, seen.server.Display))
			continue
		}
		took := seen.changed.Sub(start)
		say(t.out, "    %-12s %s   first changed answer after %s: %s now gets %s",
			seen.server.Display, applied(c, seen.server), millis(took), w.clients[0].Country, at(seen.after[0]))
		if took > togglePromise+t.grace {
			t.fault(fmt.Errorf("%s %s reaches %s within %s: it took %s", o.verb, o.of.Display, seen.server.Display, seconds(togglePromise), seconds(took)))
		}
	}
	for _, m := range c.Missing {
		say(t.out, "    %-12s has not applied it: %s", m.Name, m.Reason)
	}
}

// applied formats when a location's node had a change in service, as reported
// by that node.
func applied(c *api.Change, p place) string {
	for _, a := range c.Applied {
		if a.Location == string(p.ID) {
			return fmt.Sprintf("applied after %6.1f ms by its own word", a.Ms)
		}
	}
	return "applied, when is not known yet"
}

func millis(d time.Duration) string { return fmt.Sprintf("%.0f ms", float64(d.Microseconds())/1000) }

// The length of the tour's drill, and how much its end may differ at any node.
const (
	drillTime  = 6 * time.Second
	drillSlack = 2 * time.Second
)

// drill drains West US 2 for a while, under load. It is started at the node of
// West Europe and ends by itself at every node.
func (t *tour) drill(ctx context.Context) error {
	before, err := t.relayedBy(ctx)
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
	after, err := t.relayedBy(ctx)
	if err != nil {
		return err
	}
	say(t.out, "  the gateways counted %d relayed requests, the clients %d", after-before, counts.relayed)
	if after-before != counts.relayed {
		t.fault(fmt.Errorf("gateways and clients count the same: %d and %d", after-before, counts.relayed))
	}
	d, err := t.sites[1].api.Drill(ctx, id)
	if err != nil {
		return err
	}
	say(t.out, "  verdict of the hypothesis that no request fails: %s", d.Verdict)
	if d.Verdict != "met" {
		t.fault(fmt.Errorf("the drill meets its hypothesis: it is %q", d.Verdict))
	}
	return nil
}

// relayedBy is how many late requests the gateways of West US 2 have relayed
// since they started.
func (t *tour) relayedBy(ctx context.Context) (uint64, error) {
	l, err := t.sites[1].api.Location(ctx, string(t.sites[0].ID))
	if err != nil || l.Arrivals == nil {
		return 0, errors.Join(errors.New("arrivals of West US 2 are not known"), err)
	}
	return l.Arrivals.Relayed, nil
}

// drain starts the drill and waits for its end.
func (t *tour) drain(ctx context.Context) (string, error) {
	none := int64(0)
	s, node := t.sites[0], t.sites[1]
	c, err := t.carry(ctx, order{"drill (drain, " + seconds(drillTime) + ") of", s, node, func(ctx context.Context) (api.Change, error) {
		return node.api.StartDrill(ctx, api.DrillOrder{
			Location: string(s.ID), Mode: "drain", For: drillTime.String(), Hypothesis: &api.DrillHypothesis{MaxErrors: &none},
		}, api.Terms{Reason: "the demo's tour"})
	}})
	if err != nil {
		return "", err
	}
	id := strings.TrimPrefix(c.Object, "drill/")
	if c.Until == nil {
		return id, fmt.Errorf("drill %s: the node does not say when it ends", id)
	}
	return id, t.expire(ctx, id, *c.Until)
}

// expire waits until a drill has ended at every node, and the answers are back.
func (t *tour) expire(ctx context.Context, id string, until time.Time) error {
	watches, err := watchesOf(t.sites, t.livingAt(t.sites[0].Addr))
	defer closeWatches(watches)
	if err != nil {
		return err
	}
	if err := runAll(ctx, watches, until.Add(drillSlack+t.grace+overtime), func(s *site) known {
		return func(ctx context.Context) (*api.Incident, error) {
			d, err := s.api.Drill(ctx, id)
			if err != nil || d.Ended == nil {
				return nil, err
			}
			return &api.Incident{Verdict: *d.Ended}, nil
		}
	}); err != nil {
		return err
	}
	say(t.out, "  it ends by itself at %s; promised: everywhere within %s of that", clock(until), seconds(drillSlack))
	for _, w := range watches {
		t.printEnd(&w.seen, until)
	}
	return nil
}

// printEnd writes when a server answered the location again.
func (t *tour) printEnd(seen *sighting, until time.Time) {
	if seen.changed.IsZero() {
		t.fault(fmt.Errorf("the drill ends at %s: no answer changed back", seen.server.Display))
		return
	}
	off := seen.changed.Sub(until)
	say(t.out, "    %-12s answers it again %+.0f ms after that", seen.server.Display, float64(off.Microseconds())/1000)
	if off.Abs() > drillSlack+t.grace {
		t.fault(fmt.Errorf("the drill ends at %s within %s of its time: it was %s off", seen.server.Display, seconds(drillSlack), seconds(off)))
	}
}

// reloadPatience is how long a changed file may take to be noticed. There is no
// promise for it: the primary waits for editors that write in pieces, compares
// the answers of all client groups, and has every node compile the plan first.
const reloadPatience = 20 * time.Second

// edit takes Japan East out of the service document, and puts it back.
func (t *tour) edit(ctx context.Context) error {
	old, err := os.ReadFile(t.docs.service)
	if err != nil {
		return err
	}
	place := t.sites[2].place
	on := []byte("- name: " + place.Display + "\n    disableGateway: false")
	off := bytes.Replace(on, []byte("false"), []byte("true"), 1)
	if !bytes.Contains(old, on) {
		return fmt.Errorf("%s does not say %q", t.docs.service, on)
	}
	if err := t.replace(ctx, place, bytes.Replace(old, on, off, 1), "disableGateway: true"); err != nil {
		return err
	}
	return t.replace(ctx, place, old, "disableGateway: false")
}

// replace writes the service document and watches the clients of a location.
func (t *tour) replace(ctx context.Context, p place, document []byte, what string) error {
	watches, err := watchesOf(t.sites, t.livingAt(p.Addr))
	defer closeWatches(watches)
	if err != nil {
		return err
	}
	start := time.Now()
	if err := replaceFile(t.docs.service, document); err != nil {
		return err
	}
	if err := runAll(ctx, watches, start.Add(reloadPatience), func(s *site) known {
		return func(ctx context.Context) (*api.Incident, error) { return s.planChange(ctx, start) }
	}); err != nil {
		return err
	}
	say(t.out, "  %s: %s written at %s", p.Display, what, clock(start))
	for _, w := range watches {
		t.printReload(w, start)
	}
	return t.printDifference(ctx, start)
}

// planChange is the change of the plan since an instant, in the form that a
// watch uses.
func (s *site) planChange(ctx context.Context, since time.Time) (*api.Incident, error) {
	e, err := s.lastEvent(ctx, since, "plan_changed")
	if err != nil || e == nil {
		return nil, err
	}
	return &api.Incident{Verdict: e.At}, nil
}

func (t *tour) printReload(w *watch, start time.Time) {
	s := &w.seen
	if s.changed.IsZero() || len(s.after) == 0 {
		t.fault(fmt.Errorf("%s follows its service document: no answer changed", s.server.Display))
		return
	}
	took := s.changed.Sub(start)
	say(t.out, "    %-12s first changed answer after %.0f ms: %s now gets %s", s.server.Display, float64(took.Microseconds())/1000, w.clients[0].Country, at(s.after[0]))
}

// printDifference writes what the new document changes, as reported by the
// primary.
func (t *tour) printDifference(ctx context.Context, since time.Time) error {
	e, err := t.sites[0].lastEvent(ctx, since, "plan_changed")
	if err != nil {
		return err
	}
	if e == nil {
		t.fault(fmt.Errorf("a reload is reported: %s did not", t.sites[0].Display))
		return nil
	}
	say(t.out, "    difference: %s", e.Text)
	return nil
}

// breakDocument writes a wrong document, waits until it is refused, and restores the
// right one.
func (t *tour) breakDocument(ctx context.Context) error {
	old, err := os.ReadFile(t.docs.service)
	if err != nil {
		return err
	}
	start, before := time.Now(), t.traffic.counts()
	if err := replaceFile(t.docs.service, append(bytes.Clone(old), "ttl: soon\n"...)); err != nil {
		return err
	}
	refused, err := t.sites[0].refusal(ctx, start)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		t.fault(fmt.Errorf("%s refuses a wrong document: %w", t.sites[0].Display, err))
	} else {
		say(t.out, "  %s", refused)
	}
	say(t.out, "  meanwhile: %s", t.traffic.counts().less(before))
	return replaceFile(t.docs.service, old)
}

// refusal waits until a node refuses a document and returns the reason.
func (s *site) refusal(ctx context.Context, since time.Time) (text string, err error) {
	ctx, cancel := context.WithTimeout(ctx, reloadPatience)
	defer cancel()
	err = until(ctx, 20*time.Millisecond, func() (bool, error) {
		e, err := s.lastEvent(ctx, since, "plan_rejected")
		if e != nil {
			text = e.Text
		}
		return e != nil, err
	})
	return text, err
}
