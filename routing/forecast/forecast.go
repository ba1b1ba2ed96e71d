package forecast

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"meridian/admin/api"
	"meridian/routing"
)

// Input holds the data from which Make computes a forecast.
type Input struct {
	Before, After Side
	// Profiles lists the profiles whose traffic is forecast.
	Profiles []routing.ProfileName
	// Focus, if set, is the only profile that the summary text describes.
	Focus routing.ProfileName
	// Only, if not empty, names the profiles to list in the result. The totals still cover all of
	// Profiles.
	Only    []string
	Clients []Clients
	// Loads holds the current load of each location, as reported by its gateways.
	Loads map[routing.LocationName]Load
}

// Limits of a forecast.
const (
	// minProfileQueries is the number of DNS queries needed for a representative sample of a
	// profile's clients. For a profile with fewer queries, the forecast uses the combined clients
	// of all profiles.
	minProfileQueries = 500
	// maxPooledClients limits the size of the client sample that is combined from all profiles.
	maxPooledClients = 4000
	// pooledClientBudget limits the total work for profiles with too few queries of their own. Each
	// of them is forecast from at most pooledClientBudget/len(Input.Profiles) clients, which keeps
	// a forecast for hundreds of profiles fast.
	pooledClientBudget = 80_000
	// maxWarnings limits the number of listed warnings.
	maxWarnings = 20
)

// Make predicts how clients and load move when routing changes from in.Before to in.After. It does
// not know whether in.Clients was measured or estimated, so the caller must add that to the result.
func Make(in *Input) *api.Forecast {
	g := &destinations{ids: map[string]int{}}
	g.indexOf(destination{name: "no answer"})
	m := &forecaster{before: indexSide(in.Before, g), after: indexSide(in.After, g), destinations: g}
	own := map[routing.ProfileName][]Clients{}
	for _, c := range in.Clients {
		own[c.Profile] = append(own[c.Profile], c)
	}
	pooled := Thin(poolClients(in.Clients), maxPooledClients)
	reduced := Thin(pooled, max(1, pooledClientBudget/max(1, len(in.Profiles))))
	queries := make([]float64, len(in.Profiles))
	for i, name := range in.Profiles {
		queries[i] = totalWeight(own[name])
	}
	total := sum(queries)
	hidden := func(name routing.ProfileName) bool {
		return len(in.Only) > 0 && !slices.Contains(in.Only, string(name))
	}
	out, all := &api.Forecast{}, &tally{}
	for i, name := range in.Profiles {
		clients, share := own[name], 1/float64(len(in.Profiles))
		if queries[i] < minProfileQueries {
			clients = reduced
			if name == in.Focus {
				clients = pooled
			}
		}
		if total > 0 {
			share = queries[i] / total
		}
		t := m.tally(name, clients)
		all.add(t, share)
		if hidden(name) {
			continue
		}
		if name == in.Focus {
			out.Text = fmt.Sprintf("profile %s: %s", name, summarize(t))
		}
		out.Profiles = append(out.Profiles, api.ForecastProfile{
			Name: string(name), Share: rounded(share), Moved: rounded(t.moved), Unanswered: rounded(t.at(0).after),
			Latency: t.latency(), Locations: m.locations(t),
		})
		out.Warnings = append(out.Warnings, t.warnings(name)...)
	}
	out.Locations = m.locations(all)
	addLoads(out.Locations, m.unanswered(all), in.Loads)
	out.Warnings = slices.Concat(overloads(out.Locations), out.Warnings, m.redundancyWarnings(slices.DeleteFunc(slices.Clone(in.Profiles), hidden)))
	if more := len(out.Warnings) - maxWarnings; more > 0 {
		out.Warnings = append(out.Warnings[:maxWarnings], fmt.Sprintf("and %d more warnings", more))
	}
	out.Text = cmp.Or(out.Text, summarize(all))
	return out
}

// poolClients merges the clients of all profiles into one list.
func poolClients(all []Clients) []Clients {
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

// forecaster compares the routing of clients before and after a change.
type forecaster struct {
	before, after *indexedSide
	destinations  *destinations
	// sharesBefore and sharesAfter are scratch space that the tally method reuses for each client.
	sharesBefore, sharesAfter clientShares
}

// clientShares describes how one client's queries are divided among the destinations.
type clientShares struct {
	// share is the fraction of the queries that each destination gets, by destination index.
	share []float64
	// ms is the round-trip time to each destination in milliseconds, or 0 if it is unknown.
	ms []float64
	// reached lists the indexes of the destinations that get any queries.
	reached []int
	// failOpen is the fraction of the queries that are answered with unhealthy endpoints, because
	// no healthy endpoint remains.
	failOpen float64
}

func (p *clientShares) clear() {
	for _, n := range p.reached {
		p.share[n], p.ms[n] = 0, 0
	}
	p.reached, p.failOpen = p.reached[:0], 0
}

func (p *clientShares) add(n int, part, ms float64) {
	for len(p.share) <= n {
		p.share, p.ms = append(p.share, 0), append(p.ms, 0)
	}
	if p.share[n] == 0 {
		p.reached = append(p.reached, n)
	}
	p.share[n] += part
	p.ms[n] = ms
}

// route computes how a client's queries for a profile are divided among the destinations in routing
// state c. It overwrites p with the result.
func (c *indexedSide) route(p *clientShares, profile routing.ProfileName, client routing.Client) {
	p.clear()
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
		targets := c.targets(o.Set)
		for _, s := range targets {
			ms := 0.0
			if int(s.location) < len(times) {
				ms = times[s.location]
			}
			p.add(s.destination, o.Probability/float64(len(targets)), ms)
		}
		if o.Reason == routing.ReasonFailOpen {
			p.failOpen += o.Probability
		}
	})
}

// tally totals the share of a profile's clients at each destination, before and after the change.
func (m *forecaster) tally(profile routing.ProfileName, clients []Clients) *tally {
	t := &tally{}
	totalClients := totalWeight(clients)
	for i := range clients {
		c := &clients[i]
		m.before.route(&m.sharesBefore, profile, c.Client)
		m.after.route(&m.sharesAfter, profile, c.Client)
		t.count(&m.sharesBefore, &m.sharesAfter, c.Weight/totalClients)
	}
	return t
}

// locations converts the per-destination totals in t to their API form. Locations with the most
// clients before the change come first.
func (m *forecaster) locations(t *tally) []api.ForecastLocation {
	var out []api.ForecastLocation
	for n := 1; n < len(t.rows); n++ {
		r, to := &t.rows[n], m.destinations.list[n]
		if rounded(r.before) == 0 && rounded(r.after) == 0 {
			continue
		}
		out = append(out, api.ForecastLocation{
			ID: to.id, Name: to.name, Before: rounded(r.before), After: rounded(r.after),
			Latency: api.ForecastLatency{Before: r.msBefore.value(), After: r.msAfter.value()}, Gained: r.msSaved.value(),
		})
	}
	slices.SortStableFunc(out, func(a, b api.ForecastLocation) int {
		return cmp.Or(cmp.Compare(b.Before, a.Before), cmp.Compare(b.After, a.After), cmp.Compare(a.ID, b.ID))
	})
	return out
}

// unanswered returns the shares of clients that lose or regain their DNS answer, by location.
func (m *forecaster) unanswered(t *tally) map[string]unanswered {
	out := map[string]unanswered{}
	for n := 1; n < len(t.rows); n++ {
		out[m.destinations.list[n].id] = unanswered{rounded(t.rows[n].stranded), rounded(t.rows[n].regained)}
	}
	return out
}

func rounded(share float64) float64 { return math.Round(share*1e6) / 1e6 }
func tenths(v float64) float64      { return math.Round(v*10) / 10 }
