package workload

import (
	"math/rand/v2"
	"time"
)

const (
	cacheLifetime = 3 * time.Minute
	missPenalty   = 400 * time.Millisecond
	remotePenalty = 400 * time.Millisecond // five round trips to the database
	forever       = time.Hour
)

// Response is what a backend does once it has read a request.
type Response struct {
	Delay  time.Duration // until the response begins
	Status int
	Hit    bool // the item was in the cache
}

// Application models the backends of one region, which share their sessions, cache and capacity. It is not safe for
// concurrent use.
type Application struct {
	world  World
	region int

	expiry  [items]time.Duration // of each item in the cache
	emptied bool

	backlog float64       // accepted requests that still count against the capacity
	drained time.Duration // when backlog was last updated
}

// Application returns the application of a region, with a warm cache.
func (w World) Application(region int) *Application {
	a := &Application{world: w, region: region}
	random := rand.New(rand.NewPCG(^w.Seed, uint64(region)))
	for i := range a.expiry {
		a.expiry[i] = time.Duration(random.Int64N(int64(cacheLifetime)))
	}
	return a
}

// Respond returns the response of a pool member to a request that it has read at a time.
func (a *Application) Respond(at time.Duration, member int, r Request) Response {
	w := &a.world
	incident := None
	if w.during(at) && w.affects(a.region) && (member == 0 || !w.inOneMember()) {
		incident = w.Incident
	}
	if incident == EmptiedCache && !a.emptied {
		a.expiry, a.emptied = [items]time.Duration{}, true
	}
	if response, failed := a.fail(incident, r); failed {
		return response
	}
	response := a.serve(at, r)
	if incident == Slow {
		response.Delay *= 20
	}
	return response
}

// fail returns the response to a request, if the incident makes it fail.
func (a *Application) fail(incident Incident, r Request) (_ Response, failed bool) {
	switch incident {
	case Errors, BriefErrors, NeighboursFail, MemberFails:
		return Response{Status: 500}, true
	case SomeErrors:
		return Response{Status: 500}, r.Luck < 0.3
	case AllFail:
		return Response{Status: 500}, r.Luck < a.world.Severity
	case Hang:
		return Response{Status: 500, Delay: forever}, true
	case NotFound, MemberNotFound:
		return Response{Status: 404}, true
	case MemberRefuses:
		return Response{Status: 429}, true
	}
	return Response{}, false
}

// serve returns the response of a backend that works.
func (a *Application) serve(at time.Duration, r Request) Response {
	w := &a.world
	switch {
	case !a.admit(at):
		return Response{Status: w.ShedStatus}
	case r.Class.status() != 200:
		return Response{Status: r.Class.status()}
	case w.Kind == Sessions && r.Home != a.region:
		return Response{Status: 401}
	}
	response := Response{Status: 200, Delay: time.Duration(float64(w.Latency) * r.Cost * w.Regions[a.region].Slowness)}
	switch {
	case r.Class == Report, r.Class == Poll:
		response.Delay += r.Length
	case r.Class == Write && a.region != w.Database:
		response.Delay += remotePenalty
	}
	if w.Kind == Caches || w.Incident == EmptiedCache {
		if response.Hit = at < a.expiry[r.Item]; !response.Hit {
			response.Delay += missPenalty
			a.expiry[r.Item] = at + cacheLifetime
		}
	}
	return response
}

// admit reports whether a request is within the capacity. A burst can use the capacity of one second.
func (a *Application) admit(at time.Duration) bool {
	capacity := a.world.Regions[a.region].Capacity
	if capacity == 0 {
		return true
	}
	a.backlog, a.drained = max(0, a.backlog-capacity*(at-a.drained).Seconds()), at
	if a.backlog+1 > capacity {
		return false
	}
	a.backlog++
	return true
}

// status returns the status with which a working backend responds.
func (c Class) status() int {
	switch c {
	case Missing:
		return 404
	case Invalid:
		return 500
	}
	return 200
}
