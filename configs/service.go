package configs

import (
	"net/netip"
	"net/url"
	"time"

	"meridian/configs/yamldoc"
	"meridian/dnsserver/dnsconfig"
	"meridian/gateway/backend"
	"meridian/gateway/clientrules"
	"meridian/gateway/mtls"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy"
	"meridian/healthprobe"
	"meridian/internal/drill"
	"meridian/internal/network/dnswire"
	"meridian/internal/playbook"
	"meridian/routing"
	"meridian/routing/geo"
)

// Service is a compiled service document: everything a node needs to serve it.
type Service struct {
	Name string
	Hash string // of the Bundle it was compiled from: SHA-256 in hex

	Primary     routing.LocationName // the location marked primary; empty if there is none
	PrimaryNode string               // name of the primary node; if empty, the first node registered in Primary
	NodeKeys    []NodeKey            // nodes that are trusted under cluster.trust: pinned

	// Plan holds the document's profiles, followed by the generated ones: the gateway
	// profile if the document does not define it, and the names of each location and
	// gateway.
	Plan     *routing.Plan
	Switches Switches // objects that the document disables

	Places   []Place               // coordinates, by LocationID
	Names    routing.LocationNames // looks up Places by name or id
	Regions  []Region              // the document's locations, in order; they are also the first entries of Places
	Gateways []Gateway             // listed gateways in document order, then registered ones sorted by name
	Monitors []Monitor             // probe targets

	Zones      []dnsconfig.Zone                                // the service's zone first, then hostnames with dns: zone
	UpdateKeys []dnsconfig.Key                                 // keys of DNS updates, in the order of the document
	Aliases    []dnswire.Name                                  // hostnames with dns: cname, in their order
	HTTPS      map[routing.EndpointID]dnsconfig.ServiceBinding // HTTPS record data for endpoints whose gateways all use TLS

	LocationHTTPS map[routing.LocationName]dnsconfig.ServiceBinding // the same for locations
	NoHTTPS       map[routing.ProfileID]bool                        // the profiles that must not get an HTTPS record

	DNSSEC     DNSSEC                  // the defaults; use DNSSECOf for Enabled and DeleteDS
	ZoneDNSSEC map[dnswire.Name]DNSSEC // the zones that have their own settings

	ForeignKeys map[dnswire.Name][]dnswire.Record // DNSKEY records of other providers, by zone; not part of Zones

	Unbound []Unbound // endpoints and records that stay in the answers when their location is disabled

	Derived map[routing.ProfileName]bool // the generated profiles of locations and gateways

	TargetsOnly []routing.LocationName // locations that need no gateways, because their endpoints have their own targets

	DefaultGatewayProfile bool // the gateway profile is generated, because the document does not define it

	// Services are the profiles that clients use. That excludes the Derived ones, and those
	// that are nested and have no API or hostnames entry of their own.
	Services       []routing.ProfileID
	Hosts          map[string]routing.ProfileID          // the hosts and wildcards that are assigned to a profile; to look one up, use ProfileOf
	Uses           []Uses                                // by ProfileID
	FailoverDelays map[routing.ProfileName]time.Duration // of the profiles with singleActive
	// ClientCacheTimes holds the clientCacheTime of the profiles that have one. See FollowTime.
	ClientCacheTimes map[routing.ProfileName]time.Duration

	// ManualFailback is true for the profiles with singleActive in which a location that has failed and been
	// replaced waits for an operator. It is false for those that have PrimaryChecks.
	ManualFailback map[routing.ProfileName]bool
	PrimaryChecks  map[routing.ProfileName][]PrimaryCheck

	PoolHealth []pipeline.Service // empty if all profiles depend on the same pools

	ListenerHosts map[string]string // by listener name, the host of its profile if it has one

	hostIndex hostIndex
	direct    directIndex
	profileAt map[routing.ProfileName]int // index into Plan.Profiles
	zoneAt    map[dnswire.Name]int        // index into Zones, by origin

	Overrides []geo.Override
	Latency   *File // the geo.latency file; nil if not set
	Learning  Learning

	// Unassigned are the registered gateways that are not used, with the reasons.
	Unassigned []Unassigned

	MinEnabledLocations int // overrides must leave at least this many locations enabled
	MaxShift            int // percentage of clients that plan changes may move per minute, 1 to 100

	Drills    []drill.Schedule // scheduled drills
	Playbooks []playbook.Playbook

	Autoscale map[routing.LocationName]*Autoscale // no entry for locations without an autoscale setting

	Certificates *Certificates // nil if ACME is not configured
	ClientNames  []string      // the host names that clients use for TLS with the gateways
	MutualTLS    *mtls.Config  // client certificates, and the rules for those of clients

	Notifications []Notification // receivers, in the order of the document
	Access        Access

	Backends     []backend.Backend    // in the order of the document
	Probes       []healthprobe.Target // backend health checks; each ID is the backend's name
	Pools        []backend.Pool       // in document order; names are unique across Backends and Pools
	Products     []*pipeline.Product  // in the order of the document
	APIs         []pipeline.API       // in the order of the document
	Listeners    []Listener           // in the order of the document
	BaseURLs     []BaseURL            // URLs that policies send requests to
	Policies     *policy.Program      // global policies, for requests that match no API; nil if there are none
	ClientRules  *clientrules.Rules   // for requests that match no API; may be nil
	OnlyAPIs     bool                 // see pipeline.Config
	LimitsRate   bool                 // some policy has a rate limit, so the gateways of a location must exchange counters
	UsesQuotas   bool                 // some policy has a quota, so all gateways must exchange counters
	PolicyMemory int64                // estimated bytes of the compiled policies; see MaxPolicyMemory
	MaxTeamTTL   uint32               // safety.maxTeamTTL
	AllowOpening string               // safety.allowOpening
	RetryBudget  int                  // backend.Config.RetryBudget
	Secrets      []string             // sorted, distinct names of the secrets that the document refers to

	BackendSecrets map[string][]string // sorted, distinct secrets of each backend that has any, including those in named values
	SecretPlaces   map[string][]string // up to 16 key paths that refer to each secret

	Warnings yamldoc.Problems
	Notes    yamldoc.Problems // suggestions for a document that is fine as it is, which only `meridian check` shows

	Dependencies []policy.Dependency // identities, loggers and hosts that policies need from the node file
}

// BaseURL is a URL that a policy sends requests to.
type BaseURL struct {
	URL *url.URL
	At  yamldoc.Problem // position in the policy file; the message is empty
}

// Switches says which profiles, endpoints and locations the document enables
// (routing.On) or disables (routing.Off). The slices are indexed by ID, as in
// routing.State.
type Switches struct {
	Profiles  []routing.Switch
	Endpoints []routing.Switch
	Locations []routing.Switch
}

// Place is a location of the plan with its coordinates.
type Place struct {
	geo.Place
	Declared bool // true for a location of the service, false if it is only an endpointLocation
}

// Gateway is a gateway that the document lists under a location, or that a node
// has registered.
type Gateway struct {
	Location routing.LocationName
	Name     string       // a DNS label, unique in the service
	Addrs    []netip.Addr // unmapped
	Hosts    []dnswire.Name
	Port     uint16
	TLS      bool
	ALPN     []string // application protocols for the HTTPS record; empty if they are unknown

	Certified []string // as in intent.Node

	// Behind is set for a registered gateway in a location that lists a load balancer. Clients
	// reach the gateway through that load balancer, so its addresses are not in the
	// location's DNS answers.
	// It is still probed, receives relayed requests and keeps its own node name in DNS.
	Behind bool

	// Balancer is set if the addresses are those of a load balancer. Registrations that
	// share one are compiled to a single Gateway, which lists their names in Nodes.
	Balancer bool
	Nodes    []string
	Leaving  bool // in a registration with Balancer, the node is stopping

	Registered bool // Meridian's own gateways serve its addresses
	NoBackend  bool // in a registration, the node file has no gateway.backend
}

// File is a file that a document refers to.
type File struct {
	Name string // the name in the document: relative, with slashes
	Data []byte
}

// Options are the parameters of Compile besides the document.
type Options struct {
	// Gateways are the gateways that nodes have registered, in any order. They are treated
	// as if the document listed them, and replace listed gateways of the same name. They
	// never cause Compile to fail.
	Gateways []Gateway

	// Secret looks up the value of a secret. If it is nil, as it is outside a node, Compile
	// assumes that every secret exists, uses a placeholder value and adds a warning.
	Secret func(name string) (value string, ok bool)

	// Missing reports whether the value that Secret returned is only a placeholder for an
	// unavailable secret. Policies that need such a secret reject requests. If Missing is
	// nil, all secrets are available.
	Missing func(name string) bool
}
