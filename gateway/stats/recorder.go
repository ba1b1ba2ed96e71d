package stats

import (
	"sync"
	"sync/atomic"
	"time"

	"meridian/gateway/wire/grpcwire"
	"meridian/routing"
	"meridian/routing/outlier"
)

// Request describes a finished request.
type Request struct {
	Outcome         Outcome
	Reason          string // why it was refused
	Status          int    // the HTTP status or its gRPC equivalent; 0 without a response
	Location, API   string // where it was served
	MatchedAPI      string // is also set if it was relayed afterwards
	Took            time.Duration
	Received, Sent  int64 // bytes of bodies and tunnels
	FromPeer        bool
	Tunnel          bool // OpenTunnel was called for it
	Aborted, Failed bool // see Aborted and Errors in OutcomeCounts
	Limited         bool // a rate limit or a quota of the gateway rejected it

	Result   outlier.Result
	Confined outlier.Confinement

	// HandledIn is the location that is responsible for the result: the region of the backend, or else
	// that of the gateway. It is empty if a cache or a policy responded successfully, or if the
	// request belonged to another location and could not be relayed.
	HandledIn routing.LocationName
}

// Recorder holds the live counters behind Counts. The gateway updates the exported ones directly.
// Updates are lock-free, except for the networks of late requests, which use sharded locks.
type Recorder struct {
	Late           LateTracker
	Tunnels        atomic.Int64
	ForPeers       atomic.Int64
	RelayedStreams atomic.Int64
	Panics         atomic.Uint64
	GRPCCalls      [grpcwire.NumCodes]atomic.Uint64
	ServedWhileOff atomic.Pointer[time.Time]

	outcomes      map[Outcome]*outcomeStats // the map itself is never modified
	clients       clientStats
	profiles      lazyMap[routing.ProfileName, Profile]
	relayed       lazyMap[routing.LocationName, atomic.Uint64]
	relayReasons  lazyMap[string, atomic.Uint64]
	refused       lazyMap[string, atomic.Uint64]
	apis          apiSeries
	tunnelsOpened atomic.Uint64
}

type outcomeStats struct {
	requests, errors, aborted atomic.Uint64
	latency                   atomicHistogram
	exported                  latencyHistogram // the same durations as latency
}

type clientStats struct{ requests, rejected, refused, abandoned atomic.Uint64 }

func (s *clientStats) count(r *Request) {
	if r.FromPeer {
		return
	}
	s.requests.Add(1)
	cancelled := r.Status == grpcwire.Cancelled.HTTPStatus()
	switch {
	case r.Status/100 == 4 && !cancelled:
		s.rejected.Add(1)
	case r.Reason == reasonMaintenance: // the page is intended
	case r.Outcome == OutcomeRefused:
		s.refused.Add(1)
	case r.Aborted, cancelled:
		s.abandoned.Add(1)
	}
}

func (s *clientStats) snapshot() ClientCounts {
	return ClientCounts{Rejected: s.rejected.Load(), Refused: s.refused.Load(), Abandoned: s.abandoned.Load(), Requests: s.requests.Load()}
}

// New returns a Recorder whose counters are zero.
func New() *Recorder {
	s := &Recorder{outcomes: map[Outcome]*outcomeStats{}}
	for _, o := range []Outcome{
		OutcomeHere, OutcomeRelayedIn, OutcomeRelayed, OutcomeRefused, OutcomeStatus, OutcomeBeacon,
		OutcomeRedirect,
	} {
		s.outcomes[o] = &outcomeStats{}
	}
	return s
}

// Relayed counts a request that another location has accepted.
func (s *Recorder) Relayed(to routing.LocationName, reason string) {
	s.relayed.get(to).Add(1)
	s.relayReasons.get(reason).Add(1)
}

// OpenTunnel counts a new tunnel or relayed stream.
func (s *Recorder) OpenTunnel() {
	s.Tunnels.Add(1)
	s.tunnelsOpened.Add(1)
}

// Count counts a finished request.
func (s *Recorder) Count(r *Request) {
	o := s.outcomes[r.Outcome]
	o.requests.Add(1)
	if r.Aborted {
		o.aborted.Add(1)
	} else if r.Failed {
		o.errors.Add(1)
	}
	if r.Tunnel {
		s.Tunnels.Add(-1)
	} else {
		o.latency.observe(r.Took)
		o.exported.observe(r.Took)
	}
	if r.Outcome == OutcomeRefused {
		s.refused.get(r.Reason).Add(1)
	}
	if r.Outcome.IsTraffic() {
		s.apis.get(seriesKey{r.Location, r.API}).count(r)
		s.clients.count(r)
	}
}

// Counts returns a snapshot of the counters. Gateway.Counts adds those that other packages keep.
func (s *Recorder) Counts() Counts {
	c := Counts{
		Outcomes: map[Outcome]OutcomeCounts{}, RelayedTo: snapshotOf(&s.relayed), Refused: snapshotOf(&s.refused),
		LateTotal: s.Late.total.Load(), Late: s.Late.snapshot(), Clients: s.clients.snapshot(),
		Tunnels: s.Tunnels.Load(), TunnelsEver: s.tunnelsOpened.Load(), RelayedStreams: s.RelayedStreams.Load(),
		Panics: s.Panics.Load(), InFlightForPeers: s.ForPeers.Load(),
	}
	if at := s.ServedWhileOff.Load(); at != nil {
		c.ServedWhileOff = *at
	}
	for name, o := range s.outcomes {
		c.Outcomes[name] = OutcomeCounts{
			Requests: o.requests.Load(), Errors: o.errors.Load(), Aborted: o.aborted.Load(), Latency: o.latency.snapshot(),
		}
	}
	return c
}

// lazyMap is a concurrent map that creates its values on first use. It is meant for a small, bounded set of keys.
// The zero value is ready to use.
type lazyMap[K comparable, V any] struct{ m sync.Map }

// find returns nil if k has not been used.
func (t *lazyMap[K, V]) find(k K) *V {
	entry, _ := t.m.Load(k)
	v, _ := entry.(*V)
	return v
}

func (t *lazyMap[K, V]) get(k K) *V {
	if v := t.find(k); v != nil {
		return v
	}
	entry, _ := t.m.LoadOrStore(k, new(V))
	return entry.(*V)
}

func (t *lazyMap[K, V]) all(yield func(K, *V) bool) {
	t.m.Range(func(k, v any) bool { return yield(k.(K), v.(*V)) })
}

func snapshotOf[K comparable](counters *lazyMap[K, atomic.Uint64]) map[K]uint64 {
	out := map[K]uint64{}
	for k, n := range counters.all {
		out[k] = n.Load()
	}
	return out
}
