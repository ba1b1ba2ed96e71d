package nodefile

import "meridian/configs/yamldoc"

// NodeDocument is a node file, which holds the settings of one machine.
type NodeDocument struct {
	// Has no effect, and can be deleted. Only 2 is accepted.
	Edition int `json:"edition,omitempty" rule:"hidden"`
	// Name, location, roles and data directory of this node.
	Node NodeSection `json:"node" rule:"required"`
	// Settings of the authoritative DNS server.
	DNS DNSSection `json:"dns,omitzero"`
	// Settings of the health checks that this node runs.
	Probe ProbeSection `json:"probe,omitzero"`
	// DNS resolvers that this node uses to look up host names, such as those of probe
	// targets and flattened endpoints.
	Resolver ResolverSection `json:"resolver,omitzero"`
	// Settings of the admin API, which the CLI and the dashboard use.
	Admin AdminSection `json:"admin,omitzero"`
	// Databases that map client IP addresses to geographic locations.
	Geo NodeGeoSection `json:"geo,omitzero"`
	// Level and format of the log, which is written to standard error.
	Log LogSection `json:"log,omitzero"`
	// Limits of the history that this node keeps in its data directory.
	History HistorySection `json:"history,omitzero"`
	// Settings of the gateway, and the address on which this node accepts connections from
	// other nodes.
	Gateway GatewaySection `json:"gateway,omitzero"`
	// Driver that starts and stops units (gateway nodes) in this node's location. Default:
	// this node does not scale the location.
	Scaling *ScalingSection `json:"scaling,omitempty"`
	// Settings for joining other nodes in a cluster. Default: the node runs standalone.
	Cluster *ClusterSection `json:"cluster,omitempty"`
	// Anycast and backup routes that BIRD announces for this node. Default: none.
	BGP *BGPSection `json:"bgp,omitempty"`
	// With file, the primary applies the edits of its service document. With api, that document
	// provides only the first plan. Commands can change the plan in both cases. api requires
	// cluster. Default: file.
	PlanSource string `json:"planSource,omitempty" rule:"enum=file|api"`
	// Path of the service document, relative to the node file. It is optional for a cluster
	// node that has cluster.join or planSource: api, because such a node gets the plan from
	// other nodes.
	Service string `json:"service,omitempty" rule:"env,length=4096"`
}

// NodeSection identifies a node.
type NodeSection struct {
	// Name of the node. It must be a DNS label and unique in the service.
	Name string `json:"name" rule:"required,env,length=63"`
	// Location that the node runs in, such as "West US 2" or westus2.
	Location string `json:"location" rule:"required,env,length=255"`
	// Availability zone that the node runs in, such as "1".
	Zone string `json:"zone,omitempty" rule:"env,length=63"`
	// Roles that the node runs. Default: dns, probe and admin, plus gateway if the gateway
	// section sets anything besides peer.
	Roles []string `json:"roles,omitempty" rule:"items=8,enum=dns|gateway|probe|admin"`
	// How long this node may be unreachable before the other nodes remove it from the
	// cluster, between 10m and 720h. Setting it also lets a replacement node take over the
	// name immediately. Use it for interchangeable nodes such as pods. It does not apply
	// while the node is the primary. Default: never.
	ForgetAfter yamldoc.Duration `json:"forgetAfter,omitempty"`
	// Directory in which the node stores its state, relative to the node file. This state lets
	// the node start serving even if no other node is reachable. Default: /var/lib/meridian.
	DataDir string `json:"dataDir,omitempty" rule:"env,length=4096"`
	// Path of the file with the keys that encrypt secrets, relative to the node file. Each
	// line holds a 32-byte key in base64 or hexadecimal. The first key encrypts, and all
	// keys can decrypt. Other users must not have access. Default: none, so the node
	// stores no secrets.
	SecretsKeyFile string `json:"secretsKeyFile,omitempty" rule:"env,length=4096"`
}

// DNSSection configures the authoritative DNS server.
type DNSSection struct {
	// Addresses to listen on for UDP and TCP queries, each as IP:port or :port. Default:
	// 0.0.0.0:53 and [::]:53.
	Listen []string `json:"listen,omitempty" rule:"items=64,env"`
	// Public IP addresses of this name server, if it is behind NAT and neither cluster.advertise
	// nor gateway.advertise has them. They tell the nodes which name server in the plan is in
	// which location.
	Advertise []string `json:"advertise,omitempty" rule:"items=8,env"`
	// Server identifier returned to queries with the NSID option (RFC 5001). Default: the
	// node's name.
	NSID string `json:"nsid,omitempty" rule:"env,length=64"`
	// Path of the file with the DNS cookie secrets (RFC 9018), relative to the node file. Each line holds 32
	// hexadecimal digits. The first secret creates cookies, and all are accepted. Other users must not have
	// access. To share cookies with name servers outside the cluster, give all of them the same file. Default: a
	// secret that the cluster shares, or without a cluster a random one stored in node.dataDir.
	CookieSecretFile string `json:"cookieSecretFile,omitempty" rule:"env,length=4096"`
	// Limits for DNS over TCP.
	TCP TCPSection `json:"tcp,omitzero"`
	// Response rate limiting, which caps the identical UDP answers sent to one client
	// network.
	RateLimit RateLimitSection `json:"rateLimit,omitzero"`
	// Maximum number of DNSSEC signatures per second for UDP queries whose name does not
	// exist or matches a wildcard. Clients with a valid cookie can use as many again. Beyond
	// that, clients are told to retry over TCP. Default: 2500 per CPU core.
	SignaturesPerSecond int `json:"signaturesPerSecond,omitempty" rule:"min=1,max=10000000"`
	// Log of queries and answers in the dnstap format. Default: disabled.
	QueryLog *QueryLogSection `json:"queryLog,omitempty"`
}

// TCPSection sets the limits for DNS over TCP.
type TCPSection struct {
	// Maximum number of open TCP connections. The limit is lowered if the process has too
	// few file descriptors. Default: 1000.
	MaxConnections int `json:"maxConnections,omitempty" rule:"min=1,max=100000"`
	// Maximum number of open TCP connections from one client network (/24 for IPv4, /56 for
	// IPv6). Default: 64.
	MaxConnectionsPerClient int `json:"maxConnectionsPerClient,omitempty" rule:"min=1,max=100000"`
	// Number of queries after which a connection is closed. Default: 10000.
	MaxQueriesPerConnection int `json:"maxQueriesPerConnection,omitempty" rule:"min=1,max=1000000"`
	// How long an idle connection stays open, between 1s and 5m. Default: 10s.
	IdleTimeout yamldoc.Duration `json:"idleTimeout,omitempty"`
}

// RateLimitSection configures response rate limiting.
type RateLimitSection struct {
	// Whether response rate limiting is enabled. Default: true.
	Enabled *bool `json:"enabled,omitempty"`
	// Maximum number of positive UDP answers per second to one client network (/24 for
	// IPv4, /56 for IPv6). Negative answers and errors are limited to a quarter of this
	// rate. Default: 1000.
	ResponsesPerSecond int `json:"responsesPerSecond,omitempty" rule:"min=1,max=1000000"`
}

// ProbeSection configures the health checks that a node runs.
type ProbeSection struct {
	// Addresses (IP:port) outside your regions that are reachable whenever this node's
	// network works. While none of them responds, the node assumes that it is isolated and
	// disregards its failed probes, unless DNS queries from the Internet keep arriving.
	// Default: none, so failed probes always count.
	References []string `json:"references,omitempty" rule:"items=16,env"`
	// If true, a node that has lost contact with at least half of the locations withdraws
	// them only while a reference responds. Use it on the standby of a Priority profile
	// that does not have singleActive. Default: false.
	RequireReference bool `json:"requireReference,omitempty"`

	_ struct{} `removed:"limitFastProbes"`
}

// ResolverSection configures host name lookups.
type ResolverSection struct {
	// Recursive DNS servers to use, each as IP or IP:port. Default: the servers in
	// /etc/resolv.conf.
	Servers []string `json:"servers,omitempty" rule:"items=8,env"`
}

// AdminSection configures the admin API.
type AdminSection struct {
	// Address on which the admin API listens, as IP:port. Any address other than loopback
	// requires tls. Default: 127.0.0.1:8053, unless socket is set.
	Listen string `json:"listen,omitempty" rule:"env"`
	// Path of a Unix socket on which the admin API listens, relative to the node file.
	// Default: admin.sock in node.dataDir, if authentication is required.
	Socket string `json:"socket,omitempty" rule:"env,length=100"`
	// TLS certificate for the listen address. Default: plain HTTP.
	TLS *AdminTLSSection `json:"tls,omitempty"`
	// Path of a PEM file with the CAs that sign client certificates, relative to the node
	// file. Requires tls and clientRoles. Default: client certificates are not accepted.
	ClientCAs string `json:"clientCAs,omitempty" rule:"env,length=4096"`
	// Maps the common name of a client certificate to its role. Requires clientCAs.
	ClientRoles map[string]string `json:"clientRoles,omitempty" rule:"items=1000,enum=viewer|operator|admin"`
	// Whether a loopback address requires credentials. With auto, every local user is an
	// administrator until you set up tokens, single sign-on or client certificates.
	// Default: required.
	Auth string `json:"auth,omitempty" rule:"enum=auto|required"`
	// Disk space for the copies of all nodes' audit logs, in MiB. Default: 128.
	AuditCopiesMiB int `json:"auditCopiesMiB,omitempty" rule:"min=16,max=16384"`
	// Additional address that serves only /metrics, as IP:port. It has neither TLS nor
	// authentication, so use it only on a private network. Default: none.
	MetricsListen string `json:"metricsListen,omitempty" rule:"env"`

	_ struct{} `removed:"socketCaller,auditView"`
}

// AdminTLSSection is the certificate of the admin API.
type AdminTLSSection struct {
	// Path of the PEM file with the certificate and its chain, relative to the node file.
	Certificate string `json:"certificate" rule:"required,env,length=4096"`
	// Path of the PEM file with the private key, relative to the node file.
	Key string `json:"key" rule:"required,env,length=4096"`
}

// NodeGeoSection selects the databases that map client addresses to locations.
type NodeGeoSection struct {
	// Paths of MaxMind DB (mmdb) files that override the built-in table, relative to the
	// node file. If several files contain an address, the last one takes precedence.
	// To restart quickly, the node keeps decoded copies in geo-cache in its data directory. You can delete them or
	// leave them out of backups, which only slows down the next start.
	Databases []string `json:"databases,omitempty" rule:"items=16,env,length=4096"`

	_ struct{} `removed:"builtIn"`
}

// LogSection configures the log.
type LogSection struct {
	// Minimum severity of the messages to log. Default: info.
	Level string `json:"level,omitempty" rule:"enum=debug|info|warn|error"`
	// Output format of the log. Default: text.
	Format string `json:"format,omitempty" rule:"enum=text|json"`
}

// GatewaySection configures the gateway, and the address for connections from other
// nodes.
type GatewaySection struct {
	// Addresses on which the gateway accepts HTTP and HTTPS requests. Required for the
	// gateway role.
	Listen []ListenerSection `json:"listen,omitempty" rule:"items=16"`
	// Whether to redirect plain HTTP requests to HTTPS with status 308. Health probes and ACME HTTP-01 challenges are not redirected, nor are requests that one of trustedProxies received over HTTPS. Default: false.
	RedirectToHTTPS bool `json:"redirectToHttps,omitempty"`
	// Port that redirectToHttps sends clients to. Default: the port of the first TLS listener, or 443 if the request came through a proxy or a port mapping.
	RedirectPort int `json:"redirectPort,omitempty" rule:"min=1,max=65535"`
	// IP addresses that DNS returns for this gateway, or the host name of its load balancer.
	// Nodes of one location may share them. Required if any listen address has no specific
	// IP, unless advertiseService is set. Default: the IP addresses in listen.
	Advertise []string `json:"advertise,omitempty" rule:"items=8,env"`
	// Kubernetes Service of type LoadBalancer whose address and port are advertised, as NAME
	// or NAMESPACE/NAME. It is read with the pod's service account, or with
	// backends.kubeconfig.
	AdvertiseService string `json:"advertiseService,omitempty" rule:"env,length=127"`
	// Port at the advertised address that leads to the first TLS listener, or to the first
	// listener if none uses TLS. Default: the port of the Service or of that listener.
	AdvertisePort int `json:"advertisePort,omitempty" rule:"min=1,max=65535"`
	// Whether advertise is the address of a load balancer, even while no other node shares it. A host name or
	// advertiseService implies this. Each node behind it counts towards minHealthyGateways and weightByCapacity,
	// and its node name in DNS leads to the load balancer. Default: false.
	LoadBalanced bool `json:"loadBalanced,omitempty"`
	// Address on which this node accepts plan transfers and relayed requests from other
	// nodes, as IP:port or :port. It requires cluster, and is used even without the gateway
	// role. Default: :7947.
	Peer string `json:"peer,omitempty" rule:"env"`
	// URL of the default backend, which receives requests that match no API. Use http or
	// https with a host, an optional port, and an optional path that is prepended to the
	// request path. Default: none, so such requests get status 404.
	Backend string `json:"backend,omitempty" rule:"env,length=2048"`
	// Allowed backend addresses and DNS refresh settings for backends.
	Backends BackendsSection `json:"backends,omitzero"`
	// IP addresses or networks of proxies in front of this gateway. They may state the client's
	// address in X-Forwarded-For, in Forwarded or with the PROXY protocol. Default: none.
	TrustedProxies []string `json:"trustedProxies,omitempty" rule:"items=1000"`
	// Headers that trustedProxies always set or remove, such as X-Forwarded-Host. The gateway accepts
	// them from those proxies, and removes them from other requests. Default: X-Forwarded-Proto.
	TrustedProxyHeaders *[]string `json:"trustedProxyHeaders,omitempty" rule:"items=32"`
	// Access log of the gateway. Default: no access log.
	AccessLog *AccessLogSection `json:"accessLog,omitempty"`
	// Export of OpenTelemetry traces. Default: none, unless OTEL_EXPORTER_OTLP_ENDPOINT or
	// OTEL_EXPORTER_OTLP_TRACES_ENDPOINT is set.
	Tracing *TracingSection `json:"tracing,omitempty"`
	// Sources of access tokens for authentication-managed-identity. A policy without
	// client-id uses the first one. Default: none.
	Identities []IdentitySection `json:"identities,omitempty" rule:"items=64"`
	// Destinations for the events of log-to-eventhub. Default: none.
	Loggers []LoggerSection `json:"loggers,omitempty" rule:"items=16"`
	// Size of the internal cache, and the Redis server for the external one.
	Cache NodeCacheSection `json:"cache,omitzero"`
	// Access control for the direct names, which reach this gateway even while its location
	// is disabled.
	Direct DirectSection `json:"direct,omitzero"`
	// How much longer than the TTL plus 5 s a stopping gateway relays requests, between 1s and
	// 4m, or 0. It stops sooner if none has arrived for 30 s. Browsers keep an address for a minute.
	// Default: 1m.
	LateRequestTimeout *yamldoc.Duration `json:"lateRequestTimeout,omitempty"`
	// Limits and timeouts for client connections.
	Limits GatewayLimitsSection `json:"limits,omitzero"`
}

// BackendsSection configures how a gateway reaches backends.
type BackendsSection struct {
	// IP addresses or networks to exempt from the backend block list. The gateway otherwise
	// refuses to connect to loopback, link-local and cloud metadata addresses, and to
	// itself. The list also applies to the other URLs in the plan, even without the gateway
	// role. Default: none.
	Allow []string `json:"allow,omitempty" rule:"items=1000"`
	// How often backend host names are resolved again, regardless of their TTL, between 1s
	// and 24h. Cannot be combined with respectTtl. Default: 2m.
	Refresh yamldoc.Duration `json:"refresh,omitempty"`
	// Whether to resolve a backend host name again when its TTL expires, instead of at a
	// fixed interval. The TTL is clamped to between 5s and 1h. Default: false.
	RespectTTL bool `json:"respectTtl,omitempty"`
	// Path of a kubeconfig file for backends with resolve: kubernetes, relative to the node
	// file. Its current context is used. Default: the service account of the pod.
	Kubeconfig string `json:"kubeconfig,omitempty"`
}

// AccessLogSection configures the access log.
type AccessLogSection struct {
	// Path of the file to append JSON lines to, relative to the node file. Use - for
	// standard output.
	File string `json:"file" rule:"required,env,length=4096"`
	// Maximum number of lines per second. Above this rate, only a sample of the requests is
	// logged. Default: 1000.
	Rate int `json:"rate,omitempty" rule:"min=1,max=1000000"`
}

// TracingSection configures the export of traces.
type TracingSection struct {
	// Base URL of an OTLP collector, such as http://collector:4318. The gateway sends spans to
	// /v1/traces under it, or uses gRPC if OTEL_EXPORTER_OTLP_PROTOCOL is grpc.
	Endpoint string `json:"endpoint" rule:"required,env,length=2048"`
}

// ListenerSection is one address on which a gateway accepts requests.
type ListenerSection struct {
	// Address to listen on, as IP:port or :port.
	Address string `json:"address" rule:"required,env"`
	// Whether to serve HTTPS on this address. The gateway uses certificate and key for the
	// names they cover, and the service's ACME certificates for other names. ACME
	// certificates require node.secretsKeyFile. Default: false.
	TLS bool `json:"tls,omitempty"`
	// Whether to negotiate HTTP/1.1 with clients that also offer HTTP/2. Many clients leave a
	// failed region much sooner then. gRPC still works. Requires tls. Default: false.
	PreferHTTP1 bool `json:"preferHttp1,omitempty"`
	// Whether connections to this address begin with a PROXY protocol header (version 1 or
	// 2) that gives the client's address. The header is accepted only from
	// gateway.trustedProxies. Without it, only the status paths are served. Default: false.
	AcceptProxyProtocol bool `json:"acceptProxyProtocol,omitempty"`
	// Path of the PEM file with the certificate and its chain, relative to the node file.
	// Default: none.
	Certificate string `json:"certificate,omitempty" rule:"env,length=4096"`
	// Path of the PEM file with the private key, relative to the node file. Default: none.
	Key string `json:"key,omitempty" rule:"env,length=4096"`
}

// DirectSection restricts access to the direct names.
type DirectSection struct {
	// Client networks that may use the direct names. An empty list allows no clients.
	// Default: loopback addresses.
	Allow *[]string `json:"allow,omitempty" rule:"items=1000"`
}

// GatewayLimitsSection sets limits and timeouts for the clients of a gateway.
type GatewayLimitsSection struct {
	// Maximum number of open client connections on each port. Default: 8 for each MiB of memory of
	// the container or machine, up to 10000.
	MaxConnections int `json:"maxConnections,omitempty" rule:"min=1,max=1000000"`
	// Maximum size of a request's headers, in bytes. Default: 65536.
	MaxHeaderBytes int `json:"maxHeaderBytes,omitempty" rule:"min=4096,max=1048576"`
	// Timeout for receiving a request's headers, between 1s and 5m. Default: 10s.
	HeaderTimeout yamldoc.Duration `json:"headerTimeout,omitempty"`
	// How long an idle keep-alive connection stays open, between 1s and 1h. It must be longer than the idle timeout
	// of a proxy in front of the gateway. Default: 11m with trustedProxies, otherwise 2m.
	IdleTimeout yamldoc.Duration `json:"idleTimeout,omitempty"`
	// How long a request or response may make no progress before it is aborted, between 1s
	// and 10m. Default: 1m.
	StallTimeout yamldoc.Duration `json:"stallTimeout,omitempty"`
	// Maximum number of concurrent requests relayed to other locations. Default: 4096.
	MaxRelays int `json:"maxRelays,omitempty" rule:"min=1,max=1000000"`
	// Memory for all buffered and parsed bodies together, in MiB. If it is in use, requests
	// that need more wait for up to 5s and then get a 503. Default: an eighth of the memory
	// of the container or machine, between 32 and 128.
	BodyMemoryMiB int `json:"bodyMemoryMiB,omitempty" rule:"min=32,max=1048576"`
}

// ScalingSection selects the driver that starts and stops units. Exactly one driver
// must be set.
type ScalingSection struct {
	// Scales the location by setting the replica count of a Kubernetes workload.
	Kubernetes *KubernetesSection `json:"kubernetes,omitempty"`
	// Scales the location by calling a webhook.
	Webhook *WebhookSection `json:"webhook,omitempty"`
	// Scales the location by running a command.
	Command *CommandSection `json:"command,omitempty"`
	// Runs the units as child processes of this node, which counts as unit 1. They stop
	// when this node stops.
	Process *ProcessSection `json:"process,omitempty"`
}

// KubernetesSection identifies the Kubernetes workload whose replicas are the units.
type KubernetesSection struct {
	// Kind of the workload. Default: Deployment.
	Kind string `json:"kind,omitempty" rule:"enum=Deployment|StatefulSet|ReplicaSet"`
	// Name of the workload.
	Name string `json:"name" rule:"required,env,length=253"`
	// Namespace of the workload. Default: the namespace of the pod or of the kubeconfig
	// context.
	Namespace string `json:"namespace,omitempty" rule:"env,length=63"`
	// Path of a kubeconfig file with the API server's address and credentials, relative to
	// the node file. Default: the pod's service account.
	Kubeconfig string `json:"kubeconfig,omitempty" rule:"env,length=4096"`
	// Name of the kubeconfig context to use. Default: the file's current-context.
	Context string `json:"context,omitempty" rule:"env"`
	// Timeout for requests to the Kubernetes API, between 1s and 5m. Default: 10s.
	Timeout yamldoc.Duration `json:"timeout,omitempty"`
}

// WebhookSection configures the webhook that changes the number of units.
type WebhookSection struct {
	// URL of the webhook (http or https). It receives a POST request in the format of Azure
	// Monitor's autoscale notifications.
	ServiceURI string `json:"serviceUri" rule:"required,env,length=2048"`
	// Custom key-value pairs to include in every request. Default: none.
	Properties map[string]string `json:"properties,omitempty" rule:"items=100,env,blank,length=2048"`
	// Path of the file with the key that signs requests, relative to the node file. Other
	// users must not have access. Default: requests are not signed.
	KeyFile string `json:"keyFile,omitempty" rule:"env,length=4096"`
	// Timeout for a webhook request, between 1s and 5m. Default: 10s.
	Timeout yamldoc.Duration `json:"timeout,omitempty"`
}

// CommandSection configures the command that changes the number of units.
type CommandSection struct {
	// Program and arguments to run, without a shell. The desired number of units is passed
	// in the environment variable MERIDIAN_UNITS.
	Run []string `json:"run" rule:"required,items=100,env,blank,length=4096"`
	// Program and arguments that print the number of units that is currently requested.
	// Default: the number of registered gateways is used.
	Count []string `json:"count,omitempty" rule:"items=100,env,blank,length=4096"`
	// How long either command may run before it is killed, between 1s and 1h. Default: 5m.
	Timeout yamldoc.Duration `json:"timeout,omitempty"`
}

// ProcessSection configures units that run as child processes.
type ProcessSection struct {
	// Program and arguments that run one unit, without a shell, such as [meridian, serve,
	// -c, node.yaml]. The unit's number is passed in the environment variable
	// MERIDIAN_UNIT.
	Run []string `json:"run" rule:"required,items=100,env,blank,length=4096"`
	// Directory for the units' log files, relative to the node file. They are named unit-2.log,
	// unit-3.log and so on. Default: the units subdirectory of node.dataDir.
	Dir string `json:"dir,omitempty" rule:"env,length=4096"`
	// How long a unit may take to shut down before it is killed, between 1s and 1h.
	// Default: 5m30s.
	StopTimeout yamldoc.Duration `json:"stopTimeout,omitempty"`
}

// ClusterSection connects a node to other nodes. Without it, the node runs standalone
// and opens no cluster ports.
type ClusterSection struct {
	// Name of the cluster, which separates it from other clusters on the same network.
	// Default: meridian.
	Label string `json:"label,omitempty" rule:"env,length=63"`
	// Address to listen on for gossip over UDP and TCP, as IP:port or :port. Default:
	// :7946.
	Bind string `json:"bind,omitempty" rule:"env"`
	// Gossip address that other nodes use to reach this node, as IP:port. Required if bind
	// has no specific IP. Default: the bind address.
	Advertise string `json:"advertise,omitempty" rule:"env"`
	// Address that other nodes use to reach gateway.peer, as IP:port. Default: the IP
	// address of advertise with the port of gateway.peer.
	PeerAdvertise string `json:"peerAdvertise,omitempty" rule:"env"`
	// Address of a TCP load balancer in front of the gossip ports of the nodes on this
	// network, as host:port. Nodes with the same value connect to each other directly. All
	// others send their gossip, calls and relayed requests through the load balancer.
	// Regions with and without a load balancer can be mixed.
	// Default: none, so all nodes must be able to reach the advertised addresses.
	LoadBalancer string `json:"loadBalancer,omitempty" rule:"env"`
	// Gossip addresses of the nodes to join, each as host:port. Host names are resolved
	// again periodically. Default: none, so the node waits for others to join it.
	Join []string `json:"join,omitempty" rule:"items=64,env"`
	// Whether the cluster already has a plan. If so, a node that has lost its data serves
	// nothing until it has received that plan, instead of starting a new cluster from its
	// own service document. Set it after the first start. Default: false.
	Existing bool `json:"existing,omitempty"`
	// Path of the file with the gossip encryption keys, relative to the node file. Each
	// line holds a key of 16, 24 or 32 bytes in base64 or hexadecimal. The first key
	// encrypts, and all keys can decrypt. Other users must not have access.
	KeyFile string `json:"keyFile" rule:"required,env,length=4096"`
	// Which nodes to trust. With any, every node that has the gossip key is trusted. With
	// pinned, only the nodes under nodeKeys in the service document are. Default: any.
	Trust string `json:"trust,omitempty" rule:"enum=any|pinned"`
}

// IdentitySection defines a source of access tokens for authentication-managed-identity.
type IdentitySection struct {
	// Client ID of the identity, which policies select with client-id. Required with
	// tokenUrl. Default: the system-assigned identity of endpoint.
	ClientID string `json:"clientId,omitempty" rule:"env,length=256"`
	// URL of an OAuth 2.0 token endpoint. It requires clientSecretFile or
	// federatedTokenFile. Set either tokenUrl or endpoint.
	TokenURL string `json:"tokenUrl,omitempty" rule:"env,length=2048"`
	// Path of a file with the client secret.
	ClientSecretFile string `json:"clientSecretFile,omitempty" rule:"env,length=1024"`
	// Path of a file with a JWT to send as the client assertion, such as the token of a
	// Kubernetes service account.
	FederatedTokenFile string `json:"federatedTokenFile,omitempty" rule:"env,length=1024"`
	// Form parameter in which tokenUrl receives the unchanged resource. Default: scope, with
	// /.default appended to the resource.
	ResourceParameter string `json:"resourceParameter,omitempty" rule:"enum=scope|resource|audience"`
	// Full URL of a managed-identity endpoint, including its path.
	Endpoint string `json:"endpoint,omitempty" rule:"env,length=2048"`
	// Path of a file with the value of the X-IDENTITY-HEADER header for endpoint. Default:
	// the header is not sent.
	EndpointHeaderFile string `json:"endpointHeaderFile,omitempty" rule:"env,length=1024"`
	// Path of a PEM file with the CAs to trust for tokenUrl or endpoint. Default: those of
	// the system.
	CAFile string `json:"caFile,omitempty" rule:"env,length=1024"`
	// Resources for which policies may obtain tokens. At least one is required.
	Resources []string `json:"resources,omitempty" rule:"items=256,length=2048"`
}

// LoggerSection defines a destination for the events of log-to-eventhub.
type LoggerSection struct {
	// Unique name of the logger (case-insensitive), which policies use as logger-id.
	Name string `json:"name" rule:"required,length=256"`
	// Path of a file to append the events to, one JSON object per line. Set either file or
	// url.
	File string `json:"file,omitempty" rule:"env,length=1024"`
	// URL of a webhook that receives JSON arrays of events.
	URL string `json:"url,omitempty" rule:"env,length=2048"`
	// Path of a file with keys for signing the requests to url, one per line, each of 24, 32,
	// 48 or 64 bytes in base64 or hexadecimal. Default: requests are not signed.
	KeyFile string `json:"keyFile,omitempty" rule:"env,length=1024"`
}

// NodeCacheSection configures where the gateway caches responses and values.
type NodeCacheSection struct {
	// Maximum size of the internal cache, in MiB. Default: a sixteenth of the memory of the
	// container or machine, between 8 and 64.
	SizeMiB int `json:"sizeMiB,omitempty" rule:"min=1,max=1048576"`
	// Redis server to use as the external cache. Default: none.
	Redis *RedisSection `json:"redis,omitempty"`
}

// RedisSection configures the connection to a Redis server.
type RedisSection struct {
	// Address of the server, as host:port.
	Address string `json:"address" rule:"required,env,length=300"`
	// Number of the database. Default: 0.
	Database int `json:"database,omitempty" rule:"min=0,max=65535"`
	// Prefix of all keys, which separates services that share a database. It may contain
	// letters, digits, dots, hyphens and underscores. Default: meridian.
	KeyPrefix string `json:"keyPrefix,omitempty" rule:"env,length=64"`
	// Name of the Redis user. Default: the default user.
	Username string `json:"username,omitempty" rule:"env,length=256"`
	// File that contains the password. It is read for each new connection.
	PasswordFile string `json:"passwordFile,omitempty" rule:"env"`
	// Name of the secret that contains the password, as an alternative to passwordFile.
	PasswordSecret string `json:"passwordSecret,omitempty" rule:"length=64"`
	// Whether to connect with TLS. Default: false.
	TLS bool `json:"tls,omitempty"`
	// PEM file with the CAs that verify the server's certificate. Default: the system's CAs.
	CAFile string `json:"caFile,omitempty" rule:"env"`
	// Timeout for connecting and for each command, between 10ms and 3s.
	// Default: 250ms.
	Timeout yamldoc.Duration `json:"timeout,omitempty"`
}
