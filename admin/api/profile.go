package api

// Profile is one profile with its present state.
type Profile struct {
	Name          string `json:"name" doc:"Name relative to the zone" example:"shop"`
	FQDN          string `json:"fqdn" doc:"Fully qualified name" example:"shop.gtm.example.com."`
	Status        string `json:"profileStatus" enum:"Enabled,Disabled"`
	Method        string `json:"trafficRoutingMethod" enum:"Performance,Priority,Weighted,Geographic,MultiValue,Subnet"`
	TTL           uint32 `json:"ttl" doc:"Seconds"`
	MonitorStatus string `json:"profileMonitorStatus" enum:"CheckingEndpoints,Online,Degraded,Disabled,Inactive" doc:"Status as Azure defines it. It is Degraded if any endpoint is down"`
	Generated     bool   `json:"generated,omitempty" doc:"True for the profiles that Meridian creates for the DNS names of each location and gateway"`

	// Serving distinguishes states that Azure combines in Degraded.
	Serving string `json:"serving" enum:"available,drill,bestEffort,off" doc:"Tier of the endpoints that are returned. drill means that only endpoints in a drill are left, bestEffort that all enabled endpoints are down, and off that nothing is returned"`
	Why     string `json:"why" doc:"Explanation of the status" example:"2 of 3 endpoints are available; eu is down since 10:02:11 (timeout_connect)"`

	Failing   bool         `json:"failing,omitempty" doc:"Whether the service has the problem service_failing"`
	FailingIn List[string] `json:"failingIn,omitempty" nullable:"false" doc:"Locations where its application fails"`

	DirectNames map[string]string `json:"directNames,omitempty" doc:"Host names that test the service in one location, even if that is disabled, by location ID. Absent from lists"`

	Active *ActiveLocation `json:"active,omitempty" doc:"Active location. Absent unless the profile has singleActive"`

	Monitor   *MonitorConfig `json:"monitorConfig,omitempty" doc:"Probe settings. Absent if the profile has no probed endpoints"`
	Failover  *Failover      `json:"failover,omitempty" doc:"Failover times that result from the probe settings"`
	Endpoints List[Endpoint] `json:"endpoints" nullable:"false"`
	Settings  List[Setting]  `json:"settings" nullable:"false" doc:"Effective value, plan value and overrides of profileStatus"`
}

// ActiveLocation is the active location of a profile with singleActive, as one node sees it.
type ActiveLocation struct {
	Location   string `json:"location,omitempty" doc:"Location ID. Absent while none has been chosen, or if noMajority is true" example:"westus2"`
	NoMajority bool   `json:"noMajority,omitempty" doc:"Whether this node answers SERVFAIL for the profile, because it lacks a majority, cannot reach a location that may be active, or does not know which has the latest data"`
	Activated  bool   `json:"activated,omitempty" doc:"Whether an operator has activated the location, which turns off automatic failover and the majority rule"`
	Text       string `json:"text" doc:"The same information as a sentence"`

	Switching bool `json:"switching,omitempty" doc:"Whether the location gets no requests yet, because a switchover is not complete"`
	// Deposed is a pointer so that ActiveLocation is comparable.
	Deposed *List[string] `json:"deposed,omitempty" nullable:"false" doc:"Locations whose data may be stale, and which get no requests until they are released"`
}

// Switchover moves a profile with singleActive to another location.
type Switchover struct {
	Location string `json:"location" minLength:"1" maxLength:"64" doc:"Name or ID of the new active location" example:"westus2"`
	Pause    bool   `json:"pause,omitempty" doc:"Return once the previous location is drained, and hold requests until a call without pause"`
	Reason   string `json:"reason,omitempty" maxLength:"1024"`
}

// LocationRelease makes a deposed location a standby again.
type LocationRelease struct {
	Location string `json:"location" minLength:"1" maxLength:"64" doc:"Name or ID of the location" example:"westus2"`
	Reason   string `json:"reason,omitempty" maxLength:"1024"`
}

// ActivationPatch sets or clears the active location of a profile with singleActive.
type ActivationPatch struct {
	Location *string      `json:"location" nullable:"true" minLength:"1" maxLength:"64" doc:"Name or ID of the location to activate, or null to choose it automatically again" example:"westus2"`
	For      string       `json:"for,omitempty" maxLength:"32" doc:"Duration of the override, such as 30m or PT30M. By default, it lasts until it is removed" example:"30m"`
	Reason   string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass   List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety checks to skip. Requires a reason"`
}

// Endpoint is one endpoint of a profile with its present state.
type Endpoint struct {
	Name          string       `json:"name"`
	Target        string       `json:"target,omitempty" doc:"Host name or address"`
	Profile       string       `json:"profile,omitempty" doc:"Nested profile"`
	Location      string       `json:"location,omitempty" doc:"Location whose gateways are the target"`
	Place         string       `json:"endpointLocation,omitempty" doc:"Location in which the endpoint is"`
	Home          string       `json:"belongsTo,omitempty" doc:"Location whose overrides and drills the endpoint follows"`
	Status        string       `json:"endpointStatus" enum:"Enabled,Disabled"`
	MonitorStatus string       `json:"endpointMonitorStatus" enum:"CheckingEndpoint,Online,Degraded,Disabled,Inactive,Stopped,Unmonitored"`
	Tier          string       `json:"tier" enum:"off,degraded,drill,available" doc:"Tier of the endpoint. Only endpoints in the best tier are returned, and never those in off"`
	Candidate     bool         `json:"candidate" doc:"Whether the endpoint can be returned now"`
	Standby       bool         `json:"standby,omitempty" doc:"Whether the profile has singleActive, and another location is active"`
	Why           string       `json:"why" doc:"Explanation of the status"`
	Weight        int          `json:"weight,omitempty"`
	Priority      int          `json:"priority,omitempty"`
	GeoMapping    List[string] `json:"geoMapping,omitempty" nullable:"false"`
	Subnets       List[string] `json:"subnets,omitempty" nullable:"false" doc:"Client address ranges, written as first-last"`
	MinChild      int          `json:"minChildEndpoints,omitempty"`
	AlwaysServe   bool         `json:"alwaysServe,omitempty"`
	Addresses     List[string] `json:"addresses,omitempty" nullable:"false" doc:"Addresses that the target currently resolves to"`
	HealthTargets List[string] `json:"healthTargets" nullable:"false" doc:"IDs of the endpoint's targets under /v1/health"`

	Settings List[Setting] `json:"settings" nullable:"false" doc:"Effective values, plan values and overrides of endpointStatus and shed"`
}

// MonitorConfig holds the settings for probing targets.
type MonitorConfig struct {
	Protocol  string       `json:"protocol"` // package admin adds the enum
	Port      int          `json:"port" minimum:"0" maximum:"65535" doc:"0 for ICMP"`
	Path      string       `json:"path,omitempty"`
	Interval  float64      `json:"intervalInSeconds"`
	Timeout   float64      `json:"timeoutInSeconds"`
	Tolerated int          `json:"toleratedNumberOfFailures" minimum:"0" maximum:"9"`
	Rise      int          `json:"rise" minimum:"1" doc:"Number of consecutive successful probes after which a target is up again"`
	Failback  string       `json:"failback" enum:"auto,manual"`
	Expected  List[string] `json:"expectedStatusCodes" nullable:"false" doc:"Status ranges that count as success" example:"[\"200-202\"]"`

	FastInterval float64 `json:"fastIntervalInSeconds,omitempty" doc:"Time between probes while a failure is suspected. Absent if all probes keep the interval"`

	GRPCService  string `json:"grpcService,omitempty" doc:"Service that gRPC probes check. Absent if they check the server as a whole"`
	BodyContains string `json:"bodyContains,omitempty" doc:"Text that the response body must contain"`
	BodyRegex    string `json:"bodyRegex,omitempty" doc:"Regular expression that the response body must match"`

	AdditionalChecks List[string] `json:"additionalChecks,omitempty" nullable:"false" doc:"Further checks that must pass, such as TCP :6379"`
}

// Failover is the time in seconds until clients stop using a failed endpoint,
// calculated from the settings. Detection is the time from the failure until the
// endpoint is marked down. The time for clients adds the TTL for which resolvers cache
// the answer.
type Failover struct {
	DetectionBest  float64 `json:"detectionBestSeconds" doc:"Shortest detection time, which is tolerated failures × the fast interval, or else the interval. It applies if connections are refused just before a probe"`
	DetectionWorst float64 `json:"detectionWorstSeconds" doc:"Longest detection time, which is detectionBest + interval + timeout, plus the fast interval if there is one. It applies if probes start to time out just after a probe"`
	ClientsBest    float64 `json:"clientsBestSeconds" doc:"detectionBest + TTL"`
	ClientsWorst   float64 `json:"clientsWorstSeconds" doc:"detectionWorst + TTL"`
	AzureFormula   float64 `json:"azureFormulaSeconds" doc:"Failover time according to Azure's formula, (interval + timeout) × (tolerated failures + 1) + TTL. Meridian never takes longer"`
	BehindGateway  float64 `json:"behindGatewayWorstSeconds" doc:"Longest failover time for an API gateway that caches the resolved address for two minutes"`
}

// Profiles is a list of profiles.
type Profiles struct {
	Profiles List[Profile] `json:"profiles" nullable:"false" doc:"Profiles in plan order"`
	Total    int           `json:"total" doc:"Number of profiles, including those beyond the limit"`
}
