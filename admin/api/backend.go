package api

import "time"

// Backend is one backend of the plan, with its state at each gateway.
type Backend struct {
	Name          string             `json:"name" example:"test1"`
	URL           string             `json:"url" doc:"Without user and query" example:"http://10.0.0.5/api/test"`
	Region        string             `json:"region,omitempty" doc:"Id of its location, where the plan says it"`
	Disabled      bool               `json:"disabled" doc:"Whether operators keep it out of service"`
	LocationState string             `json:"locationState,omitempty" enum:"disabled,lost" doc:"disabled: its location is disabled, so pools use it only if no other member is available. lost: a drill simulates the loss of its location, so attempts to reach it fail. Absent otherwise"`
	Rule          string             `json:"rule,omitempty" doc:"What trips its breaker, in a sentence; absent: it has none, and only operators do" example:"3 failures in 5m0s, open for 10m0s"`
	Settings      List[Setting]      `json:"settings" nullable:"false" doc:"backendStatus and breaker: what counts, and what operators ordered"`
	Pools         List[PoolMember]   `json:"pools" nullable:"false" doc:"The pools it is a member of"`
	Nodes         List[BackendState] `json:"nodes" nullable:"false" doc:"What each gateway sees of it, by location and name; of nodes not seen lately, their last report"`
}

// PoolMember is a backend's place in a pool.
type PoolMember struct {
	Pool     string `json:"pool" example:"test-pool"`
	Priority int    `json:"priority" doc:"Lower first"`
	Weight   int    `json:"weight" doc:"Share inside its priority"`
}

// BackendState is the state of a backend at one gateway.
type BackendState struct {
	Node      string               `json:"node" doc:"Name of the node"`
	Location  string               `json:"location" doc:"Id of its location"`
	At        time.Time            `json:"at" doc:"When it was so"`
	Breaker   Breaker              `json:"breaker"`
	InFlight  int                  `json:"inFlight" doc:"Attempts under way"`
	Probe     *BackendProbe        `json:"probe,omitempty" doc:"Absent: it is not probed"`
	Lookup    string               `json:"lookup,omitempty" doc:"What the last lookup of its name complained of"`
	Addresses List[BackendAddress] `json:"addresses" nullable:"false"`
}

// BackendProbe is what a gateway's probes say about a backend.
type BackendProbe struct {
	Health string     `json:"health" enum:"up,down,unchecked" doc:"Pools leave out a member that is down, unless no other is left"`
	Since  *time.Time `json:"since,omitempty"`
	At     *time.Time `json:"at,omitempty" doc:"When the last probe began"`
	Reason string     `json:"reason" doc:"How the last probe ended" example:"refused"`
	Text   string     `json:"text,omitempty" doc:"The details"`
}

// Breaker is the state of a circuit breaker.
type Breaker struct {
	State     string        `json:"state" enum:"closed,open,halfOpen,forcedOpen,forcedClosed" doc:"forcedOpen and forcedClosed are operators' orders"`
	Since     *time.Time    `json:"since,omitempty" doc:"Absent: since the gateway knows it"`
	Until     *time.Time    `json:"until,omitempty" doc:"When the state ends by itself"`
	Cause     string        `json:"cause,omitempty" doc:"Why it is so, for people" example:"3 failures in 5m0s"`
	Failures  int           `json:"failures" doc:"In the interval that ends now"`
	Attempts  int           `json:"attempts" doc:"In the interval that ends now, failures included"`
	LastError *BackendError `json:"lastError,omitempty"`
	Probes    int           `json:"probes,omitempty" doc:"Half-open: probes under way"`
	Share     float64       `json:"share" minimum:"0" maximum:"1" doc:"Share of attempts it lets pass; less than 1 when it is not closed, and for a while after it was half-open"`
}

// BackendError is a failed attempt.
type BackendError struct {
	At     time.Time `json:"at"`
	Status int       `json:"status,omitempty" doc:"Of the backend's answer; absent: it gave none"`
	Reason string    `json:"reason,omitempty" doc:"Why there was no answer" example:"Timeout"`
	Text   string    `json:"text,omitempty"`
}

// BackendAddress is one address of a backend.
type BackendAddress struct {
	Address      string     `json:"address" example:"10.0.0.5:80"`
	Source       string     `json:"source" enum:"literal,dns,zone,kept" doc:"literal: written in the URL; dns: looked up; zone: decided here, the name is in our own zone; kept: from the disk, not yet looked up since the start"`
	Since        *time.Time `json:"since,omitempty" doc:"First seen, of this appearance"`
	AgeSeconds   float64    `json:"ageSeconds" doc:"Since it was last confirmed"`
	Stale        bool       `json:"stale,omitempty" doc:"It could not be confirmed in time, and is used all the same"`
	EjectedUntil *time.Time `json:"ejectedUntil,omitempty" doc:"Until then other addresses of the backend are preferred"`
	Ejections    int        `json:"ejections,omitempty" doc:"Ejections that have not decayed yet"`
	InFlight     int        `json:"inFlight,omitempty"`
	LastError    string     `json:"lastError,omitempty"`
	LastAt       *time.Time `json:"lastErrorAt,omitempty"`
}

// Backends is a list of backends.
type Backends struct {
	Backends List[Backend] `json:"backends" nullable:"false"`
}

// BackendPatch switches a backend.
type BackendPatch struct {
	Disabled *bool        `json:"disabled" nullable:"true" doc:"true: no gateway sends it requests; false: they do; null: remove the override"`
	For      string       `json:"for,omitempty" maxLength:"32" doc:"How long, PT30M or 30m; until it is taken away without" example:"30m"`
	Reason   string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass   List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety rules that shall not hold it; needs a reason"`
}

// BreakerTrip opens a backend's breaker at every gateway.
type BreakerTrip struct {
	For    string       `json:"for" minLength:"1" maxLength:"32" doc:"How long it stays open, PT10M or 10m; what follows is what follows a trip of the rule" example:"10m"`
	Reason string       `json:"reason" minLength:"1" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety rules that shall not hold it"`
}

// BreakerReset closes a backend's breaker at every gateway.
type BreakerReset struct {
	For    string       `json:"for,omitempty" maxLength:"32" doc:"How long nothing trips it; 10s without. Then its rule counts from zero" example:"10m"`
	Reason string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety rules that shall not hold it; needs a reason"`
}

// Breakers are the breakers of all gateways that are not closed, and the
// backends that operators have disabled.
type Breakers struct {
	Breakers List[OpenBreaker] `json:"breakers" nullable:"false" doc:"By backend, location and node; empty: all are closed, as far as nodes have reported"`
	Nodes    List[BreakerNews] `json:"nodes" nullable:"false" doc:"Every gateway, by location and name: how old its news is"`
}

// OpenBreaker is a backend's breaker at one gateway, as reported by that
// gateway.
type OpenBreaker struct {
	Backend    string  `json:"backend" example:"test1"`
	Location   string  `json:"location" doc:"Id of the gateway's location"`
	Node       string  `json:"node" doc:"Name of the gateway"`
	Disabled   bool    `json:"disabled,omitempty" doc:"Whether an operator keeps the backend out of service there"`
	AgeSeconds float64 `json:"ageSeconds" doc:"How old this is: it grows while the gateway is unreachable"`
	Breaker    Breaker `json:"breaker" doc:"Long texts cut; as of the last report"`
}

// BreakerNews is the age of a gateway's last report.
type BreakerNews struct {
	Node       string     `json:"node"`
	Location   string     `json:"location"`
	At         *time.Time `json:"at,omitempty" doc:"When it was reported; absent: no report since this node started"`
	AgeSeconds float64    `json:"ageSeconds"`
	Shown      int        `json:"shown" doc:"Its breakers in the list"`
	Omitted    int        `json:"omitted,omitempty" doc:"More that it had no room for; backend show asks it"`
	Problem    string     `json:"problem,omitempty" doc:"Why there is no news of it, or old news only"`
}
