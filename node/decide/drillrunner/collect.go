package drillrunner

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/drill"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// logTimeout is how long a node may take to return its measurements.
const logTimeout = 5 * time.Second

var errNotRegistered = errors.New("node has left the cluster")

// collect combines the logs that the nodes can supply now.
func (d *Runner) collect(ctx context.Context, r *drillRun) *drill.Timeline {
	t := drill.NewTimeline(r.spec)
	d.mu.Lock()
	t.Participants, t.Monitors = slices.Clone(r.Participants), r.Monitors
	ended := cmp.Or(r.Ended, time.Now())
	for _, other := range d.runs {
		if !other.Ended.IsZero() && other.Began.Before(r.Began) && overlap(d.opts.Snapshots.Load(), &r.spec, &other.spec) {
			t.PreviousEnd = max(t.PreviousEnd, drill.StampOf(other.Ended))
		}
	}
	d.mu.Unlock()
	failed := d.readLogs(ctx, t)
	if t.Participants == nil {
		t.Participants = d.presumedParticipants(ended, failed)
	}
	for _, p := range t.Participants {
		if err, asked := failed[p.Name]; !asked || err != nil && !errors.Is(err, errUnmeasured) {
			t.Missing = append(t.Missing, p.Name)
			d.opts.Logger.Debug("drill measurements not read", "of", p.Name, "drill", r.spec.ID, "error", cmp.Or(err, errNotRegistered))
		}
	}
	slices.Sort(t.Missing)
	return t
}

// readLogs adds the logs of all registered nodes to a timeline. It returns the error of
// every node that it asked, by name; the error is nil if the log was added.
func (d *Runner) readLogs(ctx context.Context, t *drill.Timeline) map[string]error {
	own, err := d.drillLog(t.Spec.ID)
	if err == nil {
		err = t.Add(own, 0, 0)
	}
	results, peers := map[string]error{d.opts.Node: err}, d.opts.Peers.Others()
	logs, errs := rpc.Each(peers, func(p members.Registration) (peerLog, error) { return d.fetchLog(ctx, p.ID, t.Spec.ID) })
	for i, l := range logs {
		if errs[i] == nil {
			errs[i] = t.Add(l.log, l.ahead, l.uncertainty)
		}
		results[peers[i].Name] = errs[i]
	}
	return results
}

// presumedParticipants returns the participants of a drill that was stored without
// them: the nodes that registered before it ended, except those that report having no
// log.
func (d *Runner) presumedParticipants(ended time.Time, results map[string]error) (out []drill.Participant) {
	for _, n := range d.opts.Peers.Directory().Nodes() {
		if !n.Registered.Wall().After(ended) && !errors.Is(results[n.Name], errUnmeasured) {
			out = withParticipants(out, participantOf(n))
		}
	}
	return out
}

func participantOf(n intent.Node) drill.Participant {
	return drill.Participant{Name: n.Name, Gateway: n.Has(intent.RoleGateway)}
}

// maxParticipants is the maximum number of participants recorded for one drill.
const maxParticipants = 1024

// withParticipants adds participants to a sorted list, skipping duplicates.
func withParticipants(list []drill.Participant, more ...drill.Participant) []drill.Participant {
	for _, p := range more {
		i, found := slices.BinarySearchFunc(list, p, func(a, b drill.Participant) int { return cmp.Compare(a.Name, b.Name) })
		if !found && len(list) < maxParticipants {
			list = slices.Insert(slices.Clip(list), i, p)
		}
	}
	return list
}

// joinTime is how long a new node may take to load its first plan.
const joinTime = time.Minute

// noteParticipants adds the nodes that are running now to the participants of a drill. A
// node that had stopped or crashed before the drill has no requests to count. A new node
// takes part once it reports a plan, or after joinTime. The caller must hold d.mu.
func (d *Runner) noteParticipants(r *drillRun) {
	r.Participants = withParticipants(r.Participants, drill.Participant{Name: d.opts.Node, Gateway: d.opts.Roles.Gateway})
	gossip, registered := d.opts.Peers.Gossip(), d.opts.Peers.Registered()
	live := map[string]bool{}
	for _, n := range registered {
		live[n.Name] = gossip[n.ID].State.Live()
	}
	reports := d.opts.Peers.Reports()
	for _, n := range registered {
		isNew := time.Since(n.Registered.Wall()) < joinTime
		if isNew && live[n.Name] && reports[n.ID].Hash == "" {
			continue
		}
		if live[n.Name] || n.State == intent.Active && stillServes(d.opts.Snapshots.Load(), &n, live) {
			r.Participants = withParticipants(r.Participants, participantOf(n.Node))
		}
	}
}

// stillServes reports whether an unreachable node may only be cut off from the cluster.
// That is so if the address of its gateway is not down, and no live node shares it.
func stillServes(l *snapshot.Live, n *members.Registration, live map[string]bool) bool {
	if l == nil {
		return true
	}
	balanced := l.BalancedWith(n.Place, n.Name)
	if slices.ContainsFunc(balanced, func(name string) bool { return live[name] }) {
		return false
	}
	for _, gw := range l.Index.Gateways[n.Place] {
		own := gw.Name == n.Name || gw.Balancer && balanced != nil
		if own && !gw.Behind && l.Health(gw.Target) != routing.Down {
			return true
		}
	}
	return false
}

// peerLog holds another node's measurements, with an estimate of how far its clock is ahead of ours.
type peerLog struct {
	log                drill.NodeLog
	ahead, uncertainty time.Duration
}

func (d *Runner) fetchLog(ctx context.Context, from cluster.NodeID, id string) (l peerLog, err error) {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	sent := drill.StampOf(time.Now())
	reply, err := callDrill.Call(ctx, d.opts.Peers.CallAlive, from, []byte(id))
	if err != nil {
		return l, err
	}
	answered := drill.StampOf(time.Now())
	if len(reply.Log) == 0 {
		return l, errUnmeasured
	}
	l.log, err = drill.DecodeLog(reply.Log)
	l.ahead, l.uncertainty = drill.ClockOffset(sent, reply.Now, answered)
	return l, err
}
