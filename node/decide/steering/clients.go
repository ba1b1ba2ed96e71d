package steering

import (
	"time"

	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/forecast"
	"meridian/routing/steering"
)

const (
	// The sample of clients is refreshed quickly at first, and then ever more slowly.
	minSampleAge = 2 * time.Second
	maxSampleAge = 5 * time.Minute
	// modelledClients is the number of clients that stand for those of all profiles. Each profile
	// gets at least minModelled.
	modelledClients = 3000
	minModelled     = 12
)

// clientSample holds the recent clients of all name servers.
type clientSample struct {
	byProfile     map[routing.ProfileName][]forecast.Clients
	all           []forecast.Clients
	taken, expiry time.Time
}

// refreshClients renews the sample while this node is the owner and a location has a capacity.
func (s *Service) refreshClients() {
	l, before, now := s.opts.Live(), s.sample.Load(), time.Now()
	if !s.Deciding() || !l.HasCapacities() {
		s.sample.Store(nil)
		return
	}
	lifetime := minSampleAge
	if before != nil {
		if now.Before(before.expiry) {
			return
		}
		lifetime = min(2*now.Sub(before.taken), maxSampleAge)
	}
	all := s.opts.Clients(s.opts.Group.Context(), l)
	next := &clientSample{map[routing.ProfileName][]forecast.Clients{}, forecast.Thin(all, modelledClients), now, now.Add(lifetime)}
	for _, c := range all {
		next.byProfile[c.Profile] = append(next.byProfile[c.Profile], c)
	}
	s.sample.Store(next)
}

// clientModel caches where the clients of each profile may go.
type clientModel struct {
	sample          *clientSample
	current, normal *routing.Snapshot
	clients         map[routing.ProfileName][]steering.Client
}

// addClients sets the Clients of services. sample may be nil.
func (m *clientModel) addClients(l *snapshot.Live, sample *clientSample, services []steering.Service) {
	if sample == nil {
		return
	}
	if m.normal == nil || m.normal.Structure != l.Structure {
		m.normal = l.Fold(nil, nil, l.Addresses, nil, l.Folded).Snapshot()
	}
	if m.sample != sample || m.current != l.Snapshot {
		m.sample, m.current, m.clients = sample, l.Snapshot, map[routing.ProfileName][]steering.Client{}
	}
	for i := range services {
		var cached bool
		s := &services[i]
		if s.Clients, cached = m.clients[s.Name]; cached {
			continue
		}
		asked := sample.byProfile[s.Name]
		if len(asked) == 0 {
			asked = sample.all
		}
		id, _ := l.Structure.ProfileID(s.Name)
		s.Clients = steering.Model(m.current, m.normal, id, asked, max(minModelled, modelledClients/len(services)))
		m.clients[s.Name] = s.Clients
	}
}
