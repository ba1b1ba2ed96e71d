package node

import (
	"time"

	"meridian/gateway"
	"meridian/node/current"
	"meridian/node/replica"
)

// arrivalCounts are the requests that this node's gateway has received, by
// outcome, and how many of its clients' failed.
func (n *Node) arrivalCounts() (by map[string]uint64, failed uint64) {
	if n.edge.Gateway == nil {
		return nil, 0
	}
	by = map[string]uint64{}
	for outcome, c := range n.edge.Gateway.Counts().Outcomes {
		by[string(outcome)] = c.Requests
		if outcome != gateway.OutcomeRelayedIn {
			failed += c.Errors
		}
	}
	return by, failed
}

// answerCounts are the answers this node gave, by location.
func (n *Node) answerCounts(l *current.Live) map[string]uint64 {
	if n.dns.Server == nil || l.View == nil {
		return nil
	}
	out := map[string]uint64{}
	for name, count := range l.View.LocationAnswers() {
		out[string(name)] = count
	}
	return out
}

// tick sends this node's report once a second, whether anything has changed or
// not: the traffic stays the same in an outage.
func (n *Node) tick() {
	now := time.Now()
	if n.observer.Tick(now) {
		n.roster.Update() // a node that is leaving may have given its name to another
	}
	n.members.Renew()
	n.load.Measure(now)
	n.spreadReport()
	n.load.Collect(now)
	n.scaling.Watch(now)
}

// spreadReport sends to the others what this node serves and counts, and which
// of its breakers are open.
func (n *Node) spreadReport() {
	n.members.Reporting.Lock() // so that a later message never has older content
	defer n.members.Reporting.Unlock()
	n.members.Spread(replica.KindReport, string(n.members.Replicas.Id()), n.report())
}

// report makes this node's report.
func (n *Node) report() replica.Report {
	now := time.Now()
	r := replica.Report{
		Started: n.Since(now).UTC(), Alone: n.current.AloneNow.Load(),
		Breakers: n.edge.BreakerRow(now), Unresponsive: n.edge.OwnUnresponsive(now), Load: n.load.Own(), Scaling: n.scaling.Report(now),
		Certificates: n.certs.CanOrder(), Notifies: n.current.Load() != nil, Own: n.notices.LocalProblems(), Latency: n.latency.Report(),
	}
	l := n.current.Load()
	if l == nil {
		return r
	}
	n.plans.FillReport(&r, l)
	r.Unassigned = n.edge.Unassigned(l.Generation)
	r.Answers = n.answerCounts(l)
	r.Arrivals, r.Errors = n.arrivalCounts()
	return r
}
