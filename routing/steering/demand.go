package steering

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"meridian/routing"
)

const (
	// Request rates are averaged over demandSteps measurements, taken about once a second. The
	// average is not used until it has minSteps measurements.
	demandSteps = 12
	minSteps    = 8
	// answerDelay is the time allowed for a change to reach all name servers.
	answerDelay = 3 * time.Second
	// Measured request rates are ignored while clients are following a DNS change. Further changes
	// extend this pause, up to maxHolds times the result of moveTime.
	maxHolds = 3
	// minRate is the request rate per second assumed for idle clients, so that they stay in the
	// model.
	minRate = 1e-3
	// minWeight is the Client.Weight below which a client is ignored, because dividing by a smaller
	// weight could overflow.
	minWeight = 1e-12
	// drift is the expected random fluctuation of a request rate, as a fraction of that rate.
	drift = 0.05
	// cellSlots is the number of adjacent Client.Slot values that are treated as equal when a new
	// sample of clients is matched with the previous one.
	cellSlots = 16
)

// rates holds requests per second by location.
type rates = map[routing.LocationName]float64

// demand estimates how many requests per second each client of a profile sends. It divides each
// location's measured request rate among the clients, starting from their DNS query counts. For
// speed, most measurements update only the total of each location.
type demand struct {
	// sample is the most recent list of the profile's clients, from Service.Clients.
	sample  []Client
	clients []estimate
	groups  map[routing.LocationName]*group
	// shed is the share of clients that DNS was moving away from each location at the last update.
	// It has an entry for every available location.
	shed shares
	// silent holds the time since which each available location has sent no measurements.
	silent map[routing.LocationName]time.Time
	// measured is the value that the shed field had when request rates were last measured.
	measured shares

	// inherited holds the request rates that the previous Controller measured. They initialize the
	// estimate as soon as a sample of clients is available.
	inherited rates

	// reliableFrom is when clients should have returned from any outage that ended just before the
	// estimate began or restarted.
	reliableFrom time.Time
	// held is when measuring was paused to let clients follow a DNS change, or zero if it is not
	// paused.
	held time.Time
	// settled is the time by which all clients should have followed the last DNS change.
	settled time.Time
	// steps is the number of measurements in the current average.
	steps int
}

// estimate holds a client's estimated request rate. Its group field points to the totals of the
// location to which DNS sends the client.
type estimate struct {
	*Client
	base  float64
	group *group
	// moved is true if steering has sent the client to a different location since the last
	// measurement.
	moved bool
}

// group holds the total request rates of the clients that DNS sends to one location.
type group struct {
	// stayed, joined and left are the estimated requests per second of the clients that stayed
	// here, moved here and moved away.
	stayed, joined, left float64
	// arrived is the location's total requests per second. It starts as a prediction, which
	// measurements then correct.
	arrived float64
	// joinedShare is the fraction of the location's requests that come from clients that moved
	// here.
	joinedShare float64
}

func (e *estimate) rate() float64 {
	g := e.group
	if e.moved {
		return max(g.arrived, minRate) * g.joinedShare * e.base / g.joined
	}
	return max(g.arrived, minRate) * max(0, 1-g.joinedShare) * e.base / g.stayed
}

// attribute estimates what share of a location's requests comes from clients that have just moved
// there. If the measured rate differs from the prediction, it assumes that the moved clients caused
// most of the difference. This corrects the estimate for a resolver that has more traffic than
// expected, which the solver would otherwise keep moving back and forth.
func (g *group) attribute() {
	if g.joined > 0 && g.stayed > 0 {
		surprise := (g.arrived - g.stayed - g.joined) * g.joined / (g.joined + g.left + drift*g.stayed)
		joined := max(g.joined+surprise, g.joined/2)
		g.joinedShare = joined / (joined + max(g.arrived-joined, g.stayed/2))
	}
}

// calibrate updates the estimated request rates of the profile's clients, and reports whether a
// location has become available. It ignores measurements while clients are still following a DNS
// change, because the rates are unreliable then.
func (s *service) calibrate(in *Input) (regained bool) {
	d := &s.demand
	if len(d.inherited) > 0 && len(s.Clients) > 0 {
		d.restore()
	}
	shed, regained := s.currentShares()
	// Retries inflate the request rates during an outage, and a partition hides those of the other side.
	restart := s.rejoined(in) || regained
	changed := !maps.Equal(shed, d.shed)
	if restart || changed && d.steps >= minSteps {
		d.hold(in.Now, moveTime(s.FollowTime))
	}
	if restart {
		d.steps = 0
	}
	if restart || len(d.clients) == 0 {
		d.reliableFrom = in.Now.Add(moveTime(s.FollowTime))
	}
	if changed || !sameSlice(s.Clients, d.sample) {
		d.regroup(s.Clients, shed)
	}
	if in.Now.Before(d.settled) {
		return regained
	}
	s.resume(in)
	d.measured, d.steps = shed, min(d.steps+1, demandSteps)
	s.followArrivals(in)
	return regained
}

// rejoined reports whether a location sends measurements again after a long silence.
func (s *service) rejoined(in *Input) (rejoined bool) {
	before := s.demand.silent
	s.demand.silent = map[routing.LocationName]time.Time{}
	for _, at := range s.Available {
		if since := cmp.Or(before[at], in.Now); in.silent(at) {
			s.demand.silent[at] = since
		} else {
			rejoined = rejoined || in.Now.Sub(since) >= demandSteps*time.Second
		}
	}
	return rejoined
}

// currentShares returns the share of clients that DNS moves away from each available location, and
// reports whether one of these locations was unavailable at the last update.
func (s *service) currentShares() (shed shares, regained bool) {
	shed = make(shares, len(s.Available))
	for _, at := range s.Available {
		_, had := s.demand.shed[at]
		regained = regained || !had && s.demand.shed != nil
		if shed[at] = (routing.Steered{}); s.applies() {
			shed[at] = s.site(at).steered()
		}
	}
	return shed, regained
}

// summary returns the request rate of each location, for Profile.Demand. It returns nil if there
// are too few measurements or if DNS is moving clients.
func (d *demand) summary() rates {
	if d.steps < minSteps {
		return nil
	}
	out := make(rates, len(d.shed))
	for at, shed := range d.shed {
		if shed.Slots > 0 {
			return nil
		}
		out[at] = math.Round(d.groups[at].arrived/minRate) / (1 / minRate) // rounding keeps the JSON short
	}
	return out
}

// restore initializes the estimate from the previous controller's request rates. Measuring afresh
// would underestimate demand after a region fails, because its clients need a TTL to reach other
// locations.
func (d *demand) restore() {
	next := demand{groups: map[routing.LocationName]*group{}, shed: shares{}, steps: demandSteps}
	for at, rate := range d.inherited {
		if valid(rate) {
			next.shed[at], next.groups[at] = routing.Steered{}, &group{stayed: 1, arrived: rate}
			next.clients = append(next.clients, estimate{Client: &Client{Weight: 1, Home: at}, base: 1, group: next.groups[at]})
		}
	}
	*d = next
}

// moveTime returns the time that clients need to follow a change. It allows one TTL for cached
// answers to expire, and another for gateways to close keep-alive connections.
func moveTime(follow time.Duration) time.Duration { return 2*follow + answerDelay }

func sameSlice(a, b []Client) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

func (d *demand) hold(now time.Time, wait time.Duration) {
	if d.held.IsZero() {
		d.held = now
	}
	if now.Sub(d.held) < (maxHolds-1)*wait && now.Add(wait).After(d.settled) {
		d.settled = now.Add(wait)
	}
}

// resume ends a pause in measuring, if there is one. If the pause began before reliableFrom, the
// estimate restarts from DNS query counts. Without this restart, the traffic of returning clients is
// attributed to the clients that steering moved, which then seem to send too much to move back.
func (s *service) resume(in *Input) {
	d := &s.demand
	if d.held.IsZero() {
		return
	}
	// The rate of a silent location cannot be measured again, so its estimate must be kept.
	if d.held.Before(d.reliableFrom) && !slices.ContainsFunc(s.Available, in.silent) {
		d.clients = nil
		d.regroup(d.sample, d.shed)
	}
	d.held, d.steps = time.Time{}, 0
}

// expire forgets that moved clients seemed to send more requests per DNS query than the clients with
// the same Home that have stayed. Their own rates cannot be measured while they are away.
func (d *demand) expire() {
	moved := func(e *estimate) bool { return e.group != d.groups[e.Choices[0]] }
	stayed, all := map[routing.LocationName]rateRatio{}, rateRatio{}
	for i := range d.clients {
		e := &d.clients[i]
		if all = all.plus(e); !moved(e) {
			stayed[e.Home] = stayed[e.Home].plus(e)
		}
	}
	bases := make([]float64, len(d.clients))
	for i := range d.clients {
		e := &d.clients[i]
		if bases[i] = e.rate(); moved(e) {
			y := cmp.Or(stayed[e.Home], all)
			bases[i] = min(bases[i], e.Weight*y.rate/y.weight)
		}
	}
	for _, g := range d.groups {
		*g = group{arrived: g.arrived}
	}
	for i := range d.clients {
		e := &d.clients[i]
		e.base, e.moved = max(bases[i], minRate*minRate), false
		e.group.stayed += e.base
	}
}

// followArrivals updates the average request rate of each location. A location that has stopped
// reporting is assumed to follow the trend of the others.
func (s *service) followArrivals(in *Input) {
	d, before, after := &s.demand, minRate*minRate, minRate*minRate
	var silent []*group
	for at, g := range d.groups {
		if in.silent(at) {
			silent = append(silent, g)
			continue
		}
		var measured float64
		if u := s.Usage[at]; u != nil {
			measured = u.Arrived
		}
		before += g.arrived
		g.arrived += (measured - g.arrived) / float64(d.steps)
		if after += g.arrived; d.steps <= minSteps {
			g.attribute()
		}
	}
	for _, g := range silent {
		g.arrived = min(g.arrived*after/before, max(g.arrived, after)) // cap the rate, because after/before is huge if the other locations were idle
	}
}

// regroup assigns each client in sample to the location that DNS gives it, and predicts each
// location's request rate. shed is the share of clients that DNS moves away from each location.
func (d *demand) regroup(sample []Client, shed shares) {
	if len(d.clients) == 0 {
		d.steps, d.settled = 0, time.Time{}
	}
	d.clients = d.carryOver(sample)
	d.sample, d.shed, d.groups = sample, shed, map[routing.LocationName]*group{}
	for at := range shed {
		d.group(at)
	}
	for i := range d.clients {
		e := &d.clients[i]
		from, to := e.destination(d.measured), e.destination(shed)
		if e.group, e.moved = d.group(to), d.steps > 0 && from != to; e.moved {
			e.group.joined += e.base
			d.group(from).left += e.base
		} else {
			e.group.stayed += e.base
		}
		e.group.arrived += e.base
		e.group.joinedShare = e.group.joined / e.group.arrived
	}
}

func (d *demand) group(at routing.LocationName) *group {
	if d.groups[at] == nil {
		d.groups[at] = &group{}
	}
	return d.groups[at]
}

// cell is a map key for finding similar clients in the previous sample. Clients are similar if they
// have the same usual location, the same first choice and a nearby hash slot.
type cell struct {
	home, first routing.LocationName
	slots       uint16
}

func (c *Client) cell() cell { return cell{c.Home, c.Choices[0], c.Slot / cellSlots} }

// rateRatio sums the request rates and the DNS query counts of some clients. Dividing rate by
// weight estimates how much traffic one query stands for.
type rateRatio struct{ rate, weight float64 }

func (y rateRatio) plus(e *estimate) rateRatio {
	return rateRatio{y.rate + e.rate(), y.weight + e.Weight}
}

// carryOver estimates request rates for a new sample of clients, based on the previous sample.
//
// Clients are grouped by their usual location (Client.Home). Each group keeps its total rate, which
// is divided among its clients in proportion to their DNS queries. While any client is away from
// its usual location, the division also takes into account how many requests per query similar
// clients sent in the previous sample.
func (d *demand) carryOver(sample []Client) []estimate {
	homes, cells := map[routing.LocationName]rateRatio{}, map[cell]rateRatio{}
	away := slices.ContainsFunc(d.clients, func(e estimate) bool { return e.group != d.groups[e.Home] })
	for i := range d.clients {
		e := &d.clients[i]
		if homes[e.Home] = homes[e.Home].plus(e); away {
			cells[e.cell()] = cells[e.cell()].plus(e)
		}
	}
	out, sums, total := make([]estimate, 0, len(sample)), rates{}, 0.0
	for i := range sample {
		if c := &sample[i]; valid(c.Weight) && c.Weight >= minWeight && len(c.Choices) > 0 {
			y := cmp.Or(cells[c.cell()], homes[c.Home], rateRatio{1, 1})
			base := max(c.Weight*y.rate/y.weight, minRate*minRate)
			out, sums[c.Home], total = append(out, estimate{Client: c, base: base}), sums[c.Home]+base, total+base
		}
	}
	for i := range out {
		e := &out[i]
		e.base *= max(homes[e.Home].rate/sums[e.Home], minRate/total)
	}
	return out
}

// modelled returns the profile's clients as input for Solve. A failing location is removed from a
// client's Choices if DNS steers that client away from it. If movable is false, each client keeps
// only its first choice. So do the usual clients of a location with Move.KeepsExcess.
func (s *service) modelled(movable bool) []Client {
	failing := map[routing.LocationName]uint16{}
	for at, st := range s.sites {
		if st.ShedFailures > 0 {
			failing[at] = st.ShedFailures
		}
	}
	out := make([]Client, 0, len(s.demand.clients))
	for _, e := range s.demand.clients {
		c := *e.Client
		avoided := func(at routing.LocationName) bool { return c.Slot < failing[at] }
		kept := c.Choices[0] == c.Usual && s.keepsExcess(c.Usual) && !avoided(c.Usual)
		if c.Weight = e.rate(); !movable || s.Fixed || kept {
			c.Choices = c.Choices[:1]
		} else if slices.ContainsFunc(c.Choices, avoided) {
			if rest := slices.DeleteFunc(slices.Clone(c.Choices), avoided); len(rest) > 0 {
				c.Choices = rest
			}
		}
		out = append(out, c)
	}
	for at, g := range s.demand.groups {
		if g.stayed+g.joined == 0 { // no sampled client uses this location, but its traffic still consumes capacity
			out = append(out, Client{Weight: g.arrived, Home: at, Choices: []routing.LocationName{at}})
		}
	}
	return out
}
