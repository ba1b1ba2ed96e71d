package workload

import (
	"math/rand/v2"
	"time"
)

// Class is a class of requests.
type Class string

// The classes of requests.
const (
	Read    Class = "read"
	Write   Class = "write"
	Report  Class = "report"  // the backend needs the request's Length to compute it
	Poll    Class = "poll"    // the backend responds when it has news, after the request's Length
	Stream  Class = "stream"  // the body of the response lasts for the request's Length
	Upload  Class = "upload"  // the body of the request lasts for the request's Length
	Missing Class = "missing" // gets 404 in any region
	Invalid Class = "invalid" // gets 500 in any region
)

const (
	// Clients is the number of clients in each region.
	Clients = 40

	items          = 200 // that clients ask for, and that a cache can hold
	silenceDivisor = 40  // reduces the rates to between 0.1 and 0.4 requests a second
	newClassShare  = 0.25

	requestTimeout = 5 * time.Second
	patience       = 10 * time.Second // after which a client ends a long poll or a stream
	longestUpload  = 8 * time.Second
)

// Request is one request. It holds all random choices, so that it gets the same response in every run.
type Request struct {
	At     time.Duration // since the start of the traffic
	Region int           // of the client
	Client int
	Class  Class
	Item   int
	Length time.Duration // see the classes
	Cost   float64       // factor for the latency
	Luck   float64       // the request fails if this is below the error rate of its backend
	Home   int           // set by the runner, because it can depend on the DNS answer
}

// Timeout returns the time after which the client closes the connection.
func (r Request) Timeout() time.Duration {
	switch r.Class {
	case Poll, Stream:
		return patience
	case Upload, Report:
		return r.Length + requestTimeout
	}
	return requestTimeout
}

// Schedule generates the requests of one region's clients.
type Schedule struct {
	world  World
	region int
	random *rand.Rand
	slot   time.Duration // start of the period in which the next request is sent
}

// Schedule returns the schedule of a region. It depends only on the world.
func (w World) Schedule(region int) *Schedule {
	return &Schedule{world: w, region: region, random: rand.New(rand.NewPCG(w.Seed, uint64(region)))}
}

// Next returns the next request.
func (s *Schedule) Next() Request {
	period := time.Duration(float64(time.Second) / s.world.Regions[s.region].Rate)
	if s.world.silentAt(s.slot) {
		period *= silenceDivisor
	}
	r := Request{
		At: s.slot + s.between(0, period), Region: s.region, Client: s.random.IntN(Clients), Item: s.random.IntN(items),
		Cost: 0.75 + s.random.Float64()/2, Luck: s.random.Float64(),
	}
	s.slot += period
	switch r.Class = s.class(r.At); r.Class {
	case Report:
		r.Length = s.between(400*time.Millisecond, 2500*time.Millisecond)
	case Poll:
		r.Length = s.between(time.Second, 6*patience)
	case Stream:
		r.Length = s.between(2*time.Second, 2*patience)
	case Upload:
		r.Length = s.between(time.Second, longestUpload)
	}
	return r
}

func (s *Schedule) between(low, high time.Duration) time.Duration {
	return low + time.Duration(s.random.Int64N(int64(high-low)))
}

func (s *Schedule) class(at time.Duration) Class {
	w := &s.world
	chance := func(share float64) bool { return s.random.Float64() < share }
	switch {
	case w.Incident == MixChanges && s.region == w.Origin && w.during(at) && chance(newClassShare):
		return w.NewClass
	case w.BadRequests && chance(0.04):
		return pick(s.random, Missing, Missing, Missing, Invalid)
	case chance(w.Regions[s.region].Special):
		return w.Kind.specialClass()
	}
	return Read
}

func (k Kind) specialClass() Class {
	switch k {
	case MixedLatencies:
		return Report
	case LongPolls:
		return Poll
	case Streams:
		return Stream
	case Uploads:
		return Upload
	case RemoteWrites:
		return Write
	}
	return Read
}
