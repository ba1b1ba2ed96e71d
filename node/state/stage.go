package state

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/network/outgoing"
	"meridian/node/base"
	"meridian/node/base/lifecycle"
	"meridian/node/state/journal"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
	"meridian/node/state/upstream"
	"meridian/routing"
	"meridian/routing/geo"
)

// Follower reacts to a new snapshot. prev is nil for the first one. It runs on the publisher's goroutine, so
// it must be quick, and must not wait for another snapshot.
type Follower func(prev, next *snapshot.Live)

// ProblemSource returns the present problems of a component, for "meridian status" and notifications. It is
// called about once a second and from several goroutines, but only while there is a plan.
type ProblemSource func(*snapshot.Live) []api.Problem

// Hooks are the places where components join the running node. They run in the order of registration.
type Hooks struct {
	Problems      lifecycle.Hooks[ProblemSource]
	OnSnapshot    lifecycle.Hooks[Follower]
	AfterSnapshot lifecycle.Hooks[Follower] // once the gateway has applied it

	Inputs publisher.Hooks // each is set by the one component that provides it
}

// Stage holds the components that later stages use.
type Stage struct {
	Hooks
	Publisher *publisher.Publisher
	Journal   *journal.Journal
	Timeline  *lifecycle.Outbox[RecordedEvent]
	Reporter  *Reporter
	Atlas     func(geo.Options) (snapshot.Atlas, error) // opens the tables that locate clients
}

// RecordedEvent is an event for the timeline.
type RecordedEvent struct {
	At    time.Time
	Event api.Event
}

// New builds the stage. If first is not nil, it sees each snapshot before the components do.
func New(b *base.Stage, atlas func(geo.Options) (snapshot.Atlas, error), first Follower) (*Stage, error) {
	c, outbox := b.Config, &lifecycle.Outbox[RecordedEvent]{}
	events := journal.New(journal.Options{
		Node: c.Name, Clustered: c.Cluster != nil, Started: b.Group.Started(), Redactor: b.Redactor, Logger: b.Log,
		Timeline: func(now time.Time, e api.Event) { outbox.Send(RecordedEvent{now, e}) },
	})
	b.Events.Subscribe(events.Record)
	o := publisher.Options{Logger: b.Log, Registerer: b.Registry}
	if !b.Records.Standalone() {
		o.Home = c.Location
	}
	if c.Roles.Probe {
		o.Voters = []routing.LocationName{c.Location}
	}
	p, err := publisher.New(o)
	if err != nil {
		return nil, err
	}
	st := &Stage{Publisher: p, Journal: events, Timeline: outbox, Reporter: newReporter(b, p), Atlas: atlas}
	b.PlanText.Follow(func() *configs.Bundle {
		if l := p.Load(); l != nil {
			return l.Bundle
		}
		return nil
	})
	if first != nil {
		st.OnSnapshot.Add(first)
	}
	st.OnSnapshot.Add(events.Published)
	b.Group.Periodic(lifecycle.Run, "planned work", time.Second, func() {
		if l := st.Publisher.Load(); l != nil {
			events.RecordOverdue(l)
		}
	})
	st.Problems.Add(func(*snapshot.Live) []api.Problem {
		return append(b.History.Problems(), b.Clocks.Problems(time.Now())...)
	})
	st.Inputs.Overrides, st.Inputs.Published = b.Overrides.Held, st.published
	b.Group.OnStart(lifecycle.Restore, func() {
		p.Start(st.Inputs)
		b.Group.OnStop("publisher", func(context.Context) error {
			p.Stop()
			return nil
		})
	})
	return st, registerMetrics(b.Registry, b.Version, p.Load)
}

func (h *Hooks) published(prev, next *snapshot.Live) {
	for _, follow := range slices.Concat(h.OnSnapshot, h.AfterSnapshot) {
		follow(prev, next)
	}
}

// FindProblems returns the problems of all components.
func (h *Hooks) FindProblems(l *snapshot.Live) (out []api.Problem) {
	for _, source := range h.Problems {
		out = append(out, source(l)...)
	}
	return out
}

// Guard returns the check for the addresses in a plan that the node connects to itself.
func Guard(b *base.Stage) func(netip.Addr) error {
	return upstream.NewControlGuard(b.Config.AllowedAddresses).Allows
}

// GuardedTransport returns a transport that applies Guard.
func GuardedTransport(b *base.Stage) http.RoundTripper {
	if t := b.System.Transport; t != nil {
		return t
	}
	return outgoing.NewGuardedTransport(Guard(b))
}
