package api

import "time"

// Location is one region of the service with its present state.
type Location struct {
	ID             string                `json:"id" doc:"The location's name in lower case, with only its letters and digits" example:"westus2"`
	Name           string                `json:"name" example:"West US 2"`
	Primary        bool                  `json:"primary,omitempty"`
	DisableGateway bool                  `json:"disableGateway"`
	Status         string                `json:"status" enum:"CheckingEndpoint,Online,Degraded,Disabled,Inactive,Stopped,Unmonitored"`
	Why            string                `json:"why" doc:"Explanation of the status"`
	Latitude       *float64              `json:"latitude,omitempty"`
	Longitude      *float64              `json:"longitude,omitempty"`
	MinHealthy     int                   `json:"minHealthyGateways"`
	Gateways       List[Gateway]         `json:"gateways" nullable:"false"`
	Settings       List[Setting]         `json:"settings" nullable:"false" doc:"Effective values, plan values and overrides of disableGateway and shed"`
	Profiles       List[ProfileSettings] `json:"profiles,omitempty" nullable:"false" doc:"Profiles that have their own overrides in this location"`
	Capacity       int                   `json:"capacity,omitempty" doc:"Expected number of nodes (sku.capacity), if it is set"`
	LiveNodes      int                   `json:"liveNodes" doc:"Number of registered nodes that are reachable"`
	Nodes          List[string]          `json:"nodes" nullable:"false" doc:"Names of the location's registered nodes"`
	Zones          List[string]          `json:"zones" nullable:"false"`
	NetworkType    string                `json:"virtualNetworkType,omitempty" enum:"External,Internal"`
	Arrivals       *Arrivals             `json:"arrivals,omitempty" doc:"Traffic that arrives at the location. Not included in lists"`
	Regional       string                `json:"regionalName,omitempty" doc:"DNS name that returns this location, even if it is unhealthy"`
	Direct         string                `json:"directName,omitempty" doc:"DNS name that always returns this location, even if it is disabled"`

	Failing List[string] `json:"failing,omitempty" nullable:"false" doc:"Services whose application fails here"`
}

// ProfileSettings holds the overrides of one profile in a location.
type ProfileSettings struct {
	Profile  string        `json:"profile"`
	Settings List[Setting] `json:"settings" nullable:"false" doc:"Effective values and overrides of disableLocation and shedLocation"`
}

// Gateway is one address of a node's gateway or of a load balancer.
type Gateway struct {
	Node         string `json:"node"`
	Address      string `json:"address" doc:"IP address or host name"`
	Behind       bool   `json:"behind,omitempty" doc:"The node is behind the location's load balancer, so its address is not in the location's DNS answers"`
	Verdict      string `json:"verdict" enum:"unchecked,up,down"`
	Warmup       int    `json:"warmup,omitempty" minimum:"1" maximum:"15" doc:"During warm-up (slowStart), the gateway's share of the location's answers in sixteenths"`
	State        string `json:"state,omitempty" enum:"active,leaving,left" doc:"State that the node reports"`
	HealthTarget string `json:"healthTarget,omitempty" doc:"ID of the target under /v1/health"`

	Nodes []string `json:"nodes,omitempty" doc:"For a load balancer, the nodes that advertise it and are not stopping"`
}

// Locations is a list of locations.
type Locations struct {
	Locations List[Location] `json:"locations" nullable:"false"`
}

// LocationOrder is a request to add a location to the plan.
type LocationOrder struct {
	Name      string       `json:"name" minLength:"1" maxLength:"255" example:"Brazil South"`
	ID        string       `json:"id,omitempty" maxLength:"63" pattern:"^[a-z0-9]*$" doc:"ID of the location. By default, it is derived from the name" example:"brazilsouth"`
	Capacity  int          `json:"capacity,omitempty" minimum:"1" maximum:"10000" doc:"Expected number of nodes (sku.capacity)"`
	Zones     List[string] `json:"zones,omitempty" nullable:"false" maxItems:"16"`
	Latitude  *float64     `json:"latitude,omitempty" minimum:"-90" maximum:"90"`
	Longitude *float64     `json:"longitude,omitempty" minimum:"-180" maximum:"180"`
	Disabled  *bool        `json:"disableGateway,omitempty" doc:"Whether the location starts disabled. The default is true"`
	Reason    string       `json:"reason,omitempty" maxLength:"1024"`
}

// Sku is the size of a location.
type Sku struct {
	Capacity int    `json:"capacity" minimum:"1" maximum:"10000" doc:"Expected number of nodes (sku.capacity)"`
	Reason   string `json:"reason,omitempty" maxLength:"1024"`
}

// Arrivals are the requests that arrive at the gateways of a location, over all
// its nodes.
type Arrivals struct {
	Served     uint64       `json:"served" doc:"Number of requests served at this location since its nodes started"`
	Relayed    uint64       `json:"relayed" doc:"Number of requests that arrived while the location was disabled and were relayed"`
	Refused    uint64       `json:"refused" doc:"Number of requests that arrived while the location was disabled and were refused"`
	Mode       string       `json:"mode,omitempty" enum:"relay,refuse" doc:"Handling of late requests. Absent while the location is enabled"`
	OffSince   *time.Time   `json:"offSince,omitempty"`
	LastLate   *time.Time   `json:"lastLate,omitempty" doc:"Time of the last late request"`
	Networks   int          `json:"networks" doc:"Number of client networks that have sent late requests since the location was disabled"`
	From       List[string] `json:"from" nullable:"false" doc:"Examples of those networks, most recent first"`
	PastTTL    int          `json:"networksPastTTL" doc:"Number of those networks that still sent requests 10 s after the largest TTL had expired, which means that they cache DNS answers for too long"`
	PastFrom   List[string] `json:"fromPastTTL,omitempty" nullable:"false" doc:"Examples of those networks, most recent first"`
	T50        *float64     `json:"t50Seconds,omitempty" doc:"Time from disabling the location until half of the late requests had arrived"`
	T95        *float64     `json:"t95Seconds,omitempty"`
	T99        *float64     `json:"t99Seconds,omitempty"`
	SafeToStop bool         `json:"safeToStop" doc:"The location is disabled, nothing is open at its gateways or from other gateways to its backends, neither has had traffic for 10 minutes, and no counts are missing"`
	Text       string       `json:"text" doc:"Whether it is safe to stop, and if not, why" example:"not yet safe to stop: open at its gateways: 2 WebSockets"`
	Unknown    List[string] `json:"unknown,omitempty" nullable:"false" doc:"Nodes that did not respond, so that their counts are missing"`

	Open     *OpenTraffic         `json:"open,omitempty" doc:"Open at the location's gateways, except those in unknown. Absent if they are not Meridian gateways"`
	Backends List[BackendTraffic] `json:"backends,omitempty" nullable:"false" doc:"While the location is disabled: its backends that other gateways have open or have used in the last 10 minutes"`
}
