package api

import "time"

// Backend is one backend of the plan, with its state at each gateway.
type Backend struct {
	Name          string             `json:"name" example:"test1"`
	URL           string             `json:"url" doc:"URL of the backend, without credentials or query string" example:"http://10.0.0.5/api/test"`
	Region        string             `json:"region,omitempty" doc:"ID of the backend's location, if the plan sets one"`
	Disabled      bool               `json:"disabled" doc:"Whether an operator has disabled the backend"`
	LocationState string             `json:"locationState,omitempty" enum:"disabled,lost" doc:"disabled: its location is disabled, so pools use it only if no other member is available. lost: a drill simulates the loss of its location, so attempts to reach it fail. Absent otherwise"`
	Rule          string             `json:"rule,omitempty" doc:"Description of the circuit breaker rule. Absent if the backend has none" example:"3 failures in 5m0s, open for 10m0s"`
	Settings      List[Setting]      `json:"settings" nullable:"false" doc:"Effective values and overrides of backendStatus and breaker"`
	Pools         List[PoolMember]   `json:"pools" nullable:"false" doc:"Pools that contain the backend"`
	Nodes         List[BackendState] `json:"nodes" nullable:"false" doc:"State at each gateway, sorted by location and name. For an unreachable gateway, this is its last report"`
	Silent        List[string]       `json:"silent,omitempty" nullable:"false" doc:"Gateways that did not respond. Their entries in nodes are old or missing"`
}

// PoolMember is a backend's membership in a pool.
type PoolMember struct {
	Pool     string `json:"pool" example:"test-pool"`
	Priority int    `json:"priority" doc:"Priority in the pool. Lower values are preferred"`
	Weight   int    `json:"weight" doc:"Weight among the members with the same priority"`
}

// BackendState is the state of a backend at one gateway.
type BackendState struct {
	Node      string               `json:"node" doc:"Name of the node"`
	Location  string               `json:"location" doc:"ID of the node's location"`
	At        time.Time            `json:"at" doc:"Time of the report"`
	Breaker   Breaker              `json:"breaker"`
	InFlight  int                  `json:"inFlight" doc:"Number of attempts in progress"`
	Probe     *BackendProbe        `json:"probe,omitempty" doc:"Probe results. Absent if the backend is not probed"`
	Lookup    string               `json:"lookup,omitempty" doc:"Error of the last DNS lookup"`
	Addresses List[BackendAddress] `json:"addresses" nullable:"false"`

	Recent   *AttemptCounts       `json:"recent,omitempty" doc:"Attempts in about the last minute"`
	Total    *AttemptCounts       `json:"total,omitempty" doc:"Attempts since the gateway started"`
	Outliers List[BackendOutlier] `json:"outliers,omitempty" nullable:"false" doc:"Pools in which the backend is clearly worse than the equally preferred members"`
}

// AttemptCounts counts the finished attempts at a backend, regardless of its circuit breaker.
type AttemptCounts struct {
	Attempts  uint64 `json:"attempts"`
	Errors    uint64 `json:"errors" doc:"Attempts that ended with a 5xx status or its gRPC equivalent, a timeout or a failed connection"`
	Abandoned uint64 `json:"abandoned" doc:"Attempts whose client left after waiting for at least a second"`
}

// BackendOutlier is a gateway's decision about a member of a pool.
type BackendOutlier struct {
	Pool    string    `json:"pool"`
	State   string    `json:"state" enum:"avoided,undone" doc:"undone means that the requests did no better at other members, so they are no longer diverted"`
	Cause   string    `json:"cause" enum:"errors,slow"`
	Since   time.Time `json:"since"`
	Applied bool      `json:"applied" doc:"Whether the pool has recently served a profile that applies steering. Other requests are not diverted"`
	Share   float64   `json:"share" minimum:"0" maximum:"1" doc:"Share of its turns that the member keeps"`
	Text    string    `json:"text" doc:"The decision and its evidence"`
}

// BackendProbe is the result of a gateway's probes of a backend.
type BackendProbe struct {
	Health string     `json:"health" enum:"up,down,unchecked" doc:"Health status. Pools skip a member that is down unless no other member is available"`
	Since  *time.Time `json:"since,omitempty"`
	At     *time.Time `json:"at,omitempty" doc:"Start time of the last probe"`
	Reason string     `json:"reason" doc:"Result of the last probe" example:"refused"`
	Text   string     `json:"text,omitempty" doc:"Details of the result"`

	Standby bool `json:"standby,omitempty" doc:"The gateway rarely probes the backend, and relies on its location"`
}

// Breaker is the state of a circuit breaker.
type Breaker struct {
	State     string        `json:"state" enum:"closed,open,halfOpen,forcedOpen,forcedClosed" doc:"State of the breaker. forcedOpen and forcedClosed are set by operators"`
	Since     *time.Time    `json:"since,omitempty" doc:"Time of the last state change. Absent if the state has never changed"`
	Until     *time.Time    `json:"until,omitempty" doc:"Time at which the state ends automatically"`
	Cause     string        `json:"cause,omitempty" doc:"Explanation of the state" example:"3 failures in 5m0s"`
	Failures  int           `json:"failures" doc:"Number of failures in the rule's current interval"`
	Attempts  int           `json:"attempts" doc:"Number of attempts in the rule's current interval, including failures"`
	LastError *BackendError `json:"lastError,omitempty"`
	Probes    int           `json:"probes,omitempty" doc:"Number of trial requests in progress while the breaker is half-open"`
	Share     float64       `json:"share" minimum:"0" maximum:"1" doc:"Share of attempts that the breaker allows. It is below 1 unless the breaker is closed, and for a while after it recovers from half-open"`
}

// BackendError is a failed attempt.
type BackendError struct {
	At     time.Time `json:"at"`
	Status int       `json:"status,omitempty" doc:"HTTP status of the backend's response. Absent if there was no response"`
	Reason string    `json:"reason,omitempty" doc:"Reason that there was no response" example:"Timeout"`
	Text   string    `json:"text,omitempty"`
}

// BackendAddress is one address of a backend.
type BackendAddress struct {
	Address      string     `json:"address" example:"10.0.0.5:80"`
	Pod          string     `json:"pod,omitempty" doc:"Name of the Kubernetes pod at this address"`
	Source       string     `json:"source" enum:"literal,dns,zone,kept,kubernetes" doc:"Source of the address: written in the URL (literal), looked up (dns), computed from Meridian's own zone (zone), read from a Service's EndpointSlices (kubernetes), or restored from disk and not yet looked up again (kept)"`
	Since        *time.Time `json:"since,omitempty" doc:"Time since which the address has been present without interruption"`
	AgeSeconds   float64    `json:"ageSeconds" doc:"Seconds since the address was last confirmed"`
	Stale        bool       `json:"stale,omitempty" doc:"Whether the address is still in use although it could not be refreshed"`
	EjectedUntil *time.Time `json:"ejectedUntil,omitempty" doc:"Time until which the backend's other addresses are preferred"`
	Ejections    int        `json:"ejections,omitempty" doc:"Number of recent ejections"`
	InFlight     int        `json:"inFlight,omitempty"`
	LastError    string     `json:"lastError,omitempty"`
	LastAt       *time.Time `json:"lastErrorAt,omitempty"`

	Probe *BackendProbe `json:"probe,omitempty" doc:"Result of the probes of this address. An address that is down gets no traffic while another is available"`
}

// Backends is a list of backends.
type Backends struct {
	Backends List[Backend] `json:"backends" nullable:"false"`
}

// BackendPatch enables or disables a backend.
type BackendPatch struct {
	Disabled         *bool        `json:"disabled" nullable:"true" doc:"Set to true to disable the backend at all gateways, false to enable it, or null to remove the override"`
	CloseConnections bool         `json:"closeConnections,omitempty" doc:"If disabled is true, also close the open TCP connections and WebSockets to the backend"`
	For              string       `json:"for,omitempty" maxLength:"32" doc:"Duration of the override, such as 30m or PT30M. By default, it lasts until it is removed" example:"30m"`
	Reason           string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass           List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety checks to skip. Requires a reason"`
}

// BreakerTrip opens a backend's breaker at every gateway.
type BreakerTrip struct {
	For    string       `json:"for" minLength:"1" maxLength:"32" doc:"Time for which the breaker stays open, such as 10m or PT10M. It then recovers as it would after a normal trip" example:"10m"`
	Reason string       `json:"reason" minLength:"1" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety checks to skip"`
}

// BreakerReset closes a backend's breaker at every gateway.
type BreakerReset struct {
	For    string       `json:"for,omitempty" maxLength:"32" doc:"Time during which the breaker cannot trip. The default is 10s. Afterwards its failure count starts from zero" example:"10m"`
	Reason string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety checks to skip. Requires a reason"`
}

// Breakers lists every gateway's circuit breakers that are not closed, and the backends
// that operators have disabled.
type Breakers struct {
	Breakers List[OpenBreaker] `json:"breakers" nullable:"false" doc:"Breakers that gateways have reported as not closed, sorted by backend, location and node"`
	Nodes    List[BreakerNews] `json:"nodes" nullable:"false" doc:"Age of each gateway's report, sorted by location and name"`
}

// OpenBreaker is a backend's breaker at one gateway, as reported by that
// gateway.
type OpenBreaker struct {
	Backend    string  `json:"backend" example:"test1"`
	Location   string  `json:"location" doc:"ID of the gateway's location"`
	Node       string  `json:"node" doc:"Name of the gateway"`
	Disabled   bool    `json:"disabled,omitempty" doc:"Whether an operator has disabled the backend"`
	AgeSeconds float64 `json:"ageSeconds" doc:"Age of the report in seconds. It grows while the gateway is unreachable"`
	Breaker    Breaker `json:"breaker" doc:"State of the breaker in the last report. Long texts are truncated"`
}

// BreakerNews is the age of a gateway's last report.
type BreakerNews struct {
	Node       string     `json:"node"`
	Location   string     `json:"location"`
	At         *time.Time `json:"at,omitempty" doc:"Time of the report. Absent if none has arrived since this node started"`
	AgeSeconds float64    `json:"ageSeconds"`
	Shown      int        `json:"shown" doc:"Number of this gateway's breakers that are in the list"`
	Omitted    int        `json:"omitted,omitempty" doc:"Number of breakers that did not fit into the report. Request a backend by name to see its breakers"`
	Problem    string     `json:"problem,omitempty" doc:"Reason that the report is missing or outdated"`
}
