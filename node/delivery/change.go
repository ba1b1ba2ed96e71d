package delivery

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/routing"
)

// Change is an accepted change on its way to all nodes.
type Change struct {
	kind     cluster.Kind
	body     []byte // of the push message
	Accepted time.Time
	limit    time.Duration // for one node to apply it

	mu      sync.Mutex
	ordered api.Change
	nodes   map[cluster.NodeID]*delivery
	news    chan struct{} // closed and replaced when the state of a node's delivery changes
}

// delivery is the state of a change at one node.
type delivery struct {
	name     string
	location routing.LocationName
	applied  bool
	durable  bool
	tried    bool // at least one attempt has ended
	ms       float64
	since    time.Time // unreachable since; zero: it is reachable
	lost     time.Time // when gossip lost it, if that was before the change
	stopped  bool      // it had shut down cleanly before the change
	why      string
}

// maxChanges is how many changes a node remembers.
const maxChanges = 1000

// changes are the changes that this node has accepted, oldest first.
type changes struct {
	mu  sync.Mutex
	all []*Change
}

func (c *changes) add(x *Change) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all = append(c.all, x)
	if len(c.all) > maxChanges {
		c.all = slices.Clone(c.all[len(c.all)-maxChanges:])
	}
}

func (c *changes) Accepted(id string) *Change {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, x := range c.all {
		if x.ordered.ID == id {
			return x
		}
	}
	return nil
}

func (c *changes) Newest(limit int) []*Change {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := slices.Clone(c.all)
	slices.Reverse(out)
	return out[:min(limit, len(out))]
}

// note records the result of an attempt.
func (c *Change) note(id cluster.NodeID, r Reply, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	d := c.nodes[id]
	d.tried, d.durable, d.why = true, d.durable || r.Durable, r.Why
	var remote *cluster.RemoteError
	switch {
	case err == nil && r.Applied:
		d.applied, d.ms, d.since, d.why = true, api.Millis(time.Since(c.Accepted)), time.Time{}, ""
	case err == nil, errors.As(err, &remote):
		d.since, d.lost, d.stopped = time.Time{}, time.Time{}, false
		if err != nil {
			d.why = d.spell(id, err)
		}
	default:
		if d.why = d.spell(id, err); d.stopped {
			d.why = "it was shut down, and gets the change if it starts again"
		}
		if d.since.IsZero() {
			d.since = cmp.Or(d.lost, time.Now()).UTC()
		}
	}
	close(c.news)
	c.news = make(chan struct{})
}

// spell writes an error with the node's name in place of its id.
func (d *delivery) spell(id cluster.NodeID, err error) string {
	return strings.ReplaceAll(err.Error(), string(id), d.name)
}

// View is the present state of the change. Reached is relative to wait.
func (c *Change) View(wait string) api.Change {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := c.ordered
	out.Wait, out.Applied, out.Missing = wait, nil, nil
	for id, d := range c.nodes {
		if d.durable {
			out.Durable++
		}
		if d.applied {
			out.Applied = append(out.Applied, api.Applied{Node: string(id), Name: d.name, Location: string(d.location), Ms: d.ms})
			continue
		}
		m := api.Missing{Node: string(id), Name: d.name, Location: string(d.location), Reachable: d.since.IsZero(), Reason: cmp.Or(d.why, "on the way")}
		m.UnreachableSince = api.Instant(d.since)
		out.Missing = append(out.Missing, m)
	}
	slices.SortFunc(out.Applied, func(a, b api.Applied) int { return cmp.Compare(a.Ms, b.Ms) })
	slices.SortFunc(out.Missing, func(a, b api.Missing) int { return cmp.Compare(a.Name, b.Name) })
	out.Reached = c.reached(wait) && out.Durable > 0 // a change that is on no disk is lost after a restart
	return out
}

// reached reports whether the condition named by wait is met. The lock is held.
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

// safe reports whether the change is on two disks, or on all disks if there are
// fewer. The lock is held.
func (c *Change) safe() bool {
	durable, open := 0, false
	for _, d := range c.nodes {
		if d.durable {
			durable++
		}
		open = open || !d.tried
	}
	return durable >= 2 || !open
}

// Await returns when the change is safe and the condition named by wait is met,
// when the timeout has passed, or when ctx ends.
func (c *Change) Await(ctx context.Context, wait string, timeout time.Duration) api.Change {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		c.mu.Lock()
		done, news := c.safe() && c.reached(wait), c.news
		c.mu.Unlock()
		if done {
			return c.View(wait)
		}
		select {
		case <-news:
		case <-ctx.Done():
			return c.View(wait)
		}
	}
}
