package api

import "time"

// Scenario is a change that is tried on paper, on top of what is in service now.
// Without any part, the forecast shows how things are.
type Scenario struct {
	Disable   List[string]           `json:"disable,omitempty" nullable:"false" maxItems:"1000" doc:"Locations taken out of service, by id or name" example:"[\"westeurope\"]"`
	Enable    List[string]           `json:"enable,omitempty" nullable:"false" maxItems:"1000" doc:"Locations put into service, by id or name"`
	Endpoints List[ScenarioEndpoint] `json:"endpoints,omitempty" nullable:"false" maxItems:"1000"`
	Plan      *Bundle                `json:"plan,omitempty" doc:"A plan in place of the one in service"`
}

// ScenarioEndpoint is what a scenario says of one endpoint.
type ScenarioEndpoint struct {
	Profile  string `json:"profile" minLength:"1" maxLength:"253" example:"contoso"`
	Endpoint string `json:"endpoint" minLength:"1" maxLength:"260" example:"a"`
	State    string `json:"state,omitempty" enum:"up,down,enabled,disabled" doc:"up, down: what probes find; enabled, disabled: what operators say"`
	Weight   int    `json:"weight,omitempty" minimum:"1" maximum:"1000" doc:"In place of the plan's"`
}

// Forecast is what a scenario does to clients. Nothing was changed. Shares are of
// clients' queries, 0 to 1; times are round trips in milliseconds, expected by
// what Performance ranks locations by: measured latencies, else the distance.
type Forecast struct {
	Clients   ForecastClients        `json:"clients"`
	Profiles  List[ForecastProfile]  `json:"profiles" nullable:"false" doc:"In plan order, without those that only others refer to; at most 200, those that are asked for most"`
	Locations List[ForecastLocation] `json:"locations" nullable:"false" doc:"All profiles together, with the load of gateways"`
	Warnings  List[string]           `json:"warnings" nullable:"false" doc:"What should be looked at before this is done" example:"[\"Japan East would get 2.1 times its present clients: 130 % of its capacity\"]"`
	Text      string                 `json:"text" doc:"The outcome in a sentence" example:"41 % of the clients go elsewhere"`
}

// ForecastClients says which clients a forecast is for.
type ForecastClients struct {
	Source   string       `json:"source" enum:"asked,population" doc:"asked: those whose queries the name servers counted; population: too few have asked, so Internet users by country"`
	Since    *time.Time   `json:"since,omitempty" doc:"Queries are known from then on"`
	Queries  uint64       `json:"queries" doc:"Queries known, also where they are too few to be used"`
	Networks int          `json:"networks" doc:"Different groups of clients that the forecast is made of"`
	Missing  List[string] `json:"missing,omitempty" nullable:"false" doc:"Name servers that did not say what they counted"`
}

// ForecastProfile is the forecast for a profile.
type ForecastProfile struct {
	Name       string                 `json:"name" doc:"Relative to the zone" example:"contoso"`
	Share      float64                `json:"share" doc:"Part of all queries that ask for it; where no queries are known, each profile has the same"`
	Moved      float64                `json:"moved" doc:"Share of clients that go elsewhere"`
	Unanswered float64                `json:"unanswered" doc:"Share of clients that get no address afterwards"`
	Latency    ForecastLatency        `json:"latencyMs"`
	Locations  List[ForecastLocation] `json:"locations" nullable:"false"`
}

// ForecastLatency are average round trips. A side is absent where no distance is
// known, or nobody goes there.
type ForecastLatency struct {
	Before *float64 `json:"before,omitempty"`
	After  *float64 `json:"after,omitempty"`
}

// ForecastLocation is the forecast for a location, or for an endpoint of which no
// location is known.
type ForecastLocation struct {
	ID      string          `json:"id" doc:"Id of the location; profile/endpoint for an endpoint without one" example:"westeurope"`
	Name    string          `json:"name" example:"West Europe"`
	Before  float64         `json:"before" doc:"Share of clients now"`
	After   float64         `json:"after" doc:"Share of clients then"`
	Latency ForecastLatency `json:"latencyMs"`
	Gained  *float64        `json:"gainedMs,omitempty" doc:"What the clients that are served here now gain on average; negative: they lose. Absent where not known"`
	Load    *ForecastLoad   `json:"load,omitempty" doc:"Of its gateways; only in the list of all profiles together, and absent where they reported none"`
}

// ForecastLoad is the load of a location's gateways, in per cent of what those
// that run now can do.
type ForecastLoad struct {
	Before float64  `json:"before" example:"62"`
	After  *float64 `json:"after,omitempty" doc:"Absent where it cannot be estimated: nobody is served there now, and requests do not count" example:"130"`
	Limit  float64  `json:"limit" doc:"What it can carry: 100, or more where autoscale may add units" example:"100"`
	Over   bool     `json:"over" doc:"Whether it would be above the limit"`
	Basis  string   `json:"basis" enum:"requests,resources" doc:"requests: those of clients, against the plan's unitCapacity; resources: use of processors or connections, which includes what a node does without clients"`
}
