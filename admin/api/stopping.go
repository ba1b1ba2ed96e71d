package api

import (
	"strings"
	"time"
)

// OpenTraffic counts what is in progress, and would be cut off if the machines
// that serve it were stopped.
type OpenTraffic struct {
	Requests       int `json:"requests" doc:"HTTP requests in progress, including server-sent events, gRPC streams and downloads"`
	WebSockets     int `json:"webSockets" doc:"WebSockets and other upgraded connections. For a backend, they are counted as requests"`
	TCPConnections int `json:"tcpConnections" doc:"Connections of TCP listeners"`
	UDPSessions    int `json:"udpSessions" doc:"Sessions of UDP listeners"`
}

// Add adds the counts of other to o.
func (o *OpenTraffic) Add(other OpenTraffic) {
	o.Requests += other.Requests
	o.WebSockets += other.WebSockets
	o.TCPConnections += other.TCPConnections
	o.UDPSessions += other.UDPSessions
}

// IsZero reports whether nothing is open.
func (o OpenTraffic) IsZero() bool { return o == OpenTraffic{} }

// String lists the counts that are not zero, or returns "none".
func (o OpenTraffic) String() string {
	var parts []string
	add := func(n int, one, many string) {
		if n > 0 {
			parts = append(parts, Counted(n, one, many))
		}
	}
	add(o.Requests, "request or stream", "requests or streams")
	add(o.WebSockets, "WebSocket", "WebSockets")
	add(o.TCPConnections, "TCP connection", "TCP connections")
	add(o.UDPSessions, "UDP session", "UDP sessions")
	if len(parts) == 0 {
		return "none"
	}
	return strings.Join(parts, ", ")
}

// BackendTraffic is the traffic from a gateway in another location to a backend
// in a disabled location.
type BackendTraffic struct {
	Backend  string      `json:"backend" example:"orders-eu"`
	Node     string      `json:"node" doc:"Name of the gateway that sends the traffic"`
	Location string      `json:"location" doc:"ID of the gateway's location"`
	Open     OpenTraffic `json:"open"`
	LastUsed *time.Time  `json:"lastUsed,omitempty" doc:"When the gateway last sent a request or opened a connection to the backend"`
}
