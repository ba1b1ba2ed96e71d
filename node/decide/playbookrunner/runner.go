package playbookrunner

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/internal/playbook"
	"meridian/internal/text/shorten"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/replica"
	"meridian/node/decide/drillrunner"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	// peerTimeout limits each wait for other nodes, some of which may be in a region that has just been lost.
	peerTimeout = time.Second
	// maxText limits each text of an entry, in bytes.
	maxText = 400
)

// Elections moves the services with singleActive.
type Elections interface {
	Switchover(ctx context.Context, profile, to string, pause bool, t api.ChangeOptions) (api.Change, error)
	IsActive(routing.ProfileName, routing.LocationName) bool
}

// Options configures a Runner.
type Options struct {
	Node      string
	Records   *replica.Set
	Members   members.View
	Snapshots snapshot.Source
	Drills    *drillrunner.Runner
	Elections Elections
	Override  func(context.Context, []intent.Command, api.ChangeOptions) (api.Change, error)
	Secret    func(name string) (value string, exists bool)
	Transport http.RoundTripper
	// History passes the traffic and the events of a period to a function, and returns notes on their limits.
	History func(ctx context.Context, since, until time.Time, read func(*drill.History)) ([]string, error)

	Record func(api.Event)
	Group  *lifecycle.Group
	Logger *slog.Logger
}

// Runner executes the runs that this node has been told to, and shows those of all nodes.
type Runner struct {
	opts    Options
	store   *store
	watcher *drill.Watcher

	commands commandLock // held while an operator's command or an alarm changes a run
	// executing has the *execution of each run on which this node works, by ID.
	executing sync.Map
	measuring atomic.Bool // the results of a run are being stored
}

// commandLock is held during calls to other nodes. Waiting for a sync.Mutex would stop the clock of a simulation.
type commandLock chan struct{}

func (l commandLock) Lock()   { l <- struct{}{} }
func (l commandLock) Unlock() { <-l }

// New returns a Runner with the runs that this node has saved.
func New(o Options) (_ *Runner, err error) {
	p := &Runner{opts: o, store: newStore(o.Records), commands: make(commandLock, 1)}
	p.store.table.Any.Watch(replica.Watcher{Changed: p.stopReplaced})
	p.watcher, err = drill.NewWatcher(drill.WatcherOptions{
		Reader: o.Drills.SignalReader(), Logger: o.Logger,
		Abort: func(id string, r drill.Reading) {
			o.Group.Go(func() { p.raiseAlarm(id, drill.SignalBy(r.Signal), r.Text) })
		},
	})
	if err == nil {
		o.Group.OnStop("playbook signals", p.watcher.Shutdown)
	}
	return p, err
}

// write adds an entry to the log of a run, sends it to the other nodes, and records an event if it is final.
func (p *Runner) write(ctx context.Context, r *run, e playbook.Entry, more ...record) (api.Change, error) {
	e.Node, e.Text, e.Reason = p.opts.Node, shorten.WithEllipsis(e.Text, maxText), shorten.WithEllipsis(e.Reason, maxText)
	t := api.ChangeOptions{By: e.By, Reason: e.Reason, Wait: api.WaitReachable}
	c, err := p.store.log(r.number, r.spec.ID, e, t.NewChange("drill", "drill/"+r.spec.ID, p.opts.Node), more...)
	if err != nil {
		return api.Change{}, err
	}
	if e.Status != playbook.Running {
		p.opts.Record(api.Event{
			Kind: catalogue.PlaybookStep, Subject: "drill/" + r.spec.ID, By: e.By, Reason: e.Reason,
			Locations: []string{string(r.Playbook.From)}, Services: servicesOf(r.Run),
			Text: fmt.Sprintf("playbook %s, step %d (%s): %s%s",
				r.Playbook.Name, e.Step+1, title(r.Run, e.Step), e.Status, prefixed(": ", e.Text)),
		})
	}
	return c.Await(ctx, api.WaitReachable, peerTimeout), nil
}

// refresh fetches the runs from the other nodes, and returns the names of those that did not respond.
func (p *Runner) refresh(ctx context.Context) (silent []string) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	return p.store.table.Any.Refresh(ctx)
}

// inContact returns the names and the locations of this node and those that it hears from.
func (p *Runner) inContact() (nodes []string, locations []routing.LocationName) {
	reports := p.opts.Members.Reports()
	for _, n := range p.opts.Members.Registered() {
		if n.Name == p.opts.Node || reports[n.ID].InContact(time.Now()) {
			nodes, locations = append(nodes, n.Name), append(locations, n.Place)
		}
	}
	slices.Sort(locations)
	return nodes, slices.Compact(locations)
}

// hasMajority reports whether this node is in contact with more than half of the locations that have nodes.
func (p *Runner) hasMajority() bool {
	all := map[routing.LocationName]bool{}
	for _, n := range p.opts.Members.Registered() {
		all[n.Place] = true
	}
	_, locations := p.inContact()
	return 2*len(locations) > len(all)
}

// rivals returns the other unfinished runs that move any of the same services, or disable the same location.
func (p *Runner) rivals(r *run) (out []*run) {
	own := playbook.Moved(r.Playbook.Steps)
	for _, o := range p.store.all() {
		if o.spec.ID == r.spec.ID || o.Ended() {
			continue
		}
		sameLoss := r.RealLoss && o.RealLoss && r.Playbook.From == o.Playbook.From
		if sameLoss || len(playbook.Without(own, playbook.Moved(o.Playbook.Steps))) < len(own) {
			out = append(out, o)
		}
	}
	return out
}

// Running returns the unfinished runs that affect a profile, or any profile if it is "".
func (p *Runner) Running(profile routing.ProfileName) (out []drill.Spec) {
	for _, r := range p.store.all() {
		if !r.Ended() && (profile == "" || r.RealLoss || slices.Contains(playbook.Moved(r.Playbook.Steps), profile)) {
			out = append(out, r.spec)
		}
	}
	return out
}

// prefixed returns "" for an empty text.
func prefixed(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}
