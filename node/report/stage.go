package report

import (
	"time"

	"meridian/admin/api"
	"meridian/healthprobe"
	"meridian/node/base"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members/nodereport"
	"meridian/node/base/problems"
	"meridian/node/decide"
	"meridian/node/declare"
	"meridian/node/observe"
	"meridian/node/report/audit"
	"meridian/node/report/causes"
	"meridian/node/report/incident"
	"meridian/node/report/neverpassed"
	"meridian/node/report/notify"
	"meridian/node/report/timeline"
	"meridian/node/serve"
	"meridian/node/state"
	"meridian/node/state/snapshot"
)

// Stage holds the components that the admin API reads.
type Stage struct {
	Notifier  *notify.Notifier
	Timeline  *timeline.Timeline
	Incidents *incident.Reader

	causes  *causes.Finder
	tracker *problems.Tracker
	audit   *audit.Copies
}

// New builds the stage.
func New(
	b *base.Stage, st *state.Stage, d *declare.Stage, o *observe.Stage, dc *decide.Stage, s *serve.Stage,
	timing notify.Timing,
) (*Stage, error) {
	c, e := b.Config, evidence{b, d, o}
	finder := causes.New(causes.Options{
		Nodes: e.runningNodes, Verdicts: e.verdicts, BackendProfiles: d.Plans.Ownership.BackendProfiles,
	})
	events := newTimeline(b, st, e, finder)
	recordTraffic(b, st, s)
	watchFirstResults(b, st, s, e)
	tracker := &problems.Tracker{}
	st.Reporter.Fill.Add(func(r *nodereport.Report, _ *snapshot.Live) {
		found := tracker.Findings()
		r.Own, r.Critical, r.ProblemsDigest = found.Own, found.Critical, found.Digest
	})
	copies := audit.New(audit.Options{
		Node: c.Name, Chain: string(b.Members.ID()), Log: b.AuditLog, Store: b.History,
		Replicator: b.HistoryPeers, States: e.auditNodeStates, Group: b.Group, Logger: b.Log,
	})
	b.Group.OnStart(lifecycle.Restore, copies.Start)
	notifier, err := notify.New(notify.Options{
		Node: c.Name, Location: c.Location, Timing: timing, Transport: state.GuardedTransport(b),
		Records: b.Records, Heads: b.Heads, Members: b.Members, Owners: b.Owners, Serving: st.Publisher.Serving,
		Findings: tracker.Findings, Drills: dc.Playbooks.Drills, LacksMajority: finder.LacksMajority, Causes: finder.Group,
		Event: st.Journal.Event, Group: b.Group, Logger: b.Log, Registerer: b.Registry,
	})
	b.Group.OnStart(lifecycle.Notify, notifier.Start)
	st.Problems.Add(func(l *snapshot.Live) []api.Problem { return notifier.Problems(l, time.Now()) })
	b.Group.OnStart(lifecycle.Ready, func() { st.Journal.Started(b.Version) })
	return &Stage{
		Notifier: notifier, Timeline: events, causes: finder, tracker: tracker, audit: copies,
		Incidents: incident.NewReader(incident.ReaderOptions{
			Refresh: b.HistoryPeers.Refresh, Events: events.Query, Live: st.Publisher.Load,
		}),
	}, err
}

func newTimeline(b *base.Stage, st *state.Stage, e evidence, finder *causes.Finder) *timeline.Timeline {
	t := timeline.New(timeline.Options{
		Node: b.Config.Name, Clustered: b.Config.Cluster != nil, Retention: b.Config.History.Retention,
		Store: b.History, Refresh: b.HistoryPeers.Refresh, Live: st.Publisher.Load, Failure: finder.OfTarget,
		BackendProfiles: e.declared.Plans.Ownership.BackendProfiles, Network: e.ownNetwork, Members: e.timelineMembers,
	})
	st.Timeline.Subscribe(func(r state.RecordedEvent) { t.Add(r.At, r.Event) })
	b.Group.Periodic(lifecycle.Run, "contact", time.Second, func() { t.FollowContact(time.Now()) })
	return t
}

func recordTraffic(b *base.Stage, st *state.Stage, s *serve.Stage) {
	r := incident.NewRecorder(incident.RecorderOptions{
		Location: b.Config.Location, HasGateway: b.Config.Roles.Gateway, Gateway: s.Edge, Live: st.Publisher.Load,
		Store: b.History, Send: b.HistoryPeers.SendNow,
	})
	// The last counts are read after the gateway has drained, but before the history stops.
	b.Group.OnStart(lifecycle.Open, func() { b.Group.OnStop("traffic counts", r.Stop) })
	b.Group.OnStart(lifecycle.Run, r.Start)
}

func watchFirstResults(b *base.Stage, st *state.Stage, s *serve.Stage, e evidence) {
	w := neverpassed.New(neverpassed.Options{
		Live: st.Publisher.Load, Peers: b.Members, State: b.Files, HadPlan: b.Startup.HadPlan(),
		Targets: e.verdicts, BackendProblems: s.APIs.Problems,
		Backends: func() map[string]*healthprobe.Verdict {
			if s.APIs.Pipeline() == nil {
				return nil
			}
			return s.APIs.ProbeResults()
		},
	})
	b.Group.OnStart(lifecycle.Run, func() { w.Start(b.Group) })
	st.Problems.Add(func(*snapshot.Live) []api.Problem { return w.Problems() })
}
