package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"meridian/admin/api"
)

// failover has the measurements after a location was lost or started again.
type failover struct {
	verb     string // stop, start
	place    place
	grace    time.Duration
	began    time.Time      // when its process was killed or started
	at       time.Time      // when it was killed; when its gateway first answered
	living   []sampleClient // its clients while all locations are up
	clients  []sampleClient // clients that are watched
	seen     []sighting
	expected bool   // answers had to change
	why      string // reason if they had not
}

// act kills or starts the node of a location, or has it grow under load, and
// writes the measurements, one order at a time.
func (d *Demo) act(ctx context.Context, verb, location string, w io.Writer) error {
	i, err := findPlace(location)
	if err != nil {
		return err
	}
	select {
	case d.turn <- struct{}{}:
		defer func() { <-d.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if verb == "load" {
		return d.scale(ctx, d.sites[i], w)
	}
	f, err := d.turnNode(ctx, verb, i, w)
	if err != nil || f == nil {
		return err
	}
	f.write(w)
	return f.broken()
}

// turnNode kills or starts a node and watches the servers of all others; nil
// without an error if it is in that state already.
func (d *Demo) turnNode(ctx context.Context, verb string, i int, w io.Writer) (*failover, error) {
	s := d.sites[i]
	if s.node.alive() == (verb == "start") {
		say(w, "the node of %s is as you want it already", s.Display)
		return nil, nil
	}
	others := d.others(s)
	if len(others) == 0 && verb == "stop" {
		return nil, fmt.Errorf("%s is the last location that runs: no name server would be left to measure at", s.Display)
	}
	f := &failover{verb: verb, place: s.place, grace: d.grace, living: d.livingAt(s.Addr)}
	if f.clients = f.living; verb == "start" {
		f.clients = sampleClients() // clients that were sent elsewhere may be sent there too
	}
	watches, err := watchesOf(others, f.clients)
	defer closeWatches(watches)
	if err != nil {
		return nil, err
	}
	if err := d.turnProcess(ctx, f, s, w); err != nil {
		return nil, err
	}
	if err := f.follow(ctx, watches); err != nil || len(others) == 0 {
		return nil, err
	}
	if verb == "start" {
		return f, errors.Join(f.judge(ctx, others[0]), d.rejoined(ctx, f, s, others[0], w))
	}
	return f, f.judge(ctx, others[0])
}

// turnProcess kills the process of a location, or starts it and waits for its
// gateway.
func (d *Demo) turnProcess(ctx context.Context, f *failover, s *site, w io.Writer) error {
	f.began = time.Now()
	if f.verb == "stop" {
		pid := s.node.pid()
		if _, err := s.node.kill(); err != nil {
			return err
		}
		f.at = f.began
		say(w, "stop %s: its process %d was killed (SIGKILL) at %s: name server, gateway, probes and admin API are gone", s.Display, pid, clock(f.at))
		return nil
	}
	if _, err := s.node.start(); err != nil {
		return err
	}
	if err := s.await(ctx, readyTime, "waiting for the gateway", s.answers); err != nil {
		return err
	}
	f.at = time.Now()
	say(w, "start %s: its process %d runs since %s; its gateway answered after %s", s.Display, s.node.pid(), clock(f.began), seconds(f.at.Sub(f.began)))
	return nil
}

// rejoined waits until a returned node answers like another one.
func (d *Demo) rejoined(ctx context.Context, f *failover, s, other *site, w io.Writer) error {
	if err := s.await(ctx, readyTime, "waiting for the same answers as everywhere", func(context.Context) (bool, error) {
		return sameAnswers(s, other)
	}); err != nil {
		return err
	}
	say(w, "  its own name server answers as the others do %s after the start of its process, at the latest", seconds(time.Since(f.began)))
	return nil
}

// sameAnswers reports whether two servers send all sample clients to the same
// locations.
func sameAnswers(a, b *site) (bool, error) {
	lines, err := openLines([]*site{a, b})
	defer closeLines(lines)
	if err != nil {
		return false, err
	}
	var got [2][]netip.Addr
	for i, l := range lines {
		if got[i], err = sweep(l, sampleClients()); err != nil {
			return false, err
		}
	}
	return slices.Equal(got[0], got[1]), nil
}

// others lists the locations whose node runs, without one.
func (d *Demo) others(s *site) []*site {
	return slices.DeleteFunc(d.living(), func(o *site) bool { return o == s })
}

// livingAt lists the sample clients whose location is that with an address,
// while all are up.
func (d *Demo) livingAt(a netip.Addr) []sampleClient {
	var out []sampleClient
	for i, c := range sampleClients() {
		if d.homes[i] == a {
			out = append(out, c)
		}
	}
	return out
}

// follow watches every server until the change has arrived there.
func (f *failover) follow(ctx context.Context, watches []*watch) error {
	err := runAll(ctx, watches, f.at.Add(f.promise()+f.grace+overtime), func(s *site) known {
		return func(ctx context.Context) (*api.Incident, error) {
			return s.incident(ctx, f.place.ID, f.verdict(), f.began)
		}
	})
	for _, w := range watches {
		f.seen = append(f.seen, w.seen)
	}
	return err
}

func (f *failover) verdict() string {
	if f.verb == "stop" {
		return "down"
	}
	return "up"
}

func (f *failover) promise() time.Duration {
	if f.verb == "stop" {
		return failPromise
	}
	return returnPromise
}

// judge determines whether answers had to change.
func (f *failover) judge(ctx context.Context, s *site) error {
	on, err := s.enabled(ctx, f.place.ID)
	if err != nil {
		return err
	}
	serving, err := s.serving(ctx)
	if err != nil {
		return err
	}
	switch {
	case !on:
		f.why = "this location is disabled: meridian location enable puts it back"
	case f.verb == "start":
		f.expected = true
	case serving != "available":
		f.why = "nothing else is up, so everything stays answered as if all were (fail-open)"
	case !slices.Contains(f.seen[0].before, f.place.Addr):
		f.why = "no client was sent there"
	default:
		f.expected = true
	}
	return nil
}

// broken returns which promise was not kept, nil if all were.
func (f *failover) broken() error {
	var faults []string
	for i := range f.seen {
		s := &f.seen[i]
		limit := f.at.Add(f.promise() + f.grace)
		switch {
		case s.verdict.IsZero():
			faults = append(faults, fmt.Sprintf("%s never found the gateway %s", s.server.Display, f.verdict()))
		case s.verdict.After(limit):
			faults = append(faults, fmt.Sprintf("the verdict of %s came after %s", s.server.Display, f.since(s.verdict)))
		case f.expected && s.changed.IsZero():
			faults = append(faults, fmt.Sprintf("no answer of %s changed", s.server.Display))
		case f.expected && s.changed.After(limit):
			faults = append(faults, fmt.Sprintf("the first changed answer of %s came after %s", s.server.Display, f.since(s.changed)))
		}
	}
	if len(faults) == 0 {
		return nil
	}
	return fmt.Errorf("promised within %s: %s", seconds(f.promise()), strings.Join(faults, "; "))
}

// since formats how long after the change an instant was.
func (f *failover) since(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return seconds(max(t.Sub(f.at), 0)) // the clock of a probe may have been read a little before ours
}

// write writes the measurements.
func (f *failover) write(w io.Writer) {
	probe := map[string]string{"stop": "first failed probe", "start": "first good probe"}[f.verb]
	t := tabwriter.NewWriter(w, 0, 8, 3, ' ', 0)
	say(t, "  seen at\t%s\tverdict %s\tfirst changed answer", probe, f.verdict())
	for i := range f.seen {
		s := &f.seen[i]
		say(t, "  %s\t%s\t%s\t%s", s.server.Display, f.since(s.firstProbe), f.since(s.verdict), f.since(s.changed))
	}
	_ = t.Flush() // the reader has disconnected
	say(w, "  promised  %s", f.arithmetic())
	say(w, "  measured  %s", f.measured())
	f.writeClients(w)
}

// arithmetic formats the promise with its parts.
func (f *failover) arithmetic() string {
	if f.verb == "stop" {
		return fmt.Sprintf("interval %s x (tolerated %d + 1) + timeout %s + nodes agree %s = at most %s",
			seconds(probeInterval), probeTolerated, seconds(probeTimeout), seconds(agreeTime), seconds(f.promise()))
	}
	return fmt.Sprintf("interval %s + timeout %s + hold-down %s where it flaps + nodes agree %s = at most %s",
		seconds(probeInterval), seconds(probeTimeout), seconds(probeHoldDown), seconds(agreeTime), seconds(f.promise()))
}

// measured formats the slowest server's time with the promise.
func (f *failover) measured() string {
	last := slices.MaxFunc(f.seen, func(a, b sighting) int { return a.changed.Compare(b.changed) }).changed
	if last.IsZero() && f.why != "" {
		return "no answer changed: " + f.why
	}
	if err := f.broken(); err != nil {
		return "PROMISE BROKEN: " + err.Error()
	}
	return fmt.Sprintf("at most %s at all servers; resolvers may keep an old answer %s longer (ttl)", f.since(last), seconds(answerTTL))
}

// writeClients writes the present answers of the first server to the clients of
// the location, and to those that moved, and whether the others agree.
func (f *failover) writeClients(w io.Writer) {
	now := map[netip.Addr][]string{}
	seen := &f.seen[0]
	for i, c := range f.clients {
		if seen.after[i] != seen.before[i] || slices.Contains(f.living, c) {
			now[seen.after[i]] = append(now[seen.after[i]], c.Code)
		}
	}
	var parts []string
	for _, p := range places() {
		if len(now[p.Addr]) > 0 {
			parts = append(parts, fmt.Sprintf("%s (%s)", p.Display, strings.Join(now[p.Addr], " ")))
		}
	}
	agree := "all servers agree"
	for i := range f.seen {
		if !slices.Equal(f.seen[i].after, seen.after) {
			agree = "the servers do not agree yet"
		}
	}
	say(w, "  %s now get %s; %s", f.whom(), strings.Join(parts, ", "), agree)
}

// whom describes the clients whose answers are shown.
func (f *failover) whom() string {
	var codes []string
	for _, c := range f.living {
		codes = append(codes, c.Code)
	}
	who := "clients that live there (" + strings.Join(codes, " ") + ")"
	if f.verb == "start" {
		who += " and those that moved"
	}
	return who
}

// lose kills the node of West Europe and shows the answers to all names.
func (t *tour) lose(ctx context.Context) error {
	if err := t.turnAndReport(ctx, "stop", 1); err != nil {
		return err
	}
	if err := t.awaitTarget(ctx, "multivalue/"+string(t.sites[1].ID), "down"); err != nil {
		return err
	}
	say(t.out, "  and the other names, now that West Europe is down:")
	return t.methods(ctx)
}

// awaitTarget waits until the first node has a verdict on a target.
func (t *tour) awaitTarget(ctx context.Context, id, verdict string) error {
	bounded, cancel := context.WithTimeout(ctx, failPromise+t.grace)
	defer cancel()
	err := until(bounded, 20*time.Millisecond, func() (bool, error) { return t.sites[0].finds(bounded, id, verdict) })
	if errors.Is(err, context.DeadlineExceeded) {
		t.fault(fmt.Errorf("%s is found %s within %s", id, verdict, seconds(failPromise)))
		return nil
	}
	return err
}

// turnAndReport kills or starts a node and writes the measurements.
func (t *tour) turnAndReport(ctx context.Context, verb string, i int) error {
	f, err := t.turnNode(ctx, verb, i, t.out)
	if err != nil {
		return err
	}
	if f == nil {
		return fmt.Errorf("%s %s: nothing to do", verb, t.sites[i].Display)
	}
	f.write(t.out)
	t.fault(f.broken())
	return nil
}

// restore starts West Europe again.
func (t *tour) restore(ctx context.Context) error { return t.turnAndReport(ctx, "start", 1) }

// headless kills the primary's node and disables West Europe at Japan East.
func (t *tour) headless(ctx context.Context) error {
	if err := t.turnAndReport(ctx, "stop", 0); err != nil {
		return err
	}
	_, err := t.underLoad(ctx, t.living(), func() error {
		_, err := t.carry(ctx, t.disable(1, 2))
		return err
	})
	return err
}

// restartPrimary starts the primary's node again, which must have received the order
// (rejoined checks that), and clears the order there.
func (t *tour) restartPrimary(ctx context.Context) error {
	if err := t.turnAndReport(ctx, "start", 0); err != nil {
		return err
	}
	_, err := t.carry(ctx, t.enable(1, 0))
	return err
}
