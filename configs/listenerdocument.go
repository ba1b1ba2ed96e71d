package configs

// ListenerDocument is a port at which gateways accept connections or datagrams
// of any protocol.
type ListenerDocument struct {
	// Name of the listener: a DNS label, unique in the service.
	Name string `json:"name" rule:"required,length=63"`
	// What arrives at the port. Default: TCP.
	Protocol string `json:"protocol,omitempty" rule:"enum=TCP|UDP"`
	// The port, at the addresses of gateway.listen in the node files.
	Port int `json:"port" rule:"required,min=1,max=65535"`
	// Backend or pool that gets the clients that no route names; its URLs are tcp, tls or udp. Required without routes; with them the others are refused.
	Backend string `json:"backend,omitempty" rule:"length=80"`
	// TCP: terminate ends the client's TLS here, with a certificate of the gateway; passthrough reads the server name only. Default: all is passed on as it comes.
	TLS string `json:"tls,omitempty" rule:"enum=terminate|passthrough"`
	// tls: other backends by TLS server name (SNI); a whole name counts before one with *, a longer one before a shorter.
	Routes []ListenerRouteDocument `json:"routes,omitempty" rule:"items=1000"`
	// TCP: whether front ends in gateway.trustedProxies send the client's address by PROXY protocol, version 1 or 2. Default: false.
	AcceptProxyProtocol bool `json:"acceptProxyProtocol,omitempty"`
	// How long a client may be idle in both directions, 1s to 366 days. Default: 1h; UDP: 1m.
	IdleTimeout Duration `json:"idleTimeout,omitempty"`
	// How long open connections stay after their location was disabled, 1s to 24h. Default: 10m.
	DrainTimeout Duration `json:"drainTimeout,omitempty"`
	// Locations whose gateways have the listener. Default: all.
	Locations []string `json:"locations,omitempty" rule:"items=300,length=255"`
}

// ListenerRouteDocument sends clients to a backend by the server name that they
// ask for.
type ListenerRouteDocument struct {
	// TLS server names, as db.example.com or *.db.example.com.
	ServerNames []string `json:"serverNames" rule:"required,items=100"`
	// Backend or pool that gets these clients.
	Backend string `json:"backend" rule:"required,length=80"`
}
