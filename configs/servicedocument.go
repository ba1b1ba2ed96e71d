package configs

import "meridian/configs/yamldoc"

// ServiceDocument is a service document, which describes the whole service and is the
// same on every node.
type ServiceDocument struct {
	// Has no effect, and can be deleted. Only 2 is accepted.
	Edition int `json:"edition,omitempty" rule:"hidden"`
	// Name of the service. It must be a DNS label. The gateway profile, which sends clients
	// to the gateways, has the same name.
	Name string `json:"name" rule:"required,length=63"`
	// DNS zone that is delegated to the service, such as gtm.example.com.
	Zone string `json:"zone" rule:"required"`
	// Networks (CIDR) or addresses from which DNS queries for the zone are answered. Others get
	// REFUSED. A client subnet in the query does not count. Default: those of a served zone that
	// contains this one, or else all addresses.
	AllowedSources []string `json:"allowedSources,omitempty" rule:"items=256"`
	// Files whose lists, such as profiles, backends and apis, are appended to those of this
	// document. Each entry is a path or a pattern such as `teams/*.yaml`, inside the document's
	// directory.
	// A pattern may match nothing, but its directory must exist. A file with only comments adds nothing.
	Include []string `json:"include,omitempty" rule:"items=1000,length=1024"`
	// Name servers of the zone. They should match the delegation in the parent zone.
	NameServers []NameServerDocument `json:"nameServers" rule:"required,items=13"`
	// TTL of the NS records and of the name servers' addresses, in seconds or with units as
	// in zone files, between 1m and 7d. Default: 1d.
	NameServerTTL *yamldoc.ZoneTime `json:"nameServerTTL,omitempty"`
	// Host names outside the zone that point to a profile, such as api.example.com, and
	// further zones to serve.
	Hostnames []HostnameDocument `json:"hostnames,omitempty" rule:"items=20000"`
	// Fields of the zones' SOA records. Default: the values of an SOA record in records, if
	// there is one.
	SOA SOADocument `json:"soa,omitzero"`
	// Static DNS records in zone file syntax, for the zone and for hostnames with dns:
	// zone. Names without a trailing dot are relative to the zone.
	// A document can hold 100,000 records.
	Records string `json:"records,omitempty" rule:"free,blank,length=8388608"`
	// Signs the answers of all zones with DNSSEC.
	DNSSEC DNSSECDocument `json:"dnssec,omitzero"`
	// TSIG keys that allow other programs, such as ACME clients, to set TXT records through
	// dynamic DNS updates (RFC 2136).
	Updates []UpdateDocument `json:"updates,omitempty" rule:"items=100"`
	// Settings for locating clients and estimating their latency to each location.
	Geo GeoDocument `json:"geo,omitzero"`
	// Locations (regions or data centers) in which the service runs.
	Locations []LocationDocument `json:"locations,omitempty" rule:"items=300"`
	// Locations that get generated DNS names, such as the regional and direct ones. With used, a
	// location gets them only if this document lists its gateways, sets its sku or sends clients
	// to its gateways. If no location gets them, the gateway profile is not generated either.
	// Without APIs and backends, a location that has neither gateways nor endpoints counts as disabled.
	// Default: used, or all if there are no profiles.
	GeneratedNames string `json:"generatedNames,omitempty" rule:"enum=all|used"`
	// Name of the primary node, which is the only node that writes the plan. Default: the
	// first node that registered in the primary location.
	PrimaryNode string `json:"primaryNode,omitempty" rule:"length=63"`
	// Nodes that are trusted by nodes with cluster.trust: pinned.
	NodeKeys []NodeKeyDocument `json:"nodeKeys,omitempty" rule:"items=1000"`
	// Values for the keys that a profile does not set, however the profile was created. They take
	// precedence over the built-in defaults.
	ProfileDefaults ProfileDefaultsDocument `json:"profileDefaults,omitzero"`
	// Services behind the gateways, in short form. Each one stands for a profile, its backends, a pool, an API
	// and host names. To set other keys of one of those objects, list it by name in the same file.
	Services []ShortServiceDocument `json:"services,omitempty" rule:"items=10000"`
	// Traffic profiles. Each one defines a DNS name in the zone and the routing method that
	// chooses its answer.
	Profiles []ProfileDocument `json:"profiles,omitempty" rule:"items=10000"`
	// Servers, and pools of servers, that the gateways forward traffic to.
	Backends []BackendDocument `json:"backends,omitempty" rule:"items=60000"`
	// Values that policies and credentials can refer to as {{name}}.
	NamedValues []NamedValueDocument `json:"namedValues,omitempty" rule:"items=10000"`
	// Reusable policy fragments, which policies include with include-fragment.
	Fragments []FragmentDocument `json:"fragments,omitempty" rule:"items=1000"`
	// Global policies, which apply to all APIs.
	Policies *PoliciesDocument `json:"policies,omitempty"`
	// Rules for all APIs. With allow, deny or forwardAuth, a request that matches no API gets status 404 instead of
	// being sent to gateway.backend.
	APIDefaults APIRulesDocument `json:"apiDefaults,omitzero"`
	// HTTP APIs that the gateways serve. Requests are matched to an API by host and path.
	APIs []APIDocument `json:"apis,omitempty" rule:"items=10000"`
	// Groups of APIs that consumers can subscribe to.
	Products []ProductDocument `json:"products,omitempty" rule:"items=1000"`
	// Ports on which the gateways proxy TCP connections or UDP datagrams.
	Listeners []ListenerDocument `json:"listeners,omitempty" rule:"items=256"`
	// Obtains and renews TLS certificates automatically (ACME) for the names that the
	// gateways serve. Default: no automatic certificates.
	Certificates *CertificateDocument `json:"certificates,omitempty"`
	// Named client certificates, which the gateways present to backends or compare with the
	// certificates of clients.
	ClientCertificates []ClientCertificateDocument `json:"clientCertificates,omitempty" rule:"items=1000"`
	// Authentication of clients by their TLS certificates (mutual TLS).
	ClientAuth *ClientAuthDocument `json:"clientAuth,omitempty"`
	// Safety limits for plan changes, overrides and retries.
	Safety SafetyDocument `json:"safety,omitzero"`
	// Failover drills that run on a schedule.
	Drills []DrillDocument `json:"drills,omitempty" rule:"items=100"`
	// Ordered steps that move services out of a location and back, in a drill or a real loss.
	Playbooks []PlaybookDocument `json:"playbooks,omitempty" rule:"items=100"`
	// Autoscale settings, which adjust the number of gateway nodes in each location to its
	// load.
	Autoscale []AutoscaleDocument `json:"autoscale,omitempty" rule:"items=300"`
	// Slack, Teams, PagerDuty and webhook receivers to notify about events.
	Notifications []NotificationDocument `json:"notifications,omitempty" rule:"items=50"`
	// Single sign-on and identity tokens for the admin API.
	Access AccessDocument `json:"access,omitzero"`
}

// ShortServiceDocument is a service behind the gateways.
type ShortServiceDocument struct {
	// Name of the service's profile, pool and API. Clients look up this name in the zone.
	Name string `json:"name" rule:"required,length=253"`
	// Servers that the gateways forward requests to. They become backends with names such as pay-euwest1-backend1.
	Backends []ShortBackendDocument `json:"backends" rule:"required,items=30"`
	// Path of the backends' health check. Default: that of a backend's probe.
	HealthPath string `json:"healthPath,omitempty" rule:"length=2048"`
	// Set to TCP for a health check that only connects. Default: the scheme of each backend's URL.
	HealthProtocol string `json:"healthProtocol,omitempty" rule:"enum=TCP"`
	// How a region is chosen for each client. Priority follows the order of backends. Default: Performance.
	TrafficRoutingMethod string `json:"trafficRoutingMethod,omitempty" rule:"enum=Performance|Priority|Weighted"`
	// Further host names of the service, which you point to its name with CNAME records.
	Hostnames []string `json:"hostnames,omitempty" rule:"items=99"`
}

// ShortBackendDocument is a server of a service.
type ShortBackendDocument struct {
	// Location of the server. If the location sets an id, use that.
	Region string `json:"region" rule:"required,length=255"`
	// URL of the server, such as http://10.0.0.5:8080.
	URL string `json:"url" rule:"required,length=2000"`
	// Set to kubernetes if the URL names a Kubernetes Service. If all regions list the same Service, it
	// becomes one backend without a region, with a name such as pay-service1.
	Resolve string `json:"resolve,omitempty" rule:"enum=kubernetes"`
}

// NameServerDocument is one name server of the zone.
type NameServerDocument struct {
	// Host name of the name server.
	Name string `json:"name" rule:"required"`
	// IP addresses of the name server. Required if its name is inside the zone, because
	// they are then served as glue records.
	Addresses []string `json:"addresses,omitempty" rule:"items=16"`
}

// HostnameDocument is a host name outside the zone that points to a profile.
type HostnameDocument struct {
	// Fully qualified host name. With dns: cname, it may be a wildcard such as *.example.com.
	Name string `json:"name" rule:"required"`
	// How the name points to its profile. With cname, you create a CNAME record for it that
	// points to the profile's name. With zone, you delegate it to the service's name
	// servers as a separate zone, which can also hold profiles and records.
	DNS string `json:"dns" rule:"required,enum=cname|zone"`
	// Profile that the name belongs to. It decides where requests for the name are relayed, and answers at the
	// apex of a zone. At an apex, it must answer with addresses. Default: the profile that has this name, or
	// else the gateway profile.
	Profile string `json:"profile,omitempty" rule:"length=254"`
	// With dns: zone, whether the apex has only its static records, instead of the answers of the
	// gateway profile. Default: false.
	StaticApex bool `json:"staticApex,omitempty"`
	// With dns: zone, the networks (CIDR) or addresses from which DNS queries for that zone are
	// answered. Default: those of a served zone that contains it, or else all addresses.
	AllowedSources []string `json:"allowedSources,omitempty" rule:"items=256"`
}

// SOADocument sets fields of the SOA records. The serial number is always the plan
// version, and the primary server is the first entry of nameServers. Times are in
// seconds, or have units as in zone files (1h30m, 2w).
type SOADocument struct {
	// Email address of the zone's administrator, such as hostmaster@example.com. Default:
	// hostmaster@ followed by the zone name.
	Contact string `json:"contact,omitempty"`
	// Interval at which secondary servers would check for a new version of the zone,
	// between 1m and 30d. Default: 1h.
	Refresh *yamldoc.ZoneTime `json:"refresh,omitempty"`
	// Interval at which secondary servers would retry a failed refresh, between 1m and 30d.
	// Default: 10m.
	Retry *yamldoc.ZoneTime `json:"retry,omitempty"`
	// How long secondary servers would keep serving the zone without a successful refresh,
	// between 1h and 366d. It must be longer than refresh. Default: 2w.
	Expire *yamldoc.ZoneTime `json:"expire,omitempty"`
	// How long resolvers cache negative answers, between 1s and 1d. Default: the smallest
	// TTL of the zone's profiles, clamped to between 5s and 30s.
	Minimum *yamldoc.ZoneTime `json:"minimum,omitempty"`
}

// GeoDocument configures how clients are located and how their latency is estimated.
type GeoDocument struct {
	// Client networks whose location you set yourself, overriding the geolocation
	// databases.
	Overrides []OverrideDocument `json:"overrides,omitempty" rule:"items=10000"`
	// Path of a CSV file with measured round-trip times, relative to this document. Each
	// line has the form client,location,ms. The file must be in the document's directory or
	// a subdirectory.
	// It counts towards the plan's size limit of 11 MiB.
	Latency string `json:"latency,omitempty" rule:"length=1024"`
	// Whether to learn latency from real traffic. With observe, the gateways measure the
	// round-trip times of clients. With apply, Performance profiles also route by these
	// measurements. Default: apply.
	Learn string `json:"learn,omitempty" rule:"enum=off|observe|apply"`
	// With learn: apply, the percentage of answers that send a client to a location that may be faster but has
	// not been measured yet, where its session may be unknown. meridian simulate includes these answers, but a
	// plan's answer changes do not. Default: 0.
	ExplorationPercent *float64 `json:"explorationPercent,omitempty" rule:"min=0,max=50"`
	// How often the learned latency table is updated, between 1s and 1h. A large table is
	// updated less often. Default: 15s.
	LearnInterval yamldoc.Duration `json:"learnInterval,omitempty"`
	// Whether the gateways serve the beacon, a script that makes browsers contact every
	// location so that its latency can be measured. Default: false.
	Beacon bool `json:"beacon,omitempty"`
}

// OverrideDocument sets the location of a client network by geographic code, by
// coordinates or by location name.
type OverrideDocument struct {
	// Client network in CIDR notation, such as 203.0.113.0/24, or a single IP address.
	CIDR string `json:"cidr" rule:"required"`
	// Geographic code of the network: WORLD, a regional group (GEO-EU), a country (DE), or
	// a state or province of AU, CA or US (US-WA).
	Code string `json:"code,omitempty" rule:"length=16"`
	// Latitude of the network in degrees. North is positive.
	Latitude *float64 `json:"latitude,omitempty" rule:"min=-90,max=90"`
	// Longitude of the network in degrees. East is positive.
	Longitude *float64 `json:"longitude,omitempty" rule:"min=-180,max=180"`
	// Location or known cloud region whose coordinates to use for the network. Cannot be
	// combined with latitude and longitude.
	Location string `json:"location,omitempty" rule:"length=255"`
}

// LocationDocument defines a region or data center in which the service runs.
type LocationDocument struct {
	// Name of the location, in any script, such as "West US 2", westus2 or 東京.
	Name string `json:"name" rule:"required,length=255"`
	// ID of the location, used in DNS names, API paths and metrics. It may contain the
	// letters a to z and digits. Default: derived from the name, so "West US 2" becomes
	// westus2.
	ID string `json:"id,omitempty" rule:"length=63"`
	// Whether this is the primary location, from which the primary node is chosen. At most
	// one location can be primary. Default: false.
	Primary bool `json:"primary,omitempty"`
	// Latitude of the location in degrees. North is positive. Default: built in for known
	// cloud regions.
	Latitude *float64 `json:"latitude,omitempty" rule:"min=-90,max=90"`
	// Longitude of the location in degrees. East is positive. Default: built in for known
	// cloud regions.
	Longitude *float64 `json:"longitude,omitempty" rule:"min=-180,max=180"`
	// Whether to disable the location, which removes it from DNS answers. Default: false.
	DisableGateway bool `json:"disableGateway,omitempty"`
	// Minimum number of healthy gateways that the location needs to be healthy. A gateway
	// with several addresses is healthy if any of them is. Default: 1.
	MinHealthyGateways int `json:"minHealthyGateways,omitempty" rule:"min=1,max=512"`
	// Addresses that DNS returns for this location, such as those of your own servers or
	// load balancers. Do not list Meridian gateway nodes here, because they register
	// automatically.
	Gateways []GatewayDocument `json:"gateways,omitempty" rule:"items=64"`
	// Expected number of gateway nodes. Setting it also declares that nodes will register
	// the location's gateways.
	SKU SKUDocument `json:"sku,omitzero"`
	// Availability zones in which the location's nodes may run, such as "1".
	Zones []string `json:"zones,omitempty" rule:"items=16,length=63"`
	// Load that one gateway node can handle. Default: unknown.
	UnitCapacity UnitCapacityDocument `json:"unitCapacity,omitzero"`
	// Time over which a new gateway's share of the location's DNS answers grows to its full
	// share, between 0 and 1h. It applies only if other gateways are already healthy.
	// Default: 1m if the location has an autoscale setting, otherwise 0.
	SlowStart *yamldoc.Duration `json:"slowStart,omitempty"`
	// Set to Internal to return the location only to clients in internalNetworks. An
	// Internal location is not added to the gateway profile automatically. Default:
	// External.
	VirtualNetworkType string `json:"virtualNetworkType,omitempty" rule:"enum=External|Internal"`
	// Client networks of an Internal location, such as 10.0.0.0/8.
	InternalNetworks []string `json:"internalNetworks,omitempty" rule:"items=1000"`
}

// SKUDocument sets the expected size of a location.
type SKUDocument struct {
	// Number of gateway nodes that the location should have. A shortfall is shown in the
	// status, and is reported as a problem unless autoscale manages the location.
	Capacity int `json:"capacity" rule:"required,min=1,max=512"`
	// Maximum number of gateway nodes that autoscale settings may request. It must be at
	// least capacity. Default: no limit.
	Maximum int `json:"maximum,omitempty" rule:"min=1,max=512"`
}

// UnitCapacityDocument is the load that one gateway node can handle.
type UnitCapacityDocument struct {
	// Requests per second that one gateway node can serve.
	RequestsPerSecond int `json:"requestsPerSecond" rule:"required,min=1,max=100000000"`
}

// NodeKeyDocument identifies a trusted node.
type NodeKeyDocument struct {
	// Name of the node. It is only a label; the node is identified by key.
	Name string `json:"name" rule:"required,length=63"`
	// Public key of the node (32 bytes in base64 or hexadecimal), or its node ID (32
	// hexadecimal digits).
	Key string `json:"key" rule:"required,length=128"`
}

// GatewayDocument is a gateway that is listed in the document instead of being
// registered by a node.
type GatewayDocument struct {
	// Name of the gateway. It must be a DNS label and unique in the service.
	Name string `json:"name" rule:"required,length=63"`
	// IP addresses or host names of the gateway, such as the host name of a load balancer.
	// They are probed and returned in DNS answers. A host name is returned as a CNAME where
	// possible, and is otherwise resolved to its addresses.
	Addresses []string `json:"addresses" rule:"required,items=8"`
	// Port on which the gateway serves requests and is probed. Default: 443 with tls,
	// otherwise 80.
	Port int `json:"port,omitempty" rule:"min=1,max=65535"`
	// Whether the gateway uses TLS on that port. Default: false.
	TLS bool `json:"tls,omitempty"`
	// Application protocols that it negotiates with browsers (ALPN), such as [h2, http/1.1].
	// Requires tls. Default: none, so answers with this gateway have no HTTPS record.
	ALPN []string `json:"alpn,omitempty" rule:"items=4,length=32"`
	// Whether this is a load balancer in front of the location's gateway nodes, whose own
	// addresses are then left out of the location's DNS answers. Default: false.
	LoadBalancer bool `json:"loadBalancer,omitempty"`
}

// SafetyDocument sets limits that protect the service from harmful changes.
type SafetyDocument struct {
	// Minimum number of locations that must stay enabled. Default: 1, or 0 if there are no
	// locations.
	MinEnabledLocations *int `json:"minEnabledLocations,omitempty" rule:"min=0,max=300"`
	// Maximum percentage of clients that plan changes and automatic weight changes may move
	// per minute. It does not limit overrides, drills or failover. Default: 100%.
	MaxShiftPerMinute yamldoc.Percent `json:"maxShiftPerMinute,omitempty"`
	// Maximum number of retries, as a percentage of the requests to a backend or pool. It
	// limits both the built-in retry and the retry policy. Default: 20% for the built-in
	// retry, no limit for the retry policy.
	RetryBudget yamldoc.Percent `json:"retryBudget,omitempty"`
	// Largest ttl, in seconds, that a team's token may give a profile, unless another profile
	// already has a larger one. Stopping gateways and DNSSEC key rollovers wait for the largest
	// ttl. Default: 120.
	MaxTeamTTL int `json:"maxTeamTTL,omitempty" rule:"min=1,max=2147483647"`
	// Parts of the previous plan that this plan may remove even though they still receive
	// traffic, such as api/orders. When a plan is held for that reason, the message lists
	// the entries to add.
	AllowRemoval []string `json:"allowRemoval,omitempty" rule:"items=1000,length=600"`
	// Version of the active plan, such as 1.3.d84ec343974e, to confirm that this plan lets more clients in. When
	// a plan is held for that reason, the message has the value. It has no effect on later changes.
	AllowOpening string `json:"allowOpening,omitempty" rule:"length=100"`
}

// DrillDocument schedules a drill, which takes a location out of service for a limited
// time to test failover.
type DrillDocument struct {
	// Unique name of the drill. It must be a DNS label.
	Name string `json:"name" rule:"required,length=63"`
	// Location to take out of service.
	Location string `json:"location" rule:"required,length=255"`
	// Profile to drill. Other profiles keep using the location. Default: all profiles.
	Profile string `json:"profile,omitempty" rule:"length=253"`
	// Kind of drill. Both drain and loss remove the location from DNS answers immediately.
	// Requests that still arrive are relayed to other locations with drain, and rejected
	// with loss. With outage, the location fails its probes and requests, so health checks
	// must detect the failure. Default: drain.
	Mode string `json:"mode,omitempty" rule:"enum=drain|loss|outage"`
	// Duration of the drill, between 1m and 24h. It must not be longer than the window.
	For *yamldoc.Duration `json:"for" rule:"required"`
	// Percentage of the location's clients that the drill affects. Default: 100%.
	Share yamldoc.Percent `json:"share,omitempty"`
	// Weekly time window for the drill. The drill starts as soon as nothing blocks it,
	// provided that it can finish within the window.
	Window WindowDocument `json:"window" rule:"required"`
	// How often the drill runs. With weekly, it runs at most once on each of the window's
	// days. Default: weekly.
	Every string `json:"every,omitempty" rule:"enum=weekly"`
	// Date ranges during which the drill does not start, such as holidays.
	Blocked []BlockedDocument `json:"blocked,omitempty" rule:"items=100"`
	// Limits that the measured results must meet for the drill to pass.
	Hypothesis HypothesisDocument `json:"hypothesis,omitzero"`
	// Checks that prevent the drill from starting or abort it.
	Signals SignalsDocument `json:"signals,omitzero"`
	// Start the drill even if it deposes the active location of a profile with singleActive,
	// and leaves that profile without a standby. Default: false.
	AllowDeposing bool `json:"allowDeposing,omitempty"`
}

// WindowDocument is a weekly time window.
type WindowDocument struct {
	// Days of the week on which the window opens.
	Days []string `json:"days" rule:"required,items=7,enum=Monday|Tuesday|Wednesday|Thursday|Friday|Saturday|Sunday"`
	// Time of day at which the window opens, such as 09:30.
	Start string `json:"start" rule:"required,length=5"`
	// How long the window stays open, between 1m and 24h.
	Duration *yamldoc.Duration `json:"duration" rule:"required"`
	// Time zone of the window and of the blocked dates, such as Europe/Berlin. Default:
	// UTC.
	TimeZone string `json:"timeZone,omitempty" rule:"length=64"`
}

// BlockedDocument is an inclusive range of dates.
type BlockedDocument struct {
	// First day of the range, such as 2026-12-20.
	From string `json:"from" rule:"required,length=10"`
	// Last day of the range, such as 2027-01-06.
	To string `json:"to" rule:"required,length=10"`
}

// HypothesisDocument lists the limits that a drill must meet to pass. Limits that are
// not set are not checked.
type HypothesisDocument struct {
	// Maximum fraction of requests that may fail. For example, 0.01 means 1%.
	MaxErrorRate *float64 `json:"maxErrorRate,omitempty" rule:"min=0,max=1"`
	// Maximum number of requests that may fail.
	MaxErrors *int `json:"maxErrors,omitempty" rule:"min=0"`
	// Maximum time until 95% of the clients have left the location.
	MaxShiftTime *yamldoc.Duration `json:"maxShiftTime,omitempty"`
	// Maximum 99th-percentile request latency.
	MaxP99 *yamldoc.Duration `json:"maxP99,omitempty"`
	// Maximum time until all nodes have marked the location as down. It needs outage mode.
	MaxDetectionTime *yamldoc.Duration `json:"maxDetectionTime,omitempty"`
	// Maximum time until no name server returns the location.
	MaxDNSTime *yamldoc.Duration `json:"maxDnsTime,omitempty"`
	// Maximum time until clients are served without the location.
	MaxRecoveryTime *yamldoc.Duration `json:"maxRecoveryTime,omitempty"`
}

// SignalsDocument lists the checks that guard a drill.
type SignalsDocument struct {
	// Signals that prevent the drill from starting while any of them fails.
	Block []SignalDocument `json:"block,omitempty" rule:"items=16"`
	// Signals that abort the drill if any of them fails.
	Abort []SignalDocument `json:"abort,omitempty" rule:"items=16"`
}

// SignalDocument is a check of either a URL or a metric.
type SignalDocument struct {
	// Name of the signal. It must be a DNS label and unique within its list.
	Name string `json:"name" rule:"required,length=63"`
	// URL to request. The check fails if there is no response or the status code is not the
	// expected one. Set either url or metric.
	URL string `json:"url,omitempty" rule:"length=1024"`
	// Status code that url is expected to return. Default: 200.
	Status int `json:"status,omitempty" rule:"min=100,max=599"`
	// Name of one of the node's Prometheus metrics, with optional labels. The check passes
	// while comparing the metric with threshold using op is true. Set either url or metric.
	Metric string `json:"metric,omitempty" rule:"length=1024,free"`
	// Operator that compares the metric (on the left) with the threshold. Required with
	// metric.
	Op string `json:"op,omitempty" rule:"enum=<|<=|>|>=|==|!="`
	// Value that the metric is compared with. Required with metric.
	Threshold *float64 `json:"threshold,omitempty"`
	// Time between checks, between 1s and 1m. Default: 1s.
	Every *yamldoc.Duration `json:"every,omitempty"`
	// Number of consecutive failed checks after which the signal fails. Default: 2.
	Failures int `json:"failures,omitempty" rule:"min=1,max=10"`
}

// NotificationDocument defines a receiver of notifications.
type NotificationDocument struct {
	// Unique name of the receiver. It must be a DNS label.
	Name string `json:"name" rule:"required,length=63"`
	// Type of the receiver. A Webhook receiver is any HTTP service that accepts JSON.
	Type string `json:"type" rule:"required,enum=Slack|Teams|PagerDuty|Webhook"`
	// URL to send notifications to (http or https). It may refer to a named value as
	// {{name}}. Required for Webhook. Default: the value of secret for Slack and Teams,
	// https://events.pagerduty.com/v2/enqueue for PagerDuty.
	URL string `json:"url,omitempty" rule:"free,length=2000"`
	// Name of a secret. For Slack and Teams, it holds the webhook URL. For PagerDuty, it
	// holds the integration key. For Webhook, it is optional and holds one or more signing
	// keys, separated by spaces, each of 24, 32, 48 or 64 bytes in base64 or hexadecimal.
	Secret string `json:"secret,omitempty" rule:"length=64"`
	// Kinds of events to send. The value verdicts stands for health status changes, and
	// orders stands for operator overrides. Default: all events, or verdicts and problems
	// for PagerDuty.
	Events []string `json:"events,omitempty" rule:"items=5,enum=verdicts|orders|drills|plans|problems"`
	// Locations to send events for. Events that are not about a single location are always
	// sent. Default: all locations.
	Locations []string `json:"locations,omitempty" rule:"items=300,length=255"`

	_ struct{} `removed:"groupBy"`
}
