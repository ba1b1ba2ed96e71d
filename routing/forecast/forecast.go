package forecast

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"meridian/admin/api"
	"meridian/routing"
)

// Input is what a forecast is made of.
type Input struct {
	Before, After Side
	Profiles      []routing.ProfileName // those to show
	Focus         routing.ProfileName   // if not empty, the summary describes only this one
	Only          []string              // if not empty, other profiles count only towards the totals
	Clients       []Clients
	Loads         map[routing.LocationName]Load // now; locations without gateways that report it are absent
}

// Bounds of a forecast.
const (
	// ownClients is how many queries of its own a profile needs. Its clients are taken
	// to be those of all profiles where it has fewer.
	ownClients = 500
	// maxOthers is how many clients stand for those of all profiles.
	maxOthers = 4000
	// sharedOthers is their limit for all profiles together, which keeps a forecast of
	// hundreds of profiles fast.
	sharedOthers = 80_000
	// maxWarnings is how many warnings are written out.
	maxWarnings = 20
)

// Make makes a forecast. Which clients it is for is left to the caller.
func Make(in *Input) *api.Forecast {
	g := &destinations{ids: map[string]int{}}
	g.number(destination{name: "no answer"})
	m := &maker{before: chart(in.Before, g), after: chart(in.After, g), destinations: g}
	own := map[routing.ProfileName][]Clients{}
	for _, c := range in.Clients {
		own[c.Profile] = append(own[c.Profile], c)
	}
	everybody := Thin(anonymous(in.Clients), maxOthers)
	fewer := Thin(everybody, max(1, sharedOthers/max(1, len(in.Profiles))))
	asked := make([]float64, len(in.Profiles))
	for i, name := range in.Profiles {
		asked[i] = weigh(own[name])
	}
	total := sum(asked)
	hidden := func(name routing.ProfileName) bool {
		return len(in.Only) > 0 && !slices.Contains(in.Only, string(name))
	}
	out, all := &api.Forecast{}, &tally{}
	for i, name := range in.Profiles {
		clients, share := own[name], 1/float64(len(in.Profiles))
		if asked[i] < ownClients {
			clients = fewer
			if name == in.Focus {
				clients = everybody
			}
		}
		if total > 0 {
			share = asked[i] / total
		}
		t := m.tally(name, clients)
		all.add(t, share)
		if hidden(name) {
			continue
		}
		if name == in.Focus {
			out.Text = fmt.Sprintf("profile %s: %s", name, textOf(t))
		}
		out.Profiles = append(out.Profiles, api.ForecastProfile{
			Name: string(name), Share: rounded(share), Moved: rounded(t.moved), Unanswered: rounded(t.at(0).after),
			Latency: t.latency(), Locations: m.locations(t),
		})
		out.Warnings = append(out.Warnings, t.warnings(name)...)
	}
	out.Locations = m.locations(all)
	addLoads(out.Locations, m.unanswered(all), in.Loads)
	out.Warnings = slices.Concat(overloads(out.Locations), out.Warnings, m.lastOnes(slices.DeleteFunc(slices.Clone(in.Profiles), hidden)))
	if more := len(out.Warnings) - maxWarnings; more > 0 {
		out.Warnings = append(out.Warnings[:maxWarnings], fmt.Sprintf("and %d more warnings", more))
	}
	out.Text = cmp.Or(out.Text, textOf(all))
	return out
}

// anonymous returns clients without what they ask for.
func anonymous(all []Clients) []Clients {
	out := slices.Clone(all)
	for i := range out {
		out[i].Profile = ""
	}
	return Merged(out)
}

func sum(all []float64) (out float64) {
	for _, v := range all {
		out += v
	}
	return out
}

// maker makes the tallies of profiles.
type maker struct {
	before, after *indexed
	destinations  *destinations
	was, is       portions // of the client at hand
}

// portions are how a client's queries are shared out over the destinations.
type portions struct {
	part     []float64 // by destination
	ms       []float64 // by destination: the round trip; 0: not known
	reached  []int     // destinations with a part
	failOpen float64   // part that is sent to endpoints known to be down
}

func (p *portions) clear(destinations int) {
	for _, n := range p.reached {
		p.part[n], p.ms[n] = 0, 0
	}
	p.reached, p.failOpen = p.reached[:0], 0
	for len(p.part) < destinations {
		p.part, p.ms = append(p.part, 0), append(p.ms, 0)
	}
}

func (p *portions) add(n int, part, ms float64) {
	if p.part[n] == 0 {
		p.reached = append(p.reached, n)
	}
	p.part[n] += part
	p.ms[n] = ms
}

// portion finds out where a side sends a client.
func (m *maker) portion(p *portions, c *indexed, profile routing.ProfileName, client routing.Client) {
	p.clear(len(m.destinations.list))
	id, known := c.ProfileID(profile)
	if !known {
		p.add(0, 1, 0)
		return
	}
	times, cached := c.times[client.Addr]
	if !cached && c.Times != nil {
		times = c.Times(client.Addr)
		c.times[client.Addr] = times
	}
	c.Odds(&routing.Query{Profile: id, Client: client}, func(o routing.Chance) {
		stops := c.stops(o.Set)
		if len(p.part) < len(m.destinations.list) { // a location that no endpoint names
			p.part, p.ms = append(p.part, make([]float64, len(m.destinations.list)-len(p.part))...), append(p.ms, make([]float64, len(m.destinations.list)-len(p.ms))...)
		}
		for _, s := range stops {
			ms := 0.0
			if int(s.place) < len(times) {
				ms = times[s.place]
			}
			p.add(s.destination, o.Of/float64(len(stops)), ms)
		}
		if o.Reason == routing.ReasonFailOpen {
			p.failOpen += o.Of
		}
	})
}

// tally adds up where the clients of a profile go.
func (m *maker) tally(profile routing.ProfileName, clients []Clients) *tally {
	t := &tally{}
	whole := weigh(clients)
	for i := range clients {
		c := &clients[i]
		m.portion(&m.was, m.before, profile, c.Client)
		m.portion(&m.is, m.after, profile, c.Client)
		t.count(&m.was, &m.is, c.Weight/whole)
	}
	return t
}

// locations shows the destinations of a tally, those with most clients first.
func (m *maker) locations(t *tally) []api.ForecastLocation {
	var out []api.ForecastLocation
	for n := 1; n < len(t.rows); n++ {
		r, to := &t.rows[n], m.destinations.list[n]
		if rounded(r.before) == 0 && rounded(r.after) == 0 {
			continue
		}
		out = append(out, api.ForecastLocation{
			ID: to.id, Name: to.name, Before: rounded(r.before), After: rounded(r.after),
			Latency: api.ForecastLatency{Before: r.msBefore.mean(), After: r.msAfter.mean()}, Gained: r.gained.mean(),
		})
	}
	slices.SortStableFunc(out, func(a, b api.ForecastLocation) int {
		return cmp.Or(cmp.Compare(b.Before, a.Before), cmp.Compare(b.After, a.After), cmp.Compare(a.ID, b.ID))
	})
	return out
}

// unanswered returns, by location, the shares of clients that lose or get an answer.
func (m *maker) unanswered(t *tally) map[string]unanswered {
	out := map[string]unanswered{}
	for n := 1; n < len(t.rows); n++ {
		out[m.destinations.list[n].id] = unanswered{rounded(t.rows[n].stranded), rounded(t.rows[n].regained)}
	}
	return out
}

func rounded(share float64) float64 { return math.Round(share*1e6) / 1e6 }
func tenths(v float64) float64      { return math.Round(v*10) / 10 }
