package importcheck

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"

	"meridian/configs"
	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// server serves a document in memory.
type server struct {
	service *configs.Service
	healthy state

	areas   map[routing.GeoCode]netip.Addr // a client in each area
	targets [][]target                     // by ProfileID
	hosts   map[string]string              // the flattened host of each synthetic address

	err error // the first failure of the DNS code, which makes all results invalid
}

// state is the server with one set of health statuses and resolved addresses.
type state struct {
	snapshot *routing.Snapshot
	view     *dnsserver.View
}

// target is an endpoint with an address or a host name.
type target struct {
	id        routing.EndpointID
	path      string // PROFILE/ENDPOINT
	data      string // as in value
	flattened bool
	probes    []string // the addresses and hosts that its checks connect to
}

func newServer(service *configs.Service) (*server, error) {
	s := &server{service: service, areas: map[routing.GeoCode]netip.Addr{}, hosts: map[string]string{}}
	clients, err := s.clientTable()
	if err != nil {
		return nil, err
	}
	structure, err := routing.Build(service.Plan, clients)
	if err != nil {
		return nil, err
	}
	s.findTargets()
	st := structure.NewState()
	copy(st.Profiles, service.Switches.Profiles)
	for id, sw := range service.Switches.Locations {
		st.Locations[id].Switch = sw
	}
	for id, sw := range service.Switches.Endpoints {
		st.Endpoints[id] = routing.EndpointState{Switch: sw, Health: routing.Up}
	}
	for _, t := range slices.Concat(s.targets...) {
		if t.flattened {
			st.Endpoints[t.id].Addrs = s.resolve(t)
		}
	}
	s.healthy.snapshot = structure.Publish(st, nil)
	s.healthy.view, err = dnsserver.Build(dnsserver.Content{Zones: service.Zones, Snapshot: s.healthy.snapshot}, nil)
	return s, err
}

// clientTable creates a client network in each area. Their latency is unknown, so a Performance
// profile spreads them over all its healthy endpoints.
func (s *server) clientTable() (*routing.ClientTable, error) {
	var blocks []routing.Block
	var classes []routing.ClassInfo
	for todo := []routing.GeoCode{routing.World}; len(todo) > 0; todo = append(todo[1:], routing.GeoChildren(todo[0])...) {
		id := len(classes)
		s.areas[todo[0]] = netip.AddrFrom4([4]byte{11, byte(id >> 8), byte(id), 0})
		blocks = append(blocks, routing.Block{Prefix: netip.PrefixFrom(s.areas[todo[0]], 24), Class: routing.ClassID(id)})
		classes = append(classes, routing.ClassInfo{Geo: todo[0]})
	}
	return routing.NewClientTable(slices.Values(blocks), classes)
}

func (s *server) findTargets() {
	probes := map[routing.EndpointID][]string{}
	for i := range s.service.Monitors {
		if m := &s.service.Monitors[i]; m.Endpoint != "" {
			probes[m.Position] = append(probes[m.Position], addressOr(m.Addr, m.Host+"."))
		}
	}
	s.targets = make([][]target, len(s.service.Plan.Profiles))
	var id routing.EndpointID
	for i, p := range s.service.Plan.Profiles {
		for _, e := range p.Endpoints {
			if data := addressOr(e.Target.Addr, e.Target.Name); data != "" {
				s.targets[i] = append(s.targets[i], target{
					id: id, path: string(p.Name) + "/" + string(e.Name), data: data,
					flattened: p.Flatten && e.Target.Name != "", probes: probes[id],
				})
			}
			id++
		}
	}
}

func addressOr(a netip.Addr, name string) string {
	if a.IsValid() {
		return a.String()
	}
	return name
}

// resolve invents an IPv4 and an IPv6 address for a flattened target. They are multicast addresses,
// which no endpoint can have.
func (s *server) resolve(t target) []netip.Addr {
	v4, v6 := [4]byte{}, [16]byte{0xff}
	binary.BigEndian.PutUint32(v4[:], 225<<24+uint32(t.id))
	copy(v6[12:], v4[:])
	out := []netip.Addr{netip.AddrFrom4(v4), netip.AddrFrom16(v6)}
	for _, a := range out {
		s.hosts[a.String()] = t.data
	}
	return out
}

// with returns the healthy state after a change to each of the targets.
func (s *server) with(targets []target, change func(target, *routing.EndpointState)) state {
	c := routing.Change{Endpoints: map[routing.EndpointID]routing.EndpointState{}}
	for _, t := range targets {
		old := s.healthy.snapshot.EndpointState(t.id)
		e := old
		if change(t, &e); e.Health != old.Health || e.Switch != old.Switch || len(e.Addrs) != len(old.Addrs) {
			c.Endpoints[t.id] = e
		}
	}
	if len(c.Endpoints) == 0 {
		return s.healthy
	}
	snapshot := s.healthy.snapshot.Update(&c)
	view, err := s.healthy.view.With(snapshot, false)
	s.err = cmp.Or(s.err, err)
	return state{snapshot, view}
}

// askFrom sends a query from a client. It leaves out the records that follow a CNAME.
func (s *server) askFrom(st state, client netip.Addr, name dnswire.Name, rrtype string) dnsserver.Reply {
	number, invalid := dnswire.ParseType(rrtype)
	reply, err := st.view.Ask(dnsserver.Question{Name: name, Type: number, Resolver: client})
	s.err = cmp.Or(s.err, invalid, err)
	reply.Answers = slices.DeleteFunc(reply.Answers, func(r dnsserver.ReplyRecord) bool { return r.Name != name })
	return reply
}

// ask sends a query from an arbitrary client while all targets are healthy.
func (s *server) ask(name dnswire.Name, rrtype string) dnsserver.Reply {
	return s.askFrom(s.healthy, s.areas[routing.World], name, rrtype)
}

// data returns the sorted data of records, with host names in place of synthetic addresses.
func (s *server) data(records []dnsserver.ReplyRecord) (out []string) {
	for _, r := range records {
		out = append(out, cmp.Or(s.hosts[r.Data], foldCase(r.Type, r.Data)))
	}
	return distinct(out)
}

// tree returns a profile and those nested in it.
func (s *server) tree(root routing.ProfileID) []routing.ProfileID {
	children := func(id routing.ProfileID) (out []routing.ProfileID) {
		for _, e := range s.service.Plan.Profiles[id].Endpoints {
			if child, nested := s.healthy.snapshot.ProfileID(e.Target.Profile); nested {
				out = append(out, child)
			}
		}
		return out
	}
	return routing.WalkProfiles(root, children, nil)
}
