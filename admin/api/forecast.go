package api

import "time"

// Scenario is a hypothetical change to the current state. An empty scenario forecasts
// the current state.
type Scenario struct {
	Disable   List[string]           `json:"disable,omitempty" nullable:"false" maxItems:"1000" doc:"Locations to disable, by ID or name" example:"[\"westeurope\"]"`
	Enable    List[string]           `json:"enable,omitempty" nullable:"false" maxItems:"1000" doc:"Locations to enable, by ID or name"`
	Down      List[string]           `json:"down,omitempty" nullable:"false" maxItems:"1000" doc:"Locations whose health checks fail, by ID or name"`
	Profile   string                 `json:"profile,omitempty" minLength:"1" maxLength:"253" doc:"Profile to which disable, enable and down apply. By default, they apply to all"`
	Endpoints List[ScenarioEndpoint] `json:"endpoints,omitempty" nullable:"false" maxItems:"1000"`
	Plan      *Bundle                `json:"plan,omitempty" doc:"Plan to use instead of the active one"`

	Only []string `json:"-"` // set by the server if the caller may see only these profiles
}

// ScenarioEndpoint is a scenario's change to one endpoint.
type ScenarioEndpoint struct {
	Profile  string `json:"profile" minLength:"1" maxLength:"253" example:"contoso"`
	Endpoint string `json:"endpoint" minLength:"1" maxLength:"260" example:"a"`
	State    string `json:"state,omitempty" enum:"up,down,enabled,disabled" doc:"Health status (up or down) or override (enabled or disabled) to assume"`
	Weight   int    `json:"weight,omitempty" minimum:"1" maximum:"1000" doc:"Weight to use instead of the one in the plan"`
}

// Forecast is the predicted effect of a scenario on clients. Shares are fractions of
// client queries, from 0 to 1. Times are round-trip times in milliseconds, estimated as
// for Performance routing: from measured latencies if available, otherwise from
// distance.
type Forecast struct {
	Clients   ForecastClients        `json:"clients"`
	Profiles  List[ForecastProfile]  `json:"profiles" nullable:"false" doc:"The 200 most queried profiles, in plan order. Profiles that are only used by other profiles are omitted"`
	Locations List[ForecastLocation] `json:"locations" nullable:"false" doc:"Totals for each location over all profiles, including gateway load"`
	Steering  *ForecastSteering      `json:"steering,omitempty" doc:"Automatic steering before and after the change"`
	Warnings  List[string]           `json:"warnings" nullable:"false" doc:"Risks to consider before making the change" example:"[\"Japan East would get 2.1 times its present clients: 130 % of its capacity\"]"`
	Profile   string                 `json:"profile,omitempty" doc:"The profile that text is about, if the change is limited to one"`
	Text      string                 `json:"text" doc:"The result as a sentence" example:"41 % of the clients go elsewhere"`
}

// ForecastClients says which clients a forecast is for.
type ForecastClients struct {
	Source   string       `json:"source" enum:"asked,population" doc:"Source of the client distribution. asked means recent queries. population means Internet users by country, and is used if there were too few queries"`
	Since    *time.Time   `json:"since,omitempty" doc:"Start of the period that the queries cover"`
	Queries  uint64       `json:"queries" doc:"Number of recorded queries, even if there were too few to use"`
	Networks int          `json:"networks" doc:"Number of client groups in the simulation"`
	Missing  List[string] `json:"missing,omitempty" nullable:"false" doc:"Name servers that did not report their queries"`
}

// ForecastProfile is the forecast for a profile.
type ForecastProfile struct {
	Name       string                 `json:"name" doc:"Profile name, relative to the zone" example:"contoso"`
	Share      float64                `json:"share" doc:"The profile's share of all queries. If no queries are known, all profiles have equal shares"`
	Moved      float64                `json:"moved" doc:"Share of clients that would move"`
	Unanswered float64                `json:"unanswered" doc:"Share of clients that would get no address"`
	Latency    ForecastLatency        `json:"latencyMs"`
	Locations  List[ForecastLocation] `json:"locations" nullable:"false"`
}

// ForecastLatency holds average round-trip times. A value is omitted if no distance is
// known or no clients are routed there.
type ForecastLatency struct {
	Before *float64 `json:"before,omitempty"`
	After  *float64 `json:"after,omitempty"`
}

// ForecastLocation is the forecast for a location, or for an endpoint whose location is
// unknown.
type ForecastLocation struct {
	ID      string          `json:"id" doc:"ID of the location, or profile/endpoint for an endpoint without a location" example:"westeurope"`
	Name    string          `json:"name" example:"West Europe"`
	Before  float64         `json:"before" doc:"Share of clients before the change"`
	After   float64         `json:"after" doc:"Share of clients after the change"`
	Latency ForecastLatency `json:"latencyMs"`
	Gained  *float64        `json:"gainedMs,omitempty" doc:"Average latency improvement for the location's current clients. Negative if they get slower, and absent if it is unknown"`
	Load    *ForecastLoad   `json:"load,omitempty" doc:"Load of the location's gateways. Included only in the totals, and only if the gateways have reported it"`
}

// ForecastLoad is the load on a location's gateways, as a percentage of the capacity of
// those currently running.
type ForecastLoad struct {
	Before float64  `json:"before" example:"62"`
	After  *float64 `json:"after,omitempty" doc:"Load after the change, in percent. Absent if the location has no clients now and no unitCapacity to estimate from" example:"130"`
	Limit  float64  `json:"limit" doc:"Maximum load in percent. It is 100, or more if autoscaling can add units" example:"100"`
	Over   bool     `json:"over" doc:"Whether the load would exceed the limit"`
	Basis  string   `json:"basis" enum:"requests,resources" doc:"Basis of the load. requests compares the request rate with unitCapacity. resources uses CPU or connection usage, which includes the node's idle load"`
}
