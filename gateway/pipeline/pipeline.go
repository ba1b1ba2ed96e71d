package pipeline

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/gateway/backend"
	"meridian/gateway/clientrules"
	"meridian/gateway/membudget"
	"meridian/gateway/policy"
	"meridian/gateway/policy/cache"
	"meridian/gateway/policy/jwt"
	"meridian/gateway/policy/limit"
	"meridian/gateway/policy/subscription"
	"meridian/internal/bufpool"
	"meridian/internal/loglimit"
)

// Pipeline serves requests with the newest generation. It is an
// http.RoundTripper and safe for concurrent use.
type Pipeline struct {
	o        Options
	backends *backend.Backends
	live     atomic.Pointer[generation]
	metrics  *metrics
	sender   *sender
	watch    watch
	traffic  traffic
	services serviceHealth
	limitLog loglimit.Limiter
	cpu      *cpuScheduler
	calls    bufpool.Pool[backend.Call] // zero values, for requests without policies
}

// New returns a Pipeline without a generation; Apply sets the first one.
func New(o Options) (*Pipeline, error) {
	if o.Limiter == nil {
		return nil, errors.New("pipeline: Limiter is required")
	}
	o = o.withDefaults()
	m, err := newMetrics(o.Registerer, o.Memory)
	if err != nil {
		return nil, err
	}
	if o.Services.JWT, err = jwt.New(jwt.Options{Store: o.SigningKeys, Logger: o.Logger, Registerer: o.Registerer}); err != nil {
		return nil, err
	}
	o.Cache.Memory, o.Cache.Now, o.Cache.Logger, o.Cache.Registerer = o.Memory, o.Now, o.Logger, o.Registerer
	if o.Services.Cache, err = cache.New(o.Cache); err != nil {
		return nil, err
	}
	b, err := backend.New(o.Backends)
	if err != nil {
		return nil, err
	}
	s, err := newSender(o, b)
	if err != nil {
		return nil, errors.Join(err, b.Shutdown(context.Background()))
	}
	o.Services.Send, o.Services.SendOneWay = s.send, s.sendOneWay
	return &Pipeline{o: o, backends: b, sender: s, metrics: m, cpu: newCPUScheduler(runtime.GOMAXPROCS(0))}, nil
}

// Apply puts another Config into service. Requests in progress end on the
// generation on which they began. On an error nothing changes. It must not be
// called concurrently.
func (p *Pipeline) Apply(c Config) error {
	if err := c.check(); err != nil {
		return err
	}
	t, err := newTable(c.APIs)
	if err != nil {
		return err
	}
	set, err := p.backends.Build(c.Backends)
	if err != nil {
		return err
	}
	p.put(newGeneration(c, t, set, p.o.Services))
	return nil
}

// put makes a generation the live one.
func (p *Pipeline) put(g *generation) {
	before := p.live.Load()
	g.number = 1
	if before != nil {
		g.number = before.number + 1
	}
	g.apiNames, g.keyedAPIs = map[string]bool{}, map[string]*api{}
	for _, a := range g.table.apis {
		if a.keys != nil {
			g.keyedAPIs[a.about.ID] = a
		}
		a.counts, g.apiNames[a.about.Name] = newCounts(p.metrics.requests, a.about.Name), true
	}
	g.shareResults(before)
	p.live.Store(g)
	if before == nil {
		return
	}
	for _, a := range before.table.apis {
		if !g.apiNames[a.about.Name] {
			p.metrics.requests.DeletePartialMatch(prometheus.Labels{"api": a.about.Name})
			p.Cache().DeleteMetrics(a.about.ID)
		}
	}
}

// HasAPI reports whether the live generation has an API with this display name.
func (p *Pipeline) HasAPI(name string) bool {
	g := p.live.Load()
	return g != nil && g.apiNames[name]
}

// BackendState returns the state of the backends that outlives a generation, such as overrides, probe results
// and connections. Only the Pipeline may call its Build and Shutdown methods.
func (p *Pipeline) BackendState() *backend.Backends { return p.backends }

// Backends returns the backends of the live generation.
func (p *Pipeline) Backends() *backend.Set { return p.backends.Live() }

// Refused returns the destinations of the live generation to which connections
// are not allowed, with the reason: by backend/NAME, and by api/NAME for the
// URL of an API.
func (p *Pipeline) Refused() map[string]string {
	g := p.live.Load()
	if g == nil {
		return nil
	}
	out := map[string]string{}
	for name, why := range g.set.Refused() {
		out["backend/"+name] = why
	}
	for _, a := range g.table.apis {
		if a.target != nil && a.target.Refused() != "" {
			out["api/"+a.about.ID] = a.target.Refused()
		}
	}
	return out
}

// RoundTrip serves a request. If neither a backend nor a policy has produced a
// response, the error is a record.Refusal or that of the context.
func (p *Pipeline) RoundTrip(r *http.Request) (*http.Response, error) {
	g := p.live.Load()
	if g == nil {
		return nil, p.refused(r, refusePlanless())
	}
	x := exchange{p: p, g: g, in: r}
	return x.serve()
}

// Shutdown ends the one-way requests and closes idle connections.
func (p *Pipeline) Shutdown(ctx context.Context) error {
	p.o.Services.JWT.Close()
	p.sender.shutdown(ctx)
	p.Cache().Close()
	return p.backends.Shutdown(ctx)
}

// Verifier returns the verifier of tokens, and the sender that it fetches keys with.
func (p *Pipeline) Verifier() (*jwt.Verifier, jwt.Sender) {
	return p.o.Services.JWT, p.o.Services.KeySender()
}

// ClientRules returns the client rules of the API that a request is for, or nil.
func (p *Pipeline) ClientRules(r *http.Request) *clientrules.Rules {
	g := p.live.Load()
	if g == nil || !g.hasClientRules {
		return nil
	}
	if a, _ := g.table.find(hostOf(r.Host), pathOf(r.URL)); a != nil {
		return a.config.ClientRules
	}
	return g.config.ClientRules
}

// Claims reports whether an API has an operation for a request.
func (p *Pipeline) Claims(r *http.Request) bool {
	g := p.live.Load()
	if g == nil {
		return false
	}
	var m match
	return g.find(&m, r) || m.api != nil && policy.Asked(r) != "" // a preflight is about another method
}

// Options is what a Pipeline needs.
type Options struct {
	Backends backend.Options                   // for the backends that it creates; Logger and Registerer are the Pipeline's
	Limiter  *limit.Limiter                    // counters for rate limits; owned by the caller
	Services policy.Services                   // owned by the caller; the Pipeline sets Send, SendOneWay, JWT and Cache
	Cache    cache.Options                     // only Size and Redis need to be set
	Memory   *membudget.Budget                 // for buffered and parsed bodies; nil if there is no limit
	Arrival  func(ctx context.Context) Arrival // returns what the gateway has recorded about a request; nil: nothing
	Now      func() time.Time                  // nil: time.Now

	Subscriptions func() *subscription.Index // returns the current subscriptions; if nil, there are none
	Incomplete    func() bool                // reports whether some subscriptions have not arrived yet; may be nil

	SigningKeys jwt.Store // may be nil

	Logger     *slog.Logger          // nil: no log
	Registerer prometheus.Registerer // nil: none
}

// Arrival is information about a request that the request itself does not
// contain.
type Arrival struct {
	ID     string     // of the request, in logs
	Client netip.Addr // address of the client
	Scheme string     // "http" or "https", as the client used it
}

func (o Options) withDefaults() Options {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Services.Counters == nil {
		o.Services.Counters = policy.NewCounters()
	}
	if o.Arrival == nil {
		o.Arrival = func(context.Context) Arrival { return Arrival{} }
	}
	if o.Subscriptions == nil {
		o.Subscriptions = func() *subscription.Index { return nil }
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Backends.Logger, o.Backends.Registerer = o.Logger, o.Registerer
	return o
}

// generation is a Config that is ready to serve. It is immutable.
type generation struct {
	config         Config
	table          *table
	set            *backend.Set
	services       policy.Services
	unclaimed      *backend.Target // nil: requests that match no API get a 404
	number         uint64
	hasClientRules bool
	apiNames       map[string]bool
	keyedAPIs      map[string]*api     // the APIs that check subscription keys, by ID
	urls           map[string]*url.URL // of backends, by name in lower case
	origins        map[string]string   // see policy.Exchange.Origins
	health         []healthPool
	byService      map[string][]healthPool     // by Service.Key
	exclusive      map[string]exclusiveService // by Service.Key
	byProfile      map[string]exclusiveService // the same services

	candidates sync.Map // caches *candidates by locatedDemand
}

// newGeneration creates a generation from a Config that was checked.
func newGeneration(c Config, t *table, set *backend.Set, services policy.Services) *generation {
	g := &generation{config: c, table: t, set: set, services: services, urls: make(map[string]*url.URL, len(c.Backends.Backends))}
	var defaultURL *url.URL
	for i := range c.Backends.Backends {
		if b := &c.Backends.Backends[i]; b.Name != c.Default {
			g.urls[strings.ToLower(b.Name)] = b.URL
		} else {
			defaultURL = b.URL
		}
	}
	g.origins = g.listOrigins()
	if c.Default != "" {
		g.unclaimed, _ = set.Find(c.Default)
	}
	g.hasClientRules = c.ClientRules != nil
	for _, a := range t.apis {
		a.serviceURL, g.hasClientRules = a.config.URL, g.hasClientRules || a.config.ClientRules != nil
		switch {
		case defaultURL != nil && a.config.Backend == c.Default:
			a.target = g.unclaimed.WithClientHost(c.HostHeaderFor(defaultURL, a.config.HostHeader).KeepsClients(defaultURL))
		case a.config.Backend != "":
			a.target, _ = set.Find(a.config.Backend)
		case a.config.URL != nil:
			a.target = g.targetAt(a, a.config.URL)
		}
		if a.serviceURL == nil {
			a.serviceURL = g.locate(a.config.Backend)
		}
		if a.serviceURL != nil {
			a.about.ServiceURL = a.serviceURL.String()
		}
	}
	if c.OnlyAPIs {
		g.unclaimed = nil
	}
	g.health, g.byService, g.exclusive = c.healthPools(t, nil), c.servicePools(t), c.exclusiveServices(t)
	g.byProfile = make(map[string]exclusiveService, len(g.exclusive))
	for _, s := range g.exclusive {
		g.byProfile[s.Profile] = s
	}
	return g
}

func (g *generation) listOrigins() map[string]string {
	origins := make(map[string]string, len(g.urls)+len(g.config.Backends.Pools))
	for name, u := range g.urls {
		origins[name] = u.String()
	}
	for i := range g.config.Backends.Pools {
		pool := &g.config.Backends.Pools[i]
		var urls []string
		for _, m := range pool.Members {
			urls = append(urls, origins[strings.ToLower(m.Backend)])
		}
		slices.Sort(urls)
		origins[strings.ToLower(pool.Name)] = strings.Join(urls, " ")
	}
	return origins
}

// targetAt returns the target for a URL that an API or its policies have set.
func (g *generation) targetAt(a *api, u *url.URL) *backend.Target {
	return g.set.AtWithHost(u, g.config.HostHeaderFor(u, a.config.HostHeader))
}

// locate returns the URL of a backend by name. It is nil for a pool, whose
// members each have their own, and for backends from the node file, to which
// paths are sent unchanged.
func (g *generation) locate(name string) *url.URL { return g.urls[strings.ToLower(name)] }
