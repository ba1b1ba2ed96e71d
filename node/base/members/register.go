package members

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs/nodefile"
	"meridian/node/base/replica"
)

// Registrar writes this node's own registration.
type Registrar struct {
	o         Options
	transport *Transport
	leaving   atomic.Bool                        // MarkLeaving has been called
	describe  atomic.Pointer[func(*intent.Node)] // nil until Join
	mu        sync.Mutex

	checked *registration     // the newest one in the cluster when CheckIdentity ran; nil if unknown
	saved   *registration     // the registration of the previous run; nil if there is none
	rivals  chan registration // see noteRival
	cloned  chan error        // see Cloned
}

// NewRegistrar returns a Registrar, which writes nothing until Join.
func NewRegistrar(o Options, t *Transport) *Registrar {
	r := &Registrar{o: o, transport: t, rivals: make(chan registration, 1), cloned: make(chan error, 1)}
	r.saved = r.registration()
	o.Registrations.Any.Watch(replica.Watcher{Changed: func() {
		r.noteRival()
		if o.Registrations.Any.Outdated(string(t.ID())) { // another node had a newer registration of this node than the one on disk
			o.Group.Go(r.Register)
		}
	}})
	return r
}

// Join registers this node. describe is called for this and every later registration, to
// fill in the fields that can change while the node runs.
func (r *Registrar) Join(describe func(*intent.Node)) {
	r.describe.Store(&describe)
	r.Register()
}

// MarkLeaving makes later registrations say that this node is shutting down.
func (r *Registrar) MarkLeaving() { r.leaving.Store(true) }

// Leaving reports whether MarkLeaving has been called.
func (r *Registrar) Leaving() bool { return r.leaving.Load() }

// Register writes this node's current registration and sends it to the other nodes. It
// does nothing before Join, or on a clone that has given up its identity.
func (r *Registrar) Register() {
	describe := r.describe.Load()
	if describe == nil || r.o.Records.IdentityDiscarded() {
		return
	}
	if err := r.writeRegistration(*describe); err != nil {
		r.o.Logger.Error("node not registered", "error", err)
	}
}

// Renew registers this node again if its registration is about to expire, or if its
// expiry time or its gateway's address or certificates have changed, and reports whether it did.
// The node calls it every second.
func (r *Registrar) Renew() (renewed bool) {
	describe := r.describe.Load()
	if describe == nil {
		return false
	}
	now := r.o.Self
	(*describe)(&now)
	after := now.ForgetAfter
	for _, e := range r.o.Registrations.Of(string(r.transport.ID())) {
		moved := now.GatewayPort != 0 && (e.Value.GatewayPort != now.GatewayPort || e.Value.GatewayTLS != now.GatewayTLS ||
			e.Value.GatewayHost != now.GatewayHost || !slices.Equal(e.Value.Gateways, now.Gateways) ||
			!slices.Equal(e.Value.Certified, now.Certified))
		due := after > 0 && e.Record.Age >= e.Value.Renewal()
		if moved || due || r.o.Registrations.Any.Outdated(e.Record.Key) || e.Value.ForgetAfter != after {
			r.Register()
			renewed = true
		}
	}
	return renewed
}

func (r *Registrar) writeRegistration(describe func(*intent.Node)) error {
	r.mu.Lock() // so that a later version never has older content
	defer r.mu.Unlock()
	id, me := r.transport.ID(), r.placed()
	me.ID, me.Key, me.State = intent.NodeID(id), r.o.Records.PublicKey(), intent.Active
	if r.Leaving() {
		me.State = intent.Leaving
	}
	me.Registered, me.Renamed = r.firstRegistered(id), r.renamed()
	describe(&me)
	body, err := me.Encode()
	if err != nil {
		return err
	}
	return r.o.Registrations.Any.CommitOwn(string(id), body)
}

// placed returns the fixed part of this node's registration, with its addresses if they are bound.
func (r *Registrar) placed() intent.Node {
	me := r.o.Self
	if c := r.transport.Cluster(); c != nil {
		me.Gossip = advertised(r.o.Cluster.Advertise, c.GossipAddr())
		me.Streams = advertised(r.o.Cluster.StreamsAdvertise, c.StreamsAddr())
		if bound, _ := netip.ParseAddrPort(c.StreamsAddr()); bound.Addr().IsPrivate() && bound.String() != me.Streams {
			me.PrivateStreams = bound.String()
		}
		me.LoadBalancer = r.o.Cluster.LoadBalancer
	}
	me.Moved = r.moved(&me)
	return me
}

// registration returns the newest known registration with this node's ID, or nil.
func (r *Registrar) registration() *registration {
	if all := r.o.Registrations.Of(string(r.transport.ID())); len(all) > 0 {
		return &all[0].Value
	}
	return nil
}

// firstRegistered returns the time of this node's first registration. It returns the
// current time if the node has never registered or its registration has expired.
func (r *Registrar) firstRegistered(id cluster.NodeID) intent.Time {
	for _, e := range r.o.Registrations.Of(string(id)) {
		if lifetime := e.Value.Lifetime(); lifetime == 0 || e.Record.Age < lifetime {
			return e.Value.Registered
		}
	}
	return r.o.Overrides.Tick(time.Now())
}

// renamed returns intent.Node.Renamed for a registration of this run.
func (r *Registrar) renamed() intent.Time {
	switch last := cmp.Or(r.saved, r.registration()); {
	case last == nil:
		return 0
	case last.Name == r.o.Self.Name:
		return last.Renamed
	}
	return intent.TimeOf(r.o.Group.Started())
}

// advertised returns the address at which other nodes reach a bound listener.
func advertised(configured, bound string) string {
	if configured == "" {
		return bound
	}
	_, port, err := net.SplitHostPort(bound)
	host, wanted, errWanted := net.SplitHostPort(configured)
	if err == nil && errWanted == nil && wanted == "0" {
		return net.JoinHostPort(host, port)
	}
	return configured
}

// Describe returns the part of a registration that is fixed by the node file.
func Describe(c *nodefile.Node, version string) intent.Node {
	return intent.Node{
		Name: c.Name, Location: string(c.Location), Display: c.Display, Zone: c.Zone,
		Roles: rolesOf(c), Version: version, Features: intent.Features(), GeoBuiltIn: "regions",
		LoadBalanced: c.Gateway != nil && c.Gateway.LoadBalanced, NameServers: c.DNS.Advertise,
		Routed: c.RoutedAddresses(), RoutedGateways: c.RoutedAddresses(nodefile.BGPGateway),
		NoBackend: c.Gateway != nil && c.Gateway.Backend == nil,
	}
}

// rolesOf lists the roles that a node file enables.
func rolesOf(c *nodefile.Node) []string {
	var out []string
	for _, r := range []struct {
		name string
		on   bool
	}{{"dns", c.Roles.DNS}, {"gateway", c.Roles.Gateway}, {"probe", c.Roles.Probe}, {"admin", c.Roles.Admin}} {
		if r.on {
			out = append(out, r.name)
		}
	}
	return out
}

// LeaveGossip tells the other nodes that this node is shutting down cleanly.
func (r *Registrar) LeaveGossip(ctx context.Context) error {
	if c := r.transport.Cluster(); c != nil && !r.o.Records.IdentityDiscarded() {
		return c.Leave(ctx)
	}
	return nil
}
