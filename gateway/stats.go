package gateway

import (
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"meridian/gateway/wire/grpcwire"
	"meridian/routing"
)

// Outcome is how a request was handled.
type Outcome string

// Each request is counted under exactly one of these outcomes.
const (
	OutcomeHere      Outcome = "here"       // served by this node for a client
	OutcomeRelayedIn Outcome = "relayed_in" // served by this node for a peer that relayed it
	OutcomeRelayed   Outcome = "relayed"    // relayed to a peer
	OutcomeRefused   Outcome = "refused"    // rejected by this gateway with a Reason
	OutcomeStatus    Outcome = "status"     // request for a status path
	OutcomeBeacon    Outcome = "beacon"     // request for a beacon path
	OutcomeRedirect  Outcome = "redirect"   // redirected from HTTP to HTTPS
)

// isTraffic reports whether requests with this outcome use the service. The others
// only check or measure the gateway, or are sent again over HTTPS.
func (o Outcome) isTraffic() bool {
	return o != OutcomeStatus && o != OutcomeBeacon && o != OutcomeRedirect
}

// Counts is a snapshot of a gateway's counters and gauges. The counters are cumulative
// since the gateway was created, except for Late, which covers only the latest period
// in which the location was disabled.
type Counts struct {
	Outcomes    map[Outcome]OutcomeCounts
	Clients     ClientCounts
	RelayedTo   map[routing.LocationName]uint64 // relayed requests, by the location that accepted them
	Refused     map[Reason]uint64
	LateTotal   uint64 // late requests over all periods
	Late        Late
	Connections int64  // open connections, including relay streams
	Rejected    uint64 // connections rejected because of Limits.Connections
	Tunnels     int64  // open WebSockets and other upgraded connections
	TunnelsEver uint64
	Relays      int64  // in-flight relayed requests
	Closes      uint64 // connections closed to move clients away
	Panics      uint64
	InFlight    int64 // in-flight requests, including tunnels

	InFlightForPeers int64 // the part of InFlight that peers have relayed here

	RelayedStreams int64     // open layer 4 connections that peers have relayed here; also counted in Tunnels
	ServedWhileOff time.Time // when a client was last served here although the location was disabled; zero if never

	ConnectionShare float64 // open connections of the busiest listener, as a fraction of Limits.Connections

	ChatterClosed uint64 // connections closed for sending too many control frames
	ResetsClosed  uint64 // HTTP/2 connections closed for resetting most of their requests
	LogDropped    uint64 // access log lines dropped because the output could not keep up

	ProxyHeaderErrors uint64 // connections closed for an invalid, late or untrusted PROXY protocol header
}

// OutcomeCounts holds the counters of one outcome.
type OutcomeCounts struct {
	Requests uint64
	Errors   uint64    // responses with status 500 or above, and interrupted responses
	Aborted  uint64    // requests whose client disconnected before the end of the response
	Latency  Histogram // time to the end of the response, excluding tunnels
}

// ClientCounts counts the traffic that clients sent directly to this gateway, wherever it
// was served. It excludes requests from peers, so the sum over all gateways has each
// request once.
type ClientCounts struct {
	Requests  uint64
	Rejected  uint64 // got a 4xx status or its gRPC equivalent from a gateway or a backend
	Refused   uint64 // got any other error that this gateway generated
	Abandoned uint64 // the client left before the end of the response
}

// Late counts the late requests since the location was last disabled. A request is late
// if it arrives although DNS answers no longer include the location, typically because
// the client has cached an old answer.
type Late struct {
	Since    time.Time // when the location was disabled; zero if it never was
	Requests uint64
	Relayed  uint64
	Refused  uint64
	Last     time.Time // time of the latest late request; zero if there was none
	Ages     Histogram // arrival times, measured from Since
	Seconds  Histogram // the same as Ages, in one-second buckets
	Networks []Network // sorted by Requests in descending order
}

// Network counts the late requests from one client network, a /24 or a /48. At most
// 4096 networks are tracked. Beyond that, a new network replaces the one with the
// fewest requests and inherits its count, so Requests may be too high by up to Over.
type Network struct {
	Prefix   netip.Prefix
	Requests uint64
	Over     uint64
	Last     time.Time
}

// stats holds the live counters behind Counts. Updates are lock-free, except for the
// networks of late requests, which use sharded locks.
type stats struct {
	outcomes      map[Outcome]*outcomeStats // the map itself is never modified
	clients       clientStats
	profiles      sync.Map // maps routing.ProfileName to *profileStats
	relayed       counterMap[routing.LocationName]
	relayReasons  counterMap[string]
	refused       counterMap[Reason]
	late          lateTracker
	apis          apiSeries
	conns         connCounters
	tunnels       atomic.Int64
	tunnelsOpened atomic.Uint64
	closes        atomic.Uint64
	panics        atomic.Uint64
	grpcCalls     [grpcwire.NumCodes]atomic.Uint64

	forPeers       atomic.Int64
	relayedStreams atomic.Int64
	servedWhileOff atomic.Pointer[time.Time]
}

type outcomeStats struct {
	requests, errors, aborted atomic.Uint64
	latency                   atomicHistogram
}

type clientStats struct{ requests, rejected, refused, abandoned atomic.Uint64 }

func (s *clientStats) count(x *exchange, aborted bool) {
	if x.arrival.Relayed {
		return
	}
	s.requests.Add(1)
	status := x.effectiveStatus()
	cancelled := status == grpcwire.Cancelled.HTTPStatus()
	switch {
	case status/100 == 4 && !cancelled:
		s.rejected.Add(1)
	case x.outcome == OutcomeRefused:
		s.refused.Add(1)
	case aborted, cancelled:
		s.abandoned.Add(1)
	}
}

func (s *clientStats) snapshot() ClientCounts {
	return ClientCounts{Rejected: s.rejected.Load(), Refused: s.refused.Load(), Abandoned: s.abandoned.Load(), Requests: s.requests.Load()}
}

func newStats() *stats {
	s := &stats{outcomes: map[Outcome]*outcomeStats{}}
	for _, o := range []Outcome{OutcomeHere, OutcomeRelayedIn, OutcomeRelayed, OutcomeRefused, OutcomeStatus, OutcomeBeacon, OutcomeRedirect} {
		s.outcomes[o] = &outcomeStats{}
	}
	return s
}

func (s *stats) relayedTo(l routing.LocationName) { s.relayed.add(l) }

// NoteServed records that this node is serving a request or connection, for
// Counts.ServedWhileOff. A disabled location still serves requests for its direct name
// and requests that peers relay to it.
func (g *Gateway) NoteServed() {
	if s := g.availability.current.Load(); s != nil && s.Off {
		g.stats.servedWhileOff.Store(new(time.Now()))
	}
}

// count updates the counters and the access log for a finished exchange. interrupted
// says whether its response was cut short.
func (x *exchange) count(interrupted bool) {
	s := x.g.stats
	o := s.outcomes[x.outcome]
	o.requests.Add(1)
	now := time.Now()
	took := now.Sub(x.start)
	x.interrupted = interrupted
	aborted, failed := false, false
	switch {
	case x.w.tunnel:
		s.tunnels.Add(-1)
	case (interrupted || x.w.failed) && x.clientGone():
		aborted = true
		o.aborted.Add(1)
	case interrupted, x.effectiveStatus() >= http.StatusInternalServerError && x.outcome.isTraffic():
		failed = true
		o.errors.Add(1)
	}
	if !x.w.tunnel {
		o.latency.observe(took)
	}
	if x.outcome == OutcomeRefused {
		s.refused.add(x.reason)
	}
	if x.outcome.isTraffic() {
		s.apis.get(x.seriesKey()).count(x, took)
		s.clients.count(x, aborted)
		x.countProfile(took, aborted, failed)
	}
	x.endMeasurement(now, aborted, failed)
	if x.grpc != nil {
		s.grpcCalls[x.grpc.code].Add(1)
	}
	x.latePeriod.countOutcome(x.outcome)
	x.logAccess(now, took)
	x.checkRapidReset(took)
}

// Counts returns a snapshot of the gateway's counters.
func (g *Gateway) Counts() Counts {
	s := g.stats
	c := Counts{
		Outcomes: map[Outcome]OutcomeCounts{}, RelayedTo: s.relayed.snapshot(), Refused: s.refused.snapshot(),
		LateTotal: s.late.total.Load(), Late: s.late.snapshot(), Clients: s.clients.snapshot(),
		Connections: s.conns.open.Load(), Rejected: s.conns.rejected.Load(), ProxyHeaderErrors: s.conns.proxyHeaderErrors.Load(),
		Tunnels: s.tunnels.Load(), TunnelsEver: s.tunnelsOpened.Load(), Relays: g.relaying.Load(),
		Closes: s.closes.Load(), Panics: s.panics.Load(), InFlight: g.inFlight.Load(), InFlightForPeers: s.forPeers.Load(),
		ChatterClosed: s.conns.floodCloses.Load(), ResetsClosed: s.conns.resetCloses.Load(), RelayedStreams: s.relayedStreams.Load(),
	}
	if at := s.servedWhileOff.Load(); at != nil {
		c.ServedWhileOff = *at
	}
	for _, f := range g.allFrontends() {
		c.ConnectionShare = max(c.ConnectionShare, float64(f.listener.open.Load())/float64(g.opts.Limits.Connections))
	}
	if g.access != nil {
		c.LogDropped = g.access.dropped.Load()
	}
	for name, o := range s.outcomes {
		c.Outcomes[name] = OutcomeCounts{
			Requests: o.requests.Load(), Errors: o.errors.Load(), Aborted: o.aborted.Load(), Latency: o.latency.snapshot(),
		}
	}
	return c
}

// counterMap is a set of counters for a small, bounded set of keys. The zero value is
// ready to use.
type counterMap[K comparable] struct{ m sync.Map } // maps K to *atomic.Uint64

func (t *counterMap[K]) add(k K) {
	n, ok := t.m.Load(k)
	if !ok {
		n, _ = t.m.LoadOrStore(k, new(atomic.Uint64))
	}
	n.(*atomic.Uint64).Add(1)
}

func (t *counterMap[K]) snapshot() map[K]uint64 {
	out := map[K]uint64{}
	t.m.Range(func(k, n any) bool {
		out[k.(K)] = n.(*atomic.Uint64).Load()
		return true
	})
	return out
}
