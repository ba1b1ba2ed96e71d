package replica

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/routing"
)

// Change tracks the delivery of one accepted change to all nodes.
type Change struct {
	Accepted  time.Time
	forgotten atomic.Bool // it has been dropped from the history

	mu      sync.Mutex
	change  api.Change
	saveErr error // why this node has not stored it
	nodes   map[cluster.NodeID]*progress
	updated chan struct{} // closed and replaced whenever a node's progress changes
}

// progress is the state of a change at one node.
type progress struct {
	name     string
	location routing.LocationName
	applied  bool
	durable  bool
	saving   bool // the node is still waiting for its disk
	tried    bool // at least one attempt has finished
	ms       float64
	since    time.Time // when the node became unreachable; zero if it is reachable
	lost     time.Time // when gossip lost the node, if that was before the change
	stopped  bool      // the node had shut down cleanly before the change
	why      string
}

// maxChanges is the number of changes that a node remembers.
const maxChanges = 1000

// history holds the changes that this node has accepted, oldest first.
type history struct {
	mu  sync.Mutex
	all []*Change
}

func (c *history) add(x *Change) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all = append(c.all, x)
	if len(c.all) > maxChanges {
		c.all[0].forgotten.Store(true)
		c.all = c.all[1:]
	}
}

// Accepted returns the change with the given ID, or nil if this node does not remember it.
func (c *history) Accepted(id string) *Change {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, x := range c.all {
		if x.change.ID == id {
			return x
		}
	}
	return nil
}

// Newest returns up to limit changes, newest first.
func (c *history) Newest(limit int) []*Change {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := slices.Clone(c.all)
	slices.Reverse(out)
	return out[:min(limit, len(out))]
}

// update changes the progress at a node, and wakes up Await.
func (c *Change) update(id cluster.NodeID, edit func(*progress)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	edit(c.nodes[id])
	close(c.updated)
	c.updated = make(chan struct{})
}

// stored reports whether any node has stored the change.
func (c *Change) stored() bool { return c.View(api.WaitNone).Durable > 0 }

// record stores the result of one attempt to push the change to a node.
func (c *Change) record(id cluster.NodeID, r Reply, err error) {
	c.update(id, func(d *progress) { d.record(id, r, err, time.Since(c.Accepted)) })
}

func (d *progress) record(id cluster.NodeID, r Reply, err error, elapsed time.Duration) {
	d.tried, d.durable, d.saving, d.why = true, d.durable || r.Durable, r.Saving, r.Why
	var remote *cluster.RemoteError
	switch {
	case err == nil && r.Applied:
		d.applied, d.ms, d.since, d.why = true, cmp.Or(d.ms, api.Millis(elapsed)), time.Time{}, ""
	case err == nil, errors.As(err, &remote):
		d.since, d.lost, d.stopped = time.Time{}, time.Time{}, false
		if err != nil {
			d.why = d.describe(id, err)
		}
	default:
		if d.why = d.describe(id, err); d.stopped {
			d.why = "the node was shut down; it will get the change when it starts again"
		}
		if d.since.IsZero() {
			d.since = cmp.Or(d.lost, time.Now()).UTC()
		}
	}
}

// describe returns the text of err with the node's ID replaced by its name.
func (d *progress) describe(id cluster.NodeID, err error) string {
	return strings.ReplaceAll(err.Error(), string(id), d.name)
}

// View returns the current state of the change. Its Reached field says whether the wait
// condition is met.
func (c *Change) View(wait string) api.Change {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := c.change
	out.Wait, out.Applied, out.Missing = wait, nil, nil
	if c.saveErr != nil {
		out.Notes = append(slices.Clip(out.Notes), "the change is active on this node but could not be saved to its disk: "+c.saveErr.Error())
	}
	for id, d := range c.nodes {
		if d.durable {
			out.Durable++
		}
		if d.applied {
			out.Applied = append(out.Applied, api.Applied{Node: string(id), Name: d.name, Location: string(d.location), Ms: d.ms})
			continue
		}
		m := api.Missing{Node: string(id), Name: d.name, Location: string(d.location), Reachable: d.since.IsZero(), Reason: cmp.Or(d.why, "delivery is in progress")}
		m.UnreachableSince = api.Instant(d.since)
		out.Missing = append(out.Missing, m)
	}
	slices.SortFunc(out.Applied, func(a, b api.Applied) int { return cmp.Compare(a.Ms, b.Ms) })
	slices.SortFunc(out.Missing, func(a, b api.Missing) int { return cmp.Compare(a.Name, b.Name) })
	out.Reached = c.reached(wait) && out.Durable > 0 // a change that no node has stored would be lost in a restart
	return out
}

// reached reports whether the wait condition is met. The caller must hold c.mu.
func (c *Change) reached(wait string) bool {
	for _, d := range c.nodes {
		switch {
		case d.applied, wait == api.WaitNone:
		case wait == api.WaitAll, d.since.IsZero():
			return false
		}
	}
	return true
}

// safe reports whether two nodes have stored the change, or every node has been tried. It
// waits for a slow disk only if no other has the change. The caller must hold c.mu.
func (c *Change) safe() bool {
	durable, open, saving := 0, false, false
	for _, d := range c.nodes {
		if d.applied && !d.tried { // only this node applies a change before its attempt to save ends
			return false
		}
		if d.durable {
			durable++
		}
		open, saving = open || !d.tried, saving || d.saving
	}
	return durable >= 2 || !open && (durable > 0 || !saving)
}

// Await waits until the change is safely stored and the wait condition is met, the
// timeout expires, or ctx is canceled. It returns the state of the change at that
// point.
func (c *Change) Await(ctx context.Context, wait string, timeout time.Duration) api.Change {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		c.mu.Lock()
		done, updated := c.safe() && c.reached(wait), c.updated
		c.mu.Unlock()
		if done {
			return c.View(wait)
		}
		select {
		case <-updated:
		case <-ctx.Done():
			return c.View(wait)
		}
	}
}
