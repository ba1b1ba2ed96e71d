package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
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

// wait waits for d, or until ctx ends.
func wait(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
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

// findings are the verdicts of all servers that are watched for one change.
// Nodes answer by the quorum's verdict, so the first to detect a change may
// have to wait for the others before its answers change.
type findings struct {
	mu      sync.Mutex
	missing int // servers without a verdict
	last    time.Time
}

// add adds the verdict of one more server.
func (f *findings) add(verdict time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.missing--
	if verdict.After(f.last) {
		f.last = verdict
	}
}

// settled reports whether every server has had its verdict for longer than
// answers may take to follow.
func (f *findings) settled(now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.missing <= 0 && now.Sub(f.last) > answerDelay
}

func clock(t time.Time) string { return t.Local().Format("15:04:05.000") }

func seconds(d time.Duration) string { return fmt.Sprintf("%.2f s", d.Seconds()) }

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

// Guide writes what is running where and what to try.
func (d *Demo) Guide(w io.Writer) {
	say(w, "dashboard  http://%s   (what is up, where clients go and why, and buttons to take a location out)", d.sites[0].admin)
	say(w, "\nthree locations, a process each, one cluster; zone %s, service %s", zoneName, serviceName)
	for _, s := range d.sites {
		say(w, "  %-12s process %d   dns %s   gateway http://%s   admin http://%s", s.Display, s.node.pid(), s.dns, s.gateway, s.admin)
	}
	say(w, "documents  %s (edit it and save: the primary reads it again)", d.docs.service)
	say(w, "logs       %s", d.dir)
	say(w, "\ntry, in another terminal:")
	d.guideAnswers(w)
	d.guideOrders(w)
}

// guideAnswers explains how to send queries as a client.
func (d *Demo) guideAnswers(w io.Writer) {
	port, first, europe := d.options.DNSPort, d.sites[0].Addr, d.sites[1]
	for _, c := range sampleClients() {
		if c.Code == "US" || c.Code == "DE" || c.Code == "JP" || c.Code == "ZA" {
			say(w, "  dig @%s -p %d contoso.gtm.test +short +subnet=%s   # %s", first, port, c.Net, c.Country)
		}
	}
	say(w, "  dig @%s -p %d weighted.gtm.test +subnet=203.0.113.0/24   # also priority geographic multivalue subnet nested performance", europe.Addr, port)
	say(w, "  curl --resolve contoso.gtm.test:%d:%s http://contoso.gtm.test:%d/orders", d.options.GatewayPort, europe.Addr, d.options.GatewayPort)
}

// guideOrders explains how to read and change the state as an operator.
func (d *Demo) guideOrders(w io.Writer) {
	ask, me := "", program()
	if d.options.AdminPort != DefaultAdminPort {
		ask = " --server " + d.sites[0].admin
	}
	say(w, "  %s resolve contoso --client 141.20.1.1 --explain%s", me, ask)
	say(w, "  %s health%s", me, ask)
	say(w, "  %s --server %s location disable westus2 --reason demo   # at any node; its late clients are carried elsewhere", me, d.sites[1].admin)
	say(w, "  %s --server %s location enable westus2", me, d.sites[2].admin)
	say(w, "  %s demo stop westeurope%s   # kills the process; shows the failover with numbers", me, d.move())
	say(w, "  %s demo start westeurope%s", me, d.move())
	say(w, "  %s demo load japaneast%s   # until it has three gateways; then it shrinks again", me, d.move())
}

// program is what a user types to run this program: its name alone if the shell
// finds it.
func program() string {
	name := filepath.Base(os.Args[0])
	found, err := exec.LookPath(name)
	if err != nil {
		return os.Args[0]
	}
	there, err := os.Stat(found)
	own, _ := os.Executable() // "" matches no file
	here, ownErr := os.Stat(own)
	if err == nil && ownErr == nil && os.SameFile(there, here) {
		return name
	}
	return os.Args[0]
}

// move is the flag with which a command in another terminal finds this demo.
func (d *Demo) move() string {
	if d.options.DNSPort == DefaultDNSPort {
		return ""
	}
	return " --dns-port " + decimal(d.options.DNSPort)
}

// Ready writes the line which reports that everything answers.
func (d *Demo) Ready(w io.Writer, since time.Time) {
	say(w, "\nready after %s: one cluster, and all gateways are up by the verdict of all nodes; Ctrl-C ends the demo", seconds(time.Since(since)))
}
