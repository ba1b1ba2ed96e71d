package drillrunner

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/drill"
)

// drillTime is how long one node may take to return its measurements.
const drillTime = 5 * time.Second

var errNotRegistered = errors.New("node has left the cluster")

// collect combines the logs that the nodes can supply now.
func (d *Drills) collect(ctx context.Context, r *drillRun) *drill.Timeline {
	t := drill.NewTimeline(r.spec)
	d.mu.Lock()
	t.Participants, t.Monitors = slices.Clone(r.participants), r.monitors
	ended := cmp.Or(r.ended, time.Now())
	d.mu.Unlock()
	if t.Monitors == nil { // an earlier release recorded the drill
		t.Monitors = monitorsOf(d.current.Load(), r.spec.Location)
	}
	failed := d.readLogs(ctx, t)
	if t.Participants == nil {
		t.Participants = d.presumedParticipants(ended, failed)
	}
	for _, p := range t.Participants {
		if err, asked := failed[p.Name]; !asked || err != nil && !errors.Is(err, errUnmeasured) {
			t.Missing = append(t.Missing, p.Name)
			d.Log.Debug("drill measurements not read", "of", p.Name, "drill", r.spec.ID, "error", cmp.Or(err, errNotRegistered))
		}
	}
	slices.Sort(t.Missing)
	return t
}

// readLogs adds the logs of all registered nodes to a timeline. It returns the error of
// every node that it asked, by name; the error is nil if the log was added.
func (d *Drills) readLogs(ctx context.Context, t *drill.Timeline) map[string]error {
	results := map[string]error{}
	var mu sync.Mutex
	add := func(node string, log drill.NodeLog, ahead, doubt time.Duration, err error) {
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			err = t.Add(log, ahead, doubt)
		}
		results[node] = err
	}
	own, err := d.drillLog(t.Spec.ID)
	add(d.Config.Name, own, 0, 0, err)
	var all sync.WaitGroup
	for _, peer := range d.members.Others() {
		all.Go(func() {
			log, ahead, doubt, err := d.drillFrom(ctx, peer.ID, t.Spec.ID)
			add(peer.Name, log, ahead, doubt, err)
		})
	}
	all.Wait()
	return results
}

// presumedParticipants returns the participants of a drill that was stored without them:
// the nodes that had registered before its end, unless they say that they have no log.
func (d *Drills) presumedParticipants(ended time.Time, results map[string]error) (out []drill.Participant) {
	for _, n := range d.members.Directory().Nodes() {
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

// withParticipants adds the nodes that a list does not have yet, and keeps it sorted.
func withParticipants(list []drill.Participant, more ...drill.Participant) []drill.Participant {
	for _, p := range more {
		i, found := slices.BinarySearchFunc(list, p, func(a, b drill.Participant) int { return cmp.Compare(a.Name, b.Name) })
		if !found && len(list) < maxParticipants {
			list = slices.Insert(slices.Clip(list), i, p)
		}
	}
	return list
}

// noteParticipants adds the nodes that are registered now to a running drill. The lock
// is held.
func (d *Drills) noteParticipants(r *drillRun) {
	r.participants = withParticipants(r.participants, drill.Participant{Name: d.Config.Name, Gateway: d.Config.Roles.Gateway})
	gossip := d.members.Gossip()
	for _, n := range d.members.Registered() {
		if n.State == intent.Active || gossip[n.ID].State.Live() { // otherwise it was shut down
			r.participants = withParticipants(r.participants, participantOf(n.Node))
		}
	}
}

// drillFrom requests a node's measurements, and estimates how far its clock is
// ahead of ours.
func (d *Drills) drillFrom(ctx context.Context, from cluster.NodeID, id string) (log drill.NodeLog, ahead, doubt time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, drillTime)
	defer cancel()
	sent := drill.StampOf(time.Now())
	body, err := d.members.CallAlive(ctx, from, callDrill, []byte(id))
	if err != nil {
		return log, 0, 0, err
	}
	answered := drill.StampOf(time.Now())
	var reply drillReply
	if err := json.Unmarshal(body, &reply); err != nil {
		return log, 0, 0, err
	}
	if len(reply.Log) == 0 {
		return log, 0, 0, errUnmeasured
	}
	log, err = drill.DecodeLog(reply.Log)
	ahead, doubt = drill.ClockOffset(sent, reply.Now, answered)
	return log, ahead, doubt, err
}
