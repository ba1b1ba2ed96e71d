package nodefile

import (
	"cmp"
	"log/slog"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/configs"
	"meridian/configs/yamldoc"
	"meridian/dnsserver/dnsconfig"
	"meridian/gateway/gatewayconfig"
	"meridian/gateway/policy/identity"
	"meridian/internal/autoscale/driver"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// Node is a validated node file with its defaults filled in. Paths that were relative
// to the node file have been made relative to the working directory.
type Node struct {
	Name     string               // a lowercase DNS label
	Location routing.LocationName // id of the node's location
	Display  string               // the location as written in the file
	Zone     string               // availability zone; empty if not set
	Roles    Roles
	DataDir  string // directory for the node's state

	// AllowedAddresses is gateway.backends.allow, which applies with any role.
	AllowedAddresses []netip.Prefix

	// ForgetAfter is how long the node may be unreachable before other nodes remove it from
	// the cluster. 0 means never.
	ForgetAfter time.Duration

	// SecretsKeyFile holds the keys that encrypt secrets (see ReadSecretsKeys). If it is
	// empty, the node stores no secrets.
	SecretsKeyFile string

	DNS      DNS
	Gateway  *Gateway        // nil without the gateway role
	Cluster  *Cluster        // nil for a standalone node
	Scaling  *driver.Options // nil if this node does not scale its location
	Probe    Probe
	Resolver Resolver
	Admin    Admin
	Geo      Geo
	Log      Log
	History  History

	BGPRoutes []BGPRoute

	PlanSource string // "file" or "api"; "api" only with Cluster
	Service    string // path of the service document; if empty, the plan comes from other nodes

	Warnings yamldoc.Problems
}

// Roles says which roles a node runs.
type Roles struct{ DNS, Gateway, Probe, Admin bool }

// DNS configures the name server of a node.
type DNS struct {
	Listen           []string     // host:port or :port, for UDP and TCP alike
	Advertise        []netip.Addr // public addresses behind NAT
	NSID             string       // NSID (RFC 5001) in answers; default: the node's name
	CookieSecretFile string       // secrets for DNS cookies (RFC 9018); if empty, a random secret is stored in DataDir
	TCP              dnsconfig.Limits
	RateLimit        dnsconfig.RateLimit
	QueryLog         *QueryLog // nil if disabled

	SignaturesPerSecond int // 0 selects the default
}

// Probe configures the prober of a node.
type Probe struct {
	// References are addresses that show whether this node's network works. Failed probes
	// are disregarded while none of them responds. If the list is empty, failed probes
	// always count.
	References []netip.AddrPort
	// RequireReference is set if nothing but a reference may show that the network works.
	RequireReference bool
}

// Resolver configures name lookups of a node.
type Resolver struct {
	Servers []netip.AddrPort // recursive name servers; if empty, /etc/resolv.conf is used
}

// Admin configures the admin API of a node.
type Admin struct {
	Listen string // host:port, or empty for no TCP listener; must be loopback unless TLS is set
	Socket string // path of the Unix socket; empty if there is none

	MetricsListen string // host:port that serves only metrics, without authentication; may be empty

	TLS         *KeyPair          // nil for plain HTTP
	ClientCAs   string            // path of a PEM file; if empty, client certificates are not accepted
	ClientRoles map[string]string // by common name: "viewer", "operator" or "admin"
	// AuthRequired is true unless auth is auto and Listen is a loopback address.
	AuthRequired bool
}

// KeyPair names the PEM files of a certificate and of its private key.
type KeyPair struct{ Certificate, Key string }

// Geo lists the mmdb files that are merged over the built-in location table;
// later ones take precedence.
type Geo struct {
	Databases []string
}

// Log configures the log.
type Log struct {
	Level  slog.Level
	Format string // "text" or "json"
}

// Gateway configures the gateway of a node.
type Gateway struct {
	Listen    []GatewayListener // at least one
	Advertise []netip.Addr      // up to 8 unmapped addresses for DNS answers
	Backend   *url.URL          // default backend for requests that match no API; nil if there is none
	Direct    []netip.Prefix    // clients that may use the direct names
	Limits    gatewayconfig.Limits
	Redirect  gatewayconfig.Redirect

	AdvertiseHost    dnswire.Name // set instead of Advertise
	AdvertisePort    int          // 0 selects the port of the listener or the Service
	ServiceName      string       // the Kubernetes Service to advertise, set instead of Advertise
	ServiceNamespace string       // empty selects the pod's namespace
	LoadBalanced     bool         // the advertised address is that of a load balancer

	Identities identity.Sources
	Loggers    []Logger

	CacheSize       int64          // in bytes; 0 selects a default that depends on the machine
	Redis           *RedisSection  // nil if there is no external cache
	BodyMemory      int64          // bytes for buffered and parsed bodies; 0 selects a default that depends on the machine
	AllowedBackends []netip.Prefix // exemptions from the block list of loopback, link-local, metadata and own addresses
	BackendRefresh  time.Duration  // how often backend names are resolved; 0 follows their TTL
	Kubeconfig      string         // path of the kubeconfig for Services; empty selects the pod's service account
	TrustedProxies  []netip.Prefix // proxies that may state the client's address
	AccessLog       string         // path of the access log; "-" for standard output, empty if disabled
	TraceEndpoint   *url.URL       // base URL of the OTLP collector; nil leaves it to the environment

	TrustedProxyHeaders []string // canonical names of the headers that TrustedProxies set
}

// GatewayListener is a listener for clients.
type GatewayListener struct {
	Address string   // host:port or :port
	TLS     *KeyPair // nil for plain HTTP; an empty KeyPair selects the service's ACME certificates

	PreferHTTP1 bool // TLS clients get HTTP/2 only if they do not offer HTTP/1.1
	AcceptProxy bool // trusted proxies send the client's address with the PROXY protocol
}

// Public returns the index of the listener that the node registers and that is probed.
// That is the first TLS listener if certified is true, and the first plain listener
// otherwise. If there is no such listener, it returns 0.
func (g *Gateway) Public(certified bool) int {
	return max(0, slices.IndexFunc(g.Listen, func(l GatewayListener) bool { return (l.TLS != nil) == certified }))
}

// Registration returns the gateway that the node registers once it runs, or nothing
// if it does not have the gateway role or reads its address from a Service.
func (n *Node) Registration() []configs.Gateway {
	if n.Gateway == nil || n.Gateway.ServiceName != "" {
		return nil
	}
	l := n.Gateway.Listen[n.Gateway.Public(true)]
	port, _ := strconv.ParseUint(l.Address[strings.LastIndexByte(l.Address, ':')+1:], 10, 16) // validated when the file was read
	g := configs.Gateway{
		Location: n.Location, Name: n.Name, Addrs: n.Gateway.Advertise, Balancer: n.Gateway.LoadBalanced,
		Port: cmp.Or(uint16(n.Gateway.AdvertisePort), uint16(port)), TLS: l.TLS != nil, ALPN: configs.ALPN(l.PreferHTTP1),
	}
	if host := n.Gateway.AdvertiseHost; host != "" {
		g.Hosts = []dnswire.Name{host}
	}
	return []configs.Gateway{g}
}

// Cluster connects a node with the others.
type Cluster struct {
	Label            string   // distinguishes this cluster from others
	Bind             string   // gossip listen address, host:port or :port
	Advertise        string   // advertised gossip address, IP:port; if empty, the bound address is used
	Join             []string // gossip addresses, host:port
	Existing         bool     // the node must not start a new cluster
	KeyFile          string   // holds the gossip keys (ReadGossipKeys)
	Pinned           bool     // only nodes in Service.NodeKeys are trusted
	Streams          string   // listen address for streams and relays between nodes, host:port or :port
	LoadBalancer     string   // host:port through which nodes on other networks reach this one; may be empty
	StreamsAdvertise string   // advertised Streams address, IP:port; if empty, the bound address is used
}
