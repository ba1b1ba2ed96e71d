package configs

import "meridian/configs/yamldoc"

// BackendDocument defines a server that gateways forward traffic to, or a pool of such
// servers. Keys other than name, type, title, description and pool apply only to single
// backends.
type BackendDocument struct {
	// Unique name of the backend (case-insensitive). APIs, pools and listeners refer to it
	// by this name, and policies use it as backend-id.
	Name string `json:"name" rule:"required,length=80"`
	// Whether this is one server with a url (Single) or a group of backends (Pool). A pool
	// takes only the keys name, type, title, description and pool. Default: Single.
	Type string `json:"type,omitempty" rule:"enum=Single|Pool"`
	// URL of the server. For APIs, use http or https with a host, an optional port, and an
	// optional path that is prepended to the request path. For listeners, use tcp, tls or
	// udp with a host and a port.
	URL string `json:"url,omitempty" rule:"length=2000"`
	// Accepted for compatibility with Azure. The scheme of url decides whether TLS is used.
	// Default: http.
	Protocol string `json:"protocol,omitempty" rule:"enum=http,later=soap"`
	// Human-readable title of the backend.
	Title string `json:"title,omitempty" rule:"blank,free,length=300"`
	// Free-form description of the backend.
	Description string `json:"description,omitempty" rule:"blank,free,length=2000"`
	// Host header that the backend receives. With client, requests keep theirs, and probes send the
	// service's public name. With backend, both send the host in url. Default: backend for an https
	// url with a host name, otherwise client.
	HostHeader string `json:"hostHeader,omitempty" rule:"enum=client|backend"`
	// Credentials to add to every request to this backend.
	Credentials *CredentialsDocument `json:"credentials,omitempty"`
	// Version of the PROXY protocol used to pass the client's address to a tcp, tls or udp
	// backend. UDP supports only v2. Default: not used.
	ProxyProtocol string `json:"proxyProtocol,omitempty" rule:"enum=v1|v2"`
	// HTTP proxy through which the gateways connect to this backend.
	Proxy *ProxyDocument `json:"proxy,omitempty"`
	// How the backend's TLS certificate is verified, and the client certificate to present.
	TLS BackendTLSDocument `json:"tls,omitzero"`
	// Circuit breaker that temporarily stops requests to this backend after too many
	// failures.
	CircuitBreaker CircuitBreakerDocument `json:"circuitBreaker,omitzero"`
	// Active health check that each gateway runs against this backend. Pools skip an
	// unhealthy member unless no other member is available. Without a probe, only the
	// circuit breaker detects failures. Default: no probe.
	Probe *BackendProbeDocument `json:"probe,omitempty"`
	// Members of the pool and how traffic is distributed among them. Required with type:
	// Pool. The members must be all HTTP, all TCP or all UDP backends.
	Pool *PoolDocument `json:"pool,omitempty"`
	// Location or cloud region that the backend runs in, such as "West US 2" or us-east-1. Pools avoid the backend while that location is disabled. The value is also used by prefer: region, healthOf and context.Backend.
	Region string `json:"region,omitempty" rule:"length=255"`
	// Same as region, under the name that Azure uses. Exported plans use this spelling.
	AzureRegion string `json:"azureRegion,omitempty" rule:"length=255"`
	// Set to dns to resolve the host name through DNS even if it is in this service's zone,
	// as Azure does. Otherwise the gateway routes such a name directly for its own
	// location, and follows changes immediately. Set to kubernetes to send traffic to the
	// ready pods of the Service that the url names, as in http://NAME.NAMESPACE:PORT.
	Resolve string `json:"resolve,omitempty" rule:"enum=dns|kubernetes"`
	// With resolve: kubernetes, the name of the Service port to use. Default: the port whose
	// number is in the url.
	ServicePort string `json:"servicePort,omitempty"`
	// What to do when the host name no longer resolves to any address. With drain, the
	// gateway stops sending traffic to the backend. With keep, it continues to use the last
	// known addresses, as it always does while the resolver fails. Default: drain.
	EmptyAnswer string `json:"emptyAnswer,omitempty" rule:"enum=keep|drain"`
	// HTTP version to use for this backend. 2or1 uses HTTP/2 if the backend offers it.
	// Quote the values "1" and "2" in YAML. Default: 1 for http; 2or1 for https, but requests without a
	// body prefer HTTP/1.1.
	HTTPVersion string `json:"httpVersion,omitempty" rule:"enum=1|2|2or1"`
	// How long open TCP connections, WebSockets and UDP sessions continue once the backend
	// fails its probe, has an open circuit breaker, is disabled or removed, or no longer has
	// their address, between 0 and 24h. The delay starts over if the backend recovers. HTTP
	// requests and gRPC streams can always finish. Default: 0 for UDP, otherwise no limit.
	CloseConnectionsAfter *yamldoc.Duration `json:"closeConnectionsAfter,omitempty"`
	// Timeouts for connections and requests to this backend.
	Timeouts BackendTimeoutsDocument `json:"timeouts,omitzero"`
}

// CredentialsDocument lists the credentials that are added to every request to a
// backend.
type CredentialsDocument struct {
	// Authorization header to send.
	Authorization *AuthorizationDocument `json:"authorization,omitempty"`
	// Request headers to send. Each header name maps to a list of values.
	Header map[string][]CredentialDocument `json:"header,omitempty" rule:"items=32"`
	// Query parameters to add. Each parameter name maps to a list of values.
	Query map[string][]CredentialDocument `json:"query,omitempty" rule:"items=32"`
	// Azure's form of tls.clientCertificate: a list with the name or resource ID of one of
	// the clientCertificates.
	CertificateIDs []string `json:"certificateIds,omitempty" rule:"items=1,length=1024"`
	// Like certificateIds, but with the thumbprint of the certificate.
	Certificate []string `json:"certificate,omitempty" rule:"items=1,length=1024"`

	_ struct{} `later:"managedIdentity"`
}

// AuthorizationDocument is an Authorization header.
type AuthorizationDocument struct {
	// Authentication scheme, such as Bearer or Basic.
	Scheme string `json:"scheme" rule:"required,length=100"`
	// Credentials that follow the scheme. They may refer to a named value as {{name}}.
	// Cannot be combined with secret.
	Parameter string `json:"parameter,omitempty" rule:"free,length=4096"`
	// Name of the secret that holds the credentials. Cannot be combined with parameter.
	Secret string `json:"secret,omitempty" rule:"length=64"`
}

// CredentialDocument is one value of a header or query parameter. A plain string is
// shorthand for {value: …}.
type CredentialDocument struct {
	// The value in plain text. It may refer to a named value as {{name}}. Set either value
	// or secret.
	Value string `json:"value,omitempty" rule:"free,length=4096"`
	// Name of the secret that holds the value. Set either value or secret.
	Secret string `json:"secret,omitempty" rule:"length=64"`
}

func (*CredentialDocument) ShortFor() string { return "value" }

// ProxyDocument is an HTTP proxy through which a backend is reached.
type ProxyDocument struct {
	// URL of the proxy, such as http://192.0.2.8:3128. The scheme must be http.
	URL string `json:"url" rule:"required,length=2000"`
	// User name for proxy authentication.
	Username string `json:"username,omitempty" rule:"length=256"`
	// Password for proxy authentication. It may refer to a named value as {{name}}. Cannot
	// be combined with secret.
	Password string `json:"password,omitempty" rule:"free,length=256"`
	// Name of the secret that holds the password. Cannot be combined with password.
	Secret string `json:"secret,omitempty" rule:"length=64"`
}

// BackendTLSDocument configures TLS connections to a backend.
type BackendTLSDocument struct {
	// Whether to verify that the certificate is signed by a trusted CA and is currently
	// valid. Default: true.
	ValidateCertificateChain *bool `json:"validateCertificateChain,omitempty"`
	// Whether to verify that the certificate matches the server name. Default: the value of
	// validateCertificateChain.
	ValidateCertificateName *bool `json:"validateCertificateName,omitempty"`
	// Server name to send (SNI) and to verify. Default: the host in url.
	ServerName string `json:"serverName,omitempty"`
	// Path of a PEM file with CA certificates to trust in addition to the system's,
	// relative to this document. The file must be in the document's directory or a
	// subdirectory.
	CAFile string `json:"caFile,omitempty" rule:"length=1024"`
	// Name of one of the clientCertificates, which the gateways present to the backend
	// (mutual TLS). The authentication-certificate policy takes precedence. Default: none.
	ClientCertificate string `json:"clientCertificate,omitempty" rule:"length=256"`
	// Whether to also accept TLS 1.0 and 1.1, RSA key exchange, CBC with SHA-256, and 3DES. Default: false.
	AllowLegacy bool `json:"allowLegacy,omitempty"`
}

// BackendTimeoutsDocument sets the timeouts for a backend.
type BackendTimeoutsDocument struct {
	// Timeout for establishing a connection, including the TLS handshake, between 1ms and
	// 5m. Default: 5s.
	Connect yamldoc.Duration `json:"connect,omitempty"`
	// How long to wait for the response headers after the request has been sent, between
	// 1ms and 1h. A timeout in the forward-request policy takes precedence. Default: 300s.
	Response yamldoc.Duration `json:"response,omitempty"`
	// How long an idle connection stays in the connection pool, between 1s and 1h. Default:
	// 90s.
	Idle yamldoc.Duration `json:"idle,omitempty"`
	// Maximum age of a connection, after which it is no longer reused, between 1s and 366
	// days. Default: 1h.
	Age yamldoc.Duration `json:"age,omitempty"`
}

// BackendProbeDocument configures the health check of a backend. If its host name has
// several addresses, each is probed separately.
type BackendProbeDocument struct {
	// Protocol of the probe. GRPC and GRPCS use the
	// gRPC health checking protocol, without and with TLS, but GRPC also uses TLS on the
	// port of an https or tls url. Default: HTTP or HTTPS to match url, TLS for a tls url
	// with send or expect, otherwise TCP.
	Protocol string `json:"protocol,omitempty" rule:"probeProtocol"`
	// Port to probe. Required for a udp backend, except with DNS and ICMP. Default: the port in url.
	Port int `json:"port,omitempty" rule:"min=1,max=65535"`
	// Path that HTTP and HTTPS probes request. Default: /.
	Path string `json:"path,omitempty" rule:"length=2048"`
	// Time between probes, between 1s and 10m. Default: 5s.
	Interval yamldoc.Duration `json:"interval,omitempty"`
	// Timeout for one probe. It must be at least 100ms and no longer than interval.
	// Default: 3s, or interval if that is shorter.
	Timeout yamldoc.Duration `json:"timeout,omitempty"`
	// Number of consecutive failed probes after which the backend is unhealthy. Default: 3.
	Failures int `json:"failures,omitempty" rule:"min=1,max=10"`
	// Number of consecutive successful probes after which the backend is healthy again.
	// Default: 2.
	Successes int `json:"successes,omitempty" rule:"min=1,max=10"`
	// HTTP status codes that count as success. Default: 200; without a path, 200 to 399, 401, 403 and 404.
	ExpectedStatusCodeRanges []StatusRangeDocument `json:"expectedStatusCodeRanges,omitempty" rule:"items=8"`
	// Conditions that the response body of an HTTP or HTTPS probe must meet. Default: the
	// body is not checked.
	ExpectedBody *ExpectedBodyDocument `json:"expectedBody,omitempty"`
	// Service name that GRPC and GRPCS probes ask about, such as shop.v1.Orders. Default:
	// the server as a whole.
	GRPCService string `json:"grpcService,omitempty" rule:"blank,length=512"`
	// Headers to send with each probe. A Host header replaces the name that hostHeader selects.
	CustomHeaders []HeaderDocument `json:"customHeaders,omitempty" rule:"items=8"`
	// Settings of probes that use TLS. Default: the backend's own TLS settings, for
	// each key that is not set here.
	TLS ProbeTLSDocument `json:"tls,omitzero"`
	ProbeRequestDocument
	// Further checks of the same address. They run with each probe, and all must pass.
	AdditionalChecks []AdditionalCheckDocument `json:"additionalChecks,omitempty" rule:"items=4"`
}

// CircuitBreakerDocument configures the circuit breaker of a backend.
type CircuitBreakerDocument struct {
	// List with the circuit breaker rule. Only one rule is allowed, as in Azure.
	Rules []BreakerRuleDocument `json:"rules" rule:"required,items=1"`
}

// BreakerRuleDocument defines when a circuit breaker opens and how it closes again.
type BreakerRuleDocument struct {
	// Name of the rule. It consists of 1 to 80 letters, digits and hyphens, and starts and
	// ends with a letter or digit.
	Name string `json:"name" rule:"required,length=80"`
	// Condition that opens the circuit breaker.
	FailureCondition FailureConditionDocument `json:"failureCondition" rule:"required"`
	// How long the circuit breaker stays open, between 1ms and 366 days.
	TripDuration yamldoc.Duration `json:"tripDuration" rule:"required"`
	// Whether a Retry-After header in the failing response overrides tripDuration. Default:
	// false.
	AcceptRetryAfter bool `json:"acceptRetryAfter,omitempty"`
	// How traffic resumes after tripDuration. With closed, all traffic resumes immediately,
	// as in Azure. With halfOpen, a few trial requests must succeed first. Default: closed.
	Recovery string `json:"recovery,omitempty" rule:"enum=closed|halfOpen"`
	// Settings for the trial requests. Requires recovery: halfOpen.
	HalfOpen *HalfOpenDocument `json:"halfOpen,omitempty"`
	// Response that clients receive while the circuit breaker is open.
	FailureResponse *FailureResponseDocument `json:"failureResponse,omitempty"`
}

// FailureConditionDocument is the condition that opens a circuit breaker.
type FailureConditionDocument struct {
	// Number of failures within interval that opens the circuit breaker. Set either count
	// or percentage.
	Count int `json:"count,omitempty" rule:"min=1,max=10000"`
	// Percentage of failed requests within interval that opens the circuit breaker. Set
	// either count or percentage.
	Percentage int `json:"percentage,omitempty" rule:"min=1,max=100"`
	// Minimum number of requests within interval before percentage is evaluated. Default:
	// 10.
	MinimumVolume int `json:"minimumVolume,omitempty" rule:"min=1,max=1000000"`
	// Length of the sliding window in which failures are counted, between 1ms and 366 days.
	Interval yamldoc.Duration `json:"interval" rule:"required"`
	// HTTP status codes that count as failures.
	StatusCodeRanges []FailureRangeDocument `json:"statusCodeRanges,omitempty" rule:"items=10"`
	// Kinds of errors that count as failures: "Server errors", "Timeout" or
	// "BackendConnectionFailure". Other values are accepted with a warning and never match.
	ErrorReasons []string `json:"errorReasons,omitempty" rule:"items=10"`
}

// FailureRangeDocument is an inclusive range of HTTP status codes that count as
// failures.
type FailureRangeDocument struct {
	// Lowest status code in the range.
	Min int `json:"min" rule:"required,min=200,max=599"`
	// Highest status code in the range.
	Max int `json:"max" rule:"required,min=200,max=599"`
}

// HalfOpenDocument configures the trial requests of a half-open circuit breaker.
type HalfOpenDocument struct {
	// Maximum number of concurrent trial requests. Default: 1.
	Probes int `json:"probes,omitempty" rule:"min=1,max=1000"`
	// Number of consecutive successful trial requests that closes the circuit breaker.
	// Default: 1.
	Successes int `json:"successes,omitempty" rule:"min=1,max=1000"`
	// How long to wait for the result of a trial request, between 1ms and 1h. Default: 30s,
	// or tripDuration if that is shorter.
	Lease yamldoc.Duration `json:"lease,omitempty"`
	// Time over which the backend's share of requests grows back to 100%, between 0 and 1h.
	// Default: 0.
	Ramp yamldoc.Duration `json:"ramp,omitempty"`
}

// FailureResponseDocument is the response that a gateway sends when a backend is
// unavailable.
type FailureResponseDocument struct {
	// HTTP status code of the response. Default: 503.
	StatusCode int `json:"statusCode,omitempty" rule:"min=100,max=599"`
}

// PoolDocument lists the members of a pool and how traffic is distributed among them.
type PoolDocument struct {
	// Members of the pool. Each backend may be listed once.
	Services []PoolServiceDocument `json:"services" rule:"required,items=30"`
	// How traffic is distributed among equally preferred members. With roundRobin, they take
	// turns. With leastRequests, the member with the fewest requests, connections or UDP
	// sessions in progress is chosen. With hash, a consistent hash of the client's address or
	// of hashHeader chooses the member. All methods respect weights. Except with leastRequests,
	// a slow member keeps its share unless it becomes an outlier. Default: roundRobin.
	Balance string `json:"balance,omitempty" rule:"enum=roundRobin|leastRequests|hash"`
	// With balance: hash, the request header to hash. Requests without it are distributed by
	// round robin. Default: none, so the client's address is hashed.
	HashHeader string `json:"hashHeader,omitempty" rule:"length=128"`
	// Which members each gateway prefers among those with the same priority. With region,
	// it prefers the geographically nearest. With latency, it prefers those that respond
	// fastest to its probes. Default: no preference.
	Prefer string `json:"prefer,omitempty" rule:"enum=region|latency"`
	// With prefer: latency, how much slower than the fastest member a member may be and
	// still receive requests, between 0 and 10s. Default: 10ms.
	LatencySensitivity yamldoc.Duration `json:"latencySensitivity,omitempty"`
	// Set to location to make a gateway report itself as unhealthy while too few members of
	// this pool are healthy. DNS then sends its clients elsewhere.
	// Give the members probes. Without them, a gateway that gets no traffic cannot notice a failure, and assumes
	// recovery when the circuit breaker's tripDuration ends.
	HealthOf string `json:"healthOf,omitempty" rule:"enum=location"`
	// Sends all requests of a client to the same member (sticky sessions).
	SessionAffinity *SessionAffinityDocument `json:"sessionAffinity,omitempty"`
	// Response that clients receive while no member is available.
	FailureResponse *FailureResponseDocument `json:"failureResponse,omitempty"`
}

// PoolServiceDocument is a member of a pool.
type PoolServiceDocument struct {
	// Name of the backend. The forms /backends/NAME and a full Azure resource ID are also
	// accepted.
	ID string `json:"id" rule:"required,length=1024"`
	// Priority of the member. Members with a higher number receive traffic only while all
	// members with lower numbers are unavailable. Default: 0.
	Priority int `json:"priority,omitempty" rule:"min=0,max=100"`
	// Relative share of the traffic among members with the same priority. A member with
	// weight 0 receives no traffic while another member has a higher weight. Default: 1.
	Weight *int `json:"weight,omitempty" rule:"min=0,max=100"`
	// Accepted for compatibility with Azure and ignored.
	PreferredCarbonEmission yamldoc.Ignored `json:"-" ignored:"preferredCarbonEmission"`
}

// SessionAffinityDocument configures sticky sessions.
type SessionAffinityDocument struct {
	// How a client's session is identified.
	SessionID SessionIDDocument `json:"sessionId" rule:"required"`
}

// SessionIDDocument defines how a session is identified.
type SessionIDDocument struct {
	// Where the session ID is stored. Only cookie is supported.
	Source string `json:"source" rule:"required,enum=cookie"`
	// Name of the session cookie.
	Name string `json:"name" rule:"required,length=128"`
}

// ListenerDocument defines a port on which the gateways proxy TCP connections or UDP
// datagrams.
type ListenerDocument struct {
	// Unique name of the listener. It must be a DNS label.
	Name string `json:"name" rule:"required,length=63"`
	// Transport protocol of the listener. Default: TCP.
	Protocol string `json:"protocol,omitempty" rule:"enum=TCP|UDP"`
	// Port to listen on. Each gateway opens it on the IP addresses in its gateway.listen.
	Port int `json:"port" rule:"required,min=1,max=65535"`
	// Backend or pool for clients that match no route. It must have tcp, tls or udp URLs.
	// Required unless routes is set. Without it, clients that match no route are rejected.
	Backend string `json:"backend,omitempty" rule:"length=80"`
	// How a TCP listener handles TLS. With terminate, the gateway decrypts the connection
	// using its own certificate. With passthrough, it only reads the server name and
	// forwards the encrypted connection. Default: bytes are forwarded without inspection.
	TLS string `json:"tls,omitempty" rule:"enum=terminate|passthrough"`
	// Application protocols that the gateway negotiates with clients (ALPN), in order of
	// preference, such as [h2] for gRPC. The backend must speak all of them. Requires tls:
	// terminate. Default: no protocol is negotiated.
	ALPN []string `json:"alpn,omitempty" rule:"items=16,length=255"`
	// Routes that select a backend by TLS server name (SNI). An exact name takes precedence
	// over a wildcard, and a longer wildcard over a shorter one. Requires tls.
	Routes []ListenerRouteDocument `json:"routes,omitempty" rule:"items=1000"`
	// Whether a TCP listener reads the client's address from a PROXY protocol header
	// (version 1 or 2) on connections from gateway.trustedProxies. Default: false.
	AcceptProxyProtocol bool `json:"acceptProxyProtocol,omitempty"`
	// How long a connection or UDP flow may be idle in both directions before it is closed,
	// between 1s and 366 days. Default: 1h for TCP, 1m for UDP.
	IdleTimeout yamldoc.Duration `json:"idleTimeout,omitempty"`
	// How long existing connections stay open after their location is disabled, between 1s
	// and 24h. Default: 10m.
	DrainTimeout yamldoc.Duration `json:"drainTimeout,omitempty"`
	// Profile that the listener belongs to. Connections follow its overrides, failover order
	// and residency boundaries. Default: the profile of the TLS server name, or else the
	// gateway profile.
	Profile string `json:"profile,omitempty" rule:"length=253"`
	// Locations whose gateways open this listener. Default: all locations.
	Locations []string `json:"locations,omitempty" rule:"items=300,length=255"`
}

// ListenerRouteDocument selects a backend by TLS server name.
type ListenerRouteDocument struct {
	// TLS server names that the route matches, such as db.example.com or *.db.example.com.
	ServerNames []string `json:"serverNames" rule:"required,items=100"`
	// Backend or pool that receives the matching connections.
	Backend string `json:"backend" rule:"required,length=80"`
	// Application protocols for the matching connections (ALPN). Requires tls: terminate.
	// Default: the listener's alpn.
	ALPN []string `json:"alpn,omitempty" rule:"items=16,length=255"`
}
