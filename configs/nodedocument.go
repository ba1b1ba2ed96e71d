package configs

// NodeDocument is a node file: what is about one machine only.
type NodeDocument struct {
	// Who this node is.
	Node NodeSection `json:"node" rule:"required"`
	// The name server.
	DNS DNSSection `json:"dns,omitzero"`
	// The prober.
	Probe ProbeSection `json:"probe,omitzero"`
	// Lookups of names: probe targets and flattened endpoints.
	Resolver ResolverSection `json:"resolver,omitzero"`
	// The admin API.
	Admin AdminSection `json:"admin,omitzero"`
	// Where clients are.
	Geo NodeGeoSection `json:"geo,omitzero"`
	// The log, on standard error.
	Log LogSection `json:"log,omitzero"`
	// The gateway, and where other nodes reach this one.
	Gateway GatewaySection `json:"gateway,omitzero"`
	// How the number of units of the node's location is changed. Default: by this node not at all.
	Scaling *ScalingSection `json:"scaling,omitempty"`
	// The other nodes. Default: none, this node decides alone.
	Cluster *ClusterSection `json:"cluster,omitempty"`
	// Where plans come from: file, the service document of the primary node; api, the admin API, after the first plan. api needs cluster. Default: file.
	PlanSource string `json:"planSource,omitempty" rule:"enum=file|api"`
	// Path of the service document, relative to the node file. Required unless the plan comes from other nodes: with cluster and either planSource api or cluster.join.
	Service string `json:"service,omitempty" rule:"env,length=4096"`
}

// NodeSection says who a node is.
type NodeSection struct {
	// Name of the node: a DNS label, unique in the service.
	Name string `json:"name" rule:"required,env,length=63"`
	// Location the node stands in, as "West US 2" or westus2.
	Location string `json:"location" rule:"required,env,length=255"`
	// Zone of the location the node stands in, as "1".
	Zone string `json:"zone,omitempty" rule:"env,length=63"`
	// What the node does. Default: all, gateway only where the gateway section has more than peer.
	Roles []string `json:"roles,omitempty" rule:"items=8,enum=dns|gateway|probe|admin"`
	// For one of several interchangeable units, such as pods: the other nodes forget it once it has been unreachable for so long, 10m to 720h, and a new node may have its name at once. Not while it writes the plan. Default: never.
	ForgetAfter Duration `json:"forgetAfter,omitempty"`
	// Folder of the node's state, relative to the node file. Default: /var/lib/meridian.
	DataDir string `json:"dataDir,omitempty" rule:"env,length=4096"`
	// File with the keys that seal secrets, relative to the node file; nobody but its owner may read it. 32 octets each in base64 or hexadecimal digits, one a line; the first seals, the others still open. Default: none, the node keeps no secrets.
	SecretsKeyFile string `json:"secretsKeyFile,omitempty" rule:"env,length=4096"`
}

// DNSSection configures the name server.
type DNSSection struct {
	// Addresses to answer at, over UDP and TCP, as host:port or :port. Default: 0.0.0.0:53 and [::]:53.
	Listen []string `json:"listen,omitempty" rule:"items=64,env"`
	// What RFC 5001 (NSID) answers. Default: the node's name.
	NSID string `json:"nsid,omitempty" rule:"env,length=64"`
	// File with the secret of DNS cookies (RFC 9018), relative to the node file; nobody but its owner may read it: 32 hexadecimal digits each, one a line, the first is used and the others are accepted too. Default: a random secret kept in dataDir.
	CookieSecretFile string `json:"cookieSecretFile,omitempty" rule:"env,length=4096"`
	// Limits for TCP connections.
	TCP TCPSection `json:"tcp,omitzero"`
	// How many equal answers one network gets over UDP.
	RateLimit RateLimitSection `json:"rateLimit,omitzero"`
}

// TCPSection bounds what clients may hold over TCP.
type TCPSection struct {
	// Connections open at once; fewer where the system grants too few descriptors. Default: 1000.
	MaxConnections int `json:"maxConnections,omitempty" rule:"min=1,max=100000"`
	// Connections open at once from one network (/24, /56). Default: 64.
	MaxConnectionsPerClient int `json:"maxConnectionsPerClient,omitempty" rule:"min=1,max=100000"`
	// Queries answered on one connection before it is closed. Default: 10000.
	MaxQueriesPerConnection int `json:"maxQueriesPerConnection,omitempty" rule:"min=1,max=1000000"`
	// How long a connection may be without a query, 1s to 5m. Default: 10s.
	IdleTimeout Duration `json:"idleTimeout,omitempty"`
}

// RateLimitSection configures response rate limiting.
type RateLimitSection struct {
	// Whether answers are limited. Default: true.
	Enabled *bool `json:"enabled,omitempty"`
	// Positive answers a second to one network (/24, /56), over UDP; of negative answers and errors a quarter of it. Default: 1000.
	ResponsesPerSecond int `json:"responsesPerSecond,omitempty" rule:"min=1,max=1000000"`
}

// ProbeSection configures the prober.
type ProbeSection struct {
	// Addresses that answer whenever this node's network works, as address:port. While none
	// does, failed probes prove nothing. Default: none, failed probes always count.
	References []string `json:"references,omitempty" rule:"items=16,env"`
}

// ResolverSection configures lookups of names.
type ResolverSection struct {
	// Recursive name servers, as address or address:port. Default: those of /etc/resolv.conf.
	Servers []string `json:"servers,omitempty" rule:"items=8,env"`
}

// AdminSection configures the admin API.
type AdminSection struct {
	// Address to listen at, as host:port; one that is not loopback needs tls. Default: 127.0.0.1:8053 where no socket is given.
	Listen string `json:"listen,omitempty" rule:"env"`
	// Path of a unix socket, relative to the node file.
	Socket string `json:"socket,omitempty" rule:"env,length=100"`
	// Certificate of the address; without it plain HTTP is spoken.
	TLS *AdminTLSSection `json:"tls,omitempty"`
	// File with the certificate authorities of client certificates in PEM form, relative to the node file; needs tls. Default: none, client certificates do not count.
	ClientCAs string `json:"clientCAs,omitempty" rule:"env,length=4096"`
	// Roles by the common name of a client certificate: viewer, operator or admin; needs clientCAs.
	ClientRoles map[string]string `json:"clientRoles,omitempty" rule:"items=1000,enum=viewer|operator|admin"`
	// Who needs a token or a certificate at a loopback address: auto, everybody once a token
	// exists; required, everybody. At other addresses everybody does. Default: auto.
	Auth string `json:"auth,omitempty" rule:"enum=auto|required"`
}

// AdminTLSSection is the certificate of the admin API.
type AdminTLSSection struct {
	// File with the certificate and its chain in PEM form, relative to the node file.
	Certificate string `json:"certificate" rule:"required,env,length=4096"`
	// File with the certificate's private key in PEM form, relative to the node file.
	Key string `json:"key" rule:"required,env,length=4096"`
}

// NodeGeoSection says where clients are.
type NodeGeoSection struct {
	// Built-in table of client locations. regions also knows states and regions within large countries; countries gives the same answers as earlier releases. Use the same value on all nodes. Default: regions.
	BuiltIn string `json:"builtIn,omitempty" rule:"enum=regions|countries"`
	// Files in mmdb format laid over the built-in table, relative to the node file; where two know an address the later one counts.
	Databases []string `json:"databases,omitempty" rule:"items=16,env,length=4096"`
}

// LogSection configures the log.
type LogSection struct {
	// Least severity that is logged. Default: info.
	Level string `json:"level,omitempty" rule:"enum=debug|info|warn|error"`
	// Form of the log. Default: text.
	Format string `json:"format,omitempty" rule:"enum=text|json"`
}

// GatewaySection configures the gateway, and where other nodes reach this one.
type GatewaySection struct {
	// Where clients are served. Required with the gateway role.
	Listen []ListenerSection `json:"listen,omitempty" rule:"items=16"`
	// Whether to redirect plain HTTP requests to HTTPS with status 308. Health probes and ACME HTTP-01 challenges are not redirected, nor are requests that one of trustedProxies received over HTTPS. Default: false.
	RedirectToHTTPS bool `json:"redirectToHttps,omitempty"`
	// Port that redirectToHttps sends clients to. Default: the port of the first TLS listener, or 443 if the request came through a proxy or a port mapping.
	RedirectPort int `json:"redirectPort,omitempty" rule:"min=1,max=65535"`
	// IP addresses that DNS answers for this gateway. Default: those of listen, where every one names an address.
	Advertise []string `json:"advertise,omitempty" rule:"items=8,env"`
	// Address for streams and relays between nodes, as host:port or :port; only with cluster, with or without the gateway role. Default: :7947.
	Peer string `json:"peer,omitempty" rule:"env"`
	// URL for requests that belong to no API: http or https, a host, optionally a port and a
	// path that is put before the request's. Default: none, they get 404.
	Backend string `json:"backend,omitempty" rule:"env,length=2048"`
	// Which backends requests may be sent to.
	Backends BackendsSection `json:"backends,omitzero"`
	// Proxies in front of this gateway, as addresses or networks. Their Forwarded and
	// X-Forwarded-* fields are believed. Default: nobody.
	TrustedProxies []string `json:"trustedProxies,omitempty" rule:"items=1000"`
	// Where requests are logged. Default: nowhere.
	AccessLog *AccessLogSection `json:"accessLog,omitempty"`
	// Who may use the direct names, which are served here even while the location is disabled.
	Direct DirectSection `json:"direct,omitzero"`
	// Limits for clients.
	Limits GatewayLimitsSection `json:"limits,omitzero"`
}

// BackendsSection says which backends requests may be sent to.
type BackendsSection struct {
	// Addresses and networks of backends that are otherwise refused: loopback, link-local,
	// metadata services, this gateway's own. Default: none.
	Allow []string `json:"allow,omitempty" rule:"items=1000"`
	// How often names of backends are looked up, whatever their TTL, 1s to 24h; not with respectTtl. Default: 2m.
	Refresh Duration `json:"refresh,omitempty"`
	// Looks names of backends up again when their TTL ends (5s at least, 1h at most) instead.
	RespectTTL bool `json:"respectTtl,omitempty"`
}

// AccessLogSection says where requests are logged.
type AccessLogSection struct {
	// File that lines of JSON are added to, relative to the node file; - is standard output.
	File string `json:"file" rule:"required,env,length=4096"`
	// Lines a second; of more requests only a sample is logged. Default: 1000.
	Rate int `json:"rate,omitempty" rule:"min=1,max=1000000"`
}

// ListenerSection is one address at which clients are served.
type ListenerSection struct {
	// The address, as host:port or :port.
	Address string `json:"address" rule:"required,env"`
	// Whether TLS is spoken there: with certificate and key, and with certificates of the service for all names that no file has; those need node.secretsKeyFile.
	TLS bool `json:"tls,omitempty"`
	// File with the certificate and its chain in PEM form, relative to the node file. Default: none.
	Certificate string `json:"certificate,omitempty" rule:"env,length=4096"`
	// File with the certificate's private key in PEM form, relative to the node file. Default: none.
	Key string `json:"key,omitempty" rule:"env,length=4096"`
}

// DirectSection says who may use the direct names.
type DirectSection struct {
	// Client networks; an empty list is nobody. Default: loopback and private addresses.
	Allow *[]string `json:"allow,omitempty" rule:"items=1000"`
}

// GatewayLimitsSection bounds what clients of the gateway may hold.
type GatewayLimitsSection struct {
	// Connections open at once. Default: 10000.
	MaxConnections int `json:"maxConnections,omitempty" rule:"min=1,max=1000000"`
	// Octets of a request's header. Default: 65536.
	MaxHeaderBytes int `json:"maxHeaderBytes,omitempty" rule:"min=4096,max=1048576"`
	// How long a request's header may take, 1s to 5m. Default: 10s.
	HeaderTimeout Duration `json:"headerTimeout,omitempty"`
	// How long a connection may be without a request, 1s to 1h. Default: 2m.
	IdleTimeout Duration `json:"idleTimeout,omitempty"`
	// How long a request or an answer may make no progress before it is cut off, 1s to 10m.
	// Default: 1m.
	StallTimeout Duration `json:"stallTimeout,omitempty"`
	// Requests relayed to other locations at once. Default: 4096.
	MaxRelays int `json:"maxRelays,omitempty" rule:"min=1,max=1000000"`
}

// ScalingSection says how the number of units of the node's location is
// changed: in exactly one way.
type ScalingSection struct {
	// Units are replicas of a workload in Kubernetes.
	Kubernetes *KubernetesSection `json:"kubernetes,omitempty"`
	// A web service is asked to change the number.
	Webhook *WebhookSection `json:"webhook,omitempty"`
	// A program changes the number.
	Command *CommandSection `json:"command,omitempty"`
	// Units are processes on this machine, which end with this node; it is unit 1.
	Process *ProcessSection `json:"process,omitempty"`
}

// KubernetesSection names the workload whose replicas are units.
type KubernetesSection struct {
	// Kind of the workload. Default: Deployment.
	Kind string `json:"kind,omitempty" rule:"enum=Deployment|StatefulSet|ReplicaSet"`
	// Name of the workload.
	Name string `json:"name" rule:"required,env,length=253"`
	// Namespace of the workload. Default: that of the pod, or of the kubeconfig's context.
	Namespace string `json:"namespace,omitempty" rule:"env,length=63"`
	// File that says where the API server is and who this node is there, relative to the node file. Default: the service account of the pod.
	Kubeconfig string `json:"kubeconfig,omitempty" rule:"env,length=4096"`
	// Context of the kubeconfig. Default: its current-context.
	Context string `json:"context,omitempty" rule:"env"`
	// How long a request may take, 1s to 5m. Default: 10s.
	Timeout Duration `json:"timeout,omitempty"`
}

// WebhookSection names the web service that changes the number of units.
type WebhookSection struct {
	// URL that is sent a POST in the form of Azure Monitor's notifications: http or https.
	ServiceURI string `json:"serviceUri" rule:"required,env,length=2048"`
	// Texts for the receiver, sent as they are. Default: none.
	Properties map[string]string `json:"properties,omitempty" rule:"items=100,env,blank,length=2048"`
	// File with the key that signs requests, relative to the node file; nobody but its owner may read it. Default: none, they are not signed.
	KeyFile string `json:"keyFile,omitempty" rule:"env,length=4096"`
	// How long a request may take, 1s to 5m. Default: 10s.
	Timeout Duration `json:"timeout,omitempty"`
}

// CommandSection names the program that changes the number of units.
type CommandSection struct {
	// The program and its arguments; no shell reads them. The number is in its environment, as MERIDIAN_UNITS.
	Run []string `json:"run" rule:"required,items=100,env,blank,length=4096"`
	// A program that prints how many units there are meant to be, and its arguments. Default: none, the gateways that are registered are counted.
	Count []string `json:"count,omitempty" rule:"items=100,env,blank,length=4096"`
	// How long either may take before it is killed, 1s to 1h. Default: 5m.
	Timeout Duration `json:"timeout,omitempty"`
}

// ProcessSection says what the units on this machine run.
type ProcessSection struct {
	// The program of a unit and its arguments, such as [meridian, serve, -c, node.yaml]; no shell reads them. The unit's number is in its environment, as MERIDIAN_UNIT.
	Run []string `json:"run" rule:"required,items=100,env,blank,length=4096"`
	// Folder of the units' logs, relative to the node file. Default: units in node.dataDir.
	Dir string `json:"dir,omitempty" rule:"env,length=4096"`
	// How long a unit may take to end before it is killed, 1s to 1h. Default: 5m30s.
	StopTimeout Duration `json:"stopTimeout,omitempty"`
}

// ClusterSection connects this node with the others. Without it the node
// decides alone and listens for no other.
type ClusterSection struct {
	// Name of the cluster, to tell it from others on the same network. Default: meridian.
	Label string `json:"label,omitempty" rule:"env,length=63"`
	// Address for gossip, over UDP and TCP, as host:port or :port. Default: :7946.
	Bind string `json:"bind,omitempty" rule:"env"`
	// Address at which other nodes reach it, as IP:port. Default: what is bound.
	Advertise string `json:"advertise,omitempty" rule:"env"`
	// Address at which other nodes reach gateway.peer, as IP:port. Default: the IP address of advertise with the port of gateway.peer.
	PeerAdvertise string `json:"peerAdvertise,omitempty" rule:"env"`
	// Gossip addresses of nodes to join, as host:port; names are looked up again and again. Default: none, others join this node.
	Join []string `json:"join,omitempty" rule:"items=64,env"`
	// File with the keys that encrypt gossip, relative to the node file; nobody but its owner may read it. 16, 24 or 32 octets each in base64 or hexadecimal digits, one a line; the first encrypts, the others are accepted too.
	KeyFile string `json:"keyFile" rule:"required,env,length=4096"`
	// Which nodes are believed: any, all that have the gossip key; pinned, those under nodeKeys
	// of the service document. Default: any.
	Trust string `json:"trust,omitempty" rule:"enum=any|pinned"`
}
