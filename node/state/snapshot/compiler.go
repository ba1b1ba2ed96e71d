package snapshot

import (
	"crypto/sha256"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/configs/yamldoc"
	"meridian/dnsserver"
	"meridian/gateway/backend"
	"meridian/healthprobe"
	"meridian/routing"
	"meridian/routing/geo"
	"meridian/routing/geo/rtt"
)

// Compiler compiles service documents. "meridian check", start-up and every reload use
// it, so a document that it accepts can be served.
type Compiler struct {
	Atlas     func(geo.Options) (Atlas, error)
	Databases []string
	Log       *slog.Logger
	Changed   func()                                    // called after a geo database has been replaced
	Learned   func() *rtt.Table                         // returns the learned table for the first plan; may be nil
	Node      *nodefile.Node                            // nil when a document is checked without a node file
	ReadOnly  bool                                      // do not write to the node's data directory
	Secret    func(name string) (value string, ok bool) // if nil, all secrets are assumed to exist

	// Guard, if not nil, runs each compilation, or returns why the plan must not be compiled.
	Guard func(hash string, compile func()) error

	registered atomic.Pointer[[]configs.Gateway]
	proposed   atomic.Pointer[proposed]
	past       bool // see CompilePast

	validBackends atomic.Pointer[backend.Config] // the last that passed checkRequests
}

// SetGateways sets the registered gateways that later compilations use. It is safe
// for concurrent use.
func (c *Compiler) SetGateways(all []configs.Gateway) { c.registered.Store(&all) }

// Gateways lists the gateways that nodes have registered.
func (c *Compiler) Gateways() []configs.Gateway {
	if all := c.registered.Load(); all != nil {
		return *all
	}
	return nil
}

// UpToDate reports whether g was compiled with the currently registered gateways and the
// current secrets.
func (c *Compiler) UpToDate(g *Generation) bool {
	return (reflect.DeepEqual(g.registered, c.Gateways()) || len(g.registered)+len(c.Gateways()) == 0) && c.SecretsUpToDate(g)
}

// Inputs returns a partial Generation that records only g's version, the currently
// registered gateways and the current values of g's secrets. It can be passed to UpToDate
// later, to find out whether those have changed.
func (c *Compiler) Inputs(g *Generation) *Generation {
	out := &Generation{Version: g.Version, registered: c.Gateways(), secrets: map[string][sha256.Size]byte{}}
	for name := range g.secrets {
		out.secrets[name] = checksum(c.valueOf(name))
	}
	return out
}

// Compile compiles a service document. It reuses the unchanged parts of prev, which may
// be nil. If prev is nil, any secret may be missing. Otherwise a secret may be missing
// only if it was already missing for prev.
func (c *Compiler) Compile(b *configs.Bundle, source string, v intent.PlanVersion, prev *Generation) (g *Generation, err error) {
	if c.Guard == nil {
		return c.compile(b, source, v, prev)
	}
	if refusal := c.Guard(b.Hash, func() { g, err = c.compile(b, source, v, prev) }); refusal != nil {
		return nil, refusal
	}
	return g, err
}

func (c *Compiler) compile(b *configs.Bundle, source string, v intent.PlanVersion, prev *Generation) (*Generation, error) {
	if prev != nil {
		b.Reuse(prev.Bundle)
		b.AllowPolicyMemory(prev.Service.PolicyMemory) // so that a plan which an earlier release accepted can still be edited
	}
	registered := c.Gateways()
	service, secrets, err := c.read(b, registered, prev)
	if err != nil {
		return nil, err
	}
	v.Hash = b.Hash
	g := &Generation{
		Bundle: b, Service: service, Source: source, registered: registered, secrets: secrets.sums, UnusableSecrets: secrets.unusable,
		Version: v, Serial: uint32(v.Seq), Applied: time.Now(), Index: newIndex(service),
	}
	g.Learned = c.learned(prev)
	if f := service.Latency; f != nil {
		if g.latency, err = geo.ParseLatency(f.Name, f.Data, service.Names); err != nil {
			return nil, err
		}
		service.Warnings = append(service.Warnings, latencyWarnings(f.Name, g.latency, service.Places)...)
	}
	if err := g.checkSize(); err != nil {
		return nil, err
	}
	for _, p := range service.Places {
		g.places = append(g.places, p.Place)
	}
	if g.Geo, err = c.open(g, prev); err != nil {
		return nil, err
	}
	if err := g.build(prev); err != nil {
		return nil, err
	}
	g.NeverChosen = g.findNeverChosen()
	service.Warnings = append(service.Warnings, g.neverChosenWarnings()...)
	return g, nil
}

// learned returns the learned table for a new generation. It is that of prev, so
// that a comparison of the two shows only what the document changes. The publisher
// catches up with newer tables.
func (c *Compiler) learned(prev *Generation) *rtt.Table {
	switch {
	case prev != nil && !c.past:
		return prev.Learned
	case c.Learned != nil:
		return c.Learned()
	}
	return nil
}

// latencyWarnings returns the warnings of a geo.latency table, plus one for each
// location in it that is not in the plan.
func latencyWarnings(file string, t *geo.LatencyTable, places []configs.Place) yamldoc.Problems {
	var names []string
	for _, p := range places {
		names = append(names, string(p.Name))
	}
	var out yamldoc.Problems
	for _, w := range t.Warnings() {
		out = append(out, yamldoc.Problem{File: file, Line: w.Line, Column: w.Column, Warning: true, Message: w.Message})
	}
	for _, m := range t.Mentions() {
		if slices.Contains(names, string(m.Location)) || len(out) >= yamldoc.MaxWarnings {
			continue
		}
		out = append(out, yamldoc.Problem{
			File: file, Line: m.Line, Column: m.Column, Path: "location", Warning: true,
			Message: fmt.Sprintf("%q is not in the plan%s, so its rows are ignored", m.Text, configs.Meant(string(m.Location), names)),
		})
	}
	return out
}

// checkSize rejects a plan that is too large for the prober or the resolver.
func (g *Generation) checkSize() error {
	if n := len(g.Service.Monitors); n > healthprobe.MaxTargets {
		return fmt.Errorf("the plan has %d targets to probe, but the limit is %d", n, healthprobe.MaxTargets)
	}
	if n := len(g.ResolvedNames()); n > MaxFlattened {
		return fmt.Errorf("the plan has %d host names to resolve for flattening, but the limit is %d", n, MaxFlattened)
	}
	return nil
}

// open returns the geo source for g. It reuses that of prev if the geo overrides are
// the same.
func (c *Compiler) open(g, prev *Generation) (*geoSource, error) {
	overrides := g.Service.Overrides
	if prev != nil && reflect.DeepEqual(prev.Geo.overrides, overrides) {
		return prev.Geo, nil
	}
	s := &geoSource{overrides: overrides, Registry: prometheus.NewRegistry()}
	o := geo.Options{Databases: c.Databases, Overrides: overrides, Logger: c.Log, Registerer: s.Registry, Changed: c.Changed}
	if c.Node != nil {
		o.CacheDir, o.CacheReadOnly = geo.CacheDir(c.Node.DataDir), c.ReadOnly
	}
	var err error
	if s.Atlas, err = c.Atlas(o); err != nil {
		return nil, fmt.Errorf("reading client locations: %w", err)
	}
	return s, nil
}

// build builds the routing structure and checks that DNS answers can be built from it.
// prev may be nil.
func (g *Generation) build(prev *Generation) error {
	g.databases = g.Geo.Databases()
	table, err := g.clients(prev)
	if err != nil {
		return fmt.Errorf("building the client table: %w", err)
	}
	if g.Structure, err = routing.Build(g.Service.Plan, table); err != nil {
		return err
	}
	g.zones = zonesOf(g.Service, g.Serial)
	g.atPlaces = bindingsOf(g.Service, g.Structure)
	snapshot := g.Fold(nil, nil, nil, nil, time.Time{}).Snapshot()
	if g.prepared, err = dnsserver.Prepare(g.content(snapshot)); err != nil {
		return fmt.Errorf("building answers: %w", err)
	}
	return nil
}

// clients builds the client table and the priors, or reuses those of prev if they would
// be the same.
func (g *Generation) clients(prev *Generation) (*routing.ClientTable, error) {
	same := prev != nil && prev.Geo == g.Geo && prev.GeoUpToDate() && g.latency == nil && prev.latency == nil &&
		slices.EqualFunc(prev.places, g.places, samePlace)
	g.priors = g.Geo.Priors(g.places, g.latency)
	if same {
		g.priors = prev.priors // keeps its cache
	}
	if same && g.routes().SameRoutes(prev.routes()) {
		return prev.Structure.Clients(), nil
	}
	return g.Geo.Table(g.places, g.latency, g.routes())
}

func samePlace(a, b geo.Place) bool {
	if a.Name != b.Name || (a.Coordinates == nil) != (b.Coordinates == nil) {
		return false
	}
	return a.Coordinates == nil || *a.Coordinates == *b.Coordinates
}

// bindingsOf returns the HTTPS record data of the locations, by their IDs.
func bindingsOf(s *configs.Service, structure *routing.Structure) map[routing.LocationID]dnsserver.ServiceBinding {
	out := make(map[routing.LocationID]dnsserver.ServiceBinding, len(s.LocationHTTPS))
	for name, binding := range s.LocationHTTPS {
		id, _ := structure.LocationID(name)
		out[id] = binding
	}
	return out
}
