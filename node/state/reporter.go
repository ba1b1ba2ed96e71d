package state

import (
	"encoding/json"
	"sync"
	"time"

	"meridian/internal/redact"
	"meridian/node/base"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members/nodereport"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
)

// Reporter sends this node's report to the other nodes every second.
type Reporter struct {
	// Before and After run around each periodic report, on one goroutine.
	Before, After lifecycle.Hooks[func(now time.Time)]
	// Fill adds the fields of components to a report. Without a plan, it gets nil, and FillWithPlan is skipped.
	Fill, FillWithPlan lifecycle.Hooks[func(*nodereport.Report, *snapshot.Live)]

	base      *base.Stage
	publisher *publisher.Publisher

	Sending sync.Mutex // held by Send, so that a later version never has older content
	last    nodereport.Report
}

func newReporter(b *base.Stage, p *publisher.Publisher) *Reporter {
	r := &Reporter{base: b, publisher: p}
	b.Group.OnStart(lifecycle.Announce, r.Send) // the admin API needs this node's own report too
	b.Group.Periodic(lifecycle.Announce, "reports", time.Second, r.tick)
	return r
}

func (r *Reporter) tick() {
	now := time.Now()
	for _, measure := range r.Before {
		measure(now)
	}
	r.Send()
	if c := r.base.Members.Cluster(); c != nil {
		c.Heartbeat()
	}
	for _, conclude := range r.After {
		conclude(now)
	}
}

// Build returns this node's report, before its secrets are masked.
func (r *Reporter) Build() nodereport.Report {
	c, l := r.base.Config, r.publisher.Load()
	out := nodereport.Report{
		Started: r.base.Group.RunningSince(time.Now()).UTC(), Notifies: l != nil,
		Disposable: c.Gateway != nil && c.Gateway.LoadBalanced && c.ForgetAfter > 0,
	}
	for _, fill := range r.Fill {
		fill(&out, l)
	}
	if l != nil {
		for _, fill := range r.FillWithPlan {
			fill(&out, l)
		}
	}
	return out
}

// Send sends the report now, or renews the last one if nothing has changed.
func (r *Reporter) Send() {
	r.Sending.Lock()
	defer r.Sending.Unlock()
	b, id := r.base, string(r.base.Members.ID())
	next, l := redact.Value(b.Redactor, r.Build()), r.publisher.Load()
	autoscaled := l != nil && l.Service.Autoscale[b.Config.Location] != nil
	if next.Repeats(r.last, autoscaled) && b.Reports.Ledger.Renew(id) {
		return
	}
	body, err := json.Marshal(next)
	if err == nil {
		err = b.Reports.Any.CommitOwn(id, body)
	}
	if err != nil {
		b.Log.Error("cluster state not updated", "kind", string(b.Reports.Any.Kind), "error", err)
		return
	}
	r.last = next
}
