package steering

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"meridian/gateway"
	"meridian/gateway/disposition"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/outlier"
	"meridian/routing/steering"
)

// Gates measures the requests of this node's gateway, and holds the decisions that it follows.
type Gates struct {
	location  routing.LocationName
	live      func() *snapshot.Live
	gates     sync.Map // maps routing.ProfileName to *gate
	decisions atomic.Pointer[steering.Decisions]
	capacity  atomic.Int64 // requests per second; 0 if it is unknown, or no profile applies steering
	limited   atomic.Bool  // some location has a capacity
	busy      atomic.Bool  // the last result of limiter.Busy

	mu      sync.Mutex
	limiter steering.Limiter
}

// gate implements gateway.Gate.
type gate struct {
	all              *Gates
	profile          routing.ProfileName
	applies          atomic.Bool
	keepsExcess      atomic.Bool // see steering.Move
	valve            outlier.Valve
	arrived, relayed atomic.Uint64
	excess           atomic.Uint64 // requests beyond the capacity
	frozen, sessions atomic.Bool
	repeats          gateway.Repeats
	meters           outlier.Meters
}

// NewGates returns Gates without decisions.
func NewGates(location routing.LocationName, live func() *snapshot.Live) *Gates {
	gs := &Gates{location: location, live: live}
	gs.decisions.Store(&steering.Decisions{})
	return gs
}

// Decisions returns the decisions in force. The result is never nil.
func (gs *Gates) Decisions() *steering.Decisions { return gs.decisions.Load() }

// Failing lists the locations that services avoid, and in which most of their requests fail or are abandoned.
func (gs *Gates) Failing() (out []snapshot.Deployment) {
	for name, p := range gs.Decisions().Profiles {
		for at, m := range p.Moves {
			if m.Phase == outlier.Avoided && !m.Returning && !m.Reported && p.Failed[at] > 0.5 {
				out = append(out, snapshot.Deployment{Profile: name, Location: at})
			}
		}
	}
	return out
}

// Of implements gateway.Options.GateOf.
func (gs *Gates) Of(host string) gateway.Gate {
	l := gs.live()
	if l == nil {
		return nil
	}
	id, known := l.ProfileOf(host)
	if !known {
		return nil
	}
	name := l.Service.Plan.Profiles[id].Name
	entry, known := gs.gates.Load(name)
	if !known {
		g := &gate{all: gs, profile: name}
		g.follow(l, id)
		entry, _ = gs.gates.LoadOrStore(name, g)
	}
	g := entry.(*gate)
	if applies := l.SteeringMode(id) == routing.SteeringApply; applies != g.Applies() {
		g.applies.Store(applies) // the next tick can be seconds away if the owner does not respond
	}
	return g
}

// follow applies the plan and the decisions.
func (gs *Gates) follow(l *snapshot.Live, d *steering.Decisions) {
	gs.decisions.Store(d)
	var capacity int64
	if anyApplies(l) {
		capacity = int64(unitCapacity(l, gs.location))
	}
	gs.capacity.Store(capacity)
	gs.limited.Store(l.HasCapacities())
	for name, g := range gs.gates.Range {
		if id, known := l.Structure.ProfileID(name.(routing.ProfileName)); known {
			g.(*gate).follow(l, id)
		} else {
			gs.gates.Delete(name)
		}
	}
}

func unitCapacity(l *snapshot.Live, location routing.LocationName) float64 {
	for i := range l.Service.Regions {
		if r := &l.Service.Regions[i]; r.Name == location {
			return float64(r.UnitRPS)
		}
	}
	return 0
}

// usage holds the usage of one gateway.
type usage = map[routing.ProfileName]*steering.Usage

// take returns the usage since the last call, which was elapsed ago.
func (gs *Gates) take(now time.Time, elapsed time.Duration) usage {
	out, d := usage{}, gs.Decisions()
	rate := func(count *atomic.Uint64) float64 { return float64(count.Swap(0)) / elapsed.Seconds() }
	for key, entry := range gs.gates.Range {
		name, g := key.(routing.ProfileName), entry.(*gate)
		u := steering.Usage{
			Arrived: rate(&g.arrived), Relayed: rate(&g.relayed), Excess: rate(&g.excess), Sessions: g.sessions.Swap(false),
			Samples: g.meters.Take(now, d.Profiles[name].SlowAfterIn[gs.location]),
		}
		g.repeats.Budget.Refill(u.Served.Requests, elapsed)
		if since := g.meters.Stayed.Outage.Diverting(g.repeats.State.Load(), false, now); !since.IsZero() {
			u.Diverts = g.Repeats() != nil && now.Sub(since) >= time.Second
		}
		if u != (steering.Usage{}) {
			out[name] = new(u)
		}
	}
	return out
}

func (g *gate) follow(l *snapshot.Live, id routing.ProfileID) {
	g.applies.Store(l.SteeringMode(id) == routing.SteeringApply)
	move := g.all.Decisions().Profiles[g.profile].Moves[g.all.location]
	g.valve.Set(1 - move.Relay)
	g.keepsExcess.Store(move.KeepsExcess)
	g.repeats.State.Store(new(move.State))
	g.frozen.Store(snapshot.Frozen(l.Outcome))
}

func (g *gate) Repeats() *gateway.Repeats {
	if !g.Applies() || g.frozen.Load() {
		return nil
	}
	return &g.repeats
}

func (g *gate) HasRoom(now time.Time) bool {
	capacity := g.all.capacity.Load()
	g.all.mu.Lock()
	defer g.all.mu.Unlock()
	return capacity == 0 || g.all.limiter.Admit(now, float64(capacity), true, true)
}

func (g *gate) Admit(now time.Time, client netip.Addr, movable, session bool) disposition.Facts {
	if session && !g.sessions.Load() {
		g.sessions.Store(true)
	}
	movable = movable && g.applies.Load()
	if movable && (!session || g.repeats.State.Load().MostlyFails) && !g.valve.Admit() {
		return disposition.Avoided
	}
	capacity := g.all.capacity.Load()
	if capacity == 0 {
		return 0
	}
	movable = movable && !g.keepsExcess.Load()
	displaced := movable && g.all.busy.Load() && g.displaced(client)
	g.all.mu.Lock()
	defer g.all.mu.Unlock()
	if session && movable {
		movable = g.all.limiter.SessionsExceed(now, float64(capacity))
	}
	admitted := g.all.limiter.Admit(now, float64(capacity), movable, displaced)
	g.all.busy.Store(g.all.limiter.Busy(float64(capacity)))
	if !admitted {
		g.excess.Add(1)
		return disposition.Full
	}
	return 0
}

// displaced reports whether a client usually uses another location.
func (g *gate) displaced(client netip.Addr) bool {
	l := g.all.live()
	id, known := l.Structure.ProfileID(g.profile)
	if !known {
		return false
	}
	q := routing.Query{Profile: id, Client: routing.Client{Addr: client, Bits: uint8(client.BitLen())}}
	usual := l.Snapshot.UsualLocation(&q)
	return usual != routing.NoLocation && l.Service.Plan.Locations[usual].Name != g.all.location
}

func (g *gate) Applies() bool { return g.applies.Load() }

func (g *gate) Limited() bool { return g.Applies() && g.all.limited.Load() }

func (g *gate) Arrived() { g.arrived.Add(1) }

func (g *gate) Relayed() { g.relayed.Add(1) }

func (g *gate) Meters() *outlier.Meters { return &g.meters }
