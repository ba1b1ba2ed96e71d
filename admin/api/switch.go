package api

import "time"

// Switch is one operator override. Object and Property use the names of package intent:
//
//	Object            Property        Values
//	location/westus2  disableGateway  true, false
//	location/westus2  shed            0 to 4096 (out of 4096 clients)
//	profile/shop      profileStatus   Enabled, Disabled
//	endpoint/shop/us  endpointStatus  Enabled, Disabled
//	endpoint/shop/us  shed            0 to 4096
//	target/shop/us    verdict         up, down
//	backend/test1     backendStatus   Enabled, Disabled
//	backend/test1     breaker         open, closed
//	service           frozen          true
//	service           steeringStopped true
//
// For one profile in a location, the object is profileLocation/shop/westus2, and the
// properties are disableLocation and shedLocation. To stop the steering of one profile, the
// object is profileSteering/shop. The property activeLocation of profileActivation/shop is a
// location ID, and the property maintenance of profileMaintenance/shop is true.
type Switch struct {
	Object   string
	Property string
	Text     string        // empty if Reset is set
	Reset    bool          // clear the overrides, so that the plan or the probes apply again
	For      time.Duration // duration of the override; 0 means until it is cleared

	CloseConnections bool   // when disabling a backend, also close its open connections
	Page             string // when starting maintenance, the page that clients get

	// Gradual marks the shed share of a location that is being enabled. If Over is set, the share
	// falls to 0 in that time, and Text may be empty for the default.
	Gradual bool
	Over    time.Duration
}

// LocationPatch enables or disables a location.
type LocationPatch struct {
	DisableGateway *bool        `json:"disableGateway" nullable:"true" doc:"Set to true to disable the location, false to enable it, or null to remove the override so that the plan applies"`
	For            string       `json:"for,omitempty" maxLength:"32" doc:"Duration of the override, such as 30m or PT30M. By default, it lasts until it is removed" example:"30m"`
	Share          string       `json:"share,omitempty" maxLength:"16" doc:"If disableGateway is true, the share of clients to send elsewhere. If it is false, the share that the location receives. The default is all" example:"20%"`
	Over           string       `json:"over,omitempty" maxLength:"32" doc:"If disableGateway is false, the time in which the share grows to 100%. It stops growing if errors rise. By default, a disabled location starts at 5%" example:"10m"`
	Reason         string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass         List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety checks to skip, such as minEnabledLocations or degraded. Requires a reason"`
}

// ProfilePatch enables or disables a profile.
type ProfilePatch struct {
	Status *string      `json:"profileStatus" nullable:"true" enum:"Enabled,Disabled" doc:"New status, or null to remove the override"`
	For    string       `json:"for,omitempty" maxLength:"32" doc:"Duration of the override, such as 30m or PT30M. By default, it lasts until it is removed" example:"30m"`
	Reason string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety checks to skip. Requires a reason"`
}

// EndpointPatch enables or disables an endpoint.
type EndpointPatch struct {
	Status *string      `json:"endpointStatus" nullable:"true" enum:"Enabled,Disabled" doc:"New status, or null to remove the override"`
	For    string       `json:"for,omitempty" maxLength:"32" doc:"Duration of the override, such as 30m or PT30M. By default, it lasts until it is removed" example:"30m"`
	Share  string       `json:"share,omitempty" maxLength:"16" doc:"If endpointStatus is Disabled, the share of clients to send elsewhere. The default is all" example:"20%"`
	Reason string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety checks to skip. Requires a reason"`
}

// TargetPatch overrides the health status of a target.
type TargetPatch struct {
	Verdict *string      `json:"verdict" nullable:"true" enum:"up,down" doc:"Health status to use instead of the probe results, or null to remove the override"`
	For     string       `json:"for,omitempty" maxLength:"32" doc:"Duration of the override, such as 30m or PT30M. By default, it lasts until it is removed" example:"30m"`
	Reason  string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass  List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety checks to skip. Requires a reason"`
}

// FreezeOrder is a request to pause automatic failover. While it is paused, health
// changes do not affect DNS answers, but overrides still do.
type FreezeOrder struct {
	For    string `json:"for" minLength:"1" maxLength:"32" doc:"Duration of the pause, such as 30m or PT30M" example:"30m"`
	Reason string `json:"reason" minLength:"1" maxLength:"1024"`
}

// MaxPage is the size in bytes of the largest maintenance page. It fits into the detail of an override in
// base64, and into a request even if JSON escapes every byte.
const MaxPage = 10000

// Maintenance is a request to put a service into maintenance.
type Maintenance struct {
	For    string `json:"for" minLength:"1" maxLength:"32" doc:"Duration of the maintenance, such as 30m or PT30M" example:"30m"`
	Reason string `json:"reason" minLength:"1" maxLength:"1024" doc:"Reason for the maintenance. Clients do not see it"`
	Page   string `json:"page,omitempty" doc:"HTML page of up to 10,000 bytes. Scripts in it do not run. By default, the current page is kept, or a built-in one is used"`
}

// Freeze reports whether automatic failover is paused.
type Freeze struct {
	Frozen bool    `json:"frozen"`
	Intent *Intent `json:"intent,omitempty" doc:"Override that pauses automatic failover"`
}

// Setting is one setting of an object, with its effective value, its value in the plan
// and any overrides.
type Setting struct {
	Property  string       `json:"property" example:"disableGateway"`
	Effective string       `json:"effective" doc:"Value in effect" example:"true"`
	Plan      string       `json:"plan,omitempty" doc:"Value in the plan. Absent if the plan has no such setting" example:"false"`
	Intent    *Intent      `json:"intent,omitempty" doc:"Override in effect. Absent if the plan's value applies"`
	Layers    List[Intent] `json:"layers" nullable:"false" doc:"All overrides of this setting in order of precedence, including held ones"`
}

// Intent is one operator's override of a setting.
type Intent struct {
	ID       string       `json:"id"`
	Layer    string       `json:"layer" enum:"standing,timed,drill"`
	Value    string       `json:"value" example:"true"`
	By       string       `json:"by"`
	Reason   string       `json:"reason,omitempty"`
	Node     string       `json:"node" doc:"Node that accepted the change"`
	At       time.Time    `json:"at"`
	Until    *time.Time   `json:"until,omitempty" doc:"Time at which the override expires"`
	Held     string       `json:"held,omitempty" doc:"Reason that the override is held, if it is"`
	Conflict List[string] `json:"conflict,omitempty" nullable:"false" doc:"IDs of conflicting overrides that were set at the same time on other nodes"`
	Bypass   List[string] `json:"bypass,omitempty" nullable:"false" doc:"Safety checks that were skipped"`
}
