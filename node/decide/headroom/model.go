package headroom

import (
	"maps"
	"net/netip"
	"slices"
	"sync"

	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/forecast"
	"meridian/routing/geo"
	"meridian/routing/outlier"
	"meridian/routing/steering"
)

// modelledClients stand for the clients of all services, each of which gets at least minModelled.
const modelledClients, minModelled = 1500, 24

// model holds the clients of each profile. It is not safe for concurrent use.
type model struct {
	normal     *routing.Snapshot // every location is in service
	size       int               // clients for each profile
	asked      map[routing.ProfileName][]forecast.Clients
	population func() []forecast.Clients
	homes      map[sampleKey]rates // the weight of each home in a sample
}

// sampleKey names the recent clients of a profile, or the Internet users that stand in for them.
type sampleKey struct {
	profile    routing.ProfileName
	population bool
}

func newModel(l *snapshot.Live, recent []forecast.Clients) *model {
	m := &model{
		normal: l.Fold(nil, nil, l.Addresses, nil, l.Folded).Snapshot(), size: max(minModelled, modelledClients/max(1, len(l.Service.Services))),
		asked: map[routing.ProfileName][]forecast.Clients{}, homes: map[sampleKey]rates{},
	}
	for _, c := range recent {
		m.asked[c.Profile] = append(m.asked[c.Profile], c)
	}
	m.population = sync.OnceValue(func() []forecast.Clients {
		return forecast.Thin(forecast.Population(m.normal.Structure.Clients(), geo.Users()), m.size)
	})
	return m
}

func (m *model) clients(s *routing.Snapshot, k sampleKey) []steering.Client {
	id, _ := m.normal.ProfileID(k.profile)
	if k.population {
		return steering.Model(s, m.normal, id, m.population(), m.size)
	}
	return steering.Model(s, m.normal, id, m.asked[k.profile], m.size)
}

func (m *model) weights(k sampleKey) rates {
	if m.homes[k] == nil {
		m.homes[k] = rates{}
		for _, c := range m.clients(m.normal, k) {
			m.homes[k][c.Home] += c.Weight
			m.homes[k][""] += c.Weight
		}
	}
	return m.homes[k]
}

// scenario caches where clients may go in one snapshot, whose plan must number profiles and
// locations like that of the model.
type scenario struct {
	model    *model
	plan     *snapshot.Folding // with the overrides, which can stop steering
	snapshot *routing.Snapshot
	samples  map[sampleKey][]steering.Client
	routes   map[steering.Target][]steering.Client
}

func (m *model) scenario(f *snapshot.Folding, s *routing.Snapshot) *scenario {
	return &scenario{m, f, s, map[sampleKey][]steering.Client{}, map[steering.Target][]steering.Client{}}
}

// clientsOf returns the clients of a profile that have a home. Their weights add up to 1, less
// the share that has nowhere to go.
func (s *scenario) clientsOf(name routing.ProfileName, home routing.LocationName) []steering.Client {
	t := steering.Target{Profile: name, Location: home}
	if _, cached := s.routes[t]; !cached {
		s.routes[t] = s.findClients(name, home)
	}
	return s.routes[t]
}

func (s *scenario) findClients(name routing.ProfileName, home routing.LocationName) []steering.Client {
	for _, k := range []sampleKey{{name, false}, {name, true}} {
		total := s.model.weights(k)[home]
		if total == 0 {
			continue
		}
		if _, cached := s.samples[k]; !cached {
			s.samples[k] = s.model.clients(s.snapshot, k)
		}
		out := clientGroups{}
		for _, c := range s.samples[k] {
			if c.Home == home || home == "" {
				out.add(c.Choices, c.Weight/total)
			}
		}
		return out.list()
	}
	if home == "" {
		return nil
	}
	return s.unknownClients(name, home)
}

// unknownClients stands for the requests at a location to which DNS sends no known client. They
// stay if they can, and otherwise follow the other clients as far as residency allows.
func (s *scenario) unknownClients(name routing.ProfileName, home routing.LocationName) (out []steering.Client) {
	id, _ := s.snapshot.ProfileID(name)
	all := s.plan.Showing(s.snapshot).AssessProfile(id)
	if all[home].TakesClients() {
		return []steering.Client{{Weight: 1, Choices: []routing.LocationName{home}}}
	}
	boundary := s.snapshot.Boundary(id, netip.IPv4Unspecified(), home)
	if boundary == nil {
		return s.clientsOf(name, "")
	}
	choices := slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(at routing.LocationName) bool {
		return !all[at].TakesClients() || !boundary.Allows(at)
	})
	if len(choices) == 0 {
		return nil
	}
	return []steering.Client{{Weight: 1, Choices: choices}}
}

// clientGroups merges the clients that have the same choices, so that the cost of solving does
// not depend on the number of services.
type clientGroups map[string]*steering.Client

func (g clientGroups) add(choices []routing.LocationName, weight float64) {
	key := make([]byte, 0, 128)
	for _, at := range choices {
		key = append(append(key, at...), ' ')
	}
	if g[string(key)] == nil {
		g[string(key)] = &steering.Client{Choices: choices}
	}
	g[string(key)].Weight += weight
}

func (g clientGroups) list() (out []steering.Client) {
	for _, key := range slices.Sorted(maps.Keys(g)) {
		out = append(out, *g[key])
	}
	return out
}

// placement is a demand with the locations that it may use, in requests per second.
type placement struct {
	applied  []steering.Client
	proposed []steering.Client // if the profiles that observe applied steering
	stranded rates             // by home
}

// place routes a demand. Steering moves nothing to the locations that decisions avoid.
func (s *scenario) place(d demand, decisions *steering.Decisions) placement {
	applied, proposed, stranded := clientGroups{}, clientGroups{}, rates{}
	for name, homes := range d.ByHome {
		id, known := s.snapshot.ProfileID(name)
		if !known || s.snapshot.ProfileSwitch(id) == routing.Off {
			continue
		}
		mode := s.plan.SteeringMode(id)
		for home, rate := range homes {
			stranded[home] += rate
			for _, c := range s.clientsOf(name, home) {
				actual, possible := c.Choices[:1], c.Choices[:1]
				if mode != routing.SteeringOff && !d.Unsteered[name] {
					possible = withoutAvoided(c.Choices, decisions.Profiles[name].Moves)
				}
				if mode == routing.SteeringApply {
					actual = possible
				}
				applied.add(actual, rate*c.Weight)
				proposed.add(possible, rate*c.Weight)
				stranded[home] -= rate * c.Weight
			}
		}
	}
	return placement{applied.list(), proposed.list(), stranded}
}

func withoutAvoided(choices []routing.LocationName, moves map[routing.LocationName]steering.Move) []routing.LocationName {
	if len(moves) == 0 {
		return choices
	}
	rest := slices.DeleteFunc(slices.Clone(choices), func(at routing.LocationName) bool { return moves[at].Phase == outlier.Avoided })
	if len(rest) == 0 {
		return choices
	}
	return rest
}
