package node

import (
	"cmp"
	"context"
	"net/netip"
	"time"

	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/network/arrivals"
	"meridian/internal/storage/segmentlog"
	"meridian/node/causes"
	"meridian/node/current"
	"meridian/node/history"
	"meridian/node/history/timeline"
	"meridian/node/members"
	"meridian/node/observer"
	"meridian/routing"
)

// openTimeline runs before the components that the timeline reads are created, because they record
// events from the start.
func (n *Node) openTimeline() {
	backendProfiles := func(name string) []string { return n.plans.Ownership.BackendProfiles(name) }
	n.causes = causes.New(causes.Options{Nodes: n.runningNodes, Verdicts: n.verdicts, BackendProfiles: backendProfiles})
	n.timeline = timeline.New(timeline.Options{
		Node: n.config.Name, Clustered: n.config.Cluster != nil, Retention: n.config.History.Retention, Store: n.history,
		Refresh: func(ctx context.Context, name history.Stream, since, until time.Time) (*segmentlog.Log, bool) {
			return n.historyPeers.Refresh(ctx, name, since, until)
		},
		Live:            func() *current.Live { return n.current.Load() },
		BackendProfiles: backendProfiles,
		Network:         n.ownNetwork,
		Failure:         n.causes.OfTarget,
		Members:         n.timelineMembers,
	})
}

func (n *Node) timelineMembers() []timeline.Member {
	out := []timeline.Member{{Name: n.config.Name, Location: string(n.config.Location)}}
	if n.records.Standalone() {
		return out
	}
	reachable := map[string]bool{}
	for _, p := range n.members.Reachable() {
		reachable[p.Name] = true
	}
	reports := n.members.Reports()
	for _, p := range n.members.Registered() {
		if p.Name != n.config.Name {
			out = append(out, timeline.Member{
				Name: p.Name, Location: string(p.Place), Unreachable: !reachable[p.Name],
				NoHistory: !p.Supports(intent.FeatureHistory), Silent: n.silentSince(reports[p.ID]),
			})
		}
	}
	return out
}

// silentSince returns when a node's last report arrived if it has missed several, and otherwise zero. A
// node that has never reported is silent since this one started.
func (n *Node) silentSince(r members.Report) time.Time {
	const overdue = 3 * observer.Interval
	if last := arrivals.Latest(r.LastSeen, n.group.Started()); time.Since(last) >= overdue {
		return last
	}
	return time.Time{}
}

// runningNodes lists the nodes that have not announced a shutdown.
func (n *Node) runningNodes() (out []causes.Node) {
	reports, primary := n.members.Reports(), n.plans.Role.Primary()
	for _, p := range n.members.Registered() {
		node := causes.Node{Name: p.Name, Location: p.Place, Primary: p.ID == primary}
		if p.ID != n.members.ID() {
			node.Silent = n.silentSince(reports[p.ID])
		}
		if p.State == intent.Active {
			out = append(out, node)
		}
	}
	return out
}

func (n *Node) verdicts() []healthprobe.Verdict {
	if prober := n.observer.Prober(); prober != nil {
		return prober.Verdicts()
	}
	return nil
}

// ownNetwork returns the evidence about the address family in which the other locations reach this node.
// The other family survives a loss of this one, so its traffic counts only if this one has never had any.
func (n *Node) ownNetwork() timeline.Network {
	arrived, family := n.lastQueries().Merge(n.lastConnections()), routing.IPv4
	out := timeline.Network{LastArrival: arrived.AnyPublic()}
	if own := n.contactAddress(); arrivals.IsPublic(own) {
		family = routing.Client{Addr: own}.Family()
		out.LastArrival = cmp.Or(arrived.Public[family], out.LastArrival)
	}
	if prober := n.observer.Prober(); prober != nil {
		if out.NoReference = prober.Row().Anchor == healthprobe.AnchorNoResponse; !prober.HasPublicReference(family) {
			out.QueriesStopped = prober.QueriesStopped(family)
		}
	}
	return out
}

func (n *Node) contactAddress() netip.Addr {
	for _, p := range n.members.Registered() {
		if p.ID == n.members.ID() {
			return p.ContactAddress()
		}
	}
	return netip.Addr{}
}
