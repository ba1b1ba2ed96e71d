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
	DisableGateway *bool        `json:"disableGateway" nullable:"true" doc:"true: take the location out of service; false: put it back; null: remove the override, so that the plan counts"`
	For            string       `json:"for,omitempty" maxLength:"32" doc:"How long, PT30M or 30m; until it is taken away without" example:"30m"`
	Share          string       `json:"share,omitempty" maxLength:"16" doc:"With disableGateway true: send only this share of the clients elsewhere" example:"20%"`
	Reason         string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass         List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety rules that shall not hold it: minEnabledLocations, degraded; needs a reason"`
}

// ProfilePatch switches a profile.
type ProfilePatch struct {
	Status *string      `json:"profileStatus" nullable:"true" enum:"Enabled,Disabled" doc:"null: remove the override"`
	For    string       `json:"for,omitempty" maxLength:"32" doc:"How long, PT30M or 30m" example:"30m"`
	Reason string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety rules that shall not hold it; needs a reason"`
}

// EndpointPatch switches an endpoint.
type EndpointPatch struct {
	Status *string      `json:"endpointStatus" nullable:"true" enum:"Enabled,Disabled" doc:"null: remove the override"`
	For    string       `json:"for,omitempty" maxLength:"32" doc:"How long, PT30M or 30m" example:"30m"`
	Share  string       `json:"share,omitempty" maxLength:"16" doc:"With endpointStatus Disabled: send only this share of the clients elsewhere" example:"20%"`
	Reason string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety rules that shall not hold it; needs a reason"`
}

// TargetPatch forces the verdict of a target.
type TargetPatch struct {
	Verdict *string      `json:"verdict" nullable:"true" enum:"up,down" doc:"What counts in place of what the probes find; null: the probes again"`
	For     string       `json:"for,omitempty" maxLength:"32" doc:"How long, PT30M or 30m" example:"30m"`
	Reason  string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass  List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety rules that shall not hold it; needs a reason"`
}

// FreezeOrder freezes verdicts for a while: they change no answer. Operators'
// orders still do.
type FreezeOrder struct {
	For    string `json:"for" minLength:"1" maxLength:"32" doc:"How long, PT30M or 30m" example:"30m"`
	Reason string `json:"reason" minLength:"1" maxLength:"1024"`
}

// Freeze is whether verdicts are frozen.
type Freeze struct {
	Frozen bool    `json:"frozen"`
	Intent *Intent `json:"intent,omitempty" doc:"Who froze, why, until when"`
}

// Setting is one setting of an object: the value in force, that of the plan,
// and those of operators.
type Setting struct {
	Property  string       `json:"property" example:"disableGateway"`
	Effective string       `json:"effective" doc:"What counts" example:"true"`
	Plan      string       `json:"plan,omitempty" doc:"What the plan says; absent where it cannot say it" example:"false"`
	Intent    *Intent      `json:"intent,omitempty" doc:"The operator's value that counts; absent where the plan counts"`
	Layers    List[Intent] `json:"layers" nullable:"false" doc:"All values that lie there, the highest layer first, held ones too"`
}

// Intent is one operator's order for a setting.
type Intent struct {
	ID       string       `json:"id"`
	Layer    string       `json:"layer" enum:"standing,timed,drill"`
	Value    string       `json:"value" example:"true"`
	By       string       `json:"by"`
	Reason   string       `json:"reason,omitempty"`
	Node     string       `json:"node" doc:"Node that accepted it"`
	At       time.Time    `json:"at"`
	Until    *time.Time   `json:"until,omitempty" doc:"When it ends by itself"`
	Held     string       `json:"held,omitempty" doc:"Why it is held back, where it is"`
	Conflict List[string] `json:"conflict,omitempty" nullable:"false" doc:"Ids of values written at the same time elsewhere, where they disagree"`
	Bypass   List[string] `json:"bypass,omitempty" nullable:"false" doc:"Safety rules that do not hold it"`
}
