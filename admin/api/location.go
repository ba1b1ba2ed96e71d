package api

import "time"

// Location is one region of the service with its present state.
type Location struct {
	ID             string        `json:"id" doc:"Name in lower case, letters and digits only" example:"westus2"`
	Name           string        `json:"name" example:"West US 2"`
	Primary        bool          `json:"primary,omitempty"`
	DisableGateway bool          `json:"disableGateway"`
	Status         string        `json:"status" enum:"CheckingEndpoint,Online,Degraded,Disabled,Inactive,Stopped,Unmonitored"`
	Why            string        `json:"why" doc:"The reason in a sentence"`
	Latitude       *float64      `json:"latitude,omitempty"`
	Longitude      *float64      `json:"longitude,omitempty"`
	MinHealthy     int           `json:"minHealthyGateways"`
	Gateways       List[Gateway] `json:"gateways" nullable:"false"`
	Settings       List[Setting] `json:"settings" nullable:"false" doc:"disableGateway and shed: what counts, what the plan says, what operators ordered"`
	Capacity       int           `json:"capacity,omitempty" doc:"Nodes it shall have (sku.capacity); absent: not set"`
	LiveNodes      int           `json:"liveNodes" doc:"Registered nodes that can be reached"`
	Nodes          List[string]  `json:"nodes" nullable:"false" doc:"Names of its registered nodes"`
	Zones          List[string]  `json:"zones" nullable:"false"`
	NetworkType    string        `json:"virtualNetworkType,omitempty" enum:"External,Internal"`
	Arrivals       *Arrivals     `json:"arrivals,omitempty" doc:"Only of one location"`
	Regional       string        `json:"regionalName,omitempty" doc:"Name that answers this location, healthy or not"`
	Direct         string        `json:"directName,omitempty" doc:"Name that always answers this location, even when it is disabled"`
}

// Gateway is one address of one node's gateway.
type Gateway struct {
	Node         string `json:"node"`
	Address      string `json:"address" doc:"IP address or host name"`
	Behind       bool   `json:"behind,omitempty" doc:"The node is behind the location's load balancer, so its address is not in the location's DNS answers"`
	Verdict      string `json:"verdict" enum:"unchecked,up,down"`
	Warmup       int    `json:"warmup,omitempty" minimum:"1" maximum:"15" doc:"While it warms up (slowStart): sixteenths of the location's answers that have it"`
	State        string `json:"state,omitempty" enum:"active,leaving,left" doc:"What the node says of itself"`
	HealthTarget string `json:"healthTarget,omitempty" doc:"Id under /v1/health"`
}

// Locations is a list of locations.
type Locations struct {
	Locations List[Location] `json:"locations" nullable:"false"`
}

// LocationOrder adds a location to the plan.
type LocationOrder struct {
	Name      string       `json:"name" minLength:"1" maxLength:"255" example:"Brazil South"`
	ID        string       `json:"id,omitempty" maxLength:"63" pattern:"^[a-z0-9]*$" doc:"Follows from the name without" example:"brazilsouth"`
	Capacity  int          `json:"capacity,omitempty" minimum:"1" maximum:"10000" doc:"Nodes it shall have (sku.capacity)"`
	Zones     List[string] `json:"zones,omitempty" nullable:"false" maxItems:"16"`
	Latitude  *float64     `json:"latitude,omitempty" minimum:"-90" maximum:"90"`
	Longitude *float64     `json:"longitude,omitempty" minimum:"-180" maximum:"180"`
	Disabled  *bool        `json:"disableGateway,omitempty" doc:"Whether it starts switched off; true without"`
	Reason    string       `json:"reason,omitempty" maxLength:"1024"`
}

// Sku is the size of a location.
type Sku struct {
	Capacity int    `json:"capacity" minimum:"1" maximum:"10000" doc:"Nodes the location shall have"`
	Reason   string `json:"reason,omitempty" maxLength:"1024"`
}

// Arrivals are the requests that arrive at the gateways of a location, over all
// its nodes.
type Arrivals struct {
	Served     uint64       `json:"served" doc:"Requests served here, since the nodes started"`
	Relayed    uint64       `json:"relayed" doc:"Requests that came while the location was off and were carried to another"`
	Refused    uint64       `json:"refused" doc:"Requests that came while it was off and were refused"`
	Mode       string       `json:"mode,omitempty" enum:"relay,refuse" doc:"What happens to late requests; absent while the location is on"`
	OffSince   *time.Time   `json:"offSince,omitempty"`
	LastLate   *time.Time   `json:"lastLate,omitempty" doc:"When the last late request came"`
	Networks   int          `json:"networks" doc:"Client networks late requests came from, while the location is off"`
	From       List[string] `json:"from" nullable:"false" doc:"Some of them, those that came last first"`
	PastTTL    int          `json:"networksPastTTL" doc:"Of these networks, those whose clients still came 10 s after the largest TTL had passed: they keep DNS answers for too long"`
	PastFrom   List[string] `json:"fromPastTTL,omitempty" nullable:"false" doc:"Some of them, those that came last first"`
	T50        *float64     `json:"t50Seconds,omitempty" doc:"Half of the late requests came within this time after the location went off"`
	T95        *float64     `json:"t95Seconds,omitempty"`
	T99        *float64     `json:"t99Seconds,omitempty"`
	SafeToStop bool         `json:"safeToStop" doc:"The location is disabled, nothing is open at its gateways or from other gateways to its backends, neither has had traffic for 10 minutes, and no counts are missing"`
	Text       string       `json:"text" doc:"Whether it is safe to stop, and if not, why" example:"not yet safe to stop: open at its gateways: 2 WebSockets"`
	Unknown    List[string] `json:"unknown,omitempty" nullable:"false" doc:"Nodes whose counts are not in: they could not be asked"`

	Open     *OpenTraffic         `json:"open,omitempty" doc:"Open at the location's gateways, except those in unknown and outdated. Absent if they are not Meridian gateways"`
	Backends List[BackendTraffic] `json:"backends,omitempty" nullable:"false" doc:"While the location is disabled: its backends that other gateways have open or have used in the last 10 minutes"`
	Outdated List[string]         `json:"outdated,omitempty" nullable:"false" doc:"Nodes that run an older version, which does not report open traffic"`
}
