package roster

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/current"
	"meridian/node/delivery"
	"meridian/node/edge"
	"meridian/node/members"
	"meridian/node/plans"
	"meridian/node/replica"
	"meridian/routing"
)

// Roster keeps the parts of a node in step with the registry.
type Roster struct {
	members  *members.Members
	delivery *delivery.Delivery
	current  *current.Publisher
	plans    *plans.Plans
	edge     *edge.Edge

	mu     sync.Mutex  // held by Update
	joined atomic.Bool // this node has registered since it started
}

// New makes the roster of a node, and sets what its registration says of the
// gateway and of being forgotten.
func New(d *delivery.Delivery, c *current.Publisher, p *plans.Plans, e *edge.Edge) *Roster {
	r := &Roster{members: d.Members, delivery: d, current: c, plans: p, edge: e}
	r.members.Describe, r.members.ForgetAfter = e.DescribeGateway, r.forgetAfter
	return r
}

// Join registers this node.
func (r *Roster) Join() {
	r.members.Register()
	r.joined.Store(true)
	r.Update()
}

// Update updates all parts after a change of the registry: which nodes
// vote, whose gateways are answered, which nodes are leaving.
func (r *Roster) Update() {
	r.mu.Lock() // else an older registry could replace a newer one
	defer r.mu.Unlock()
	voters := []routing.LocationName{}
	for _, location := range r.members.Voters() {
		voters = append(voters, location)
	}
	slices.Sort(voters)
	voters = slices.Compact(voters)
	leaving, names := map[string]bool{}, map[string]cluster.NodeID{}
	for _, node := range r.members.Registered() {
		names[node.Name] = node.ID
		if node.State != intent.Active || node.ID == r.members.Replicas.Id() && r.members.Departing.Load() {
			leaving[node.Name] = true
		}
	}
	gateways := r.members.RegisteredGateways()
	r.edge.NodeIDs.Store(&names)
	r.current.Do(func(p *current.Publisher) { p.SetVoters(voters, leaving) })
	r.plans.FollowGateways(gateways)
}

// Follow updates the roster after operators have marked nodes as gone,
// at whichever node they did it.
func (r *Roster) Follow(prev, next *current.Live) {
	if prev != nil && !slices.Equal(forgottenIn(prev.Outcome), forgottenIn(next.Outcome)) {
		r.members.Spawn(r.Update)
	}
	r.followRemovals(next.Outcome)
}

// followRemovals drops the registrations of nodes that were scaled away. If this
// node is among them, it was only unreachable and registers again.
func (r *Roster) followRemovals(o *intent.Outcome) {
	dropped, self := r.members.Replicas.ApplyRemovals(o)
	if self && r.joined.Load() {
		r.members.Spawn(r.members.Register)
	}
	if dropped {
		r.members.StoreLater(replica.KindRegistry)
		r.members.Spawn(r.Update)
	}
}

// forgottenIn lists the nodes that operators have marked as gone, sorted.
func forgottenIn(o *intent.Outcome) []intent.Object {
	var out []intent.Object
	for t, e := range o.Effective {
		if t.Property == intent.Forgotten && e.Text == current.True {
			out = append(out, t.Object)
		}
	}
	slices.Sort(out)
	return out
}

// GatewayReady registers this node again, with its gateway, if it was registered
// before the gateway could serve.
func (r *Roster) GatewayReady() {
	if !r.joined.Load() || r.members.Departing.Load() {
		return
	}
	r.members.Spawn(func() {
		r.members.Register()
		r.Update()
	})
}

// forgetAfter is how long this node may be unreachable before the others forget it; 0:
// for ever. The node that writes the plan stays, and so does one that cannot know yet
// whether it does.
func (r *Roster) forgetAfter() time.Duration {
	if w := r.plans.Primary(); w == "" || w == r.members.Replicas.Id() {
		return 0
	}
	return r.members.Config.ForgetAfter
}
