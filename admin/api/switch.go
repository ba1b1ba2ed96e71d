package api

import "time"

// Switch is one order of an operator for an object. Object and Property are
// those of package intent: "location/westus2" and disableGateway ("true",
// "false") or shed ("0" to "4096" of 4096 clients); "profile/shop" and
// profileStatus, and "endpoint/shop/us" and endpointStatus ("Enabled",
// "Disabled") or shed; "target/shop/us" and verdict ("up", "down");
// "backend/test1" and backendStatus ("Enabled", "Disabled") or breaker ("open",
// "closed"); "service" and frozen ("true").
type Switch struct {
	Object   string
	Property string
	Text     string        // empty with Reset
	Reset    bool          // clear the operators' orders: the plan or the probes decide again
	For      time.Duration // lease; 0: until it is cleared
}

// LocationPatch switches a location.
type LocationPatch struct {
	DisableGateway *bool        `json:"disableGateway" nullable:"true" doc:"Set to true to disable the location, false to enable it, or null to remove the override so that the plan applies"`
	For            string       `json:"for,omitempty" maxLength:"32" doc:"Duration of the override, such as 30m or PT30M. By default, it lasts until it is removed" example:"30m"`
	Share          string       `json:"share,omitempty" maxLength:"16" doc:"If disableGateway is true, the share of clients to send elsewhere. The default is all" example:"20%"`
	Reason         string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass         List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety checks to skip, such as minEnabledLocations or degraded. Requires a reason"`
}

// ProfilePatch switches a profile.
type ProfilePatch struct {
	Status *string      `json:"profileStatus" nullable:"true" enum:"Enabled,Disabled" doc:"New status, or null to remove the override"`
	For    string       `json:"for,omitempty" maxLength:"32" doc:"Duration of the override, such as 30m or PT30M. By default, it lasts until it is removed" example:"30m"`
	Reason string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety checks to skip. Requires a reason"`
}

// EndpointPatch switches an endpoint.
type EndpointPatch struct {
	Status *string      `json:"endpointStatus" nullable:"true" enum:"Enabled,Disabled" doc:"New status, or null to remove the override"`
	For    string       `json:"for,omitempty" maxLength:"32" doc:"Duration of the override, such as 30m or PT30M. By default, it lasts until it is removed" example:"30m"`
	Share  string       `json:"share,omitempty" maxLength:"16" doc:"If endpointStatus is Disabled, the share of clients to send elsewhere. The default is all" example:"20%"`
	Reason string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety checks to skip. Requires a reason"`
}

// TargetPatch forces the verdict of a target.
type TargetPatch struct {
	Verdict *string      `json:"verdict" nullable:"true" enum:"up,down" doc:"Health status to use instead of the probe results, or null to remove the override"`
	For     string       `json:"for,omitempty" maxLength:"32" doc:"Duration of the override, such as 30m or PT30M. By default, it lasts until it is removed" example:"30m"`
	Reason  string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass  List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety checks to skip. Requires a reason"`
}

// FreezeOrder freezes verdicts for a while: they change no answer. Operators'
// orders still do.
type FreezeOrder struct {
	For    string `json:"for" minLength:"1" maxLength:"32" doc:"Duration of the pause, such as 30m or PT30M" example:"30m"`
	Reason string `json:"reason" minLength:"1" maxLength:"1024"`
}

// Freeze is whether verdicts are frozen.
type Freeze struct {
	Frozen bool    `json:"frozen"`
	Intent *Intent `json:"intent,omitempty" doc:"Override that pauses automatic failover"`
}

// Setting is one setting of an object: the value in force, that of the plan,
// and those of operators.
type Setting struct {
	Property  string       `json:"property" example:"disableGateway"`
	Effective string       `json:"effective" doc:"Value in effect" example:"true"`
	Plan      string       `json:"plan,omitempty" doc:"Value in the plan. Absent if the plan has no such setting" example:"false"`
	Intent    *Intent      `json:"intent,omitempty" doc:"Override in effect. Absent if the plan's value applies"`
	Layers    List[Intent] `json:"layers" nullable:"false" doc:"All overrides of this setting in order of precedence, including held ones"`
}

// Intent is one operator's order for a setting.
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
