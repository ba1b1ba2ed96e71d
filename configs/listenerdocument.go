package configs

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
	IdleTimeout Duration `json:"idleTimeout,omitempty"`
	// How long existing connections stay open after their location is disabled, between 1s
	// and 24h. Default: 10m.
	DrainTimeout Duration `json:"drainTimeout,omitempty"`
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
