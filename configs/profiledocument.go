package configs

import "meridian/configs/yamldoc"

// ProfileDocument defines a DNS name and the routing method that chooses its answer.
type ProfileDocument struct {
	// DNS name of the profile, relative to the zone. Use @ for the zone apex. A name with a
	// trailing dot is a full name in any served zone. The first label may be * for a wildcard.
	Name string `json:"name" rule:"required,length=253"`
	// Set to Disabled to stop answering queries for this name. Default: Enabled.
	ProfileStatus yamldoc.Toggle `json:"profileStatus,omitempty"`
	// Networks (CIDR) or addresses whose DNS queries get the profile's answers, if the zone allows
	// them too. Others get REFUSED. A client subnet in the query does not count. Generated names follow
	// the gateway profile. Default: all addresses.
	AllowedSources []string `json:"allowedSources,omitempty" rule:"items=256"`
	// Routing method that selects the endpoint for each query. Default: Performance.
	TrafficRoutingMethod string `json:"trafficRoutingMethod,omitempty" rule:"enum=Performance|Priority|Weighted|Geographic|MultiValue|Subnet"`
	// TTL of the answers, in seconds. Default: 30; 10 if all endpoints answer with Meridian's gateways.
	TTL *int `json:"ttl,omitempty" rule:"min=0,max=2147483647"`
	// Maximum number of endpoints in a MultiValue answer, between 1 and 10. Other methods
	// accept only 0, which is ignored. Default: 2.
	MaxReturn *int `json:"maxReturn,omitempty" rule:"min=0,max=10"`
	// Health check settings for the endpoints. They apply to endpoints that answer with a
	// location's gateways only if no endpoint has a probed target, or if such an endpoint has
	// a monitorConfig too. Default for those endpoints: the check of the gateway profile.
	MonitorConfig *MonitorDocument `json:"monitorConfig,omitempty"`
	// Endpoints that the profile chooses from. If the gateway profile lists none, it gets
	// one endpoint for each location.
	Endpoints []EndpointDocument `json:"endpoints,omitempty" rule:"items=200"`
	// Failover behavior of the Geographic method. With fallback, the next broader match is
	// tried, and then any endpoint. With strict, a client keeps an unhealthy endpoint, as in
	// Azure, but moves to the next broader match, including WORLD, if its endpoint is disabled,
	// drained or in a drill. With residency, DNS answers, relays and pools use only the
	// endpoints whose mapping includes the client, and WORLD covers only otherwise unmapped clients.
	// Default: fallback.
	Geographic string `json:"geographic,omitempty" rule:"enum=strict|fallback|residency"`
	// Set to nodata to accept that clients who match no endpoint get an empty answer. This
	// can happen with geographic: strict or residency, the Subnet method, and Internal locations.
	NoMatch string `json:"noMatch,omitempty" rule:"enum=nodata"`
	// Seed that the Weighted method uses to assign clients to endpoints. Changing it
	// reassigns all clients. Default: 0.
	Reroll int `json:"reroll,omitempty" rule:"min=0,max=2147483647"`
	// Whether the Weighted method multiplies each location's weight by its number of
	// healthy gateways. If every endpoint is a location with unitCapacity, the weight is
	// also multiplied by that capacity. Default: false.
	WeightByCapacity bool `json:"weightByCapacity,omitempty"`
	// Automatic steering, which moves requests and clients away from locations and pool members
	// that fail, hang or are over capacity. With observe, it only reports what it would do. It
	// also covers the profiles that are nested only in this one. Default: apply.
	Steering string `json:"steering,omitempty" rule:"enum=off|observe|apply"`
	// Whether automatic steering may send traffic to a standby of the Priority method, although
	// the preferred endpoint passes its health checks. Default: false.
	SteerToStandby bool `json:"steerToStandby,omitempty"`
	// How long clients may keep an address despite a shorter TTL, between 1s and 10m. Java keeps one
	// for 30s. Steering, headroom, drills and the recycling of connections wait this long for clients
	// to move. Default: the TTL; 30s where the default TTL is 10.
	ClientCacheTime yamldoc.Duration `json:"clientCacheTime,omitempty"`
	// Whether only one location of a Priority profile may get requests at a time. The gateways of
	// the others relay to it or refuse. With nodes in three or more locations, the active one needs a
	// majority of the voters. With two, the standby does not take over from a silent peer. Default: false.
	SingleActive *bool `json:"singleActive,omitempty"`
	// How long the active location of a singleActive profile must be down before the next one
	// takes over, between 1s and 10m. A shorter restart is not a failover. Default: 10s.
	FailoverDelay yamldoc.Duration `json:"failoverDelay,omitempty"`
	// Whether to resolve host name targets and answer with their IP addresses instead of a
	// CNAME. Unlike in Azure, this allows a host name as the target at a zone apex. Default: false.
	Flatten bool `json:"flatten,omitempty"`
	// Whether to allow an address family (IPv4 or IPv6) that only some endpoints have.
	// Queries for that family are answered from those endpoints. Default: false.
	PartialFamilies bool `json:"partialFamilies,omitempty"`
	// Whether A and AAAA queries choose among the same endpoints, as in Route 53. If the chosen
	// endpoint lacks the queried family, the answer is empty. Requires partialFamilies. Default: false.
	SameEndpoint bool `json:"sameEndpoint,omitempty"`
	// Accepted for compatibility with Azure and ignored.
	ProfileMonitorStatus yamldoc.Ignored `json:"-" ignored:"profileMonitorStatus"`
}

// EndpointDocument is one possible answer of a profile. It needs a target, a location
// or a profile.
type EndpointDocument struct {
	// Name of the endpoint, unique within the profile.
	Name string `json:"name" rule:"required,length=128"`
	// Host name or IP address to answer with, without a scheme, port or path. Cannot be
	// combined with profile.
	Target string `json:"target,omitempty"`
	// Name of a location of this service. The endpoint is disabled, drained and drilled
	// with that location. Without target or profile, it answers with the location's gateways.
	Location string `json:"location,omitempty" rule:"length=255"`
	// Name of another profile in this document to nest. That profile then chooses the
	// answer.
	Profile string `json:"profile,omitempty" rule:"length=253"`
	// Set to Disabled to remove the endpoint from DNS answers. Default: Enabled.
	EndpointStatus yamldoc.Toggle `json:"endpointStatus,omitempty"`
	// Relative share of the clients, for the Weighted method. To send no clients to an
	// endpoint, set endpointStatus: Disabled. Default: 1.
	Weight int `json:"weight,omitempty" rule:"min=1,max=1000"`
	// Priority for the Priority method, and among endpoints that share a code under
	// geographic: residency. The available endpoint with the lowest number is
	// returned. Default: the position in the list.
	Priority int `json:"priority,omitempty" rule:"min=1,max=1000"`
	// Location or cloud region of a target or nested profile, such as "North Europe" or
	// northeurope. The Performance method uses it to find the nearest endpoint. Unlike location,
	// it does not disable, drain or drill the endpoint with that location.
	EndpointLocation string `json:"endpointLocation,omitempty" rule:"length=255"`
	// Geographic codes of the clients that this endpoint serves, for the Geographic method.
	// Examples are WORLD, GEO-EU, DE and US-WA.
	GeoMapping []string `json:"geoMapping,omitempty" rule:"items=400,length=16"`
	// Client networks that this endpoint serves, for the Subnet method. An endpoint without
	// subnets serves all remaining clients.
	Subnets []SubnetDocument `json:"subnets,omitempty" rule:"items=10000"`
	// Headers to send when probing this endpoint. They replace headers of the same name in
	// the profile's monitorConfig.
	CustomHeaders []HeaderDocument `json:"customHeaders,omitempty" rule:"items=8"`
	// Health check settings that replace those in the profile's monitorConfig, key by key.
	// With a different protocol, the keys that describe the request are not inherited.
	MonitorConfig *MonitorDocument `json:"monitorConfig,omitempty"`
	// Minimum number of available endpoints that the nested profile needs for this endpoint
	// to be available. Default: 1.
	MinChildEndpoints int `json:"minChildEndpoints,omitempty" rule:"min=1,max=200"`
	// Minimum number of available IPv4 endpoints that the nested profile needs. Default: no
	// minimum.
	MinChildEndpointsIPv4 int `json:"minChildEndpointsIPv4,omitempty" rule:"min=1,max=200"`
	// Minimum number of available IPv6 endpoints that the nested profile needs. Default: no
	// minimum.
	MinChildEndpointsIPv6 int `json:"minChildEndpointsIPv6,omitempty" rule:"min=1,max=200"`
	// Set to Enabled to skip health checks and always treat the endpoint as healthy.
	// Default: Disabled.
	AlwaysServe yamldoc.Toggle `json:"alwaysServe,omitempty"`
	// Check that passes only where the database has its primary, such as Patroni's /primary. The location
	// in which it passes is active. Requires singleActive, and must be set for all locations or none.
	PrimaryCheck *PrimaryCheckDocument `json:"primaryCheck,omitempty"`
	// Accepted for compatibility with Azure and ignored.
	EndpointMonitorStatus yamldoc.Ignored `json:"-" ignored:"endpointMonitorStatus"`
}

// SubnetDocument is a range of client addresses, given either as first and scope or as
// first and last.
type SubnetDocument struct {
	// First address of the range. With scope, it must be the network address.
	First string `json:"first" rule:"required"`
	// Last address of the range. Set either last or scope.
	Last string `json:"last,omitempty"`
	// Prefix length of the network, in bits. Set either last or scope.
	Scope *int `json:"scope,omitempty" rule:"min=0,max=128"`
}

// MonitorDocument configures the health checks of a profile's endpoints.
type MonitorDocument struct {
	// Protocol of the probe. GRPC and GRPCS use the gRPC health checking protocol, without
	// and with TLS. Default: HTTP, or HTTPS for gateways with tls.
	Protocol string `json:"protocol,omitempty" rule:"probeProtocol"`
	// Host name or IP address to probe instead of the one in the answer. Allowed only in the
	// monitorConfig of an endpoint.
	Host string `json:"host,omitempty" rule:"length=253"`
	// Port to probe. Default: 443 with TLS, 53 for DNS, otherwise 80; for gateways, the
	// gateway's port.
	Port int `json:"port,omitempty" rule:"min=1,max=65535"`
	// Path that HTTP and HTTPS probes request. Default: /; for Meridian's gateways,
	// /status-0123456789abcdef.
	Path string `json:"path,omitempty" rule:"length=2048"`
	// Time between probes, in seconds. Default: 10, or the timeout if that is longer.
	IntervalInSeconds int `json:"intervalInSeconds,omitempty" rule:"min=1,max=600"`
	// Timeout for one probe, in seconds. It must not be longer than the interval. Default:
	// 5, or 3 for Meridian's gateways, and less if the interval requires it.
	TimeoutInSeconds int `json:"timeoutInSeconds,omitempty" rule:"min=1,max=600"`
	// Number of consecutive failed probes to tolerate. The next failure makes the endpoint
	// unhealthy. Default: 2.
	ToleratedNumberOfFailures *int `json:"toleratedNumberOfFailures,omitempty" rule:"min=0,max=9"`
	// Time between probes while a failure is suspected, between 100ms and the interval. A
	// failed or slow probe, or a silent node in the target's location, starts these probes.
	// With off, all probes keep the interval, as in Azure. Default: 500ms; for Meridian's gateways, 250ms.
	FastInterval yamldoc.DurationOrOff `json:"fastInterval,omitempty"`
	// HTTP status codes that count as success. Default: 200; without a path, 200 to 399, 401, 403 and 404.
	ExpectedStatusCodeRanges []StatusRangeDocument `json:"expectedStatusCodeRanges,omitempty" rule:"items=8"`
	// Conditions that the response body of an HTTP or HTTPS probe must meet. Default: the
	// body is not checked.
	ExpectedBody *ExpectedBodyDocument `json:"expectedBody,omitempty"`
	// Service name that GRPC and GRPCS probes ask about, such as shop.v1.Orders. Default:
	// the server as a whole.
	GRPCService string `json:"grpcService,omitempty" rule:"blank,length=512"`
	// Headers to send with each probe. A Host header replaces the target's host name.
	CustomHeaders []HeaderDocument `json:"customHeaders,omitempty" rule:"items=8"`
	// Number of consecutive successful probes after which an endpoint is healthy again.
	// Default: 1.
	Rise int `json:"rise,omitempty" rule:"min=1,max=10"`
	// How a recovered endpoint returns to DNS answers. With auto, it returns when its
	// probes succeed. With manual, an operator must allow it. With singleActive, manual deposes a location
	// that was replaced, and manual on any endpoint takes precedence. Default: auto; for such a location, manual.
	Failback string `json:"failback,omitempty" rule:"enum=auto|manual"`
	// How to treat an endpoint whose health status is not yet known. With serve, it is
	// included in answers, as in Azure. With wait, it is left out. Default: serve, except that an
	// endpoint that is added beside a healthy one must pass a probe first.
	Initial string `json:"initial,omitempty" rule:"enum=serve|wait"`
	// Settings of probes that use TLS.
	TLS ProbeTLSDocument `json:"tls,omitzero"`
	// Maximum time for which a flapping endpoint is kept out of DNS answers, between 0 and
	// 1h. 0 disables the hold-down. Default: 10m.
	HoldDown *yamldoc.Duration `json:"holdDown,omitempty"`
	ProbeRequestDocument
	// Further checks of the same address. They run with each probe, and all must pass. An endpoint inherits
	// its profile's list, unless it has its own list or a different protocol.
	AdditionalChecks []AdditionalCheckDocument `json:"additionalChecks,omitempty" rule:"items=4"`
	// Accepted for compatibility with Azure and ignored.
	ProfileMonitorStatus yamldoc.Ignored `json:"-" ignored:"profileMonitorStatus"`
}

// ProbeTLSDocument holds the settings of probes that use TLS.
type ProbeTLSDocument struct {
	// Whether to verify that the certificate is signed by a trusted CA and is currently
	// valid. Default: true.
	ValidateCertificateChain *bool `json:"validateCertificateChain,omitempty"`
	// Whether to verify that the certificate matches the server name. Default: the value of
	// validateCertificateChain.
	ValidateCertificateName *bool `json:"validateCertificateName,omitempty"`
	// Server name to send (SNI) and to verify. Default: the Host header, or else the
	// target.
	ServerName string `json:"serverName,omitempty"`
	// Path of a PEM file with CA certificates to trust in addition to the system's,
	// relative to this document. The file must be in the document's directory or a
	// subdirectory.
	CAFile string `json:"caFile,omitempty" rule:"length=1024"`
	// Name of one of the clientCertificates, which probes present to the server (mutual
	// TLS). Every node that sends the probes needs node.secretsKeyFile.
	ClientCertificate string `json:"clientCertificate,omitempty" rule:"length=256"`
	// Whether to also accept TLS 1.0 and 1.1, RSA key exchange, CBC with SHA-256, and 3DES. Default: false.
	AllowLegacy *bool `json:"allowLegacy,omitempty"`
}

// ExpectedBodyDocument holds the conditions that the first 64 KiB of a probe's response
// body must meet. If both are set, both must be met. A plain string is shorthand for
// {contains: …}.
type ExpectedBodyDocument struct {
	// Text that the body must contain. The comparison is case-sensitive.
	Contains string `json:"contains,omitempty" rule:"free,length=1024"`
	// Regular expression in RE2 syntax that must match somewhere in the body.
	Regex string `json:"regex,omitempty" rule:"free,length=1024"`
}

func (*ExpectedBodyDocument) ShortFor() string { return "contains" }

// StatusRangeDocument is an inclusive range of HTTP status codes.
type StatusRangeDocument struct {
	// Lowest status code in the range.
	Min int `json:"min" rule:"required,min=100,max=999"`
	// Highest status code in the range.
	Max int `json:"max" rule:"required,min=100,max=999"`
}

// HeaderDocument is a request header.
type HeaderDocument struct {
	// Name of the header.
	Name string `json:"name" rule:"required"`
	// Value of the header. Except for Host, it may contain named values as {{name}}.
	Value string `json:"value" rule:"required,length=4096"`
}

// ProfileDefaultsDocument holds the values of keys that a profile does not set.
type ProfileDefaultsDocument struct {
	// TTL of the answers, in seconds.
	TTL *int `json:"ttl,omitempty" rule:"min=0,max=2147483647"`
	// Automatic steering. Use observe if sessions or data are tied to a region.
	Steering string `json:"steering,omitempty" rule:"enum=off|observe|apply"`
	// How long clients may keep an address despite a shorter TTL, between 1s and 10m.
	ClientCacheTime yamldoc.Duration `json:"clientCacheTime,omitempty"`
	// Whether only one location may get requests at a time. Only Priority profiles without
	// steerToStandby inherit it.
	SingleActive bool `json:"singleActive,omitempty"`
	// Timing of the health checks of endpoints and gateways.
	MonitorConfig ProbeTimingDocument `json:"monitorConfig,omitzero"`
}

// ProbeTimingDocument holds the keys of a monitorConfig that say when to probe and how to count the results.
type ProbeTimingDocument struct {
	// Time between probes, in seconds.
	IntervalInSeconds int `json:"intervalInSeconds,omitempty" rule:"min=1,max=600"`
	// Timeout for one probe, in seconds. It must not be longer than the interval.
	TimeoutInSeconds int `json:"timeoutInSeconds,omitempty" rule:"min=1,max=600"`
	// Number of consecutive failed probes to tolerate.
	ToleratedNumberOfFailures *int `json:"toleratedNumberOfFailures,omitempty" rule:"min=0,max=9"`
	// Time between probes while a failure is suspected, between 100ms and the interval.
	FastInterval yamldoc.DurationOrOff `json:"fastInterval,omitempty"`
	// Number of consecutive successful probes after which an endpoint is healthy again.
	Rise int `json:"rise,omitempty" rule:"min=1,max=10"`
	// Whether a recovered endpoint returns to DNS answers automatically, or waits for an operator.
	Failback string `json:"failback,omitempty" rule:"enum=auto|manual"`
	// Whether an endpoint is included in answers while its health status is not yet known.
	Initial string `json:"initial,omitempty" rule:"enum=serve|wait"`
	// Maximum time for which a flapping endpoint is kept out of DNS answers, between 0 and 1h.
	HoldDown *yamldoc.Duration `json:"holdDown,omitempty"`
}
