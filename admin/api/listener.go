package api

import "time"

// Listener is a port for connections or datagrams of any protocol, with its state
// at each gateway.
type Listener struct {
	Name         string              `json:"name" example:"mqtt"`
	Protocol     string              `json:"protocol" enum:"TCP,UDP"`
	Port         int                 `json:"port" example:"8883"`
	TLS          string              `json:"tls,omitempty" enum:"terminate,passthrough" doc:"Absent: octets are passed on as they come"`
	Backend      string              `json:"backend,omitempty" doc:"Backend or pool that gets the clients without a route; absent: they are refused" example:"brokers"`
	Routes       List[ListenerRoute] `json:"routes" nullable:"false"`
	IdleSeconds  float64             `json:"idleSeconds" doc:"How long a client may be idle"`
	DrainSeconds float64             `json:"drainSeconds" doc:"How long open connections stay after their location was disabled"`
	Nodes        List[ListenerState] `json:"nodes" nullable:"false" doc:"Each gateway that has it, by location and name; of nodes not seen lately, their last report"`
}

// ListenerRoute is what gets the clients that ask for some server names.
type ListenerRoute struct {
	ServerNames List[string] `json:"serverNames" nullable:"false" example:"[\"db.example.com\"]"`
	Backend     string       `json:"backend"`
}

// ListenerState is the state of a listener at one gateway. Its counters begin with
// the node.
type ListenerState struct {
	Node      string                `json:"node" doc:"Name of the node"`
	Location  string                `json:"location" doc:"Id of its location"`
	At        time.Time             `json:"at" doc:"When it was so"`
	Addresses List[ListenerAddress] `json:"addresses" nullable:"false"`
	Open      int                   `json:"open" doc:"Connections or UDP sessions now"`
	Outcomes  map[string]uint64     `json:"outcomes" doc:"Those that have ended: here, relayed to another location, relayed_in from one, refused, check (a load balancer looked whether the port is open)"`
	Reasons   map[string]uint64     `json:"reasons" doc:"Why some were refused or cut off"`
	Received  int64                 `json:"receivedBytes" doc:"From clients"`
	Sent      int64                 `json:"sentBytes" doc:"To clients"`
}

// ListenerAddress is an address of a listener.
type ListenerAddress struct {
	Address string     `json:"address" example:"0.0.0.0:8883"`
	Bound   bool       `json:"bound"`
	Since   *time.Time `json:"since,omitempty"`
	Problem string     `json:"problem,omitempty" doc:"Why it is not bound; it is tried again" example:"bind: address already in use"`
}

// Listeners is a list of listeners.
type Listeners struct {
	Listeners List[Listener] `json:"listeners" nullable:"false"`
}
