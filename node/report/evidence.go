package report

import (
	"cmp"
	"net/netip"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/network/arrivals"
	"meridian/node/base"
	"meridian/node/base/members"
	"meridian/node/declare"
	"meridian/node/observe"
	"meridian/node/observe/observer"
	"meridian/node/report/causes"
	"meridian/node/report/timeline"
	"meridian/routing"
)

// evidence describes the nodes and this node's network, for the components that explain failures.
type evidence struct {
	base     *base.Stage
	declared *declare.Stage
	observed *observe.Stage
}

func (e evidence) timelineMembers() []timeline.Member {
	out := []timeline.Member{{Name: e.base.Config.Name, Location: string(e.base.Config.Location)}}
	if e.base.Records.Standalone() {
		return out
	}
	reachable := map[string]bool{}
	for _, p := range e.base.Members.Reachable() {
		reachable[p.Name] = true
	}
	reports := e.base.Members.Reports()
	for _, p := range e.base.Members.Registered() {
		if p.Name != e.base.Config.Name {
			out = append(out, timeline.Member{
				Name: p.Name, Location: string(p.Place), Unreachable: !reachable[p.Name],
				Silent: e.silentSince(reports[p.ID]),
			})
		}
	}
	return out
}

// silentSince returns when a node's last report arrived if it has missed several, and otherwise zero. A
// node that has never reported is silent since this one started.
func (e evidence) silentSince(r members.Report) time.Time {
	const overdue = 3 * observer.Interval
	if last := arrivals.Latest(r.LastSeen, e.base.Group.Started()); time.Since(last) >= overdue {
		return last
	}
	return time.Time{}
}

// runningNodes lists the nodes that have not announced a shutdown.
func (e evidence) runningNodes() (out []causes.Node) {
	reports, primary := e.base.Members.Reports(), e.declared.Plans.Role.Primary()
	for _, p := range e.base.Members.Registered() {
		node := causes.Node{Name: p.Name, Location: p.Place, Primary: p.ID == primary}
		if p.ID != e.base.Members.ID() {
			node.Silent = e.silentSince(reports[p.ID])
		}
		if p.State == intent.Active {
			out = append(out, node)
		}
	}
	return out
}

func (e evidence) verdicts() []healthprobe.Verdict {
	if prober := e.observed.Observer.Prober(); prober != nil {
		return prober.Verdicts()
	}
	return nil
}

// ownNetwork returns the evidence about the address family in which the other locations reach this node.
// The other family survives a loss of this one, so its traffic counts only if this one has never had any.
func (e evidence) ownNetwork() timeline.Network {
	arrived, family := e.observed.LastQueries().Merge(e.observed.LastConnections()), routing.IPv4
	out := timeline.Network{LastArrival: arrived.AnyPublic()}
	if own := e.contactAddress(); arrivals.IsPublic(own) {
		family = routing.Client{Addr: own}.Family()
		out.LastArrival = cmp.Or(arrived.Public[family], out.LastArrival)
	}
	if prober := e.observed.Observer.Prober(); prober != nil {
		if out.NoReference = prober.Row().Anchor == healthprobe.AnchorNoResponse; !prober.HasPublicReference(family) {
			out.QueriesStopped = prober.QueriesStopped(family)
		}
	}
	return out
}

func (e evidence) contactAddress() netip.Addr {
	for _, p := range e.base.Members.Registered() {
		if p.ID == e.base.Members.ID() {
			return p.ContactAddress()
		}
	}
	return netip.Addr{}
}

// auditNodeStates returns the state of each known node, by name.
func (e evidence) auditNodeStates() map[string]string {
	states := map[string]string{}
	for _, p := range e.base.Members.Known() {
		states[p.Name] = api.AuditNodeGone
	}
	for _, p := range e.base.Members.Registered() {
		states[p.Name] = api.AuditNodeUnreachable
	}
	for _, p := range e.base.Members.Reachable() {
		states[p.Name] = api.AuditNodeReachable
	}
	states[e.base.Config.Name] = api.AuditNodeReachable
	return states
}
