package apiproxy

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/gateway"
	"meridian/gateway/backend"
	"meridian/gateway/membudget"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy"
	"meridian/gateway/policy/cache"
	"meridian/gateway/policy/eventlog"
	"meridian/gateway/policy/identity"
	"meridian/gateway/policy/jwt"
	"meridian/gateway/policy/limit"
	"meridian/gateway/policy/subscription"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/internal/random"
	"meridian/internal/redact"
	"meridian/internal/storage/secret"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/startup"
	"meridian/node/base/statefile"
	"meridian/node/serve/counters"
	"meridian/node/state/snapshot"
	"meridian/node/state/upstream"
	"meridian/routing"
)

// Options configures a Server.
type Options struct {
	Node     string
	Location routing.LocationName
	Config   *nodefile.Gateway // nil if the node does not have the gateway role
	// GossipKeyFile is the source of the shared session cookie key. It is empty on a
	// standalone node.
	GossipKeyFile string
	Resolvers     []netip.AddrPort // recursive DNS servers for the names of backends
	Dialer        upstream.Dialer  // connects to backends; nil means the host's network
	// AvailableMemory is how many bytes the process may use, or 0 if that is unknown.
	AvailableMemory uint64

	Live        func() *snapshot.Live
	Peers       members.View // may be nil
	Counters    *counters.Counters
	SigningKeys jwt.Store
	// MissedPurges returns the purges that this gateway has yet to apply, each of them once.
	MissedPurges func() []cache.Purge
	// Secret returns the value of a secret.
	Secret func(name string) (value string, ok bool)
	// Redactor learns the secrets that are read from files. It may be nil.
	Redactor *redact.Redactor
	// PipelineConfig returns this node's pipeline configuration for a service.
	PipelineConfig func(*configs.Service) pipeline.Config
	// Subscriptions returns the current subscriptions by key.
	Subscriptions func() *subscription.Index
	// Incomplete reports whether some subscriptions have not arrived yet. It may be nil.
	Incomplete func() bool

	Event      func(kind, subject, format string, args ...any)
	Record     func(api.Event)
	Group      *lifecycle.Group
	State      *statefile.Dir
	Startup    *startup.Starter
	Logger     *slog.Logger
	Registerer prometheus.Registerer

	Random random.Source // may be nil
}

// Server serves requests with the APIs and backends of the active plan.
type Server struct {
	opts      Options
	reportDue chan struct{} // signals that a circuit breaker has changed

	pipeline *pipeline.Pipeline // nil without the gateway role
	hosts    *upstream.Names
	services *upstream.Services
	guard    *upstream.Guard
	probes   *healthprobe.Monitor // probes the backends
	version  *configs.Service     // the service that the pipeline was built from; guarded by mu
	refused  map[string]string    // the result of Pipeline.Refused that was last logged; only logRefused uses it

	mu        sync.Mutex
	followed  *snapshot.Live
	candidate *snapshot.Generation // see Try
	paused    map[string]bool      // see pausedProbes
	lost      map[string]bool      // the locations whose loss a drill simulates

	remote  atomic.Pointer[map[string]bool] // the backends in the plan's other locations, by name
	failed  atomic.Pointer[map[string]bool] // those that none of their own gateways can use; see updateStandby
	reached sync.Map                        // has the healthprobe.TargetID of each backend that has passed a probe

	verifier     *jwt.Verifier
	keySender    jwt.Sender
	accessTokens *identity.Tokens
	loggers      *eventlog.Loggers

	invalidProbes atomic.Pointer[[]api.Problem] // see setProbes
	probeCount    atomic.Int64                  // a size hint for maps of probes
}

const (
	// sessionPurpose is the label from which the session cookie key is derived. Changing it
	// invalidates all session cookies.
	sessionPurpose = "session cookies"
	// sessionFile is the state file that stores the session cookie key.
	sessionFile = "sessions"
	// poolCheckInterval is how often the pool states for the deep status check are updated.
	poolCheckInterval = time.Second
)

// New returns a Server that has no pipeline until Open is called.
func New(o Options) *Server { return &Server{opts: o, reportDue: make(chan struct{}, 1)} }

// Open creates the pipeline that serves requests. It does nothing if the node does
// not have the gateway role.
func (s *Server) Open() (err error) {
	c := s.opts.Config
	if c == nil {
		return nil
	}
	s.guard = upstream.NewGuard(c).WithDialer(s.opts.Dialer)
	own := netip.IPv4Unspecified()
	if len(c.Advertise) > 0 {
		own = c.Advertise[0]
	}
	s.hosts, err = upstream.NewNames(upstream.Options{
		Location: s.opts.Location, Advertised: own, Servers: s.opts.Resolvers, Fresh: c.BackendRefresh,
		Logger: s.opts.Logger.With("component", "backend names"), Live: s.opts.Live, Renew: func() { s.pipeline.BackendState().Renew() }, Saved: s.storedBackendAddresses(),
		Store: func(addrs map[dnswire.Name][]netip.Addr) error {
			return s.opts.State.SaveJSON(backendAddressesFile, addrs)
		},
	})
	if err != nil {
		return err
	}
	s.opts.Group.OnStop("resolver of backends", s.hosts.Shutdown)
	s.openServices()
	counters, err := s.opts.Counters.Open()
	if err != nil {
		return err
	}
	key, err := s.sessionKey()
	if err != nil {
		return err
	}
	if err := s.openExternal(); err != nil {
		return err
	}
	s.pipeline, err = pipeline.New(pipeline.Options{
		Subscriptions: s.opts.Subscriptions, Incomplete: s.opts.Incomplete,
		SigningKeys: s.opts.SigningKeys,
		Backends: backend.Options{
			Names: s.hosts, Services: s.services, Near: s.hosts.Near, Allowed: s.guard.Allows, Dial: s.guard.Dial, SessionKey: key, Changed: s.breakerChanged,
			OutlierChanged: s.outlierChanged, Random: s.opts.Random,
			ClientOf: func(ctx context.Context) netip.Addr { return arrivalOf(ctx).Client },
		},
		Services: policy.Services{
			AccessTokens: s.accessTokens, LogEvent: s.loggers.Log, Counters: counters,
		},
		Cache:   s.cacheOptions(),
		Memory:  membudget.New(cmp.Or(c.BodyMemory, membudget.DefaultLimit(s.opts.AvailableMemory))),
		Limiter: counters.Rates, Arrival: arrivalOf, Logger: s.opts.Logger.With("component", "pipeline"), Registerer: s.opts.Registerer,
	})
	if err != nil {
		return fmt.Errorf("creating the request pipeline: %w", err)
	}
	s.verifier, s.keySender = s.pipeline.Verifier()
	s.opts.Group.OnStop("pipeline", s.pipeline.Shutdown)
	return s.openProbes()
}

// Pipeline returns the pipeline that serves this node's requests, or nil if the node does
// not have the gateway role.
func (s *Server) Pipeline() *pipeline.Pipeline { return s.pipeline }

// BackendHost describes where this gateway gets the addresses of a URL's host from. The
// node must have the gateway role.
func (s *Server) BackendHost(url string) upstream.Host { return s.hosts.Describe(url) }

// backendAddressesFile is the state file with the last known addresses of backends. A
// node uses them if it starts while DNS is not working.
const backendAddressesFile = "backend-addresses"

// storedBackendAddresses returns the addresses of backends that the last run saved.
func (s *Server) storedBackendAddresses() (addrs map[dnswire.Name][]netip.Addr) {
	s.opts.State.Restore(backendAddressesFile, "backends have no addresses until their names are looked up", statefile.JSON(&addrs))
	return addrs
}

// Start starts the background tasks: probing backends, saving their addresses, updating
// the state of pools, exchanging rate limit counters and reporting circuit breaker
// changes.
//
// sendReport sends this node's report to the other nodes.
func (s *Server) Start(sendReport func()) {
	if s.pipeline == nil {
		return
	}
	if err := s.probes.Start(); err != nil {
		s.opts.Logger.Error("backend prober not started", "error", err)
	}
	s.opts.Group.OnStop("final save of backend addresses", func(context.Context) error { return s.saveBackends() })
	s.opts.Group.Every("saving backend addresses", statefile.SaveInterval, func() {
		if err := s.saveBackends(); err != nil {
			s.opts.Logger.Warn("state of backends not saved", "error", err)
		}
	})
	s.opts.Group.Every("pool health", poolCheckInterval, func() {
		s.FollowProbes()
		s.updateStandby(time.Now())
		if !s.isLost() { // simulated failures would keep the pools unhealthy for a while after the drill
			s.pipeline.Observe(time.Now())
		}
		s.logRefused(s.opts.Logger)
		for _, name := range s.pipeline.AwaitedBackends(time.Now()) {
			s.probes.Recheck(healthprobe.TargetID(name))
		}
	})
	s.opts.Group.Every("token signing keys", time.Second, s.RefreshKeys)
	s.opts.Group.Every("missed purges", time.Second, s.ReplayPurges)
	s.opts.Group.Every("missed Redis invalidations", time.Second, func() { s.pipeline.Cache().RepeatInvalidations(s.opts.Group.Context()) })
	s.opts.Counters.Start()
	s.opts.Group.OnSignal("circuit breaker reports", s.reportDue, breakerReportInterval, sendReport)
}

// FollowPlan applies the active plan and overrides to the pipeline. The publisher calls
// it after each publish.
func (s *Server) FollowPlan(l *snapshot.Live) {
	if s.pipeline == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.followed != nil && s.followed.Version != l.Version {
		s.candidate = nil
	}
	s.followed = l
	s.apply()
}

// Try serves the APIs and backends of a plan that is not committed, until restore is called or the
// active plan changes.
func (s *Server) Try(g *snapshot.Generation) (restore func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.candidate = g
	s.apply()
	return func() { s.Try(nil) }
}

// WatchLimits forecasts the effect of the rate limits that apply while f runs.
func (s *Server) WatchLimits(f func()) limit.Forecast { return s.opts.Counters.Rates().Watch(f) }

// apply updates the pipeline. The caller holds mu.
func (s *Server) apply() {
	l, g := s.followed, cmp.Or(s.candidate, s.followed.Generation)
	wasPaused := s.paused
	if s.paused = s.pausedProbes(l); s.version != g.Service {
		c := s.opts.PipelineConfig(g.Service)
		if err := s.hosts.Follow(c); err != nil {
			s.opts.Logger.Error("backend names not watched", "error", err)
		}
		s.services.Follow(c.Backends.Backends)
		s.verifier.Plan(c.KeyURLs())
		s.verifier.Expect(c.IssuerExpectations())
		backends := s.pipeline.Backends()
		if err := s.pipeline.Apply(c); err != nil { // the plan was validated when it was compiled, so this is a bug; the previous pipeline stays active
			s.opts.Logger.Error("APIs not applied, keeping previous", "error", err)
			return
		}
		s.remote.Store(new(remoteBackends(g, s.opts.Location)))
		probesChanged := s.setProbes(probesOf(g.Service))
		if probesChanged || backends != s.pipeline.Backends() {
			s.FollowProbes()
		}
		s.RefreshKeys()
		s.version = g.Service
		s.opts.Counters.Wake()
	} else if !maps.Equal(s.paused, wasPaused) && s.setProbes(probesOf(g.Service)) {
		s.FollowProbes()
	}
	s.pipeline.BackendState().SetOverrides(backendOverrides(l))
	s.pipeline.BackendState().SetFrozen(snapshot.Frozen(l.Outcome))
	s.pipeline.SetCutOff(l.Active.WithoutMajority())
	locations := backendLocations(l, s.opts.Location)
	s.pipeline.BackendState().SetLocations(locations)
	if !maps.Equal(s.lost, locations.Lost) {
		s.lost = locations.Lost
		s.probes.RecheckDrilled()
	}
	s.pipeline.BackendState().Renew() // names in our own zones may resolve differently now
	s.scheduleReport()
}

// arrivalOf returns what the gateway has recorded about a request.
func arrivalOf(ctx context.Context) pipeline.Arrival {
	a, _ := gateway.ArrivalOf(ctx)
	return pipeline.Arrival{ID: a.ID, Client: a.Client.Addr(), Scheme: a.Scheme}
}

// sessionKey returns the key for session affinity cookies. The nodes of a cluster
// derive the same key from the gossip key. A standalone node generates a key and stores
// it.
func (s *Server) sessionKey() ([]byte, error) {
	if s.opts.GossipKeyFile != "" {
		keys, err := nodefile.ReadGossipKeys(s.opts.GossipKeyFile)
		if err == nil {
			derived := secret.Derive(keys[0], sessionPurpose, 0)
			if err := s.opts.State.Disk().Save(sessionFile, derived[:]); err != nil { // used if the node starts without the key file
				s.opts.Logger.Warn("session cookie key not saved", "error", err)
			}
			return derived[:], nil
		}
		if !s.opts.Startup.HadPlan() {
			return nil, err
		}
	}
	key := make([]byte, sha256.Size)
	if s.opts.State.Restore(sessionFile, "clients with session affinity may be moved to another backend once", statefile.Bytes(key)) {
		return key, nil
	}
	_, _ = rand.Read(key) // rand.Read never returns an error
	if err := s.opts.State.Disk().Save(sessionFile, key); err != nil {
		s.opts.Logger.Warn("session cookie key not saved", "error", err)
	}
	return key, nil
}

// TakeUsedAPIs calls used for each API and operation that has received requests since
// the last call.
func (s *Server) TakeUsedAPIs(used func(api, operation string, worked bool)) {
	if s.pipeline != nil {
		s.pipeline.TakeUsed(used)
	}
}

// Problems reports what is wrong with the backends and the dependencies of policies.
func (s *Server) Problems(l *snapshot.Live) []api.Problem {
	if s.pipeline == nil {
		return nil
	}
	return slices.Concat(
		s.refusedBackends(), s.externalProblems(l), s.providerProblems(), s.failingBackends(l), s.serviceProblems(l),
		s.cacheProblems(), s.overloadProblems(), s.opts.Counters.Problems(),
	)
}
