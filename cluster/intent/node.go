package intent

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/internal/text/printable"
)

// Node is a node's registration. It normally persists until an operator removes it, even if the
// node is unreachable. An absent node is removed automatically only if it announced its departure
// or set ForgetAfter.
type Node struct {
	ID       NodeID `json:"id"`
	Name     string `json:"name"`     // a DNS label in lower case
	Location string `json:"location"` // location ID, such as "westus2"
	// Display is the location's name as written in the node's configuration, such as "West US 2".
	Display string `json:"display,omitempty"`

	Zone  string   `json:"zone,omitempty"`
	Roles []string `json:"roles"`
	// Key is the node's 32-byte Ed25519 public key. ID is derived from it.
	Key []byte `json:"key"`
	// Gossip is the host:port at which the node receives gossip messages.
	Gossip string `json:"gossip,omitempty"`
	// Streams is the host:port at which the node accepts connections from other nodes.
	Streams string `json:"streams,omitempty"`
	// PrivateStreams is the private address that NAT translates Streams to, if there is one.
	PrivateStreams string `json:"privateStreams,omitempty"`
	// Gateways lists the IP addresses that DNS answers contain for this node's gateway.
	Gateways []string `json:"gateways,omitempty"`
	// NameServers lists the addresses of dns.advertise.
	NameServers []netip.Addr `json:"nameServers,omitempty"`
	// Routed lists the addresses of bgp.routes. Other nodes may have the same ones.
	Routed []netip.Addr `json:"routed,omitempty"`
	// RoutedGateways lists those of them that belong to this node's own gateway.
	RoutedGateways []netip.Addr `json:"routedGateways,omitempty"`

	GatewayPort int         `json:"gatewayPort,omitempty"`
	GatewayTLS  bool        `json:"gatewayTLS,omitempty"`
	Version     string      `json:"version,omitempty"` // Meridian version
	Registered  Time        `json:"registered"`        // time of the first registration
	State       NodeState   `json:"state"`
	Plan        PlanVersion `json:"plan"` // the node's active plan

	// PrefersHTTP1 is true if the gateway's TLS listener prefers HTTP/1.1.
	PrefersHTTP1 bool `json:"prefersHTTP1,omitempty"`
	// Certified lists the names and wildcards of the gateway's certificates, sorted. It is nil if they are unknown.
	Certified []string `json:"certified,omitzero"`

	// LoadBalancer is the host:port through which nodes on other networks reach this one.
	LoadBalancer string `json:"loadBalancer,omitempty"`

	// GatewayHost is the gateway's host name, without a trailing dot. It is set instead of
	// Gateways.
	GatewayHost string `json:"gatewayHost,omitempty"`
	// LoadBalanced is true if the advertised gateway address belongs to a load balancer.
	LoadBalanced bool `json:"loadBalanced,omitempty"`
	// NoBackend is true if the node has a gateway without gateway.backend.
	NoBackend bool `json:"noBackend,omitempty"`

	// Features is the result of the function Features.
	Features []string `json:"features,omitempty"`
	// GeoBuiltIn is always "regions". Without it, release 0.6.0 reports that the node has another table.
	GeoBuiltIn string `json:"geoBuiltIn,omitempty"`

	// Moved is when the node last started with another name, location or address than before. It
	// is zero if that has never happened.
	Moved Time `json:"moved,omitempty"`
	// Renamed is when the node took its name, if it first registered with another one.
	Renamed Time `json:"renamed,omitempty"`

	// ForgetAfter is how long the node may be unreachable before it is automatically removed from
	// the cluster. Zero disables automatic removal.
	ForgetAfter time.Duration `json:"forgetAfter,omitempty"`
}

// NodeState is whether a node is active, leaving or has left.
type NodeState string

const (
	Active NodeState = "active"
	// Leaving means that the node is withdrawn from DNS, but still serves requests.
	Leaving NodeState = "leaving"
	// Left means that the node has shut down. It may restart later.
	Left NodeState = "left"
)

// The roles of nodes.
const (
	RoleDNS     = "dns"
	RoleGateway = "gateway"
	RoleProbe   = "probe"
	RoleAdmin   = "admin"
)

func roles() []string { return []string{RoleDNS, RoleGateway, RoleProbe, RoleAdmin} }

// Has reports whether a node has a role.
func (n Node) Has(role string) bool { return slices.Contains(n.Roles, role) }

// HasAddress reports whether a node has registered an address, for any purpose.
func (n Node) HasAddress(a netip.Addr) bool {
	matches := func(text string) bool {
		if withPort, err := netip.ParseAddrPort(text); err == nil {
			return withPort.Addr().Unmap() == a
		}
		registered, err := netip.ParseAddr(text)
		return err == nil && registered.Unmap() == a
	}
	return slices.Contains(n.NameServers, a) || slices.ContainsFunc(n.Gateways, matches) ||
		matches(n.Gossip) || matches(n.Streams) || matches(n.LoadBalancer)
}

// Disposable reports whether a node is an interchangeable gateway behind a load balancer, such as a
// pod of a Deployment. Such a node is not expected to return after it stops, so it cannot be the
// primary.
func (n Node) Disposable() bool { return n.LoadBalanced && n.ForgetAfter > 0 }

// Encode returns the registration as JSON. It fails if the result exceeds MaxEncoded.
func (n Node) Encode() ([]byte, error) {
	if err := n.Validate(); err != nil {
		return nil, fmt.Errorf("encoding node: %w", err)
	}
	return encode("node", n)
}

// DecodeNode parses and validates an encoded registration. It ignores unknown fields, which a newer
// release may have written.
func DecodeNode(data []byte) (n Node, err error) {
	if err := decode("node", data, &n); err != nil {
		return Node{}, err
	}
	if err := n.Validate(); err != nil {
		return Node{}, fmt.Errorf("decoding node: %w", err)
	}
	n.Gateways, n.NameServers, n.Features = nilIfEmpty(n.Gateways), nilIfEmpty(n.NameServers), nilIfEmpty(n.Features)
	n.Routed, n.RoutedGateways = nilIfEmpty(n.Routed), nilIfEmpty(n.RoutedGateways)
	return n, nil
}

// Limits of a node's registration, in bytes unless noted otherwise.
const (
	MaxGateways = 16 // maximum number of gateway addresses
	keyBytes    = 32
	maxLabel    = 63
	maxDisplay  = 100
	maxZone     = 20
	maxVersion  = 64
	maxHost     = 253
	maxRoles    = 16
)

// NodeIDOf derives a node ID from a public key. The ID is the first half of the key's SHA-256 hash,
// in hexadecimal.
func NodeIDOf(key []byte) NodeID {
	sum := sha256.Sum256(key)
	return NodeID(hex.EncodeToString(sum[:nodeIDDigits/2]))
}

// Validate checks a registration. It must be called before a received registration is used.
func (n Node) Validate() error {
	for _, check := range []func() error{n.checkIdentity, n.checkNames, n.checkRoles, n.checkPeer, n.checkGateways, n.Plan.validate} {
		if err := check(); err != nil {
			return fmt.Errorf("node %.70q: %w", n.Name, err)
		}
	}
	return nil
}

func (n Node) checkIdentity() error {
	if len(n.Key) != keyBytes {
		return fmt.Errorf("key is %d bytes long; must be %d", len(n.Key), keyBytes)
	}
	if want := NodeIDOf(n.Key); n.ID != want {
		return fmt.Errorf("id %.40q does not match the node's key, whose id is %s", n.ID, want)
	}
	if n.Registered == 0 {
		return fmt.Errorf("registration time %s: must be after 1970", n.Registered)
	}
	return nil
}

func (n Node) checkNames() error {
	switch {
	case !label(n.Name):
		return fmt.Errorf("name %.70q: must be a DNS label of 1 to %d lower-case letters, digits and hyphens", n.Name, maxLabel)
	case !label(n.Location) || strings.Contains(n.Location, "-"):
		return fmt.Errorf("location %.70q: must be 1 to %d lower-case letters and digits", n.Location, maxLabel)
	case len(n.Display) > maxDisplay || !printable.Text(n.Display):
		return fmt.Errorf("display %.110q: must be at most %d bytes of printable text", n.Display, maxDisplay)
	case len(n.Zone) > maxZone || !printable.Text(n.Zone):
		return fmt.Errorf("zone %.40q: must be at most %d bytes of printable text", n.Zone, maxZone)
	case len(n.Version) > maxVersion || !printable.Text(n.Version):
		return fmt.Errorf("version %.70q: must be at most %d bytes of printable text", n.Version, maxVersion)
	}
	return nil
}

// checkRoles validates the roles and state. It accepts unknown roles, which a newer release may
// define.
func (n Node) checkRoles() error {
	unknown := func(r string) bool { return !slices.Contains(roles(), r) && (len(r) > maxProperty || !letters(r)) }
	if i := slices.IndexFunc(n.Roles, unknown); i >= 0 {
		return fmt.Errorf("role %.40q: must be one of %q", n.Roles[i], roles())
	}
	if len(n.Roles) == 0 || len(n.Roles) > maxRoles {
		return fmt.Errorf("%d roles: must have 1 to %d", len(n.Roles), maxRoles)
	}
	if s := n.State; s != Active && s != Leaving && s != Left {
		return fmt.Errorf("state %.40q: must be %s, %s or %s", s, Active, Leaving, Left)
	}
	return nil
}

func (n Node) checkPeer() error {
	for _, address := range []string{n.Gossip, n.Streams, n.PrivateStreams, n.LoadBalancer} {
		if address != "" && !hostPort(address) {
			return fmt.Errorf("peer address %.270q: must be host:port", address)
		}
	}
	return nil
}

func (n Node) checkGateways() error {
	if len(n.Gateways) > MaxGateways {
		return fmt.Errorf("%d gateway addresses: at most %d are allowed", len(n.Gateways), MaxGateways)
	}
	for _, s := range n.Gateways {
		if a, err := netip.ParseAddr(s); err != nil || a.Zone() != "" {
			return fmt.Errorf("gateway address %.60q: must be an IPv4 or IPv6 address", s)
		}
	}
	if n.GatewayHost != "" && !hostPort(n.GatewayHost+":1") {
		return fmt.Errorf("gateway host %.270q: must be a host name", n.GatewayHost)
	}
	if n.GatewayPort < 0 || n.GatewayPort > 65535 {
		return fmt.Errorf("gateway port %d: must be between 1 and 65535, or 0 for none", n.GatewayPort)
	}
	return nil
}

// hostPort reports whether s is a valid host:port with a nonzero port.
func hostPort(s string) bool {
	if a, err := netip.ParseAddrPort(s); err == nil {
		return a.Port() != 0
	}
	host, port, ok := strings.Cut(s, ":")
	n, err := strconv.ParseUint(port, 10, 16)
	odd := func(r rune) bool { return !lowerOrDigit(r) && (r < 'A' || r > 'Z') && r != '-' && r != '.' && r != '_' }
	return ok && err == nil && n != 0 && host != "" && len(host) <= maxHost && !strings.ContainsFunc(host, odd)
}

// label reports whether s is a DNS label in lower case.
func label(s string) bool {
	other := func(r rune) bool { return !lowerOrDigit(r) && r != '-' }
	return s != "" && len(s) <= maxLabel && s[0] != '-' && s[len(s)-1] != '-' && !strings.ContainsFunc(s, other)
}

func lowerOrDigit(r rune) bool { return r >= 'a' && r <= 'z' || r >= '0' && r <= '9' }
