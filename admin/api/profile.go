package api

import "time"

// Profile is one profile with its present state.
type Profile struct {
	Name          string `json:"name" doc:"Name relative to the zone" example:"shop"`
	FQDN          string `json:"fqdn" doc:"Fully qualified name" example:"shop.gtm.example.com."`
	Status        string `json:"profileStatus" enum:"Enabled,Disabled"`
	Method        string `json:"trafficRoutingMethod" enum:"Performance,Priority,Weighted,Geographic,MultiValue,Subnet"`
	TTL           uint32 `json:"ttl" doc:"Seconds"`
	MonitorStatus string `json:"profileMonitorStatus" enum:"CheckingEndpoints,Online,Degraded,Disabled,Inactive" doc:"Azure's: one bad endpoint makes it Degraded"`

	// Serving distinguishes states that Azure combines in Degraded.
	Serving string `json:"serving" enum:"available,drill,bestEffort,off" doc:"What is answered: available endpoints; endpoints in a drill because nothing else is left; endpoints known to be down because nothing else is on; nothing"`
	Why     string `json:"why" doc:"The reason in a sentence" example:"2 of 3 endpoints are available; eu is down since 10:02:11 (timeout_connect)"`

	Monitor   *MonitorConfig `json:"monitorConfig,omitempty" doc:"Absent when nothing is probed for this profile"`
	Failover  *Failover      `json:"failover,omitempty" doc:"How long a failover takes by these settings"`
	Endpoints List[Endpoint] `json:"endpoints" nullable:"false"`
	Settings  List[Setting]  `json:"settings" nullable:"false" doc:"profileStatus: what counts, what the plan says, what operators ordered"`
}

// Endpoint is one endpoint of a profile with its present state.
type Endpoint struct {
	Name          string       `json:"name"`
	Target        string       `json:"target,omitempty" doc:"Host name or address"`
	Profile       string       `json:"profile,omitempty" doc:"Nested profile"`
	Location      string       `json:"location,omitempty" doc:"Location whose gateways are the target"`
	Place         string       `json:"endpointLocation,omitempty" doc:"Where the endpoint is"`
	Status        string       `json:"endpointStatus" enum:"Enabled,Disabled"`
	MonitorStatus string       `json:"endpointMonitorStatus" enum:"CheckingEndpoint,Online,Degraded,Disabled,Inactive,Stopped,Unmonitored"`
	Tier          string       `json:"tier" enum:"off,degraded,drill,available" doc:"Endpoints of the highest tier above off are answered"`
	Candidate     bool         `json:"candidate" doc:"Whether it may be answered now"`
	Why           string       `json:"why" doc:"The reason in a sentence"`
	Weight        int          `json:"weight,omitempty"`
	Priority      int          `json:"priority,omitempty"`
	GeoMapping    List[string] `json:"geoMapping,omitempty" nullable:"false"`
	Subnets       List[string] `json:"subnets,omitempty" nullable:"false" doc:"Client ranges, first-last"`
	MinChild      int          `json:"minChildEndpoints,omitempty"`
	AlwaysServe   bool         `json:"alwaysServe,omitempty"`
	Addresses     List[string] `json:"addresses,omitempty" nullable:"false" doc:"Addresses that stand for the target now"`
	HealthTargets List[string] `json:"healthTargets" nullable:"false" doc:"Ids under /v1/health"`

	Settings List[Setting] `json:"settings" nullable:"false" doc:"endpointStatus and shed: what counts, what the plan says, what operators ordered"`
}

// MonitorConfig is how targets are probed.
type MonitorConfig struct {
	Protocol  string       `json:"protocol" enum:"HTTP,HTTPS,TCP"`
	Port      int          `json:"port" minimum:"1" maximum:"65535"`
	Path      string       `json:"path,omitempty"`
	Interval  float64      `json:"intervalInSeconds"`
	Timeout   float64      `json:"timeoutInSeconds"`
	Tolerated int          `json:"toleratedNumberOfFailures" minimum:"0" maximum:"9"`
	Rise      int          `json:"rise" minimum:"1" doc:"Successful probes in a row that bring a target back"`
	Failback  string       `json:"failback" enum:"auto,manual"`
	Expected  List[string] `json:"expectedStatusCodes" nullable:"false" doc:"Status ranges that count as success" example:"[\"200-202\"]"`
}

// Failover is how long it takes until clients have left a failed endpoint,
// calculated from the settings, in seconds. Detection is from the failure to
// the verdict; clients adds the TTL in resolvers' caches.
type Failover struct {
	DetectionBest  float64 `json:"detectionBestSeconds" doc:"interval × tolerated: refused at once, failure just before a probe"`
	DetectionWorst float64 `json:"detectionWorstSeconds" doc:"interval × (tolerated + 1) + timeout: probes time out, failure just after a probe"`
	ClientsBest    float64 `json:"clientsBestSeconds" doc:"detectionBest + TTL"`
	ClientsWorst   float64 `json:"clientsWorstSeconds" doc:"detectionWorst + TTL"`
	AzureFormula   float64 `json:"azureFormulaSeconds" doc:"(interval + timeout) × (tolerated + 1) + TTL: what Azure's support gives; never exceeded here"`
	BehindGateway  float64 `json:"behindGatewayWorstSeconds" doc:"clientsWorst and the two minutes an API gateway keeps a resolved backend"`
}

// Profiles is a list of profiles.
type Profiles struct {
	Profiles List[Profile] `json:"profiles" nullable:"false" doc:"In the order of the service document; at most limit"`
	Total    int           `json:"total"`
}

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

// GeoResult is the known location of a client address.
type GeoResult struct {
	Address   string       `json:"address"`
	Unwrapped string       `json:"unwrapped,omitempty" doc:"The address it stands for, when it is v4-mapped, 6to4 or Teredo"`
	Block     string       `json:"block" doc:"Block of the client table"`
	Code      string       `json:"code" doc:"Most specific geographic code known" example:"US-WA"`
	Codes     List[string] `json:"codes" nullable:"false" doc:"Most specific first, up to WORLD" example:"[\"US-WA\",\"US\",\"GEO-NA\",\"WORLD\"]"`
	Ranking   List[string] `json:"ranking" nullable:"false" doc:"Ids of locations, nearest first"`
	Source    string       `json:"source,omitempty" doc:"Where the knowledge comes from: a database, an override, the embedded table"`
}

// Zone is the delegation that the parent zone must have, and whether it has it.
type Zone struct {
	Name        string       `json:"name" example:"gtm.example.com."`
	Parent      string       `json:"parent,omitempty" doc:"Parent zone, when it was found"`
	Serial      uint32       `json:"serial"`
	NameServers List[NS]     `json:"nameServers" nullable:"false"`
	Lines       List[string] `json:"lines" nullable:"false" doc:"NS and glue records for the parent zone, in zone-file syntax"`
	Check       *ZoneCheck   `json:"check,omitempty" doc:"Last comparison; absent before the first"`
}

// NS is one name server of the zone.
type NS struct {
	Name      string       `json:"name"`
	Addresses List[string] `json:"addresses" nullable:"false" doc:"Glue, when the name is inside the zone"`
}

// ZoneCheck is one comparison of the delegation with the name servers' answers.
type ZoneCheck struct {
	At    time.Time       `json:"at"`
	OK    bool            `json:"ok"`
	Asked List[ZoneProbe] `json:"asked" nullable:"false"`
	Text  List[string]    `json:"text" nullable:"false" doc:"What differs, one sentence each"`
}

// ZoneProbe is one query to one server.
type ZoneProbe struct {
	Server    string `json:"server" doc:"Address and port"`
	Role      string `json:"role" enum:"parent,nameServer"`
	Transport string `json:"transport" enum:"udp,tcp"`
	OK        bool   `json:"ok"`
	Detail    string `json:"detail,omitempty"`
}
