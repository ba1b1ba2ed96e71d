package api

import "time"

// Listener is a port for connections or datagrams of any protocol, with its state
// at each gateway.
type Listener struct {
	Name         string              `json:"name" example:"mqtt"`
	Protocol     string              `json:"protocol" enum:"TCP,UDP"`
	Port         int                 `json:"port" example:"8883"`
	TLS          string              `json:"tls,omitempty" enum:"terminate,passthrough" doc:"TLS mode. Absent if bytes are forwarded unchanged"`
	ALPN         List[string]        `json:"alpn,omitempty" nullable:"false" doc:"Application protocols that the gateway negotiates, in order of preference"`
	Backend      string              `json:"backend,omitempty" doc:"Backend or pool for connections that match no route. If it is absent, those connections are refused" example:"brokers"`
	Routes       List[ListenerRoute] `json:"routes" nullable:"false"`
	IdleSeconds  float64             `json:"idleSeconds" doc:"Idle timeout"`
	DrainSeconds float64             `json:"drainSeconds" doc:"Time for which open connections continue after their location is disabled"`
	Nodes        List[ListenerState] `json:"nodes" nullable:"false" doc:"State at each gateway, sorted by location and name. For an unreachable gateway, this is its last report"`
	Silent       List[string]        `json:"silent,omitempty" nullable:"false" doc:"Gateways that did not respond. Their entries in nodes are old or missing"`
}

// ListenerRoute routes the clients that request certain server names.
type ListenerRoute struct {
	ServerNames List[string] `json:"serverNames" nullable:"false" example:"[\"db.example.com\"]"`
	Backend     string       `json:"backend"`
	ALPN        List[string] `json:"alpn,omitempty" nullable:"false" doc:"Application protocols, if they differ from those of the listener"`
}

// ListenerState is the state of a listener at one gateway. Its counters reset when the
// node restarts.
type ListenerState struct {
	Node      string                `json:"node" doc:"Name of the node"`
	Location  string                `json:"location" doc:"ID of the node's location"`
	At        time.Time             `json:"at" doc:"Time of the report"`
	Addresses List[ListenerAddress] `json:"addresses" nullable:"false"`
	Open      int                   `json:"open" doc:"Number of open connections or UDP sessions"`
	Outcomes  map[string]uint64     `json:"outcomes" doc:"Number of finished connections by outcome: here (served locally), relayed, relayed_in (received from another location), refused, or check (a load balancer's port check)"`
	Reasons   map[string]uint64     `json:"reasons" doc:"Number of refused or aborted connections by reason"`
	Received  int64                 `json:"receivedBytes" doc:"Bytes received from clients"`
	Sent      int64                 `json:"sentBytes" doc:"Bytes sent to clients"`
}

// ListenerAddress is an address of a listener.
type ListenerAddress struct {
	Address string     `json:"address" example:"0.0.0.0:8883"`
	Bound   bool       `json:"bound"`
	Since   *time.Time `json:"since,omitempty"`
	Problem string     `json:"problem,omitempty" doc:"Reason that the port is not bound. The gateway keeps retrying" example:"bind: address already in use"`
}

// Listeners is a list of listeners.
type Listeners struct {
	Listeners List[Listener] `json:"listeners" nullable:"false"`
}
