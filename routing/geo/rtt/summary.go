package rtt

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"meridian/routing"
)

const (
	// ComparableSamples is the number of samples that a round-trip time needs before it is compared
	// with the time to another location.
	ComparableSamples = minSamples
	// topSavings is the maximum length of Summary.CountrySavings and Summary.NetworkSavings.
	topSavings = 10
)

// Summary reports how much latency a learned table saves. Shares are fractions of all measured
// traffic. Times are averages weighted by traffic. All locations are assumed to be available, so
// that an outage or a drill does not count as a saving.
type Summary struct {
	Networks, Samples int

	// SavedMs is the round-trip time saved by routing clients to faster locations, averaged over
	// all traffic.
	SavedMs float64
	// PossibleMs is the additional time that would be saved if the remaining clients were routed to
	// their fastest location.
	PossibleMs float64

	// MovedShare is the share of traffic that is routed away from its default location.
	MovedShare float64
	// MovableShare is the share of traffic that still goes to its default location although another
	// is significantly faster.
	MovableShare float64
	// UncomparedShare is the share of traffic from clients with too few samples to compare
	// locations.
	UncomparedShare float64
	// FixedShare is the share of traffic that is routed by the operator's latency table or
	// overrides.
	FixedShare float64

	// Locations has a summary for each location, indexed by routing.LocationID.
	Locations []GroupSummary
	// Countries has a summary for each country with measured clients, the busiest first.
	Countries []GroupSummary
	// CountrySavings and NetworkSavings list the actual or possible changes of location that save
	// the most time, the largest saving first.
	CountrySavings []Saving
	NetworkSavings []Saving
}

// GroupSummary describes the clients of a location or a country.
type GroupSummary struct {
	// Country is the clients' country, or routing.World if it is unknown. It is empty in the
	// summary of a location.
	Country routing.GeoCode
	// Location is the location being summarized. In the summary of a country, it is the location
	// that receives the most traffic from that country.
	Location          routing.LocationName
	Networks, Samples int
	Share             float64
	// Ms is the mean round-trip time in milliseconds, or 0 if there is no traffic.
	Ms float64
}

// Move is a change from a client's default location to another one.
type Move struct {
	Country  routing.GeoCode
	From, To routing.LocationName
	Applied  bool
}

// Saving holds the round-trip times of a network or a country before and after a change of
// location, and the share of all traffic affected.
type Saving struct {
	Move
	Client       Scope
	FromMs, ToMs float64
	Share        float64
}

// Summarize computes how much latency the routes in t save. It counts only the traffic of
// KindNetwork entries, because the other kinds aggregate the same traffic.
func Summarize(t *Table, c Conditions) Summary {
	s := summarizer{
		table: t, conditions: c,
		ids:       map[routing.LocationName]int{},
		locations: make([]groupTotals, len(c.Locations)),
		countries: map[routing.GeoCode]*countryTotals{},
		moves:     map[Move]*Saving{},
	}
	for id, l := range c.Locations {
		s.ids[l.Name] = id
	}
	for e := range t.All() {
		if e.Kind == KindNetwork {
			s.add(&e)
		}
	}
	return s.result()
}

// summarizer accumulates the traffic-weighted sums for a Summary. The result method converts them
// to shares and averages.
type summarizer struct {
	table      *Table
	conditions Conditions
	ids        map[routing.LocationName]int

	sum       Summary
	traffic   float64
	locations []groupTotals
	countries map[routing.GeoCode]*countryTotals
	moves     map[Move]*Saving
}

type groupTotals struct {
	networks, samples   int
	traffic, weightedMs float64
}

func (g *groupTotals) summary(allTraffic float64) GroupSummary {
	out := GroupSummary{Networks: g.networks, Samples: g.samples}
	if g.traffic > 0 {
		out.Share, out.Ms = g.traffic/allTraffic, g.weightedMs/g.traffic
	}
	return out
}

type countryTotals struct {
	groupTotals
	// byLocation holds the country's traffic to each location, in samples per hour.
	byLocation []float64
}

func (s *summarizer) add(e *Entry) {
	prior := s.conditions.Prior(e.Scope)
	from, to := s.conditions.FirstChoices(s.table, e.Scope, prior)
	used, samples := s.countSamples(e, to)
	if samples == 0 {
		return
	}
	// Give every network a tiny amount of traffic, so that the weighted averages are defined even
	// if all networks are idle.
	const idle = 1e-9
	traffic, code := max(e.Traffic, idle), prior.Area.Country()
	s.sum.Networks++
	s.sum.Samples += samples
	s.traffic += traffic

	country := s.countries[code]
	if country == nil {
		country = &countryTotals{byLocation: make([]float64, len(s.locations))}
		s.countries[code] = country
	}
	country.networks++
	country.samples += samples
	id := s.ids[used.Location]
	country.byLocation[id] += traffic
	for _, g := range [...]*groupTotals{&country.groupTotals, &s.locations[id]} {
		g.traffic += traffic
		g.weightedMs += traffic * used.Ms
	}

	if prior.Fixed {
		s.sum.FixedShare += traffic
		return
	}
	s.addSaving(e, prior, Move{Country: code, From: from, To: to, Applied: from != to}, traffic)
}

// countSamples adds e's sample counts to the totals of each location. It returns e's total number
// of samples, and its round-trip estimate for routed, the location that the clients are sent to. If
// that location has no samples, it returns the estimate with the most samples instead.
func (s *summarizer) countSamples(e *Entry, routed routing.LocationName) (used Estimate, samples int) {
	for _, m := range e.Times {
		id, known := s.ids[m.Location]
		if !known || m.Samples == 0 {
			continue
		}
		s.locations[id].networks++
		s.locations[id].samples += m.Samples
		if samples == 0 || m.Location == routed || used.Location != routed && m.Samples > used.Samples {
			used = m
		}
		samples += m.Samples
	}
	return used, samples
}

// addSaving records the time that a network saved by changing location. If the network has not
// moved, it records the best possible saving instead.
func (s *summarizer) addSaving(e *Entry, prior Prior, move Move, traffic float64) {
	if move.Applied {
		s.sum.MovedShare += traffic
	}
	from, to, found := s.compare(e, move)
	// If the network has too few samples, use those of its address block or geographic area.
	if !found {
		for _, group := range s.table.Lookup(e.Scope.Network, prior.Area) {
			if group.Kind == KindResolver { // a resolver's times describe clients in other networks
				continue
			}
			if from, to, found = s.compare(&group, move); found {
				break
			}
		}
	}
	switch {
	case !found:
		if move.Applied || !s.isFastest(e, prior, move.From) {
			s.sum.UncomparedShare += traffic
		}
		return
	case move.Applied:
		s.sum.SavedMs += traffic * (from.Ms - to.Ms)
	case clearlyBelow(float32(to.Ms), float32(cmp.Or(from.LowMs, from.Ms))):
		s.sum.PossibleMs += traffic * (from.Ms - to.Ms)
		s.sum.MovableShare += traffic
	default:
		return
	}
	move.To = to.Location
	s.sum.NetworkSavings = keepLargestSavings(s.sum.NetworkSavings, Saving{move, e.Scope, from.Ms, to.Ms, traffic})
	total := s.moves[move]
	if total == nil {
		total = &Saving{Move: move, Client: Scope{Area: Area{Code: move.Country}}}
		s.moves[move] = total
	}
	total.Share += traffic
	total.FromMs += traffic * from.Ms
	total.ToMs += traffic * to.Ms
}

// compare returns an entry's round-trip times before and after a move. If the clients have not
// moved, the fastest alternative location is used as the destination. Both times come from one
// entry, because times from different clients are not comparable.
func (s *summarizer) compare(e *Entry, move Move) (from, to Estimate, found bool) {
	for _, m := range e.Times {
		id, known := s.ids[m.Location]
		switch {
		case !known || !s.conditions.Locations[id].Candidate || m.Samples < ComparableSamples:
		case e.Kind != KindNetwork && m.Networks < minMembers:
		case m.Location == move.From:
			from = m
		case move.Applied && m.Location != move.To:
		case to.Location == "" || m.Ms < to.Ms:
			to = m
		}
	}
	return from, to, from.Location != "" && to.Location != ""
}

// isFastest reports whether the clients of e would gain no significant time by leaving location.
// For each alternative, it uses the measured round-trip time or, with too few samples, the lowest
// time that the distance allows.
//
// This covers a case that summarizer.compare cannot. Clients are not sent to measure distant or
// slow locations, so those never get enough samples for a direct comparison.
func (s *summarizer) isFastest(e *Entry, prior Prior, location routing.LocationName) bool {
	timeTo := func(name routing.LocationName) Estimate {
		if i := slices.IndexFunc(e.Times, func(m Estimate) bool { return m.Location == name }); i >= 0 {
			return e.Times[i]
		}
		return Estimate{}
	}
	current := timeTo(location)
	if current.Samples == 0 {
		return false
	}
	for id, l := range s.conditions.Locations {
		var lowest float64 // a lower bound for the time to l
		switch m := timeTo(l.Name); {
		case !l.Candidate || l.Name == location:
			continue
		case m.Samples >= dismissSamples:
			lowest = m.Ms
		case id < len(prior.Km):
			lowest = prior.Km[id] / kmPerMs
			if m.Samples > 0 {
				lowest = min(lowest, m.Ms)
			}
		}
		if clearlyBelow(float32(max(lowest, 0)), float32(cmp.Or(current.LowMs, current.Ms))) {
			return false
		}
	}
	return true
}

// keepLargestSavings inserts s into list, which is sorted with the largest saving first, and
// truncates the result to topSavings elements.
func keepLargestSavings(list []Saving, s Saving) []Saving {
	i, _ := slices.BinarySearchFunc(list, s, func(a, b Saving) int {
		return cmp.Or(cmp.Compare(b.Share*(b.FromMs-b.ToMs), a.Share*(a.FromMs-a.ToMs)),
			a.Client.Network.Compare(b.Client.Network), cmp.Compare(a.Client.Area.Code, b.Client.Area.Code),
			cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
	})
	list = slices.Insert(list, i, s)
	return list[:min(len(list), topSavings)]
}

func (s *summarizer) result() Summary {
	out, all := s.sum, cmp.Or(s.traffic, 1)
	for _, sum := range []*float64{&out.SavedMs, &out.PossibleMs, &out.MovedShare, &out.MovableShare, &out.UncomparedShare, &out.FixedShare} {
		*sum /= all
	}
	for id, l := range s.conditions.Locations {
		group := s.locations[id].summary(all)
		group.Location = l.Name
		out.Locations = append(out.Locations, group)
	}
	for _, code := range slices.Sorted(maps.Keys(s.countries)) {
		c := s.countries[code]
		group := c.summary(all)
		group.Country, group.Location = code, s.conditions.Locations[slices.Index(c.byLocation, slices.Max(c.byLocation))].Name
		out.Countries = append(out.Countries, group)
	}
	slices.SortStableFunc(out.Countries, func(a, b GroupSummary) int { return cmp.Compare(b.Share, a.Share) })
	for i := range out.NetworkSavings {
		out.NetworkSavings[i].Share /= all
	}
	for _, m := range s.moves {
		out.CountrySavings = keepLargestSavings(out.CountrySavings, Saving{m.Move, m.Client, m.FromMs / m.Share, m.ToMs / m.Share, m.Share / all})
	}
	return out
}

// FirstChoices returns the clients' top location without learned latency (byDefault) and with it
// (routed). A name is empty if no eligible location is ranked.
func (c Conditions) FirstChoices(t *Table, clients Scope, prior Prior) (byDefault, routed routing.LocationName) {
	if i := slices.IndexFunc(prior.Rank, func(id routing.LocationID) bool { return c.Locations[id].Candidate }); i >= 0 {
		byDefault = c.Locations[prior.Rank[i]].Name
	}
	if !c.Apply || prior.Fixed {
		return byDefault, byDefault
	}
	for _, name := range t.Route(clients.Network, prior.Area).Prefer {
		if slices.ContainsFunc(c.Locations, func(l Location) bool { return l.Candidate && l.Name == name }) {
			return byDefault, name
		}
	}
	return byDefault, byDefault
}

// Country returns the country of an area, or World if it is not within one country.
func (a Area) Country() routing.GeoCode {
	if country, _, _ := strings.Cut(string(a.Code), "-"); len(country) == len("US") {
		return routing.GeoCode(country)
	}
	return routing.World
}

// Client formats s for the "client" column of a latency table. It returns the network if s has one,
// and otherwise the geographic code.
func (s Scope) Client() string {
	if s.Network.IsValid() {
		return s.Network.String()
	}
	return string(s.Area.Code)
}
