package clocks

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/internal/text/duration"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/base/problems"
)

const callTime rpc.Method[rpc.None, drill.Stamp] = "clock"

const (
	callTimeout  = time.Second
	readInterval = 15 * time.Second // minimum time between two readings of one node
	firstTries   = 5                // a new node is asked this often without waiting for readInterval
	retention    = 24 * time.Hour   // of the reading of a node that no longer responds

	// Smaller differences than noticeableSkew are not reported, and those below harmfulSkew
	// are only information.
	noticeableSkew, harmfulSkew = 30 * time.Second, 5 * time.Minute
)

// Clocks holds the readings of the other nodes' clocks. It is safe for concurrent use.
type Clocks struct {
	node    string
	members members.Peers

	mu    sync.Mutex
	peers map[cluster.NodeID]peer
}

// peer is what is known about the clock of another node.
type peer struct {
	name  string
	live  bool
	tries int
	asked time.Time

	readAt time.Time // on this node's monotonic clock; zero until the node has responded
	showed time.Time // the node's clock at readAt
}

// New returns the Clocks of the named node.
func New(node string, m members.Peers) *Clocks {
	callTime.Handle(m, func(context.Context, cluster.NodeID, rpc.None) (drill.Stamp, error) {
		return drill.StampOf(time.Now()), nil
	})
	return &Clocks{node: node, members: m, peers: map[cluster.NodeID]peer{}}
}

// Measure reads the clocks that are due. It must be called every second.
func (c *Clocks) Measure(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for _, id := range c.due(time.Now()) {
		calls.Go(func() { c.read(ctx, id) })
	}
	calls.Wait()
}

// due returns all new nodes and the one that has waited longest, so that the number of calls
// that a node makes does not grow with the cluster.
func (c *Clocks) due(now time.Time) (out []cluster.NodeID) {
	others, gossip := c.members.Others(), c.members.Gossip()
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.peers
	c.peers = make(map[cluster.NodeID]peer, len(others))
	var waiting []cluster.NodeID
	for _, r := range others {
		p := before[r.ID]
		p.name, p.live = r.Name, gossip[r.ID].State.Live()
		c.peers[r.ID] = p
		switch {
		case !p.live:
		case p.readAt.IsZero() && p.tries < firstTries:
			out = append(out, r.ID)
		case now.Sub(p.asked) >= readInterval:
			waiting = append(waiting, r.ID)
		}
	}
	if len(waiting) > 0 {
		out = append(out, slices.MinFunc(waiting, func(a, b cluster.NodeID) int {
			return c.peers[a].asked.Compare(c.peers[b].asked)
		}))
	}
	return out
}

func (c *Clocks) read(ctx context.Context, id cluster.NodeID) {
	sent := time.Now()
	showed, err := callTime.Call(ctx, c.members.Call, id, rpc.None{})
	received := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peers[id]
	p.asked, p.tries = received, p.tries+1
	if err == nil {
		ahead, _ := drill.ClockOffset(drill.StampOf(sent), showed, drill.StampOf(received))
		p.readAt, p.showed = received, received.Round(0).Add(ahead)
	}
	c.peers[id] = p
}

// clock is the difference between a node's clock and this node's.
type clock struct {
	node  string
	live  bool
	ahead time.Duration
}

// sorted returns all known clocks from the earliest to the latest, and the two in the middle.
func (c *Clocks) sorted(now time.Time) (all []clock, early, late clock) {
	c.mu.Lock()
	defer c.mu.Unlock()
	all = []clock{{node: c.node, live: true}}
	for _, p := range c.peers {
		if age := now.Sub(p.readAt); !p.readAt.IsZero() && age < retention {
			all = append(all, clock{p.name, p.live, p.showed.Add(age).Sub(now.Round(0)).Round(time.Second)})
		}
	}
	slices.SortFunc(all, func(a, b clock) int { return cmp.Or(cmp.Compare(a.ahead, b.ahead), cmp.Compare(a.node, b.node)) })
	return all, all[(len(all)-1)/2], all[len(all)/2]
}

// Range returns the earliest and the latest that the cluster's time can be when this node's
// clock shows now.
func (c *Clocks) Range(now time.Time) (earliest, latest time.Time) {
	_, early, late := c.sorted(now)
	return now.Add(early.ahead), now.Add(late.ahead)
}

// TimeFor returns the time at which to judge a period of validity. It lies outside the period
// only if neither this node's clock nor the cluster's time can be inside.
func (c *Clocks) TimeFor(now, notBefore, notAfter time.Time) time.Time {
	earliest, latest := c.Range(now)
	for _, t := range []time.Time{now, earliest, latest} {
		if !t.Before(notBefore) && t.Before(notAfter) {
			return t
		}
	}
	return now
}

// Problems reports the running nodes whose clocks are wrong or disputed.
func (c *Clocks) Problems(now time.Time) (out []api.Problem) {
	report := func(node string, by time.Duration, format string, args ...any) {
		severity := catalogue.Info
		if by >= harmfulSkew {
			severity = catalogue.Warning
		}
		if by >= noticeableSkew {
			problems.Collect(&out)(catalogue.ClockSkew, "node/"+node, format, args...).Severity = severity
		}
	}
	all, early, late := c.sorted(now)
	for _, n := range all {
		by, direction := early.ahead-n.ahead, "behind"
		if by <= 0 {
			by, direction = n.ahead-late.ahead, "ahead of"
		}
		if n.live {
			report(n.node, by, "the clock of node %s is %s %s those of most nodes; synchronize it, for example with NTP",
				n.node, duration.Short(by), direction)
		}
	}
	if by := late.ahead - early.ahead; early.live && late.live {
		report(early.node, by, "the clock of node %s is %s behind that of node %s, and no majority shows which is right. "+
			"Health checks of certificates that are valid by only one of them are inconclusive; synchronize both clocks",
			early.node, duration.Short(by), late.node)
	}
	return out
}
