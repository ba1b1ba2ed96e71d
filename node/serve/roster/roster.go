package roster

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/replica"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Publisher publishes the DNS answers.
type Publisher interface {
	Load() *snapshot.Live
	UpdateVoters(voters []routing.LocationName, leaving map[string]bool)
	UpdateCrashed(map[string]bool)
	Flush()
}

// Options are the parameters of New. All are required, except where noted.
type Options struct {
	Registry      members.View
	Membership    *members.Registrar
	Registrations *members.Registrations
	Publisher     Publisher
	Push          func(ctx context.Context, key string) // pushes a registration to all other nodes

	Primary     func() cluster.NodeID // returns "" if the primary is not known yet
	ForgetAfter time.Duration         // node.forgetAfter in the node file

	Gateway         Gateway               // nil without the gateway role
	DescribeGateway func(*intent.Node)    // adds the gateway's addresses to a registration
	CloseListeners  func(context.Context) // drains the TCP and UDP listeners
	IsLastGateway   func() bool           // see active.Service.IsLastGateway

	Withdrawn func(node string) bool // reports whether a gateway stands aside; DNS treats it like one that is leaving

	NodesChanged    func(byName map[string]cluster.NodeID)
	GatewaysChanged func([]configs.Gateway)

	Group  *lifecycle.Group
	Logger *slog.Logger
}

// Roster keeps a node's components consistent with the registry.
type Roster struct {
	o      Options
	mu     sync.Mutex  // serializes Update, so that an older registry never replaces a newer one
	joined atomic.Bool // Join has been called

	crashes crashDetector // used only by FindCrashed
}

// New returns a Roster. The node is not registered until Join.
func New(o Options) *Roster {
	r := &Roster{o: o}
	o.Registrations.Any.Watch(replica.Watcher{Changed: r.Update, Applied: func(context.Context) error {
		o.Publisher.Flush()
		return nil
	}})
	return r
}

// Join registers this node.
func (r *Roster) Join() {
	r.o.Membership.Join(r.describe)
	r.joined.Store(true)
	r.Update()
}

// describe completes this node's registration. The primary must never be forgotten
// automatically, and neither must a node that does not know yet whether it is the primary.
// A disposable node does know, because it is never chosen.
func (r *Roster) describe(n *intent.Node) {
	if primary := r.o.Primary(); (primary != "" || n.LoadBalanced) && primary != r.o.Registrations.Any.ID() {
		n.ForgetAfter = r.o.ForgetAfter
	}
	r.o.DescribeGateway(n)
}

// Update passes the current registry to the components that depend on it.
func (r *Roster) Update() {
	r.mu.Lock()
	defer r.mu.Unlock()
	voters := slices.Compact(slices.Sorted(maps.Values(r.o.Registry.Voters())))
	leaving, names := map[string]bool{}, map[string]cluster.NodeID{}
	for _, node := range r.o.Registry.Registered() {
		names[node.Name] = node.ID
		if node.State != intent.Active || r.o.Withdrawn(node.Name) || node.ID == r.o.Registrations.Any.ID() && r.o.Membership.Leaving() {
			leaving[node.Name] = true
		}
	}
	gateways := r.o.Registry.RegisteredGateways()
	r.o.NodesChanged(names)
	r.o.Publisher.UpdateVoters(voters, leaving)
	r.o.GatewaysChanged(gateways)
}

// Follow is called after each publish. It applies the overrides that forget nodes or
// remove them after a scale-in.
func (r *Roster) Follow(prev, next *snapshot.Live) {
	if prev != nil && !slices.Equal(forgottenIn(prev.Outcome), forgottenIn(next.Outcome)) {
		r.o.Group.Go(r.Update)
	}
	r.applyRemovals(next.Outcome)
}

// applyRemovals drops the registrations of nodes that a scale-in has removed. If this
// node is one of them, it was only unreachable, and it registers again.
func (r *Roster) applyRemovals(o *intent.Outcome) {
	dropped, self := r.o.Registrations.ApplyRemovals(o)
	if self && r.joined.Load() {
		r.o.Group.Go(r.o.Membership.Register)
	}
	if dropped {
		r.o.Group.Go(r.Update)
	}
}

// forgottenIn returns the nodes that operators have forgotten, sorted.
func forgottenIn(o *intent.Outcome) []intent.Object {
	var out []intent.Object
	for t, e := range o.Effective {
		if t.Property == intent.Forgotten && e.Text == snapshot.True {
			out = append(out, t.Object)
		}
	}
	slices.Sort(out)
	return out
}

// GatewayReady adds the gateway to this node's registration, if the node joined before
// the gateway had a plan to serve.
func (r *Roster) GatewayReady() {
	if !r.joined.Load() || r.o.Membership.Leaving() {
		return
	}
	r.o.Group.Go(func() {
		r.o.Membership.Register()
		r.Update()
	})
}
