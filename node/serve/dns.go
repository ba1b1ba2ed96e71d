package serve

import (
	"context"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/node/base"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/declare"
	"meridian/node/observe"
	"meridian/node/serve/certificates"
	"meridian/node/serve/nameserver"
	"meridian/node/serve/replay"
	"meridian/node/state"
	"meridian/node/state/snapshot"
)

func newDNS(b *base.Stage, st *state.Stage, d *declare.Stage, o *observe.Stage, certs *certificates.Certificates,
) (*nameserver.NameServer, error) {
	c := b.Config
	s, err := nameserver.New(nameserver.Options{
		Config: c.DNS, Serve: c.Roles.DNS, GossipKeyFile: gossipKeyFile(c), Node: c.Name, Version: b.Version,
		Serving: st.Publisher.Serving, Resolver: o.Names.Resolver(), Update: d.Challenges.Update,
		UnknownLabel: o.Beacon.Lookup, LeftToOthers: o.Reach.LeftToOthers, CAAIdentity: certs.CAAIdentity,
		NoSockets: b.System.NoDNSSockets, Random: b.System.Random("dns"),
		Group: b.Group, State: b.Files, Startup: b.Startup, Logger: b.Log, Registerer: b.Registry,
		OldAliases: func() bool { return slices.ContainsFunc(b.Members.Known(), members.Registration.NeedsOldAliases) },
	})
	st.Inputs.Swap = s.Publish
	// A name server that only lacks a signing key already refuses that zone.
	o.OnReadiness.Add(func() { s.SetRefusing(o.Readiness.State().NameServer.Stale) })
	st.Problems.Add(func(*snapshot.Live) []api.Problem {
		return slices.Concat(s.Delegation().Problems(), s.Problems(time.Now()))
	})
	st.Reporter.FillWithPlan.Add(func(r *nodereport.Report, l *snapshot.Live) {
		if s.Server() == nil || l.View == nil {
			return
		}
		r.Answers = map[string]uint64{}
		for name, count := range l.View.LocationAnswers() {
			if count > 0 {
				r.Answers[string(name)] = count
			}
		}
	})
	return s, err
}

func newAnswerRecorder(b *base.Stage, st *state.Stage, o *observe.Stage) *replay.Recorder {
	r := replay.NewRecorder(replay.RecorderOptions{Store: b.History, Release: b.Version, Live: st.Publisher.Load})
	st.OnSnapshot.Add(func(_, _ *snapshot.Live) { r.Record(time.Now()) })
	o.OnReadiness.Add(func() { r.SetRefusing(time.Now(), o.Readiness.State().NameServer.Stale) })
	return r
}

// runDNS registers the start of the name server, and has r record its inputs for as long as it answers.
func runDNS(b *base.Stage, s *nameserver.NameServer, r *replay.Recorder) {
	b.Group.OnStartOrFail(lifecycle.Bind, func() error {
		b.Group.OnStop("routing history", func(context.Context) error {
			r.Stop(time.Now())
			return nil
		})
		return s.Bind()
	})
	b.Group.OnStart(lifecycle.Serve, func() {
		if s.Start(); b.Config.Roles.DNS {
			r.Start(time.Now())
		}
		b.Group.OnStop("replay ticks", func(context.Context) error {
			r.StopTicking(time.Now())
			return nil
		})
		b.Group.Every("replay", replay.TickInterval, func() { r.Tick(time.Now()) })
	})
}
