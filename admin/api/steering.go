package api

import "time"

// Steering holds the measurements and decisions of automatic steering.
type Steering struct {
	Node     string               `json:"node" doc:"Node that makes the decisions"`
	Services List[SteeredService] `json:"services" nullable:"false"`
}

// SteeredService describes about the last ten seconds of a profile in a location.
type SteeredService struct {
	Profile  string `json:"profile"`
	Location string `json:"location"`
	Mode     string `json:"mode" enum:"off,observe,apply"`
	Stopped  bool   `json:"stopped,omitempty" doc:"Whether the mode is observe only because an operator has stopped steering"`

	ServiceTraffic
}

// ServiceTraffic holds measurements and the decision based on them. Unknown values are absent.
type ServiceTraffic struct {
	Reported  bool     `json:"reported,omitempty" doc:"Whether the values were reported by the location, instead of measured by gateways"`
	Arrived   *float64 `json:"arrived,omitempty" doc:"Requests per second that come directly from clients"`
	Served    *float64 `json:"served,omitempty" doc:"Requests per second that are served here, including those relayed from elsewhere"`
	Errors    *float64 `json:"errors,omitempty" doc:"Share of the served requests that fail, from 0 to 1"`
	Abandoned *float64 `json:"abandoned,omitempty" doc:"Share of the served requests whose client left after a long wait"`
	LatencyMs *float64 `json:"latencyMs,omitempty" doc:"Geometric mean of the time until a successful response begins"`
	Load      *float64 `json:"load,omitempty" doc:"Load of the location, where 1 means full"`

	Decision   string  `json:"decision,omitempty" doc:"Short form of text" example:"avoided"`
	Text       string  `json:"text,omitempty" doc:"Evidence and the action taken"`
	RelayShare float64 `json:"relayShare,omitempty" doc:"Share of requests that gateways try to relay because of failures. Absent unless the mode is apply"`
	DNSShare   float64 `json:"dnsShare,omitempty" doc:"Share of clients that DNS sends elsewhere if routing permits. Absent unless the mode is apply"`
}

// SteeringPatch stops or resumes automatic steering.
type SteeringPatch struct {
	Stopped bool         `json:"stopped" doc:"Set to true to end all automatic moves and prevent new ones, or false to remove that override"`
	For     string       `json:"for,omitempty" maxLength:"32" doc:"Duration of the stop, such as 30m or PT30M. By default, it lasts until it is removed" example:"30m"`
	Reason  string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass  List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety checks to skip. Requires a reason"`
}

// LoadReport describes a profile in a location without gateways. It needs at least one value.
type LoadReport struct {
	Load   *float64 `json:"load,omitempty" minimum:"0" maximum:"10" doc:"Load, where 1 means full"`
	Errors *float64 `json:"errors,omitempty" minimum:"0" maximum:"1" doc:"Share of requests that fail"`
	Rate   *float64 `json:"rps,omitempty" minimum:"0" maximum:"1000000000" doc:"Requests per second in the whole location"`
}

// AcceptedLoad is the response to a LoadReport.
type AcceptedLoad struct {
	Mode    string    `json:"mode" enum:"off,observe,apply" doc:"Steering mode of the profile"`
	Expires time.Time `json:"expires"`
}
