package edge

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"meridian/configs"
	"meridian/gateway"
	"meridian/gateway/backend"
	"meridian/gateway/membudget"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy"
	"meridian/gateway/policy/eventlog"
	"meridian/gateway/policy/identity"
	"meridian/gateway/policy/limit"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/internal/storage/secret"
	"meridian/node/current"
	"meridian/node/edge/upstream"
	"meridian/node/support/statefile"
)

// apiServer serves requests with the APIs and backends of the active plan.
type apiServer struct {
	*pipeline.Pipeline
	hosts    *upstream.Names
	services *upstream.Services
	guard    *upstream.Guard
	limiter  *limit.Limiter
	probes   *healthprobe.Monitor // probes the backends
	version  *configs.Service     // the service that the pipeline was built from; only the publisher's goroutine uses it
	refused  map[string]string    // the result of Pipeline.Refused that was last logged; only logRefused uses it

	remote  atomic.Pointer[map[string]bool] // the backends in the plan's other locations, by name
	reached sync.Map                        // has the healthprobe.TargetID of each backend that has passed a probe

	accessTokens *identity.Tokens
	loggers      *eventlog.Loggers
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

// OpenPipeline creates the pipeline that serves requests. It does nothing if the node does
// not have the gateway role.
func (ed *Edge) OpenPipeline() (err error) {
	c := ed.opts.Config
	if c == nil {
		return nil
	}
	s := &apiServer{guard: upstream.NewGuard(c), limiter: limit.New(limit.Options{})}
	own := netip.IPv4Unspecified()
	if len(c.Advertise) > 0 {
		own = c.Advertise[0]
	}
	s.hosts, err = upstream.NewNames(upstream.Options{
		Location: ed.opts.Location, Advertised: own, Servers: ed.opts.Resolvers, Fresh: c.BackendRefresh,
		Logger: ed.opts.Logger.With("component", "backend names"), Live: ed.opts.Snapshots.Load, Renew: func() { ed.apis.Renew() }, Saved: ed.storedBackendAddresses(),
		Store: func(addrs map[dnswire.Name][]netip.Addr) error {
			return ed.opts.State.SaveJSON(backendAddressesFile, addrs)
		},
	})
	if err != nil {
		return err
	}
	ed.opts.Group.OnStop("resolver of backends", s.hosts.Shutdown)
	ed.openServices(s)
	counters, err := ed.openCounters(s.limiter)
	if err != nil {
		return err
	}
	key, err := ed.sessionKey()
	if err != nil {
		return err
	}
	if err := ed.openExternal(s); err != nil {
		return err
	}
	s.Pipeline, err = pipeline.New(pipeline.Options{
		Subscriptions: ed.opts.Subscriptions,
		Backends: backend.Options{
			Names: s.hosts, Services: s.services, Near: s.hosts.Near, Allowed: s.guard.Allows, Dial: s.guard.Dial, SessionKey: key, Changed: ed.breakerChanged,
			ClientOf: func(ctx context.Context) netip.Addr { return arrivalOf(ctx).Client },
		},
		Services: policy.Services{
			AccessTokens: s.accessTokens, LogEvent: s.loggers.Log, Counters: counters,
		},
		Cache:   ed.cacheOptions(),
		Memory:  membudget.New(cmp.Or(c.BodyMemory, membudget.DefaultLimit(ed.opts.AvailableMemory))),
		Limiter: s.limiter, Arrival: arrivalOf, Logger: ed.opts.Logger.With("component", "pipeline"), Registerer: ed.opts.Registerer,
	})
	if err != nil {
		return fmt.Errorf("creating the request pipeline: %w", err)
	}
	ed.opts.Group.OnStop("pipeline", s.Shutdown)
	if err := ed.openProbes(s); err != nil {
		return err
	}
	ed.apis = s
	return nil
}

// Pipeline returns the pipeline that serves this node's requests, or nil if the node does
// not have the gateway role.
func (ed *Edge) Pipeline() *pipeline.Pipeline {
	if ed.apis == nil {
		return nil
	}
	return ed.apis.Pipeline
}

// BackendHost describes where this gateway gets the addresses of a URL's host from. The
// node must have the gateway role.
func (ed *Edge) BackendHost(url string) upstream.Host { return ed.apis.hosts.Describe(url) }

// backendAddressesFile is the state file with the last known addresses of backends. A
// node uses them if it starts while DNS is not working.
const backendAddressesFile = "backend-addresses"

// storedBackendAddresses returns the addresses of backends that the last run saved.
func (ed *Edge) storedBackendAddresses() (addrs map[dnswire.Name][]netip.Addr) {
	ed.opts.State.Restore(backendAddressesFile, "backends have no addresses until their names are looked up", statefile.JSON(&addrs))
	return addrs
}

// Start starts the background tasks: probing backends, saving their addresses, updating
// the state of pools, exchanging rate limit counters and reporting circuit breaker
// changes.
//
// sendReport sends this node's report to the other nodes.
func (ed *Edge) Start(sendReport func()) {
	if ed.apis == nil {
		return
	}
	if err := ed.apis.probes.Start(); err != nil {
		ed.opts.Logger.Error("backend prober not started", "error", err)
	}
	ed.opts.Group.OnStop("final save of backend addresses", func(context.Context) error { return ed.apis.hosts.Save() })
	ed.opts.Group.Every("saving backend addresses", statefile.SaveInterval, func() {
		if err := ed.apis.hosts.Save(); err != nil {
			ed.opts.Logger.Warn("backend addresses not saved", "error", err)
		}
	})
	ed.opts.Group.Every("pool health", poolCheckInterval, func() {
		ed.apis.Observe(time.Now())
		ed.apis.logRefused(ed.opts.Logger)
		ed.apis.followProbes()
	})
	ed.opts.Group.Every("silent backends and peers", silenceCheckInterval, ed.checkSilence)
	ed.opts.Group.Every("rate limit exchange", limitsInterval, ed.sendLimits)
	ed.quotaSync.Start(ed.opts.Group)
	ed.opts.Group.OnSignal("circuit breaker reports", ed.reportDue, breakerReportInterval, sendReport)
}

// FollowPlan applies the active plan and overrides to the pipeline. The publisher calls
// it after each publish.
func (ed *Edge) FollowPlan(l *current.Live) {
	if ed.apis == nil {
		return
	}
	s := ed.apis
	if s.version != l.Service {
		c := ed.opts.PipelineConfig(l.Service)
		if err := s.hosts.Follow(c); err != nil {
			ed.opts.Logger.Error("backend names not watched", "error", err)
		}
		s.services.Follow(c.Backends.Backends)
		if err := s.Apply(c); err != nil { // the plan was validated when it was compiled, so this is a bug; the previous pipeline stays active
			ed.opts.Logger.Error("APIs not applied, keeping previous", "error", err)
			return
		}
		if err := s.probes.SetTargets(s.localProbes(l.Service.Probes)); err != nil { // the probes were validated too
			ed.opts.Logger.Error("backends not probed", "error", err)
		}
		s.remote.Store(new(remoteBackends(l, ed.opts.Location)))
		s.followProbes()
		s.version = l.Service
		ed.quotaSync.Wake()
		ed.followListeners(l.Service)
	}
	s.SetOverrides(backendOverrides(l))
	s.SetLocations(backendLocations(l, ed.opts.Location))
	s.Renew() // names in our own zones may resolve differently now
	ed.scheduleReport()
}

// arrivalOf returns what the gateway has recorded about a request.
func arrivalOf(ctx context.Context) pipeline.Arrival {
	a, _ := gateway.ArrivalOf(ctx)
	return pipeline.Arrival{ID: a.ID, Client: a.Client.Addr(), Scheme: a.Scheme}
}

// sessionKey returns the key for session affinity cookies. The nodes of a cluster
// derive the same key from the gossip key. A standalone node generates a key and stores
// it.
func (ed *Edge) sessionKey() ([]byte, error) {
	if ed.opts.clustered() {
		keys, err := configs.ReadGossipKeys(ed.opts.GossipKeyFile)
		if err == nil {
			derived := secret.Derive(keys[0], sessionPurpose, 0)
			if err := ed.opts.State.Disk().Save(sessionFile, derived[:]); err != nil { // used if the node starts without the key file
				ed.opts.Logger.Warn("session cookie key not saved", "error", err)
			}
			return derived[:], nil
		}
		if !ed.opts.Startup.HadPlan() {
			return nil, err
		}
	}
	key := make([]byte, sha256.Size)
	if ed.opts.State.Restore(sessionFile, "clients with session affinity may be moved to another backend once", statefile.Bytes(key)) {
		return key, nil
	}
	_, _ = rand.Read(key) // rand.Read never returns an error
	if err := ed.opts.State.Disk().Save(sessionFile, key); err != nil {
		ed.opts.Logger.Warn("session cookie key not saved", "error", err)
	}
	return key, nil
}
