package snapshot

import (
	"context"
	"crypto/sha256"
	"net/netip"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/dnsserver"
	"meridian/routing"
	"meridian/routing/geo"
	"meridian/routing/geo/rtt"
)

// Generation is a compiled plan. It holds everything that does not depend on health or
// overrides.
type Generation struct {
	Bundle          *configs.Bundle
	Service         *configs.Service
	Source          string // where the document came from
	Applied         time.Time
	latency         *geo.LatencyTable
	Learned         *rtt.Table // may be nil; it affects routing only with geo.learn: apply
	priors          func(rtt.Scope) rtt.Prior
	places          []geo.Place
	Geo             *geoSource
	databases       []geo.Database // the databases that Structure was built from
	Structure       *routing.Structure
	NeverChosen     []NeverChosen // according to the client table of Structure
	zones           []dnsserver.Zone
	prepared        *dnsserver.Prepared
	atPlaces        map[routing.LocationID]dnsserver.ServiceBinding
	Index           index
	registered      []configs.Gateway            // the gateways that were registered at compile time
	secrets         map[string][sha256.Size]byte // checksums of the secrets that the plan refers to; zero for a missing one
	UnusableSecrets map[string]string            // for each secret that cannot be used, the reason
	Version         intent.PlanVersion
	Serial          uint32 // Version.Seq, which is the SOA serial of the zones
}

// geoSource is the source of client tables. It has a separate metrics registry, so that
// its metrics disappear when it is replaced.
type geoSource struct {
	Atlas
	overrides []geo.Override
	Registry  *prometheus.Registry
	groups    groupCache
}

// Atlas locates clients. Its files may change while it is in use. geo.Source implements
// it.
type Atlas interface {
	atlasData
	Start()
	Shutdown(ctx context.Context) error
}

// atlasData is the read-only part of an Atlas.
type atlasData interface {
	Table(places []geo.Place, latency *geo.LatencyTable, learned *rtt.Table) (*routing.ClientTable, error)
	Times(places []geo.Place, latency *geo.LatencyTable, learned *rtt.Table) func(client netip.Addr) []float64
	RoundTrips(places []geo.Place, latency *geo.LatencyTable, learned *rtt.Table, client netip.Addr) geo.RoundTrips
	Priors(places []geo.Place, latency *geo.LatencyTable) func(rtt.Scope) rtt.Prior
	Describe(a netip.Addr) geo.Description
	Databases() []geo.Database
}

func OpenAtlas(o geo.Options) (Atlas, error) { return geo.Open(o) }

// Provisional reports whether a node other than the primary read the plan from a local
// file. Any plan from the primary replaces it.
func (g *Generation) Provisional() bool { return g.Version.Provisional() }

// WithVersion returns a copy of g with a different version and source.
func (g *Generation) WithVersion(v intent.PlanVersion, source string) *Generation {
	next := *g
	v.Hash = g.Version.Hash
	next.Version, next.Serial, next.Source, next.Applied = v, uint32(v.Seq), source, time.Now()
	next.zones = zonesOf(g.Service, next.Serial)
	return &next
}

// Declares reports whether a location is declared in the service document.
func (g *Generation) Declares(name routing.LocationName) bool {
	id, known := g.Structure.LocationID(name)
	return known && g.Service.Places[id].Declared
}

// NoLocation returns the error for a location that is not in the plan.
func (g *Generation) NoLocation(name string) error {
	var known []string
	for i := range g.Service.Regions {
		known = append(known, string(g.Service.Regions[i].Name))
	}
	if len(known) == 0 {
		return api.Errorf(api.NotFound, "location %q is not in the plan, which has no locations", name)
	}
	return api.Errorf(api.NotFound, "location %q is not in the plan%s; known locations are %s", name, configs.Meant(name, known), configs.Listed(known))
}

// LeavesOut reports whether the plan has locations and name is not one of them.
func (g *Generation) LeavesOut(name routing.LocationName) bool {
	return name != "" && len(g.Service.Regions) > 0 && !g.Declares(name)
}

// PlaceOf returns the coordinates of a location or of a well-known cloud region.
func (g *Generation) PlaceOf(name routing.LocationName) (geo.Coordinates, bool) {
	if id, ok := g.Structure.LocationID(name); ok && g.Service.Places[id].Coordinates != nil {
		return *g.Service.Places[id].Coordinates, true
	}
	return geo.Region(name)
}

// GeoUpToDate reports whether the structure was built from the current geo databases.
func (g *Generation) GeoUpToDate() bool { return sameDatabases(g.databases, g.Geo.Databases()) }

func sameDatabases(a, b []geo.Database) bool {
	return slices.EqualFunc(a, b, func(a, b geo.Database) bool { return a.SHA256 == b.SHA256 })
}

// WithEndpoints returns a copy of g in which some endpoints are replaced, for a simulation. Only
// their Weight and OwnHealth may differ.
func (g *Generation) WithEndpoints(changed map[routing.EndpointID]routing.Endpoint) (*Generation, error) {
	next, service, plan := *g, *g.Service, *g.Service.Plan
	plan.Profiles = slices.Clone(plan.Profiles)
	for id, e := range changed {
		profile, i := g.Structure.Endpoint(id)
		p := &plan.Profiles[profile]
		p.Endpoints = slices.Clone(p.Endpoints)
		p.Endpoints[i] = e
	}
	service.Plan, next.Service = &plan, &service
	var err error
	next.Structure, err = routing.Build(&plan, g.Structure.Clients())
	return &next, err
}

// content returns the input from which the DNS server builds its answers.
func (g *Generation) content(s *routing.Snapshot) dnsserver.Content {
	return dnsserver.Content{
		Zones: g.zones, Keys: g.Service.UpdateKeys, Snapshot: s, Unwrap: geo.Unwrap,
		HTTPS: g.Service.HTTPS, LocationHTTPS: g.atPlaces, NoHTTPS: g.Service.NoHTTPS,
	}
}

func zonesOf(s *configs.Service, serial uint32) []dnsserver.Zone {
	zones := slices.Clone(s.Zones)
	for i := range zones {
		zones[i].Serial = serial
	}
	return zones
}
