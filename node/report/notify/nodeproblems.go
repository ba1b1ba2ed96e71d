package notify

import (
	"context"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/text/shorten"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/base/members/rpc"
	"meridian/node/base/problems"
	"meridian/node/state/snapshot"
)

// callProblems fetches the problems of a node whose report cannot hold all of them.
const callProblems rpc.Method[rpc.None, fetchedProblems] = "problems"

const (
	// fetchTimeout is how long a node may take to respond to callProblems.
	fetchTimeout = 2 * time.Second
	// fetchPause is the minimum time between two calls to one node.
	fetchPause = 5 * time.Second
)

// fetchedProblems is the response to callProblems.
type fetchedProblems struct {
	Digest string         `json:"digest"`
	Lists  problems.Lists `json:"lists"`

	tried time.Time
}

func (n *Notifier) serveProblems(context.Context, cluster.NodeID, rpc.None) (fetchedProblems, error) {
	found := n.opts.Findings()
	return fetchedProblems{Digest: found.Digest, Lists: found.Complete}, nil
}

// clusterProblems returns the problems of all nodes. A problem that only its node can detect is
// listed once for each node, and any other once for the cluster.
func (n *Notifier) clusterProblems(
	ctx context.Context, l *snapshot.Live, found problems.Findings, now time.Time,
) (out []problem) {
	nodes, reports := n.opts.Members.Registered(), n.opts.Members.Reports()
	n.fetchProblems(ctx, nodes, reports, now)
	places, common := map[string]string{}, slices.Clone(found.Common)
	knownCritical := map[string]bool{} // by code and subject, as they appear in reports
	for _, p := range common {
		if p.Severity == critical {
			knownCritical[p.Code+" "+shorten.To(p.Subject, nodereport.MaxProblemSubject)] = true
		}
	}
	for _, r := range nodes {
		places["node/"+r.Name] = string(r.Place)
		report, all := reports[r.ID], n.fetched[r.ID].Lists
		own := slices.Concat(all.Own, report.Own)
		if r.ID == n.table.Any.ID() {
			own = slices.Concat(found.Complete.Own, found.Own)
		} else if r.State == intent.Active && report.InContact(now) {
			for _, p := range slices.Concat(all.Critical, report.Critical) {
				if key := p.Code + " " + p.Subject; !knownCritical[key] {
					knownCritical[key] = true
					text := "on " + r.Name + ": " + p.Text
					common = append(common, api.Problem{Severity: p.Severity, Code: p.Code, Subject: p.Subject, Text: text})
				}
			}
		}
		for _, p := range own { // announceable skips the duplicates
			out = append(out, problem{
				Severity: p.Severity, Code: p.Code, Subject: "node/" + r.Name + "/" + p.Subject, Text: r.Name + ": " + p.Text, location: string(r.Place), ownSubject: p.Subject,
			})
		}
	}
	for _, p := range common {
		out = append(out, problem{Problem: p, location: locate(l, places, p.Subject)})
	}
	return out
}

// fetchProblems updates n.fetched for the nodes whose reports are incomplete. If a node does not
// respond, its last response stays in use.
func (n *Notifier) fetchProblems(
	ctx context.Context, nodes []members.Registration, reports map[cluster.NodeID]members.Report, now time.Time,
) {
	next := map[cluster.NodeID]fetchedProblems{}
	var due []members.Registration
	for _, r := range nodes {
		report, last := reports[r.ID], n.fetched[r.ID]
		if r.ID == n.table.Any.ID() || report.ProblemsDigest == "" {
			continue
		}
		if report.ProblemsDigest != last.Digest && report.InContact(now) && now.Sub(last.tried) >= fetchPause {
			last.tried, due = now, append(due, r)
		}
		next[r.ID] = last
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	responses, errs := rpc.Each(due, func(r members.Registration) (fetchedProblems, error) {
		return callProblems.Call(ctx, n.opts.Members.CallAlive, r.ID, rpc.None{})
	})
	for i, r := range due {
		if errs[i] != nil {
			n.opts.Logger.Warn("problems of peer not fetched for notifications", "peer", r.Name, "error", errs[i])
			continue
		}
		responses[i].tried = now
		next[r.ID] = responses[i]
	}
	n.fetched = next
}
