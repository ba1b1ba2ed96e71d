package stats

import (
	"net/netip"
	"time"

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

// IsTraffic reports whether requests with this outcome use the service. The others
// only check or measure the gateway, or are sent again over HTTPS.
func (o Outcome) IsTraffic() bool {
	return o != OutcomeStatus && o != OutcomeBeacon && o != OutcomeRedirect
}

// Counts is a snapshot of a gateway's counters and gauges. The counters are cumulative
// since the gateway was created, except for Late, which covers only the latest period
// in which the location was disabled.
type Counts struct {
	Outcomes    map[Outcome]OutcomeCounts
	Clients     ClientCounts
	RelayedTo   map[routing.LocationName]uint64 // relayed requests, by the location that accepted them
	Refused     map[string]uint64               // by gateway.Reason
	LateTotal   uint64                          // late requests over all periods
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
	Refused   uint64 // got any other error that this gateway generated, apart from a maintenance page
	Abandoned uint64 // the client left before the end of the response
}

// Late counts the late requests since the location was last disabled. A request is late
// if it arrives although DNS answers no longer include the location, typically because
// the client has cached an old answer.
type Late struct {
	Since    time.Time // when the location was disabled; zero if it never was
	Requests uint64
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
