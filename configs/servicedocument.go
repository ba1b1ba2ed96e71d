package configs

// ServiceDocument is a service document: one for the whole service, the same
// on every node.
type ServiceDocument struct {
	// Name of the service: a DNS label. The gateway profile has this name.
	Name string `json:"name" rule:"required,length=63"`
	// The zone delegated to the service.
	Zone string `json:"zone" rule:"required"`
	// The zone's name servers, as the parent zone lists them.
	NameServers []NameServerDocument `json:"nameServers" rule:"required,items=13"`
	// Names outside the zone that lead to the gateway profile.
	Hostnames []HostnameDocument `json:"hostnames,omitempty" rule:"items=1000"`
	// What the SOA records of the zones say. Default: what a SOA record in records says.
	SOA SOADocument `json:"soa,omitzero"`
	// Static records of the zone and of hostnames with dns: zone, in zone-file syntax; names without a trailing dot are relative to the zone.
	Records string `json:"records,omitempty" rule:"free,blank,length=8388608"`
	// Keys with which other programs may set TXT records by DNS updates (RFC 2136), as for ACME challenges.
	Updates []UpdateDocument `json:"updates,omitempty" rule:"items=100"`
	// Where clients are and how far they are from locations.
	Geo GeoDocument `json:"geo,omitzero"`
	// The regions of the service.
	Locations []LocationDocument `json:"locations,omitempty" rule:"items=300"`
	// Node that writes the plan: its name. Default: the first that registered in the primary location.
	PrimaryNode string `json:"primaryNode,omitempty" rule:"length=63"`
	// Nodes that are trusted where a node file has cluster.trust: pinned.
	NodeKeys []NodeKeyDocument `json:"nodeKeys,omitempty" rule:"items=1000"`
	// Names of the zone that are answered by a traffic-routing method.
	Profiles []ProfileDocument `json:"profiles,omitempty" rule:"items=10000"`
	// Servers that APIs forward to, and pools of them.
	Backends []BackendDocument `json:"backends,omitempty" rule:"items=2000"`
	// Texts that {{name}} stands for in policies and credentials.
	NamedValues []NamedValueDocument `json:"namedValues,omitempty" rule:"items=2000"`
	// Parts of policies that include-fragment names.
	Fragments []FragmentDocument `json:"fragments,omitempty" rule:"items=1000"`
	// Policies of every API.
	Policies *PoliciesDocument `json:"policies,omitempty"`
	// What the gateways serve, by host and path.
	APIs []APIDocument `json:"apis,omitempty" rule:"items=1000"`
	// Ports for TCP connections and UDP datagrams of any protocol.
	Listeners []ListenerDocument `json:"listeners,omitempty" rule:"items=256"`
	// Certificates that the service orders and renews by itself (ACME), for the names that its gateways answer for. Default: none.
	Certificates *CertificateDocument `json:"certificates,omitempty"`
	// Limits for every change.
	Safety SafetyDocument `json:"safety,omitzero"`
	// Drills that start by themselves.
	Drills []DrillDocument `json:"drills,omitempty" rule:"items=100"`
	// How many units locations have, and by which rules.
	Autoscale []AutoscaleDocument `json:"autoscale,omitempty" rule:"items=300"`
	// Receivers of notifications: chats, pagers, programs.
	Notifications []NotificationDocument `json:"notifications,omitempty" rule:"items=50"`
}

// NameServerDocument is one name server of the zone.
type NameServerDocument struct {
	// Host name of the server.
	Name string `json:"name" rule:"required"`
	// Its IP addresses: glue, required where the name lies in the zone.
	Addresses []string `json:"addresses,omitempty" rule:"items=16"`
}

// HostnameDocument is a name outside the zone that leads to the gateway
// profile.
type HostnameDocument struct {
	// The host name.
	Name string `json:"name" rule:"required"`
	// cname: its owner points it to the service's name; zone: it is delegated as a zone of its
	// own.
	DNS string `json:"dns" rule:"required,enum=cname|zone"`
}

// SOADocument is what the SOA records of the zones say beside their serial number,
// which is the version of the plan, and their primary server, the first of
// nameServers. Times are seconds, or have units as in zone files: 1h30m, 2w.
type SOADocument struct {
	// Mailbox of who is responsible, as hostmaster@example.com. Default: hostmaster at the zone's name.
	Contact string `json:"contact,omitempty"`
	// How often secondaries would look for a new version, 1m to 30d. Default: 1h.
	Refresh *ZoneTime `json:"refresh,omitempty"`
	// How soon they would try again, 1m to 30d. Default: 10m.
	Retry *ZoneTime `json:"retry,omitempty"`
	// How long they would go on without an answer, 1h to 366d, longer than refresh. Default: 2w.
	Expire *ZoneTime `json:"expire,omitempty"`
	// How long resolvers remember that a name or type is not there, 1s to 1d. Default: the smallest TTL of the zone's profiles, 5s to 30s.
	Minimum *ZoneTime `json:"minimum,omitempty"`
}

// GeoDocument says where clients are and how far they are from locations.
type GeoDocument struct {
	// Corrections of the geographic databases.
	Overrides []OverrideDocument `json:"overrides,omitempty" rule:"items=10000"`
	// File of measured round-trip times, lines client,location,ms, relative to this document and inside its folder.
	Latency string `json:"latency,omitempty" rule:"length=1024"`
	// Whether to measure the round-trip times of clients (observe), and also route by them (apply). Default: observe.
	Learn string `json:"learn,omitempty" rule:"enum=off|observe|apply"`
	// With learn: apply, the percentage of answers that go to a location that may be faster for a client but has not been measured. 0 turns exploration off. Default: 2.
	ExplorationPercent *float64 `json:"explorationPercent,omitempty" rule:"min=0,max=50"`
	// How often the learned table is updated, 1s to 1h. A large table is updated less often. Default: 15s.
	LearnInterval Duration `json:"learnInterval,omitempty"`
	// Whether gateways serve the script that makes browsers contact every location. Default: false.
	Beacon bool `json:"beacon,omitempty"`
}

// OverrideDocument says where the addresses of a prefix are: by code, by
// coordinates or by location.
type OverrideDocument struct {
	// The prefix, as 203.0.113.0/24, or one address.
	CIDR string `json:"cidr" rule:"required"`
	// Geographic code: WORLD, a grouping (GEO-EU), a country (DE) or a state of AU, CA or US (US-WA).
	Code string `json:"code,omitempty" rule:"length=16"`
	// Degrees north.
	Latitude *float64 `json:"latitude,omitempty" rule:"min=-90,max=90"`
	// Degrees east.
	Longitude *float64 `json:"longitude,omitempty" rule:"min=-180,max=180"`
	// A location or a well-known cloud region whose coordinates count.
	Location string `json:"location,omitempty" rule:"length=255"`
}

// LocationDocument is a region of the service.
type LocationDocument struct {
	// Name of the location in any script, as "West US 2", westus2 or 東京.
	Name string `json:"name" rule:"required,length=255"`
	// Id of the location: letters a to z and digits. Default: follows from the name, as westus2 from "West US 2".
	ID string `json:"id,omitempty" rule:"length=63"`
	// Whether this is the primary location; at most one is.
	Primary bool `json:"primary,omitempty"`
	// Degrees north; built in for well-known cloud regions.
	Latitude *float64 `json:"latitude,omitempty" rule:"min=-90,max=90"`
	// Degrees east; built in for well-known cloud regions.
	Longitude *float64 `json:"longitude,omitempty" rule:"min=-180,max=180"`
	// Takes the location out of every answer.
	DisableGateway bool `json:"disableGateway,omitempty"`
	// Gateways that must be up for the location to be; one with several addresses is up if any of them is. Default: 1.
	MinHealthyGateways int `json:"minHealthyGateways,omitempty" rule:"min=1,max=512"`
	// The gateways that stand in the location.
	Gateways []GatewayDocument `json:"gateways,omitempty" rule:"items=64"`
	// How large the location is meant to be. With it the location waits for nodes that register their gateways.
	SKU SKUDocument `json:"sku,omitzero"`
	// Zones of the location that nodes may stand in, as "1".
	Zones []string `json:"zones,omitempty" rule:"items=16,length=63"`
	// What one node can take. Default: unknown.
	UnitCapacity UnitCapacityDocument `json:"unitCapacity,omitzero"`
	// How long a gateway that comes up beside others takes until it has its full share of the location's answers, 0 to 1h. Default: 1m where autoscale covers the location, else 0.
	SlowStart *Duration `json:"slowStart,omitempty"`
	// Internal answers the location to clients inside internalNetworks only and keeps it out of the gateway profile's default endpoints. Default: External.
	VirtualNetworkType string `json:"virtualNetworkType,omitempty" rule:"enum=External|Internal"`
	// Internal: the client networks, as 10.0.0.0/8.
	InternalNetworks []string `json:"internalNetworks,omitempty" rule:"items=1000"`
}

// SKUDocument says how large a location is meant to be.
type SKUDocument struct {
	// Nodes with a gateway; fewer are shown, and alarmed unless autoscale acts there.
	Capacity int `json:"capacity" rule:"required,min=1,max=512"`
	// Most nodes with a gateway that autoscale settings may ask for, at least capacity. Default: no limit.
	Maximum int `json:"maximum,omitempty" rule:"min=1,max=512"`
}

// UnitCapacityDocument says what one node can take.
type UnitCapacityDocument struct {
	// Requests a second.
	RequestsPerSecond int `json:"requestsPerSecond" rule:"required,min=1,max=100000000"`
}

// NodeKeyDocument is a node that is trusted.
type NodeKeyDocument struct {
	// Name of the node, for people.
	Name string `json:"name" rule:"required,length=63"`
	// Its public key, 32 octets in base64 or hexadecimal digits, or its id, 32 hexadecimal digits.
	Key string `json:"key" rule:"required,length=128"`
}

// GatewayDocument is a gateway of a location.
type GatewayDocument struct {
	// Name of the gateway: a DNS label, unique in the service.
	Name string `json:"name" rule:"required,length=63"`
	// Its IP addresses or host names, such as that of a load balancer. They are probed and answered in DNS; a host name is answered as a CNAME where possible, and otherwise flattened.
	Addresses []string `json:"addresses" rule:"required,items=8"`
	// Port it serves and is probed at. Default: 443 with tls, else 80.
	Port int `json:"port,omitempty" rule:"min=1,max=65535"`
	// Whether it speaks TLS at that port.
	TLS bool `json:"tls,omitempty"`
}

// SafetyDocument says what no change may do.
type SafetyDocument struct {
	// Locations that stay enabled. Default: 1, or 0 without locations.
	MinEnabledLocations *int `json:"minEnabledLocations,omitempty" rule:"min=0,max=300"`
	// Share of the clients that plan changes and automatic weights may move in a minute, 1% .. 100%; operators, drills and verdicts are not bound by it. Default: 100%.
	MaxShiftPerMinute Percent `json:"maxShiftPerMinute,omitempty"`
	// Repeated attempts, as a share of the requests to a backend or pool, 1% .. 100%: for the
	// built-in second attempt and for retry of policies. Default: 20% for the first, no limit
	// for the second.
	RetryBudget Percent `json:"retryBudget,omitempty"`
	// Parts of the previous plan that this plan may remove even though they receive traffic, such as api/orders. The message of a held plan gives the entries to add.
	AllowRemoval []string `json:"allowRemoval,omitempty" rule:"items=1000,length=600"`
}

// DrillDocument is a drill that starts by itself: a location is taken out of
// the answers for a while.
type DrillDocument struct {
	// Name of the drill: a DNS label, unique in the service.
	Name string `json:"name" rule:"required,length=63"`
	// The location that is taken out.
	Location string `json:"location" rule:"required,length=255"`
	// How the location is taken out: drain and loss change DNS answers immediately, and relay or refuse late requests; outage fails its probes and requests, so that health checks have to detect it. Default: drain.
	Mode string `json:"mode,omitempty" rule:"enum=drain|loss|outage"`
	// How long the drill lasts, 1m to 24h, at most as long as its window.
	For *Duration `json:"for" rule:"required"`
	// Share of the clients it takes away, 1% .. 100%. Default: 100%.
	Share Percent `json:"share,omitempty"`
	// When it may run: it starts as soon as nothing blocks it, in time to end with the window.
	Window WindowDocument `json:"window" rule:"required"`
	// How often it runs. Default: weekly, at most once on each of the window's days.
	Every string `json:"every,omitempty" rule:"enum=weekly"`
	// Days on which it does not start.
	Blocked []BlockedDocument `json:"blocked,omitempty" rule:"items=100"`
	// What the report is measured against.
	Hypothesis HypothesisDocument `json:"hypothesis,omitzero"`
	// What keeps it from starting and what ends it early.
	Signals SignalsDocument `json:"signals,omitzero"`
}

// WindowDocument is a time of the week.
type WindowDocument struct {
	// Days of the week.
	Days []string `json:"days" rule:"required,items=7,enum=Monday|Tuesday|Wednesday|Thursday|Friday|Saturday|Sunday"`
	// Time of day at which it opens, as 09:30.
	Start string `json:"start" rule:"required,length=5"`
	// How long it is open, 1m to 24h.
	Duration *Duration `json:"duration" rule:"required"`
	// Time zone of days, start and blocked, as Europe/Berlin. Default: UTC.
	TimeZone string `json:"timeZone,omitempty" rule:"length=64"`
}

// BlockedDocument is a range of days.
type BlockedDocument struct {
	// First day, as 2026-12-20.
	From string `json:"from" rule:"required,length=10"`
	// Last day, as 2027-01-06.
	To string `json:"to" rule:"required,length=10"`
}

// HypothesisDocument is what a drill is expected to show; what is left out is
// not judged.
type HypothesisDocument struct {
	// Largest share of requests that fail, 0 .. 1.
	MaxErrorRate *float64 `json:"maxErrorRate,omitempty" rule:"min=0,max=1"`
	// Most requests that fail.
	MaxErrors *int `json:"maxErrors,omitempty" rule:"min=0"`
	// Longest time until 95 % of the clients have left the location.
	MaxShiftTime *Duration `json:"maxShiftTime,omitempty"`
	// Longest time that 99 % of the requests take.
	MaxP99 *Duration `json:"maxP99,omitempty"`
}

// SignalsDocument lists what a drill listens to.
type SignalsDocument struct {
	// Keep it from starting while they are bad.
	Block []SignalDocument `json:"block,omitempty" rule:"items=16"`
	// End it when they turn bad.
	Abort []SignalDocument `json:"abort,omitempty" rule:"items=16"`
}

// SignalDocument is a URL that answers, or a metric that stays within bounds,
// while all is well.
type SignalDocument struct {
	// Name of the signal: a DNS label, unique in its list.
	Name string `json:"name" rule:"required,length=63"`
	// URL that is fetched; no answer or another status is bad.
	URL string `json:"url,omitempty" rule:"length=1024"`
	// The good status. Default: 200.
	Status int `json:"status,omitempty" rule:"min=100,max=599"`
	// Metric of the node, with labels if need be. It is good while it compares to the threshold
	// as op says.
	Metric string `json:"metric,omitempty" rule:"length=1024,free"`
	// Comparison of the metric with the threshold.
	Op string `json:"op,omitempty" rule:"enum=<|<=|>|>=|==|!="`
	// What the metric is compared to.
	Threshold *float64 `json:"threshold,omitempty"`
	// Time between two readings, 1s to 1m. Default: 1s.
	Every *Duration `json:"every,omitempty"`
	// Bad readings in a row that count. Default: 2.
	Failures int `json:"failures,omitempty" rule:"min=1,max=10"`
}
