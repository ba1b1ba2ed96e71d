package api

import (
	"encoding/json"
	"net/netip"
	"time"
)

// ResolveRequest asks for the answer that a client would get.
type ResolveRequest struct {
	// Name is the question's name: fully qualified, or relative to the zone; a
	// trailing dot is optional.
	Name string
	// Client is the client's network as a resolver would send it in EDNS Client Subnet. The
	// address is not masked. The zero Prefix means that the query has no client subnet.
	Client netip.Prefix
	// Resolver is the source address of the query, used for routing if there is no client
	// subnet, or a private one that nothing maps. The zero Addr means loopback.
	Resolver netip.Addr
	// Type is the question's type: A, AAAA, HTTPS, ….
	Type string
	// Explain asks for the trace.
	Explain bool
	// At asks for the answers of an earlier time, unless it is zero.
	At time.Time
}

// ResolveResult is the answer that a client would get, and why.
type ResolveResult struct {
	Name     string `json:"name" doc:"Queried name, fully qualified" example:"contoso.gtm.example.com."`
	Type     string `json:"type" doc:"Query type" example:"A"`
	Client   string `json:"client,omitempty" doc:"Client subnet that was used for routing. Absent if the query had none" example:"203.0.113.0/24"`
	Resolver string `json:"resolver,omitempty" doc:"Address of the resolver"`

	Rcode      string       `json:"rcode" doc:"Response code" example:"NOERROR"`
	Answers    List[Record] `json:"answers" nullable:"false" doc:"Records of the answer section"`
	TTL        uint32       `json:"ttl" doc:"TTL of the answer in seconds, or the negative TTL if it has no records"`
	Scope      int          `json:"scope" minimum:"0" maximum:"128" doc:"ECS scope prefix length of the answer. It is 0 if all clients get the same answer"`
	Reason     string       `json:"reason" doc:"Code for the reason for this answer" example:"available"`
	Why        string       `json:"why,omitempty" doc:"The reason in words" example:"the profile is disabled"`
	Profile    string       `json:"profile,omitempty" doc:"Profile that produced the answer. Absent for static records"`
	Endpoints  List[string] `json:"endpoints" nullable:"false" doc:"Endpoints behind the answer, as profile/endpoint" example:"[\"contoso/westus2\"]"`
	Block      string       `json:"block,omitempty" doc:"Network in the location table that contains the client" example:"203.0.113.0/24"`
	Geo        string       `json:"geo,omitempty" doc:"Geographic code of the client" example:"US-WA"`
	Generation uint64       `json:"generation" doc:"Generation of the routing state that produced the answer"`

	Trace     json.RawMessage `json:"trace,omitempty" doc:"Steps of the routing decision. Included only with explain=true"`
	TraceText string          `json:"traceText,omitempty" doc:"The trace as readable text. Included only with explain=true"`
	Latency   *ResolveLatency `json:"latency,omitempty" doc:"Round-trip times of the client; only with explain=true, if a Performance profile took part in the decision"`

	WithoutSubnet *ResolverAnswer `json:"withoutSubnet,omitempty" doc:"Answer for a resolver that sends no client subnet. Included only with explain=true, if it is different"`

	At     *time.Time     `json:"at,omitempty" doc:"Time that was replayed. If it is present, the fields above describe the most likely answer of the first group"`
	Groups []ResolveGroup `json:"groups,omitempty" doc:"Name servers that agreed at that time. Groups that were answering come first, then those with fewer notes, then larger ones"`
	Notes  []string       `json:"notes,omitempty" doc:"Reasons why the replay as a whole may be incomplete"`
}

// ResolverAnswer is the answer to a query that is routed by the address of its resolver.
type ResolverAnswer struct {
	Resolver string       `json:"resolver" doc:"Address of the resolver. Unless the request names one, it is the client's address"`
	Rcode    string       `json:"rcode" doc:"Response code" example:"NOERROR"`
	Answers  List[Record] `json:"answers" nullable:"false" doc:"Records of the answer section"`
}

// Values of ResolveGroup.Status.
const (
	ServerAnswering = "answering"
	ServerRefusing  = "refusing"
	ServerStopped   = "stopped"
	ServerUnknown   = "unknown"
)

// ResolveGroup lists name servers that had the same plan and the same answers at an earlier time.
type ResolveGroup struct {
	Nodes    List[string]         `json:"nodes" nullable:"false" doc:"Names of the nodes"`
	Status   string               `json:"status" enum:"answering,refusing,stopped,unknown" doc:"State of the name servers. If it is unknown, the notes say why"`
	Plan     *PlanVersion         `json:"plan,omitempty" doc:"Plan that they served"`
	Profile  string               `json:"profile,omitempty" doc:"Profile that produced the answers"`
	Isolated bool                 `json:"isolated,omitempty" doc:"Whether they had lost contact with most locations"`
	Possible List[PossibleAnswer] `json:"possible" nullable:"false" doc:"Answers that the client could get, the most likely first"`
	Notes    []string             `json:"notes,omitempty" doc:"Inputs that matter for this answer and are not available"`

	Trace     json.RawMessage `json:"trace,omitempty" doc:"Steps that led the first node to the most likely answer. Included only with explain=true"`
	TraceText string          `json:"traceText,omitempty" doc:"The trace as readable text"`
	Causes    []Event         `json:"causes,omitempty" doc:"Latest events that took endpoints out of the answers. Included only with explain=true"`
}

// PossibleAnswer is an answer with its probability.
type PossibleAnswer struct {
	Probability float64      `json:"probability" minimum:"0" maximum:"1" doc:"Share of such queries that got this answer"`
	Rcode       string       `json:"rcode" doc:"Response code" example:"NOERROR"`
	Answers     List[Record] `json:"answers" nullable:"false" doc:"Records of the answer section"`
	Reason      string       `json:"reason,omitempty" doc:"Code for the reason for this answer" example:"available"`
	Endpoints   List[string] `json:"endpoints" nullable:"false" doc:"Endpoints behind the answer"`
	Explored    bool         `json:"explored,omitempty" doc:"Whether the answer was given only to measure the latency of its location"`
}

// ResolveLatency explains how a Performance profile ranks the locations for a client.
type ResolveLatency struct {
	Learn              string                 `json:"learn" enum:"off,observe,apply" doc:"Value of geo.learn"`
	Fixed              bool                   `json:"fixed" doc:"Whether geo.latency or geo.overrides covers the client, so that measured times are not used"`
	Locations          List[ResolveRoundTrip] `json:"locations" nullable:"false" doc:"Round-trip time to each location, in the order of the client's ranking"`
	Explore            string                 `json:"explore,omitempty" doc:"Location that gets a share of the client's answers so that it is measured"`
	ExplorationPercent float64                `json:"explorationPercent,omitempty" doc:"Size of that share" example:"2"`
	Text               string                 `json:"text" doc:"Whether measured times are in use, as a sentence"`
}

// ResolveRoundTrip is the round-trip time between a client and a location.
type ResolveRoundTrip struct {
	Location string              `json:"location" doc:"Location ID" example:"westus2"`
	Ms       float64             `json:"ms" doc:"Round-trip time that applies to the client, in milliseconds; 0 if unknown"`
	Source   string              `json:"source" enum:"measured,table,distance,unknown" doc:"Source of that time: measurements, the geo.latency table, or an estimate from the distance"`
	Measured *ResolveMeasurement `json:"measured,omitempty" doc:"Measured time, whether it is in use or not"`
	Text     string              `json:"text" doc:"Source of the time, as text"`
}

// ResolveMeasurement is a measured round-trip time and the origin of its samples.
type ResolveMeasurement struct {
	Ms       float64    `json:"ms" doc:"Measured round-trip time in milliseconds"`
	InUse    bool       `json:"inUse" doc:"Whether routing uses the measurement; false if it is only observed"`
	Samples  int        `json:"samples" doc:"Number of samples that have not faded yet"`
	Networks int        `json:"networks" doc:"Number of client networks that the samples came from"`
	From     string     `json:"from" enum:"network,resolver,block,area" doc:"Origin of the samples: the client's network, the clients of the resolvers in that network, or the networks in its block or area"`
	Network  string     `json:"network,omitempty" doc:"That network or block" example:"203.0.113.0/24"`
	Geo      string     `json:"geo,omitempty" doc:"Geographic code of that block or area" example:"US-WA"`
	Updated  *time.Time `json:"updated,omitempty" doc:"Time of the newest sample"`
}

// Record is one resource record.
type Record struct {
	Name string `json:"name" doc:"Owner name, fully qualified"`
	Type string `json:"type" doc:"Record type" example:"A"`
	TTL  uint32 `json:"ttl" doc:"Seconds"`
	Data string `json:"data" doc:"Data in zone-file syntax" example:"198.51.100.20"`
}

// GeoResult is the known location of a client address.
type GeoResult struct {
	Address   string       `json:"address"`
	Unwrapped string       `json:"unwrapped,omitempty" doc:"IPv4 address that is embedded in an IPv4-mapped, 6to4 or Teredo address"`
	Block     string       `json:"block" doc:"Network in the location table that contains the address"`
	Code      string       `json:"code" doc:"Most specific geographic code known" example:"US-WA"`
	Codes     List[string] `json:"codes" nullable:"false" doc:"Geographic codes of the address, from the most specific to WORLD" example:"[\"US-WA\",\"US\",\"GEO-NA\",\"WORLD\"]"`
	Ranking   List[string] `json:"ranking" nullable:"false" doc:"Location IDs, nearest first"`
	Source    string       `json:"source,omitempty" doc:"Source of the position: a database, geo.overrides or the built-in table"`
}
