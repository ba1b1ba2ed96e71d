package api

import "time"

// MaxSamplesBytes is the size limit of a file of posted samples.
const MaxSamplesBytes = 16 << 20

// Latency summarizes the learned table. Shares are of the measured traffic, from 0 to 1.
// Savings compare with the ranking without learning, and assume that all locations are up.
type Latency struct {
	Mode    string            `json:"mode" enum:"off,observe,apply" doc:"Value of geo.learn"`
	Version uint64            `json:"version" doc:"Version of the table at this node; 0 if nothing has been learned"`
	Paused  bool              `json:"paused" doc:"No client moves, because failover is frozen or a drill is running"`
	Updated *time.Time        `json:"updated,omitempty" doc:"Time when the table was published"`
	Learner string            `json:"learner,omitempty" doc:"Node that builds the table"`
	Nodes   List[LatencyNode] `json:"nodes" nullable:"false" doc:"Table version of each node"`

	Networks   int `json:"networks" doc:"Measured client networks, including geographic codes with posted samples"`
	Samples    int `json:"samples" doc:"Samples that have not faded yet"`
	MinSamples int `json:"minSamples" doc:"Samples that a location needs before it is compared with another"`

	SavedMs         float64 `json:"savedMs" doc:"Mean round-trip time that learned routing saves now, over all traffic; 0 unless the mode is apply"`
	PossibleMs      float64 `json:"possibleMs" doc:"Additional mean saving if the remaining clients moved to their fastest measured location"`
	MovedShare      float64 `json:"movedShare" doc:"Traffic that learned routing sends to another location"`
	MovableShare    float64 `json:"movableShare" doc:"Traffic that has a clearly faster location and has not moved"`
	UncomparedShare float64 `json:"uncomparedShare" doc:"Traffic without enough samples for both its default location and another one"`
	FixedShare      float64 `json:"fixedShare" doc:"Traffic that geo.latency or geo.overrides covers, which learning never moves"`

	Locations      List[LatencyLocation] `json:"locations" nullable:"false" doc:"Measurements for each location, in plan order"`
	Countries      List[LatencyCountry]  `json:"countries" nullable:"false" doc:"Measured countries by traffic, followed by estimated ones by code"`
	CountrySavings List[LatencySaving]   `json:"countrySavings" nullable:"false" doc:"The ten largest savings by country, weighted by traffic"`
	NetworkSavings List[LatencySaving]   `json:"networkSavings" nullable:"false" doc:"The ten largest savings by network, weighted by traffic"`

	Text  string       `json:"text" doc:"The result in a sentence" example:"geo.learn: apply would save 6.2 ms on average by moving 18% of the traffic."`
	Notes List[string] `json:"notes" nullable:"false" doc:"Limits of the result, and suggested next steps"`
}

// LatencyNode is the table version that a node uses.
type LatencyNode struct {
	Name      string `json:"name"`
	Version   uint64 `json:"version" doc:"0 if the node has no table"`
	Current   bool   `json:"current" doc:"Whether it has the newest table, as of its last report"`
	Reachable bool   `json:"reachable"`
}

// LatencyLocation summarizes the measurements of one location.
type LatencyLocation struct {
	ID        string   `json:"id" example:"westeurope"`
	Networks  int      `json:"networks" doc:"Networks with samples for this location"`
	Samples   int      `json:"samples"`
	Share     float64  `json:"share" doc:"Traffic that is routed to this location"`
	Ms        *float64 `json:"ms,omitempty" doc:"Mean round-trip time of that traffic"`
	Measuring bool     `json:"measuring" doc:"Whether its gateways measure clients"`
}

// LatencyCountry is the round-trip time of a country's clients.
type LatencyCountry struct {
	Code      string   `json:"code" doc:"WORLD for clients whose country is unknown" example:"DE"`
	Latitude  *float64 `json:"latitude,omitempty"`
	Longitude *float64 `json:"longitude,omitempty"`
	Source    string   `json:"source" enum:"measured,estimated" doc:"An estimate comes from distance or from geo.latency"`
	Ms        float64  `json:"ms" doc:"Mean round-trip time to the locations that the clients are routed to"`
	Location  string   `json:"location" doc:"Location that gets most of its traffic" example:"westeurope"`
	Networks  int      `json:"networks"`
	Samples   int      `json:"samples"`
	Share     float64  `json:"share"`
}

// LatencySaving describes clients for which another location is faster than the default.
type LatencySaving struct {
	Client  string  `json:"client" doc:"Network or geographic code" example:"198.51.100.0/24"`
	Country string  `json:"country" example:"EG"`
	From    string  `json:"from" doc:"Location without learning"`
	To      string  `json:"to"`
	FromMs  float64 `json:"fromMs"`
	ToMs    float64 `json:"toMs"`
	Share   float64 `json:"share"`
	Applied bool    `json:"applied" doc:"Whether these clients have moved"`
}

// LatencyEntries lists entries of the learned table.
type LatencyEntries struct {
	Mode    string             `json:"mode" enum:"off,observe,apply" doc:"Value of geo.learn"`
	Client  string             `json:"client,omitempty" doc:"The filter as it was applied; an address becomes its /24 or /48"`
	Entries List[LatencyEntry] `json:"entries" nullable:"false" doc:"Entries that cover the client, the most specific first, followed by those within it, the busiest first"`
	Total   int                `json:"total" doc:"Matching entries, including those beyond the limit"`
}

// LatencyEntry is what has been learned about a group of clients.
type LatencyEntry struct {
	Client  string            `json:"client" doc:"Network or geographic code" example:"198.51.100.0/24"`
	Kind    string            `json:"kind" enum:"network,resolver,block,area" doc:"network: the client's own samples; resolver: the clients behind a resolver; block and area: the networks within them"`
	Code    string            `json:"code,omitempty" doc:"Geographic code of the clients" example:"US-WA"`
	Cell    int               `json:"cell,omitempty" doc:"Number of the geographic cell, if the entry is limited to one"`
	Default string            `json:"default,omitempty" doc:"First location without learning"`
	Routed  string            `json:"routed,omitempty" doc:"First location now, if all locations are up"`
	Explore string            `json:"explore,omitempty" doc:"Location that gets a small share of the answers so that it can be measured"`
	Fixed   bool              `json:"fixed" doc:"Whether geo.latency or geo.overrides covers these clients"`
	Traffic float64           `json:"samplesPerHour" doc:"Recent rate of samples"`
	Times   List[LatencyTime] `json:"times" nullable:"false" doc:"Round-trip time to each location, fastest first"`
}

// LatencyTime is the measured round-trip time to a location.
type LatencyTime struct {
	Location string    `json:"location" example:"westeurope"`
	Ms       float64   `json:"ms"`
	Samples  int       `json:"samples"`
	Networks int       `json:"networks" doc:"Networks that the samples came from"`
	Updated  time.Time `json:"updated" doc:"Time of the newest sample"`
}

// LatencyExport is the learned table in the CSV format of geo.latency.
type LatencyExport struct {
	CSV         string `json:"csv"`
	OmittedRows int    `json:"omittedRows"`
}

// OmittedRowsHeader is the response header that carries LatencyExport.OmittedRows.
const OmittedRowsHeader = "Meridian-Omitted-Rows"

// AcceptedSamples is the result of posting samples.
type AcceptedSamples struct {
	Samples   int          `json:"samples"`
	Clients   int          `json:"clients" doc:"Distinct networks and geographic codes"`
	Locations List[string] `json:"locations" nullable:"false" doc:"Ids of the locations that the samples are for"`
	DryRun    bool         `json:"dryRun,omitempty" doc:"The samples were checked but not added"`
	Warnings  List[string] `json:"warnings" nullable:"false" doc:"Rows that were ignored or are ambiguous"`
	Notes     List[string] `json:"notes" nullable:"false" doc:"Expected effect of the samples"`
}
