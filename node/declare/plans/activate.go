package plans

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/node/base/planhead"
	"meridian/node/base/replica"
	"meridian/node/declare/plans/planstore"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

// Activator saves a plan and makes it the active one.
type Activator struct {
	o        *Options
	history  *planstore.History
	lastGood *planstore.LastGood
	lock     *loadLock
	file     *serviceFile
	owners   *Ownership
	loads    *prometheus.CounterVec

	mu     sync.Mutex
	recent []api.Event
}

// activate saves g, makes it the active plan, and returns the changes to DNS answers.
func (ac *Activator) activate(before *snapshot.Live, g *snapshot.Generation) api.AnswerChanges {
	ac.logWarnings(g)
	var diff api.AnswerChanges
	if before != nil {
		diff = *safety.Compare(before, g)
	}
	ac.Serve(g, ac.lastGood.Persist(g), "")
	ac.o.Crashes.Dismiss()
	ac.loads.WithLabelValues("loaded").Inc()
	ac.o.Group.Go(func() { ac.addToTimeline(before.GenerationOrNil(), g, diff.Summary()) }) // comparing large plans takes time
	if before == nil {
		return diff
	}
	ac.o.Logger.Info("plan applied", "serial", g.Serial, "source", g.Source, "difference", diff.Summary())
	ac.o.Event(catalogue.PlanChanged, "plan", "plan %d replaces %d: %s", g.Serial, before.Serial, diff.Summary())
	return diff
}

// Serve calls Options.Serve for a plan that this process has not served yet.
func (ac *Activator) Serve(g *snapshot.Generation, durable bool, rejected string) {
	ac.o.Crashes.Apply(g.Version.Hash, func() {
		ac.o.Serve(g, durable, rejected)
		ac.o.Publisher.Flush() // waits for the gateway
	})
}

// logWarnings logs the warnings of a document that was accepted.
func (ac *Activator) logWarnings(g *snapshot.Generation) {
	for _, w := range g.Service.Warnings {
		ac.o.Logger.Warn("service document loaded with warning", "warning", w.String())
	}
}

// checkSaved returns replica.ErrNotSaved unless the active plan is on disk.
func (ac *Activator) checkSaved() error {
	if l := ac.o.Publisher.Load(); l == nil || !l.Durable {
		return replica.ErrNotSaved
	}
	return nil
}

// saveRetryInterval is how often a failed save of the active plan is retried.
const saveRetryInterval = 15 * time.Second

// RetrySaves retries failed saves of the active plan and of the knownFile.
func (ac *Activator) RetrySaves() {
	if ac.lock.acquire(context.Background()) != nil { // the node is stopping
		return
	}
	defer ac.lock.release()
	if !ac.lock.isClosed() {
		ac.file.retrySave()
	}
	live := ac.o.Publisher.Load()
	if ac.lock.isClosed() || live == nil || live.Durable || ac.lastGood.Save(live.Generation) != nil {
		return
	}
	if ac.o.Clustered {
		_ = ac.o.Heads.Any.Save() // it probably failed together with the plan
	}
	ac.o.Publisher.MarkDurable()
	ac.noteDurable(live, true)
}

// noteDurable reports that a plan has been saved after an earlier failure.
func (ac *Activator) noteDurable(before *snapshot.Live, durable bool) {
	if durable && !before.Durable {
		ac.o.Logger.Info("plan saved", "serial", before.Serial)
		ac.o.Event(catalogue.PlanDurable, "plan", "plan %d has now been saved to disk", before.Serial)
	}
}

// addToTimeline records that g has replaced before, which may be nil. effect describes the changes
// to DNS answers, and may be empty.
func (ac *Activator) addToTimeline(before, g *snapshot.Generation, effect string) {
	if g.Provisional() || before != nil && before.Version == g.Version {
		return
	}
	entry, committed := ac.history.Find(g.Version)
	if !committed { // a standalone node has read it at start-up
		entry = planstore.Entry{At: g.Applied, By: byFile}
	}
	e := api.Event{
		Key: fmt.Sprintf("plan/%s/%.12s", g.Version, g.Version.Hash), At: entry.At, Kind: catalogue.PlanPublished,
		Subject: "plan", By: entry.By, Reason: entry.Reason,
		Text: fmt.Sprintf("plan %d from %s is active (%.12s)", g.Serial, g.Source, g.Service.Hash),
	}
	if before != nil && !before.Provisional() {
		e.Kind, e.Text = catalogue.PlanChanged, fmt.Sprintf("plan %d replaces %d", g.Serial, before.Serial)
		difference := ac.owners.compare(before, g)
		e.Profiles = difference.Affected()
		ac.remember(before, g, e)
		var changes []string
		if changes, e.Profiles = difference.Changes(); len(changes) > 0 {
			e.Text += " (" + strings.Join(firstOf(changes, maxDescribed), ", ") + ")"
		}
		if effect != "" {
			e.Text += ": " + effect
		}
	}
	if e.By == byFile {
		e.Text += ", read from the service document"
	} else {
		e.Text += ", by " + api.DescribeCaller(e.By)
	}
	if e.Reason != "" {
		e.Text += ": " + e.Reason
	}
	ac.o.Timeline(e)
}

// maxRecent limits the changes that RecentChanges returns.
const maxRecent = 32

// remember adds the replacement of a plan to RecentChanges, if it affects any profiles.
func (ac *Activator) remember(before, g *snapshot.Generation, e api.Event) {
	if len(e.Profiles) == 0 {
		return
	}
	is := planhead.ShowVersion(g.Version).Text
	e.Text = fmt.Sprintf("%s applied plan %s", api.DescribeCaller(e.By), is)
	if e.By == byFile {
		e.Text = "an edit of the service document (plan " + is + ")"
	}
	e.Text += ". To undo it, run: meridian plan undo " + changeID(g.Version) + " --reason WHY" + confirmation(ac.o, g, before)
	ac.mu.Lock()
	defer ac.mu.Unlock()
	ac.recent = append(ac.recent[max(0, len(ac.recent)+1-maxRecent):], e)
}

// RecentChanges lists the latest changes of the plan. The text of each says how to undo it.
func (ac *Activator) RecentChanges() []api.Event {
	ac.mu.Lock()
	defer ac.mu.Unlock()
	return slices.Clone(ac.recent)
}
