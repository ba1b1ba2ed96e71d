package members

import (
	"iter"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/members/nodereport"
	"meridian/node/base/replica"
	"meridian/routing"
)

// ContactTime is the maximum age of a node's last report for the node to count as in
// contact.
const ContactTime = 5 * time.Second

// Report is a node's report together with the time it was last renewed or written, on
// this node's clock.
type Report struct {
	nodereport.Report
	LastSeen time.Time
	Version  cluster.Version
	Renewed  time.Duration // see cluster.Record
}

// InContact reports whether the node has reported within ContactTime. It is false for the zero Report.
func (r Report) InContact(now time.Time) bool { return now.Sub(r.LastSeen) < ContactTime }

// InContact yields the registered nodes that are in contact, with their reports. That can include this node.
// Health votes and the election of an active location have their own rules for who takes part.
func InContact(v View, now time.Time) iter.Seq2[Registration, Report] {
	return func(yield func(Registration, Report) bool) {
		reports := v.Reports()
		for _, n := range v.Registered() {
			if r := reports[n.ID]; r.InContact(now) && !yield(n, r) {
				return
			}
		}
	}
}

// IsGatewayIn returns a function that reports whether a node is a gateway of a location.
func IsGatewayIn(at routing.LocationName) func(Registration) bool {
	return func(r Registration) bool { return r.Place == at && r.Has(intent.RoleGateway) }
}

// Reports returns the last report of every node.
func (reg *Registry) Reports() map[cluster.NodeID]Report {
	now := time.Now()
	out := make(map[cluster.NodeID]Report, len(reg.currentDirectory().registered))
	for e := range reg.o.Reports.All() {
		out[cluster.NodeID(e.Record.Key)] = Report{e.Value, now.Add(-e.Record.SinceRenewal()), e.Record.Version, e.Record.Renewed}
	}
	return out
}

// DeclareReports declares the table with the last report of each node.
func DeclareReports(s *replica.Set) *replica.Table[nodereport.Report] {
	return replica.Declare(s, replica.Spec[nodereport.Report]{
		Records: cluster.RecordType[nodereport.Report]{
			Kind: "report", Parse: parseReport, ByVersion: true, Displaces: nodereport.Report.Displaces,
			Lifetime: reportLifetime, MaxKeys: replica.MaxNodes, MaxPerKey: 1,
		},
		Policy: replica.Policy{Renewable: true, DropWithAuthor: true},
	})
}

func parseReport(r cluster.Record) (nodereport.Report, error) {
	if err := replica.CheckOwner(r); err != nil {
		return nodereport.Report{}, err
	}
	return nodereport.Parse(r)
}

// reportLifetime returns how long a report is retained if it is not renewed. Reports of
// disposable nodes expire sooner, so that rolling updates do not fill the table.
func reportLifetime(r nodereport.Report) time.Duration {
	if r.Disposable {
		return 15 * time.Minute
	}
	return replica.StaleLifetime
}
