package workload

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"meridian/internal/testing/world"
)

// Kind is a kind of traffic.
type Kind string

// The kinds of traffic.
const (
	Uniform        Kind = "uniform"
	MixedLatencies Kind = "mixed-latencies" // the speed of the backends and the share of slow reports differ by region
	LongPolls      Kind = "long-polls"      // clients abandon most of them
	Streams        Kind = "streams"         // clients end the longer ones
	Uploads        Kind = "uploads"
	Sessions       Kind = "regional-sessions" // all regions but the home respond with 401
	Caches         Kind = "caches"            // each region has a cache, and misses are slow
	RemoteWrites   Kind = "remote-writes"     // writes are slow outside the region of the database
	Shedding       Kind = "load-shedding"     // a region refuses the requests that exceed its capacity
	NearSilence    Kind = "near-silence"
)

// Kinds lists the kinds of traffic.
func Kinds() []Kind {
	return []Kind{
		Uniform, MixedLatencies, LongPolls, Streams, Uploads, Sessions, Caches, RemoteWrites, Shedding, NearSilence,
	}
}

// Incident is what happens after the healthy period.
type Incident string

// The incidents. Unless noted, they affect all backends of one region.
const (
	None           Incident = "no-incident"
	SomeErrors     Incident = "errors-30"
	Errors         Incident = "errors-100"
	Hang           Incident = "hang"
	Slow           Incident = "slow"         // responses take 20 times as long
	NotFound       Incident = "fast-404"     // every request gets 404 immediately
	BriefErrors    Incident = "brief-errors" // every request gets 500 for four seconds
	EmptiedCache   Incident = "emptied-cache"
	NeighboursFail Incident = "neighbours-fail" // two regions that are each other's nearest fail every request
	AllFail        Incident = "all-fail"        // all regions fail the same share of their requests
	MemberRefuses  Incident = "member-429"      // the first member of a pool responds with 429 immediately
	MemberNotFound Incident = "member-404"      // likewise with 404
	MemberFails    Incident = "member-fails"    // it fails every request
	MixChanges     Incident = "mix-changes"     // the region's clients begin to send another class of requests
	Overload       Incident = "overload"        // a busy region goes dark, and its neighbour lacks the capacity
)

// Incidents lists the incidents.
func Incidents() []Incident {
	return []Incident{
		None, SomeErrors, Errors, Hang, Slow, NotFound, BriefErrors, EmptiedCache, NeighboursFail, AllFail,
		MemberRefuses, MemberNotFound, MemberFails, MixChanges, Overload,
	}
}

// maxMembers is the size of the largest pool in a region.
const maxMembers = 3

// Region holds the choices for one region. Regions 0 and 1 are each other's nearest, and so are 2 and 3.
type Region struct {
	Rate     float64 // requests a second from its clients, except in near silence
	Special  float64 // share of these that are reports, long polls, streams, uploads or writes, depending on the kind
	Slowness float64 // factor for the latency of its backends
	Capacity float64 // requests a second that its backends accept, or 0 if there is no limit
}

// World is one combination of choices.
type World struct {
	Seed    uint64
	Kind    Kind
	Method  world.Method
	Regions []Region
	Members int           // backends in each region
	Latency time.Duration // of an ordinary request

	BadRequests bool // a few requests get 404 or 500 in any region
	Database    int  // the region in which writes are fast
	Declared    bool // the service document states the capacities
	ShedStatus  int  // the response to requests that exceed the capacity
	Fades       bool // near silence begins only with the repair

	Incident Incident
	Origin   int     // the region of the incident
	Severity float64 // share of the requests that fail with AllFail
	NewClass Class   // the class that begins with MixChanges

	// Healthy is the time from the first request to the incident, and Duration the time from then to the repair.
	Healthy, Duration time.Duration
}

// New returns the world of a seed.
func New(seed uint64) World {
	r := rand.New(rand.NewPCG(seed, 0x74726166666963))
	w := World{
		Seed:        seed,
		Kind:        pick(r, Kinds()...),
		Incident:    pick(r, Incidents()...),
		Method:      pick(r, world.Performance, world.Performance, world.Geographic, world.Weighted),
		Members:     pick(r, 1, 1, 2, maxMembers),
		Latency:     time.Duration(pick(r, 20, 50, 200)) * time.Millisecond,
		BadRequests: pick(r, false, true),
		Declared:    pick(r, false, true),
		ShedStatus:  pick(r, 429, 503),
		Fades:       pick(r, false, true),
		Severity:    pick(r, 0.3, 1),
		NewClass:    pick(r, Poll, Poll, Report, Upload, Missing),
		Healthy:     time.Duration(pick(r, 15, 40, 90)) * time.Second,
		Duration:    time.Duration(pick(r, 80, 120, 120, 240)) * time.Second,
	}
	w.chooseRegions(r)
	if w.Kind == Shedding || w.Incident == Overload {
		w.chooseCapacities(r)
	}
	if w.inOneMember() {
		w.Members = max(w.Members, 2)
	}
	w.Fades = w.Fades && w.Kind == NearSilence
	switch {
	case w.Incident == BriefErrors:
		w.Duration = 4 * time.Second
	case w.silentAt(0):
		w.Healthy, w.Duration = 2*w.Healthy, 2*w.Duration
	}
	return w
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func (w *World) chooseRegions(r *rand.Rand) {
	count := pick(r, 2, 2, 3, 3, 4)
	w.Origin, w.Database = r.IntN(count), r.IntN(count)
	if w.Incident == NeighboursFail || w.Incident == Overload {
		count, w.Origin = max(count, 3), w.Origin%2
	}
	for range count {
		region := Region{Rate: pick(r, 4., 8, 10, 12, 16), Special: pick(r, 0, 0.05, 0.15, 0.4), Slowness: 1}
		switch w.Kind {
		case MixedLatencies:
			region.Slowness = pick(r, 1., 2, 6)
		case RemoteWrites:
			region.Special = pick(r, 0.3, 0.6, 0.9)
		}
		w.Regions = append(w.Regions, region)
	}
	// At least one region has enough special requests to matter.
	special := &w.Regions[r.IntN(count)].Special
	*special = max(*special, 0.15)
}

// chooseCapacities gives each region more capacity than it needs for its own load.
func (w *World) chooseCapacities(r *rand.Rand) {
	headroom := make([]float64, len(w.Regions))
	for i := range headroom {
		headroom[i] = pick(r, 1.5, 2, 5)
	}
	if w.Incident == Overload {
		w.Declared, w.Regions[w.Origin].Rate = true, 16
		headroom[w.Origin^1], headroom[2] = 1.5, 10
	}
	for i := range w.Regions {
		if w.Method == world.Weighted {
			headroom[i] += 0.5 // random answers make the load vary
		}
		w.Regions[i].Capacity = math.Ceil(headroom[i] * w.load(i))
	}
}

// Repair is the time at which the incident ends.
func (w World) Repair() time.Duration { return w.Healthy + w.Duration }

// during reports whether a time is within the incident.
func (w World) during(at time.Duration) bool { return at >= w.Healthy && at < w.Repair() }

// silentAt reports whether there is almost no traffic at a time.
func (w World) silentAt(at time.Duration) bool {
	return w.Kind == NearSilence && (!w.Fades || at >= w.Repair())
}

// inOneMember reports whether the incident affects only one member of a pool.
func (w World) inOneMember() bool { return w.is(MemberRefuses, MemberNotFound, MemberFails) }

func (w World) is(incidents ...Incident) bool { return slices.Contains(incidents, w.Incident) }

// affects reports whether the incident affects the requests whose home is a region.
func (w World) affects(region int) bool {
	switch {
	case w.Incident == None:
		return false
	case w.Incident == AllFail, w.Incident == MixChanges && w.Method == world.Weighted:
		return true
	case w.Incident == NeighboursFail:
		return region/2 == w.Origin/2
	}
	return region == w.Origin
}

// load returns the usual rate of the requests whose home is a region.
func (w World) load(region int) float64 {
	if w.Method != world.Weighted {
		return w.Regions[region].Rate
	}
	total := 0.0
	for _, r := range w.Regions {
		total += r.Rate
	}
	return total / float64(len(w.Regions))
}

// Home returns the home of the requests of a region's client, to which DNS gave the address of a gateway.
func (w World) Home(client, gateway int) int {
	if w.Method == world.Weighted {
		return gateway
	}
	return client
}

// String describes the world in one line, beginning with its seed.
func (w World) String() string {
	parts := []string{
		string(w.Kind), fmt.Sprintf("%s in region %d from %v to %v", w.Incident, w.Origin, w.Healthy, w.Repair()),
		string(w.Method), fmt.Sprintf("pools of %d", w.Members), fmt.Sprint("latency ", w.Latency),
	}
	add := func(condition bool, format string, args ...any) {
		if condition {
			parts = append(parts, fmt.Sprintf(format, args...))
		}
	}
	add(w.BadRequests, "some bad requests")
	add(w.Kind == RemoteWrites, "database in region %d", w.Database)
	add(w.Regions[0].Capacity > 0, "%d above the capacity (declared: %t)", w.ShedStatus, w.Declared)
	add(w.Fades, "silent only after the repair")
	add(w.Incident == AllFail, "%.0f%% fail", 100*w.Severity)
	add(w.Incident == MixChanges, "new class %s", w.NewClass)
	return fmt.Sprintf("seed %d: %s, regions %+v", w.Seed, strings.Join(parts, ", "), w.Regions)
}
