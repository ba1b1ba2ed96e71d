package configs

import (
	"net/netip"
	"net/url"

	"meridian/dnsserver"
	"meridian/gateway/backend"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy"
	"meridian/healthprobe"
	"meridian/internal/drill"
	"meridian/internal/network/dnswire"
	"meridian/routing"
	"meridian/routing/geo"
)

// Service is a compiled service document: everything a node needs to serve it.
type Service struct {
	Name string
	Hash string // of the Bundle it was compiled from: SHA-256 in hex

	Primary     routing.LocationName // the location marked primary; empty: none is
	PrimaryNode string               // name of the node that writes the plan; empty: the first registered in Primary
	NodeKeys    []NodeKey            // nodes that are trusted if trust is pinned

	// Plan has the profiles of the document, then the derived ones: the gateway
	// profile if the document has none, and the names of each location and
	// gateway.
	Plan     *routing.Plan
	Switches Switches // objects that the document disables

	Places   []Place               // coordinates, by LocationID
	Names    routing.LocationNames // of all Places
	Regions  []Region              // the locations of the document, in its order: the first Places
	Gateways []Gateway             // those of the document, in its order, then registered ones by name
	Monitors []Monitor             // probed targets

	Zones      []dnsserver.Zone                                // the service's zone first, then hostnames with dns: zone
	UpdateKeys []dnsserver.Key                                 // keys of DNS updates, in the order of the document
	Aliases    []dnswire.Name                                  // hostnames with dns: cname, in their order
	HTTPS      map[routing.EndpointID]dnsserver.ServiceBinding // endpoints whose gateways all have TLS

	Unbound []Unbound // endpoints and records that stay in the answers when their location is disabled

	Derived map[routing.ProfileName]bool // the own names of locations and gateways

	Overrides []geo.Override
	Latency   *File // geo.latency; nil: none
	Learning  Learning

	// Unassigned are the registered gateways that are not used, with the reasons.
	Unassigned []Unassigned

	MinEnabledLocations int // operators must not leave fewer enabled
	MaxShift            int // percent of the clients that plan changes may send elsewhere in a minute, 1 .. 100

	Drills []drill.Schedule // scheduled drills

	Autoscale map[routing.LocationName]*Autoscale // by location; nil: no setting covers it

	Certificates *Certificates // that the service orders; nil: none

	Notifications []Notification // receivers, in the order of the document

	Backends    []backend.Backend    // in the order of the document
	Probes      []healthprobe.Target // how gateways probe backends; their ids are the names
	Pools       []backend.Pool       // also in its order; names are unique among both
	APIs        []pipeline.API       // in the order of the document
	Listeners   []Listener           // in the order of the document
	BaseURLs    []BaseURL            // addresses in policies
	Policies    *policy.Program      // of the service itself, for requests that match no API; nil: there are none
	RetryBudget int                  // backend.Config.RetryBudget
	Secrets     []string             // names of the secrets the document refers to, sorted, each once

	BackendSecrets map[string][]string // names of the secrets that each backend uses, also through named values, by name of the backend; sorted, each once
	SecretPlaces   map[string][]string // places of the references to each, such as backends[0].credentials.authorization.secret; at most 16

	Warnings Problems
}

// BaseURL is an address that a policy sends requests to.
type BaseURL struct {
	URL *url.URL
	At  Problem // its place, without a message
}

// Switches are the switches of the document, by id, in the form of a
// routing.State: On or Off.
type Switches struct {
	Profiles  []routing.Switch
	Endpoints []routing.Switch
	Locations []routing.Switch
}

// Place is a location of the plan with its coordinates.
type Place struct {
	geo.Place
	Declared bool // a location of the service, not only an endpointLocation
}

// Gateway is a gateway that the document lists under a location, or that a node
// has registered.
type Gateway struct {
	Location routing.LocationName
	Name     string         // a DNS label, unique in the service
	Addrs    []netip.Addr   // unmapped
	Hosts    []dnswire.Name // host names; only gateways of the document have any
	Port     uint16
	TLS      bool

	// Behind is set for a registered gateway in a location that lists a host name.
	// Clients reach it through that load balancer, so it is not in the location's
	// answers.
	Behind bool

	Status string // path of probes unless the document sets another; empty: the default
}

// File is a file a document names.
type File struct {
	Name string // the name in the document: relative, with slashes
	Data []byte
}

// Options are the parameters of Compile besides the document.
type Options struct {
	// Gateways are those that nodes have registered, in any order. They are
	// treated as if the document listed them. If both have a name, the registered
	// gateway is used. None of them can make a document fail to compile.
	Gateways []Gateway

	// Secret returns the value of a secret. Nil, outside of a node: every secret
	// is assumed to exist, with a placeholder as its value and a warning.
	Secret func(name string) (value string, ok bool)

	// Missing reports whether the value that Secret returned is only a placeholder
	// for a secret that cannot be used: policies that need it refuse requests.
	// Nil: none is.
	Missing func(name string) bool
}
