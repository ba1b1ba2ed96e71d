package api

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
	Address      string `json:"address"`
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
