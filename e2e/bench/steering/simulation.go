package main

import (
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"meridian/e2e/bench/rttdata"
	"meridian/routing"
	"meridian/routing/forecast"
	"meridian/routing/steering"
)

const (
	profile         = "app"
	ttl             = 30
	headroom        = 1.5 // a region's capacity, relative to its mean load
	minCapacity     = meanRate / 100
	modelledClients = 3000 // as in node/decide/steering
	none            = -1   // no region
)

// deployment is a Performance profile. Region i has the address 192.0.2.i.
type deployment struct {
	*rttdata.World
	cities    []int                  // of the regions
	names     []routing.LocationName // sorted
	structure *routing.Structure
}

func newDeployment(w *rttdata.World, names []string) (*deployment, error) {
	d, plan := &deployment{World: w}, &routing.Plan{Profiles: []routing.Profile{{Name: profile, Method: routing.Performance, TTL: ttl}}}
	var cities []rttdata.City
	for _, name := range slices.Sorted(slices.Values(names)) {
		i, err := w.Find(name)
		if err != nil {
			return nil, err
		}
		d.cities, cities = append(d.cities, i), append(cities, w.Cities[i])
	}
	places := rttdata.Places(cities)
	for i, p := range places {
		d.names, plan.Locations = append(d.names, p.Name), append(plan.Locations, routing.Location{Name: p.Name})
		plan.Profiles[0].Endpoints = append(plan.Profiles[0].Endpoints, routing.Endpoint{
			Name: routing.EndpointName(p.Name), Location: p.Name, Bound: true,
			Target: routing.Target{Kind: routing.TargetAddress, Addr: netip.AddrFrom4([4]byte{192, 0, 2, byte(i)})},
		})
	}
	table, err := w.Source.Table(places, nil, nil)
	if err != nil {
		return nil, err
	}
	d.structure, err = routing.Build(plan, table)
	return d, err
}

// simulation is a deployment with its clients and its controller.
type simulation struct {
	*deployment
	random          *rand.Rand
	mode            routing.SteeringMode
	now             int
	networks        []network
	answers         [][1 + staleGroups]int // by network: the resolver's region, and those of the clients that ignore the TTL
	regions         []region
	dead, withdrawn int // the region that is lost, and the one that DNS knows to be

	controller       *steering.Controller
	decisions        *steering.Decisions
	shares           steering.Shares
	normal, snapshot *routing.Snapshot
	published        int
	clients          []steering.Client
}

func newSimulation(d *deployment, seed uint64, mode routing.SteeringMode, start int) *simulation {
	s := &simulation{deployment: d, random: rand.New(rand.NewPCG(seed, 0)), mode: mode, now: start, dead: none, decisions: &steering.Decisions{}}
	s.networks, s.regions = newNetworks(d.World, s.random), newRegions(d, s.random)
	s.answers, s.normal = make([][1 + staleGroups]int, len(s.networks)), d.structure.Publish(d.structure.NewState(), nil)
	s.withdraw(none)
	for i, n := range s.networks {
		at := s.resolve(n.client)
		s.regions[at].capacity += headroom * n.rate
		for g := range s.answers[i] {
			s.answers[i][g] = at
		}
	}
	for i := range s.regions {
		s.regions[i].capacity = max(s.regions[i].capacity, minCapacity)
	}
	s.replaceController()
	return s
}

func (s *simulation) time() time.Time { return time.Unix(int64(s.now), 0) }

func (s *simulation) replaceController() {
	s.controller = steering.NewController(s.time(), s.decisions)
}

// withdraw takes one region out of DNS, and returns all others to it.
func (s *simulation) withdraw(region int) {
	s.withdrawn = region
	s.publish()
	s.sampleClients()
}

func (s *simulation) publish() {
	state := s.structure.NewState()
	for i, name := range s.names {
		state.Endpoints[i].Steered = s.shares[steering.Target{Profile: profile, Location: name}]
		if i == s.withdrawn {
			state.Endpoints[i].Switch = routing.Off
		}
	}
	s.snapshot, s.published = s.structure.Publish(state, nil), s.now
}

func (s *simulation) sampleClients() {
	var asked []forecast.Clients
	for _, n := range s.networks {
		asked = append(asked, forecast.Clients{Client: n.client, Weight: n.rate * n.queries * activity(s.Cities[n.city], s.now)})
	}
	s.clients = steering.Model(s.snapshot, s.normal, 0, asked, modelledClients)
}

func (s *simulation) resolve(c routing.Client) int {
	var d routing.Decision
	s.snapshot.Decide(&routing.Query{Client: c, Draw: s.random.Uint64()}, &d)
	return int(s.snapshot.Set(d.Set).IPv4[0].As4()[3])
}

// step simulates one second.
func (s *simulation) step() {
	s.now++
	moving := s.now-s.published <= ttl+staleTime
	if moving {
		s.refreshAnswers()
	}
	if moving || s.now%minute == 0 {
		s.addUpDemand()
	}
	if s.now%(6*hour) == 0 {
		s.sampleClients()
	}
	s.serve()
	if s.controller == nil {
		return
	}
	s.decisions = s.controller.Step(s.input())
	if shares := s.decisions.Shares(); !maps.Equal(shares, s.shares) {
		s.shares = shares
		s.publish()
	}
}

func (s *simulation) refreshAnswers() {
	const interval = staleTime / staleGroups
	for i := range s.networks {
		t := s.now + s.networks[i].phase
		if t%ttl == 0 {
			s.answers[i][0] = s.resolve(s.networks[i].client)
		}
		if t%interval == 0 {
			s.answers[i][1+t/interval%staleGroups] = s.answers[i][0]
		}
	}
}

func (s *simulation) addUpDemand() {
	active := make([]float64, len(s.Cities))
	for i, c := range s.Cities {
		active[i] = activity(c, s.now)
	}
	for i := range s.regions {
		s.regions[i].demand = 0
	}
	for i := range s.networks {
		rate := s.networks[i].rate * active[s.networks[i].city]
		s.regions[s.answers[i][0]].demand += rate * (1 - staleShare)
		for _, at := range s.answers[i][1:] {
			s.regions[at].demand += rate * (staleShare / staleGroups)
		}
	}
}

func (s *simulation) input() *steering.Input {
	sites := make(map[routing.LocationName]steering.Site, len(s.names))
	service := steering.Service{Name: profile, Mode: s.mode, TTL: ttl * time.Second, Clients: s.clients, Usage: map[routing.LocationName]*steering.Usage{}}
	for i, name := range s.names {
		sites[name] = steering.Site{Capacity: s.regions[i].capacity, Silent: i == s.dead}
		if i != s.dead {
			service.Usage[name] = &s.regions[i].usage
		}
		if i != s.withdrawn {
			service.Available = append(service.Available, name)
		}
	}
	return &steering.Input{Now: s.time(), Sites: sites, Services: []steering.Service{service}}
}
