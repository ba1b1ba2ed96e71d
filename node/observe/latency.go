package observe

import (
	"context"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/node/base"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/observe/latency"
	"meridian/node/observe/latency/beacon"
	"meridian/node/state"
	"meridian/node/state/snapshot"
	"meridian/routing/geo/rtt"
)

func newSamples(b *base.Stage, st *state.Stage) *latency.Collector {
	c := latency.NewCollector(b.Config.Location)
	b.AddMetrics(c)
	st.OnSnapshot.Add(func(_, next *snapshot.Live) {
		c.SetEnabled(b.Config.Gateway != nil && next.Service.Learning.Mode != configs.LearnOff)
	})
	return c
}

// newBeacon creates the beacon, which the gateway and the name server share.
func newBeacon(b *base.Stage, st *state.Stage, samples *latency.Collector) *beacon.Beacon {
	o := beacon.Options{
		Location: b.Config.Location, Gateways: b.Members.RegisteredGateways, Resolver: samples.RecordResolver,
	}
	if c := b.Config.Cluster; c != nil {
		// If the file is unreadable, the cluster reports that, and other name servers ignore this node's tokens.
		o.Keys, _ = nodefile.ReadGossipKeys(c.KeyFile)
	}
	out := beacon.New(o)
	st.OnSnapshot.Add(func(_, next *snapshot.Live) { out.Follow(next) })
	return out
}

func newLatency(b *base.Stage, st *state.Stage, samples *latency.Collector) (*latency.Service, error) {
	s, err := latency.New(latency.Options{
		Self: b.Members.ID(), Cluster: latencyCluster{b.Members}, RPC: b.Members, Owners: b.Owners, Samples: samples,
		Apply: st.Publisher.SetLearned, Announce: st.Reporter.Send, Disk: b.Files.Disk(), Restore: b.Files.Restore,
		Now: time.Now, Random: b.System.Random("latency"),
		Event: st.Journal.StateEvent, Logger: b.Log.With("component", "latency"), Registerer: b.Registry,
		NewEstimator: func(previous *rtt.Table) latency.Estimator { return rtt.NewEstimator(previous) },
		Settings:     func() latency.Settings { return learningSettings(st.Publisher.Load()) },
		Conditions: func(now time.Time) (rtt.Conditions, bool) {
			if l := st.Publisher.Load(); l != nil {
				return l.Conditions(now), true
			}
			return rtt.Conditions{}, false
		},
	})
	b.Group.OnStart(lifecycle.Join, func() { startLatency(b.Group, s) })
	st.Reporter.Fill.Add(func(r *nodereport.Report, _ *snapshot.Live) { r.Latency = s.Report() })
	st.Problems.Add(func(*snapshot.Live) []api.Problem { return s.Problems() })
	return s, err
}

// startLatency starts learning. It waits briefly for a table that was published while this node was stopped.
func startLatency(g *lifecycle.Group, s *latency.Service) {
	const tableTimeout = 250 * time.Millisecond
	ctx, cancel := context.WithTimeout(g.Context(), tableTimeout)
	defer cancel()
	g.Go(func() {
		s.CatchUp(g.Context())
		cancel()
		s.Run(g.Context())
	})
	<-ctx.Done()
}

func learningSettings(l *snapshot.Live) latency.Settings {
	if l == nil {
		return latency.Settings{}
	}
	paused := snapshot.Frozen(l.Outcome) || len(snapshot.Drills(l.Outcome)) > 0
	return latency.Settings{Learning: l.Service.Learning, Paused: paused}
}

// latencyCluster implements latency.Cluster with the registry and the reports.
type latencyCluster struct{ members *members.Members }

func (c latencyCluster) Nodes() []latency.Node {
	var nodes []latency.Node
	reports := c.members.Reports()
	for _, r := range c.members.Registered() {
		report := reports[r.ID]
		nodes = append(nodes, latency.Node{
			ID: r.ID, Name: r.Name, Location: r.Place, NameServer: r.Has(intent.RoleDNS),
			Leaving:   r.State != intent.Active,
			Reachable: report.InContact(time.Now()), Latency: report.Latency,
		})
	}
	return nodes
}

func (c latencyCluster) Call(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error) {
	return c.members.CallAlive(ctx, to, method, body)
}
