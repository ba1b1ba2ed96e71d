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

// Reason is the body of mutating calls that have no other content.
type Reason struct {
	Reason string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8"`
}

// PlanEdit is one change of the plan, made by the node that writes it, in place
// of a whole new document.
type PlanEdit struct {
	Add    *LocationOrder // add a location; Disabled is never nil
	Remove string         // id of a location to remove
	Now    bool           // with Remove: do not wait until arrivals end
	Scale  string         // id of a location whose capacity changes
	To     int            // with Scale: the new capacity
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

// How long a mutating call waits until nodes have the change in service.
const (
	WaitNone      = "none"      // no node
	WaitReachable = "reachable" // every registered node that is reachable
	WaitAll       = "all"       // every registered node
)

// Terms are the parameters that all mutating calls have besides the change
// itself. The server fills By and Origin; the rest comes from the caller.
type Terms struct {
	By      string        // the caller: the name of a token, of a certificate, "socket:0"
	Reason  string        // why
	Bypass  []string      // safety rules to override, such as "minEnabledLocations"
	Wait    string        // WaitNone, WaitReachable or WaitAll; "" from a client: the server's default, reachable
	Timeout time.Duration // how long to wait; 0 from a client: the server's default, 10 s
	DryRun  bool          // return what would change, without changing it
	Names   string        // names whose records the caller may set, as Principal.Names; not sent
	Key     string        // Idempotency-Key; used by client and server, not by sources
}
