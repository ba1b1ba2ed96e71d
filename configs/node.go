package configs

import (
	"log/slog"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/dnsserver"
	"meridian/gateway"
	"meridian/internal/autoscale/driver"
	"meridian/routing"
	"meridian/routing/geo"
)

// Node is a checked node file with its defaults filled in. Paths are absolute
// or relative to the working directory; those in the file were relative to it.
type Node struct {
	Name     string               // a DNS label, lower case
	Location routing.LocationName // id of the location the node stands in
	Display  string               // the location in the file's spelling
	Zone     string               // of the location; empty: none
	Roles    Roles
	DataDir  string // where state is kept

	// ForgetAfter is how long the node may be unreachable before the others forget it; 0:
	// for ever.
	ForgetAfter time.Duration

	// SecretsKeyFile has the keys that encrypt secrets (ReadSecretsKeys); empty:
	// the node keeps no secrets.
	SecretsKeyFile string

	DNS      NodeDNS
	Gateway  *NodeGateway    // nil without the gateway role
	Cluster  *NodeCluster    // nil: there is no cluster
	Scaling  *driver.Options // nil: this node does not change the number of units
	Probe    NodeProbe
	Resolver NodeResolver
	Admin    NodeAdmin
	Geo      NodeGeo
	Log      NodeLog

	PlanSource string // "file" or "api"; "api" only with Cluster
	Service    string // path of the service document; empty: the node waits for a plan of another node

	Warnings Problems
}

// Roles are the functions of a node.
type Roles struct{ DNS, Gateway, Probe, Admin bool }

// NodeDNS configures the name server of a node.
type NodeDNS struct {
	Listen           []string // host:port or :port, for UDP and TCP alike
	NSID             string   // NSID (RFC 5001) in answers; default: the node's name
	CookieSecretFile string   // holds the secret of RFC 9018 cookies; empty: a random one, kept in DataDir
	TCP              dnsserver.Limits
	RateLimit        dnsserver.RateLimit
}

// NodeProbe configures the prober of a node.
type NodeProbe struct {
	// References must answer before failed probes of this node count; empty: they
	// always count.
	References []netip.AddrPort
}

// NodeResolver configures name lookups of a node.
type NodeResolver struct {
	Servers []netip.AddrPort // recursive name servers; empty: those of /etc/resolv.conf
}

// NodeAdmin configures the admin API of a node.
type NodeAdmin struct {
	Listen string // host:port; empty: no TCP listener; loopback unless TLS is given
	Socket string // path of the unix socket; empty: none

	TLS         *KeyPair          // nil: plain HTTP
	ClientCAs   string            // path of a PEM file; empty: client certificates are not accepted
	ClientRoles map[string]string // by common name: "viewer", "operator" or "admin"
	// AuthRequired reports whether callers must authenticate at a loopback address
	// too (auth: required, or Listen is beyond loopback).
	AuthRequired bool
}

// KeyPair names the PEM files of a certificate and of its private key.
type KeyPair struct{ Certificate, Key string }

// NodeGeo selects the built-in location table and lists the mmdb files that are
// merged over it; later ones take precedence.
type NodeGeo struct {
	BuiltIn   geo.BuiltIn
	Databases []string
}

// NodeLog configures the log.
type NodeLog struct {
	Level  slog.Level
	Format string // "text" or "json"
}

// NodeGateway configures the gateway of a node.
type NodeGateway struct {
	Listen    []GatewayListener // at least one
	Advertise []netip.Addr      // addresses in DNS answers; unmapped, at least one, at most 8
	Backend   *url.URL          // serves requests that match no API; scheme http or https, without user, query and fragment; nil: there is none
	Direct    []netip.Prefix    // clients that may use the direct names; empty: none
	Limits    gateway.Limits
	Redirect  gateway.Redirect

	AllowedBackends []netip.Prefix // backend addresses that are allowed although they are loopback, link-local, metadata services or this gateway's own
	BackendRefresh  time.Duration  // how often names of backends are looked up; 0: when their TTL ends
	TrustedProxies  []netip.Prefix // proxies whose Forwarded and X-Forwarded-* fields are used; empty: none
	AccessLog       string         // access log; "-" is standard output, empty: none
}

// GatewayListener is a listener for clients.
type GatewayListener struct {
	Address string   // host:port or :port
	TLS     *KeyPair // nil: plain HTTP; without files: the certificates of the service
}

// Public returns the index of the listener that is registered and probed: the first
// with TLS, or without it as long as there is no certificate; else the first.
func (g *NodeGateway) Public(certified bool) int {
	return max(0, slices.IndexFunc(g.Listen, func(l GatewayListener) bool { return (l.TLS != nil) == certified }))
}

// Registration returns the gateway that the node registers once it runs, or nothing
// if it does not have the gateway role.
func (n *Node) Registration() []Gateway {
	if n.Gateway == nil {
		return nil
	}
	l := n.Gateway.Listen[n.Gateway.Public(true)]
	port, _ := strconv.ParseUint(l.Address[strings.LastIndexByte(l.Address, ':')+1:], 10, 16) // validated when the file was read
	return []Gateway{{Location: n.Location, Name: n.Name, Addrs: n.Gateway.Advertise, Port: uint16(port), TLS: l.TLS != nil}}
}

// NodeCluster connects a node with the others.
type NodeCluster struct {
	Label            string   // distinguishes this cluster from others
	Bind             string   // gossip: host:port or :port
	Advertise        string   // gossip: IP:port; empty: the bound address
	Join             []string // gossip addresses, host:port
	KeyFile          string   // holds the gossip keys (ReadGossipKeys)
	Pinned           bool     // only nodes in Service.NodeKeys are trusted
	Streams          string   // streams and relays between nodes: host:port or :port
	StreamsAdvertise string   // IP:port; empty: the bound address
}
