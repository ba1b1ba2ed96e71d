package members

import (
	"net"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
)

// Join registers this node. describe is called for this and every later registration, to
// fill in the fields that can change while the node runs.
func (m *Members) Join(describe func(*intent.Node)) {
	m.describe.Store(&describe)
	m.Register()
}

// MarkLeaving makes later registrations say that this node is shutting down.
func (m *Members) MarkLeaving() { m.leaving.Store(true) }

// Leaving reports whether MarkLeaving has been called.
func (m *Members) Leaving() bool { return m.leaving.Load() }

// Register writes this node's current registration and sends it to the other nodes. It
// does nothing before Join.
func (m *Members) Register() {
	describe := m.describe.Load()
	if describe == nil {
		return
	}
	if err := m.writeRegistration(*describe); err != nil {
		m.o.Logger.Error("node not registered", "error", err)
	}
}

// Renew registers this node again if its registration is about to expire, or if its
// expiry time or its gateway's address has changed, and reports whether it did. The node
// calls it every second.
func (m *Members) Renew() (renewed bool) {
	describe := m.describe.Load()
	if describe == nil {
		return false
	}
	now := m.o.Self
	(*describe)(&now)
	after := now.ForgetAfter
	for _, e := range m.o.Registrations.Of(string(m.ID())) {
		moved := now.GatewayPort != 0 && (e.Value.GatewayPort != now.GatewayPort || e.Value.GatewayTLS != now.GatewayTLS ||
			e.Value.GatewayHost != now.GatewayHost || !slices.Equal(e.Value.Gateways, now.Gateways))
		if moved || m.o.Registrations.Outdated(e.Record.Key) || e.Value.ForgetAfter != after || after > 0 && e.Record.Age >= e.Value.Renewal() {
			m.Register()
			renewed = true
		}
	}
	return renewed
}

func (m *Members) writeRegistration(describe func(*intent.Node)) error {
	m.registerMu.Lock() // so that a later version never has older content
	defer m.registerMu.Unlock()
	id, me := m.ID(), m.o.Self
	me.ID, me.Key, me.State = intent.NodeID(id), m.o.Records.PublicKey(), intent.Active
	if m.Leaving() {
		me.State = intent.Leaving
	}
	me.Registered, me.Features = m.firstRegistered(id), intent.Features()
	if c := m.transport.Load(); c != nil {
		me.Gossip = advertised(m.o.Cluster.Advertise, c.GossipAddr())
		me.Streams = advertised(m.o.Cluster.StreamsAdvertise, c.StreamsAddr())
		me.LoadBalancer = m.o.Cluster.LoadBalancer
	}
	describe(&me)
	body, err := me.Encode()
	if err != nil {
		return err
	}
	return m.o.Registrations.CommitOwn(string(id), body)
}

// firstRegistered returns the time of this node's first registration. It returns the
// current time if the node has never registered or its registration has expired.
func (m *Members) firstRegistered(id cluster.NodeID) intent.Time {
	for _, e := range m.o.Registrations.Of(string(id)) {
		if lifetime := e.Value.Lifetime(); lifetime == 0 || e.Record.Age < lifetime {
			return e.Value.Registered
		}
	}
	return m.o.Overrides.Tick(time.Now())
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
func Describe(c *configs.Node, version string) intent.Node {
	return intent.Node{
		Name: c.Name, Location: string(c.Location), Display: c.Display, Zone: c.Zone,
		Roles: rolesOf(c), Version: version, GeoBuiltIn: string(c.Geo.BuiltIn),
		LoadBalanced: c.Gateway != nil && c.Gateway.LoadBalanced,
	}
}

// rolesOf lists the roles that a node file enables.
func rolesOf(c *configs.Node) []string {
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
