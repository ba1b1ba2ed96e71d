package members

import (
	"net"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/replica"
)

// Register sends this node's registration to the others, with whether it is
// leaving.
func (m *Members) Register() {
	if err := m.enrol(); err != nil {
		m.Log.Error("node not registered", "error", err)
	}
	_ = m.Store(replica.KindRegistry)
}

// Renew registers this node again before the others forget it, when it has become one
// that they may forget or may not, and when its gateway is to be reached at another
// port. It is called every second.
func (m *Members) Renew() {
	after, now := m.ForgetAfter(), intent.Node{}
	m.Describe(&now)
	for _, e := range m.Replicas.Registry.Of(string(m.Replicas.Id())) {
		moved := now.GatewayPort != 0 && e.Value.GatewayPort != now.GatewayPort
		if moved || e.Value.ForgetAfter != after || after > 0 && e.Record.Age >= e.Value.Renewal() {
			m.Register()
		}
	}
}

func (m *Members) enrol() error {
	m.Reporting.Lock() // so that a later message never has older content
	defer m.Reporting.Unlock()
	c, state := m.Config, intent.Active
	if m.Departing.Load() {
		state = intent.Leaving
	}
	id := m.Replicas.Id()
	me := intent.Node{
		ID: intent.NodeID(id), Name: c.Name, Location: string(c.Location), Display: c.Display, Zone: c.Zone,
		Roles: RolesOf(m.Config), Key: m.Replicas.Self.Public(), Version: m.Version, State: state,
		Registered: m.firstRegistered(id), ForgetAfter: m.ForgetAfter(), Features: intent.Features(),
		GeoBuiltIn: string(c.Geo.BuiltIn),
	}
	if m.Cluster.Load() != nil {
		me.Gossip = advertised(c.Cluster.Advertise, m.Cluster.Load().GossipAddr())
		me.Streams = advertised(c.Cluster.StreamsAdvertise, m.Cluster.Load().StreamsAddr())
	}
	m.Describe(&me)
	body, err := me.Encode()
	if err != nil {
		return err
	}
	return m.Write(replica.KindRegistry, string(id), body)
}

// firstRegistered is when this node first registered; now if it never has, or if
// it left so long ago that its registration has expired.
func (m *Members) firstRegistered(id cluster.NodeID) intent.Time {
	for _, e := range m.Replicas.Registry.Of(string(id)) {
		if lifetime := e.Value.Lifetime(); lifetime == 0 || e.Record.Age < lifetime {
			return e.Value.Registered
		}
	}
	return m.Tick(time.Now())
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

func RolesOf(c *configs.Node) []string {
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
