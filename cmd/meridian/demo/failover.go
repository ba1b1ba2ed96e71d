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

// failover holds the measurements taken after a node was killed or restarted.
type failover struct {
	action       string // "stop" or "start"
	place        place
	grace        time.Duration
	began        time.Time      // when the process was killed or started
	at           time.Time      // when the process was killed, or when its gateway first responded
	usualClients []sampleClient // clients that use this location while all locations are up
	clients      []sampleClient // clients whose answers are watched
	seen         []observation
	expected     bool   // the answers should have changed
	why          string // why no change was expected
}

// act executes a stop, start or load action for a location, and writes the measurements
// to w. Only one action runs at a time.
func (d *Demo) act(ctx context.Context, action, location string, w io.Writer) error {
	i, err := findPlace(location)
	if err != nil {
		return err
	}
	select {
	case d.actionLock <- struct{}{}:
		defer func() { <-d.actionLock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if action == "load" {
		return d.scale(ctx, d.sites[i], w)
	}
	f, err := d.stopOrStart(ctx, action, i, w)
	if err != nil || f == nil {
		return err
	}
	f.write(w)
	return f.check()
}

// stopOrStart kills or starts a node, and watches the name servers of the others. It
// returns nil and no error if there is nothing to measure.
func (d *Demo) stopOrStart(ctx context.Context, action string, i int, w io.Writer) (*failover, error) {
	s := d.sites[i]
	if s.node.alive() == (action == "start") {
		printLine(w, "the node in %s is already in that state", s.Display)
		return nil, nil
	}
	others := d.others(s)
	if len(others) == 0 && action == "stop" {
		return nil, fmt.Errorf("cannot stop %s: it is the last running location, so no name server would be left to query", s.Display)
	}
	f := &failover{action: action, place: s.place, grace: d.grace, usualClients: d.clientsOf(s.Addr)}
	if f.clients = f.usualClients; action == "start" {
		f.clients = sampleClients() // clients from other locations may move there too
	}
	watches, err := watchesOf(others, f.clients)
	if err != nil {
		return nil, err
	}
	if err := d.switchProcess(ctx, f, s, w); err != nil {
		return nil, err
	}
	if err := f.watchServers(ctx, watches); err != nil || len(others) == 0 {
		return nil, err
	}
	if action == "start" {
		return f, errors.Join(f.setExpectation(ctx, others[0]), d.awaitRejoin(ctx, f, s, others[0], w))
	}
	return f, f.setExpectation(ctx, others[0])
}

// switchProcess kills a location's process, or starts it and waits for its gateway.
func (d *Demo) switchProcess(ctx context.Context, f *failover, s *site, w io.Writer) error {
	f.began = time.Now()
	if f.action == "stop" {
		pid := s.node.pid()
		if _, err := s.node.kill(); err != nil {
			return err
		}
		f.at = f.began
		printLine(w, "stop %s: killed process %d (SIGKILL) at %s; its name server, gateway, prober and admin API are down", s.Display, pid, clock(f.at))
		return nil
	}
	if _, err := s.node.start(); err != nil {
		return err
	}
	if err := s.await(ctx, readyTimeout, "waiting for the gateway", s.gatewayResponds); err != nil {
		return err
	}
	f.at = time.Now()
	printLine(w, "start %s: started process %d at %s; its gateway responded after %s", s.Display, s.node.pid(), clock(f.began), seconds(f.at.Sub(f.began)))
	return nil
}

// awaitRejoin waits until a restarted node gives the same answers as another node.
func (d *Demo) awaitRejoin(ctx context.Context, f *failover, s, other *site, w io.Writer) error {
	if err := s.await(ctx, readyTimeout, "waiting for the node to catch up", func(context.Context) (bool, error) {
		return sameAnswers(s, other)
	}); err != nil {
		return err
	}
	printLine(w, "  its name server gave the same answers as the others within %s of starting", seconds(time.Since(f.began)))
	return nil
}

// sameAnswers reports whether two servers send all sample clients to the same
// locations.
func sameAnswers(a, b *site) (bool, error) {
	first, errA := sweep(a, sampleClients())
	second, errB := sweep(b, sampleClients())
	return slices.Equal(first, second), errors.Join(errA, errB)
}

// others lists the running sites except s.
func (d *Demo) others(s *site) []*site {
	return slices.DeleteFunc(d.runningSites(), func(o *site) bool { return o == s })
}

// clientsOf lists the sample clients that are sent to the given gateway while all
// locations are up.
func (d *Demo) clientsOf(a netip.Addr) []sampleClient {
	var out []sampleClient
	for i, c := range sampleClients() {
		if d.homes[i] == a {
			out = append(out, c)
		}
	}
	return out
}

// watchServers watches every name server until its answers reflect the change.
func (f *failover) watchServers(ctx context.Context, watches []*watch) error {
	if f.action == "start" {
		for _, w := range watches {
			w.warmUp = answerTTL + 2*agreeTime
		}
	}
	deadline := f.at.Add(f.limit() + f.grace + overtime)
	err := runWatches(ctx, watches, deadline, func(ctx context.Context, s *site) (*api.Incident, error) {
		return s.incident(ctx, f.place.ID, f.targetStatus(), f.began)
	})
	for _, w := range watches {
		f.seen = append(f.seen, w.seen)
	}
	return err
}

func (f *failover) targetStatus() string {
	if f.action == "stop" {
		return "down"
	}
	return "up"
}

func (f *failover) limit() time.Duration {
	if f.action == "stop" {
		return failoverLimit
	}
	return recoveryLimit
}

// setExpectation determines whether the answers should have changed.
func (f *failover) setExpectation(ctx context.Context, s *site) error {
	on, err := s.enabled(ctx, f.place.ID)
	if err != nil {
		return err
	}
	profile, err := s.api.Profile(ctx, serviceName)
	if err != nil {
		return err
	}
	switch {
	case !on:
		f.why = "this location is disabled; use \"meridian location enable\" to put it back"
	case f.action == "start":
		f.expected = true
	case profile.Serving != "available":
		f.why = "no other location is healthy, so all locations stay in DNS (fail-open)"
	case !slices.Contains(f.seen[0].before, f.place.Addr):
		f.why = "no client was using this location"
	default:
		f.expected = true
	}
	return nil
}

// check returns an error if any name server reacted too late or not at all.
func (f *failover) check() error {
	var faults []string
	for i := range f.seen {
		s := &f.seen[i]
		limit := f.at.Add(f.limit() + f.grace)
		switch {
		case s.statusChanged.IsZero():
			faults = append(faults, fmt.Sprintf("%s never marked the gateway %s", s.server.Display, f.targetStatus()))
		case s.statusChanged.After(limit):
			faults = append(faults, fmt.Sprintf("%s took %s to change the health status", s.server.Display, f.since(s.statusChanged)))
		case f.expected && s.changed.IsZero():
			faults = append(faults, fmt.Sprintf("the answers of %s did not change", s.server.Display))
		case f.expected && s.changed.After(limit):
			faults = append(faults, fmt.Sprintf("%s took %s to change its answers", s.server.Display, f.since(s.changed)))
		}
	}
	if len(faults) == 0 {
		return nil
	}
	return fmt.Errorf("expected within %s, but %s", seconds(f.limit()), strings.Join(faults, "; "))
}

// since formats the time from the change until t.
func (f *failover) since(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return seconds(max(t.Sub(f.at), 0)) // a probe's timestamp can be slightly earlier than ours
}

// write writes the measurements.
func (f *failover) write(w io.Writer) {
	probe := map[string]string{"stop": "first failed probe", "start": "first successful probe"}[f.action]
	t := tabwriter.NewWriter(w, 0, 8, 3, ' ', 0)
	printLine(t, "  seen at\t%s\tmarked %s\tfirst changed answer", probe, f.targetStatus())
	for i := range f.seen {
		s := &f.seen[i]
		printLine(t, "  %s\t%s\t%s\t%s", s.server.Display, f.since(s.firstProbe), f.since(s.statusChanged), f.since(s.changed))
	}
	_ = t.Flush() // fails only if the reader has disconnected
	printLine(w, "  expected  %s", f.limitFormula())
	printLine(w, "  measured  %s", f.measured())
	f.writeClients(w)
}

// limitFormula shows how the time limit follows from the probe settings.
func (f *failover) limitFormula() string {
	if f.action == "stop" {
		return fmt.Sprintf("interval %s x (%d tolerated failures + 1) + timeout %s + quorum %s = at most %s",
			seconds(probeInterval), probeTolerated, seconds(probeTimeout), seconds(agreeTime), seconds(f.limit()))
	}
	return fmt.Sprintf("interval %s + timeout %s + hold-down %s (if flapping) + quorum %s + warm-up %s = at most %s",
		seconds(probeInterval), seconds(probeTimeout), seconds(probeHoldDown), seconds(agreeTime), seconds(answerTTL), seconds(f.limit()))
}

// measured formats the time that the slowest name server took, or the failed check.
func (f *failover) measured() string {
	last := slices.MaxFunc(f.seen, func(a, b observation) int { return a.changed.Compare(b.changed) }).changed
	if last.IsZero() && f.why != "" {
		return "no answer changed: " + f.why
	}
	if err := f.check(); err != nil {
		return "CHECK FAILED: " + err.Error()
	}
	return fmt.Sprintf("at most %s on all name servers; resolvers may cache the old answer for another %s (TTL)", f.since(last), seconds(answerTTL))
}

// writeClients shows where the first name server now sends the location's clients and
// any others that moved, and whether the other servers agree.
func (f *failover) writeClients(w io.Writer) {
	now := map[netip.Addr][]string{}
	seen := &f.seen[0]
	for i, c := range f.clients {
		if seen.after[i] != seen.before[i] || slices.Contains(f.usualClients, c) {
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
	printLine(w, "  %s now get %s; %s", f.clientsText(), strings.Join(parts, ", "), agree)
}

// clientsText describes the clients whose answers are shown.
func (f *failover) clientsText() string {
	var codes []string
	for _, c := range f.usualClients {
		codes = append(codes, c.Code)
	}
	who := "its usual clients (" + strings.Join(codes, " ") + ")"
	if f.action == "start" {
		who += " and those that moved"
	}
	return who
}

// lose kills the node in West Europe, and shows the answers for every profile.
func (t *tour) lose(ctx context.Context) error {
	if err := t.stopOrStartAndReport(ctx, "stop", 1); err != nil {
		return err
	}
	if err := t.awaitTarget(ctx, "multivalue/"+string(t.sites[1].ID), "down"); err != nil {
		return err
	}
	printLine(t.out, "  answers for the other profiles while West Europe is down:")
	return t.methods(ctx)
}

// awaitTarget waits until the first node reports the given health status for a target.
func (t *tour) awaitTarget(ctx context.Context, id, verdict string) error {
	bounded, cancel := context.WithTimeout(ctx, failoverLimit+t.grace)
	defer cancel()
	err := poll(bounded, 20*time.Millisecond, func() (bool, error) { return t.sites[0].hasStatus(bounded, id, verdict) })
	if errors.Is(err, context.DeadlineExceeded) {
		t.fail(fmt.Errorf("%s was not marked %s within %s", id, verdict, seconds(failoverLimit)))
		return nil
	}
	return err
}

// stopOrStartAndReport kills or starts a node and prints the measurements.
func (t *tour) stopOrStartAndReport(ctx context.Context, action string, i int) error {
	f, err := t.stopOrStart(ctx, action, i, t.out)
	if err != nil {
		return err
	}
	if f == nil {
		return fmt.Errorf("%s %s: nothing to do", action, t.sites[i].Display)
	}
	f.write(t.out)
	t.fail(f.check())
	return nil
}

// restore starts West Europe again.
func (t *tour) restore(ctx context.Context) error { return t.stopOrStartAndReport(ctx, "start", 1) }

// losePrimary kills the primary, and then disables West Europe through the node in
// Japan East.
func (t *tour) losePrimary(ctx context.Context) error {
	if err := t.stopOrStartAndReport(ctx, "stop", 0); err != nil {
		return err
	}
	_, err := t.underLoad(ctx, t.runningSites(), func() error {
		_, err := t.applyOverride(ctx, t.disable(1, 2))
		return err
	})
	return err
}

// restartPrimary restarts the primary, which must pick up the override (awaitRejoin
// checks this), and then enables West Europe through it.
func (t *tour) restartPrimary(ctx context.Context) error {
	if err := t.stopOrStartAndReport(ctx, "start", 0); err != nil {
		return err
	}
	_, err := t.applyOverride(ctx, t.enable(1, 0))
	return err
}
