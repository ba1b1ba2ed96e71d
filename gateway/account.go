package gateway

import (
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"meridian/routing"
)

// Outcome is how a request was handled.
type Outcome string

// Outcomes. Each request has one.
const (
	OutcomeHere      Outcome = "here"       // served here, for a client
	OutcomeRelayedIn Outcome = "relayed_in" // served here, for a peer
	OutcomeRelayed   Outcome = "relayed"    // served by a peer
	OutcomeRefused   Outcome = "refused"    // answered by this gateway with a Reason
	OutcomeStatus    Outcome = "status"     // a status path
	OutcomeBeacon    Outcome = "beacon"     // a path of the beacon
	OutcomeRedirect  Outcome = "redirect"   // redirected from HTTP to HTTPS
)

// isTraffic reports whether requests with this outcome use the service. The others
// only check or measure the gateway, or are sent again over HTTPS.
func (o Outcome) isTraffic() bool {
	return o != OutcomeStatus && o != OutcomeBeacon && o != OutcomeRedirect
}

// Counts are the counters of a gateway since it was made. They only grow,
// except for Late, which is about one period during which the location was
// disabled, and the gauges.
type Counts struct {
	Outcomes    map[Outcome]OutcomeCounts
	RelayedTo   map[routing.LocationName]uint64 // requests that a node of the location accepted
	Refused     map[Reason]uint64
	LateTotal   uint64 // late requests of all such periods
	Late        Late
	Connections int64  // open now, relay streams included
	Rejected    uint64 // connections above Limits.Connections
	Tunnels     int64  // WebSockets and other upgrades open now
	TunnelsEver uint64
	Relays      int64  // in progress
	Closes      uint64 // connections closed to move clients away
	Panics      uint64
	InFlight    int64 // requests being handled now, tunnels included

	RelayedStreams int64     // connections of listeners that peers have relayed here and that are open; Tunnels includes them
	ServedWhileOff time.Time // when a client was last served here although the location was disabled; zero if never

	ConnectionShare float64 // open connections of the listener with the most, as a share of Limits.Connections

	ChatterClosed uint64 // connections closed for sending much without making requests
	ResetsClosed  uint64 // HTTP/2 connections closed for resetting most of their requests
	LogDropped    uint64 // lines of the access log that its writer did not accept in time
}

// OutcomeCounts are the counters of one outcome.
type OutcomeCounts struct {
	Requests uint64
	Errors   uint64    // answers of 500 and above, and interrupted answers
	Aborted  uint64    // the client disconnected before the end
	Latency  Histogram // to the end of the answer, without tunnels
}

// Late counts the requests since the location was last disabled, from clients
// that still arrive although no DNS answer names it any more.
type Late struct {
	Since    time.Time // when it was disabled; zero if it never was
	Requests uint64
	Relayed  uint64
	Refused  uint64
	Last     time.Time // zero: there were none
	Ages     Histogram // time since Since
	Seconds  Histogram // the same, counted by the second
	Networks []Network // by Requests, most first
}

// Network is a client network, a /24 or a /48, of late requests. There are at
// most 4096; beyond that, a new one replaces the one with the fewest requests,
// and Over is by how much its Requests may be too high.
type Network struct {
	Prefix   netip.Prefix
	Requests uint64
	Over     uint64
	Last     time.Time
}

// account has the counters behind Counts, without locks except for the networks
// of late requests, which are spread over shards.
type account struct {
	outcomes    map[Outcome]*outcomeAccount // the map itself is never modified
	relayed     tally[routing.LocationName]
	refused     tally[Reason]
	late        lateness
	series      series
	conns       census
	tunnels     atomic.Int64
	tunnelsEver atomic.Uint64
	closes      atomic.Uint64
	panics      atomic.Uint64

	relayedStreams atomic.Int64
	servedWhileOff atomic.Pointer[time.Time]
}

type outcomeAccount struct {
	requests, errors, aborted atomic.Uint64
	latency                   histogram
}

func newAccount() *account {
	a := &account{outcomes: map[Outcome]*outcomeAccount{}}
	for _, o := range []Outcome{OutcomeHere, OutcomeRelayedIn, OutcomeRelayed, OutcomeRefused, OutcomeStatus, OutcomeBeacon, OutcomeRedirect} {
		a.outcomes[o] = &outcomeAccount{}
	}
	return a
}

func (a *account) relayedTo(l routing.LocationName) { a.relayed.add(l) }

// NoteServed records that a request or connection is served here, for
// Counts.ServedWhileOff. A disabled location still serves its direct name, and
// what peers relay to it.
func (g *Gateway) NoteServed() {
	if s := g.presence.now.Load(); s != nil && s.Off {
		g.account.servedWhileOff.Store(new(time.Now()))
	}
}

// count adds a finished exchange; broken: its answer was interrupted.
func (x *exchange) count(broken bool) {
	a := x.g.account
	o := a.outcomes[x.outcome]
	o.requests.Add(1)
	now := time.Now()
	took := now.Sub(x.start)
	x.broken = broken
	switch {
	case x.w.tunnel:
		a.tunnels.Add(-1)
	case (broken || x.w.failed) && x.gone():
		o.aborted.Add(1)
	case broken, x.w.status >= http.StatusInternalServerError && x.outcome.isTraffic():
		o.errors.Add(1)
	}
	if !x.w.tunnel {
		o.latency.observe(took)
	}
	if x.outcome == OutcomeRefused {
		a.refused.add(x.reason)
	}
	if x.outcome.isTraffic() {
		a.series.of(x.seriesKey()).count(x, took)
	}
	x.period.ended(x.outcome)
	x.logAccess(now, took)
	x.ended(took)
}

// Counts returns the present counters.
func (g *Gateway) Counts() Counts {
	a := g.account
	c := Counts{
		Outcomes: map[Outcome]OutcomeCounts{}, RelayedTo: a.relayed.snapshot(), Refused: a.refused.snapshot(),
		LateTotal: a.late.total.Load(), Late: a.late.snapshot(),
		Connections: a.conns.open.Load(), Rejected: a.conns.rejected.Load(),
		Tunnels: a.tunnels.Load(), TunnelsEver: a.tunnelsEver.Load(), Relays: g.relaying.Load(),
		Closes: a.closes.Load(), Panics: a.panics.Load(), InFlight: g.under.Load(),
		ChatterClosed: a.conns.chatter.Load(), ResetsClosed: a.conns.resets.Load(), RelayedStreams: a.relayedStreams.Load(),
	}
	if at := a.servedWhileOff.Load(); at != nil {
		c.ServedWhileOff = *at
	}
	for _, f := range g.all() {
		c.ConnectionShare = max(c.ConnectionShare, float64(f.listener.own.Load())/float64(g.o.Limits.Connections))
	}
	if g.access != nil {
		c.LogDropped = g.access.dropped.Load()
	}
	for name, o := range a.outcomes {
		c.Outcomes[name] = OutcomeCounts{
			Requests: o.requests.Load(), Errors: o.errors.Load(), Aborted: o.aborted.Load(), Latency: o.latency.snapshot(),
		}
	}
	return c
}

// tally counts by a key with few, known values. Its zero value is ready.
type tally[K comparable] struct{ m sync.Map } // K → *atomic.Uint64

func (t *tally[K]) add(k K) {
	n, ok := t.m.Load(k)
	if !ok {
		n, _ = t.m.LoadOrStore(k, new(atomic.Uint64))
	}
	n.(*atomic.Uint64).Add(1)
}

func (t *tally[K]) snapshot() map[K]uint64 {
	out := map[K]uint64{}
	t.m.Range(func(k, n any) bool {
		out[k.(K)] = n.(*atomic.Uint64).Load()
		return true
	})
	return out
}
