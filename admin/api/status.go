package api

import "time"

// Status is a summary of the node and the cluster.
type Status struct {
	OK        bool          `json:"ok" doc:"Whether there are no warnings or critical problems"`
	Problems  List[Problem] `json:"problems" nullable:"false" doc:"Current problems, most serious first. Includes the critical problems and failed backends of other nodes"`
	Causes    List[Cause]   `json:"causes,omitempty" nullable:"false" doc:"The problems grouped by their common cause, most serious first"`
	Node      string        `json:"node"`
	Location  string        `json:"location,omitempty" doc:"Id"`
	Display   string        `json:"locationName,omitempty" doc:"Name of the location as written in the node file" example:"West US 2"`
	Roles     List[string]  `json:"roles" nullable:"false"`
	Version   string        `json:"version" doc:"Meridian version"`
	Started   time.Time     `json:"started"`
	Zone      string        `json:"zone" example:"gtm.example.com."`
	DNSOnly   bool          `json:"dnsOnly,omitempty" doc:"Whether no node has the gateway role, so that no requests are counted"`
	Serving   bool          `json:"serving" doc:"Whether the node has an active plan"`
	Plan      Plan          `json:"plan"`
	Listeners List[string]  `json:"listeners" nullable:"false" doc:"Open sockets, each written as role, network and address" example:"[\"dns udp 127.0.0.1:53\"]"`

	Profiles  Count `json:"profiles" doc:"Profile counts. A profile is bad if it returns unhealthy endpoints or nothing"`
	Endpoints Count `json:"endpoints" doc:"Endpoint counts. An endpoint is bad if it is Degraded"`
	Locations Count `json:"locations" doc:"Location counts. A location is bad if it is Degraded, and off if it is disabled"`
	Targets   Count `json:"targets" doc:"Target counts. A target is bad if it is down"`

	Defined *DefinedCounts `json:"defined,omitempty" doc:"Counts without the profiles that Meridian generates for each location and gateway"`

	Services List[ServiceStatus] `json:"services,omitempty" nullable:"false" doc:"Up to 1000 profiles that clients use, with their state in each location. Those with problems come first"`

	ProfileDefaults map[string]any `json:"profileDefaults,omitempty" doc:"Keys that a profile with targets inherits from the plan's profileDefaults and the built-in defaults"`

	LimitedTo List[string] `json:"limitedTo,omitempty" nullable:"false" doc:"Profiles that the caller is limited to. If present, ok, problems and services cover only those"`

	Headroom List[Headroom] `json:"headroom,omitempty" nullable:"false" doc:"Whether the loss of each location could be absorbed at the peak of the last 24 hours. It does not affect ok"`

	Units List[Autoscale] `json:"units,omitempty" nullable:"false" doc:"Scaling state of the locations that can be scaled or have a scaling operation"`

	Nodes   Count  `json:"nodes" doc:"Counts of registered nodes, including this one. A node is good if it is alive, and off if it is leaving or has left"`
	Writer  string `json:"writer,omitempty" doc:"Name of the primary. Absent if no node is eligible yet"`
	Cluster bool   `json:"cluster" doc:"Whether this node's node file has a cluster section"`

	Queries    uint64 `json:"queries" doc:"Number of DNS queries answered since the node started"`
	Generation uint64 `json:"generation" doc:"Generation of the current routing state"`

	Audit *AuditHead `json:"audit,omitempty" doc:"Last entry of this node's audit log. Store it elsewhere to detect later truncation or rewriting"`
}

// DefinedCounts counts the profiles that are not generated, and their endpoints.
type DefinedCounts struct {
	Profiles  Count `json:"profiles"`
	Endpoints Count `json:"endpoints"`
}

// ServiceStatus is one row of the grid of services by location.
type ServiceStatus struct {
	Profile   string            `json:"profile"`
	Host      string            `json:"host" example:"pay.gtm.example.com"`
	Locations map[string]string `json:"locations" doc:"State by location ID: up, unchecked, checking, draining, drill, maintenance, degraded, down or disabled"`
	Steering  map[string]string `json:"steering,omitempty" doc:"Short description of the finding of automatic steering, by location ID"`

	SteeringState string `json:"steeringState,omitempty" enum:"active,stopped" doc:"Whether an operator has stopped automatic steering. Absent unless the profile has steering: apply"`

	Active *ActiveLocation `json:"active,omitempty" doc:"Active location. Absent unless the profile has singleActive"`
}

// Count counts things by their state.
type Count struct {
	Total int `json:"total"`
	Good  int `json:"good"`
	Bad   int `json:"bad"`
	Off   int `json:"off"`

	Failing int `json:"failing,omitempty" doc:"Good profiles or locations whose application fails"`
}

// Plan describes the active plan.
type Plan struct {
	Source    string     `json:"source" doc:"File that the plan was read from, or disk if it was restored from the data directory" example:"service.yaml"`
	Hash      string     `json:"hash" doc:"SHA-256 of the service document and its files, in hexadecimal"`
	Serial    uint32     `json:"serial" doc:"SOA serial of the zone"`
	Applied   *time.Time `json:"applied,omitempty"`
	Rejected  string     `json:"rejected,omitempty" doc:"Reason that a newer service document was rejected"`
	Durable   bool       `json:"durable" doc:"Whether the plan has been saved to this node's disk"`
	Provision bool       `json:"provisional,omitempty" doc:"Whether the plan was read from a file by a node other than the primary. Any plan from the primary replaces it"`
}

// Ready reports whether the node is ready to serve.
type Ready struct {
	Ready   bool         `json:"ready"`
	Reasons List[string] `json:"reasons" nullable:"false" doc:"Reasons that the node is not ready. For a ready node, the addresses that it has not bound yet"`
}

// Alive is the response to a liveness check.
type Alive struct {
	Status string `json:"status" enum:"alive"`
}
