package edge

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"time"

	"meridian/configs"
	"meridian/gateway"
	"meridian/gateway/backend"
	"meridian/gateway/limit"
	"meridian/gateway/pipeline"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/internal/storage/secret"
	"meridian/node/base"
	"meridian/node/current"
	"meridian/node/upstream"
)

// apiServer serves requests with the APIs and backends of the active plan.
type APIs struct {
	*pipeline.Pipeline
	Hosts   *upstream.Names
	guard   *upstream.Guard
	limiter *limit.Limiter
	probes  *healthprobe.Monitor // probes the backends
	config  *configs.NodeGateway
	version *configs.Service  // the service that the pipeline was built from; only the publisher's goroutine uses it
	refused map[string]string // the result of Pipeline.Refused that was last logged; only logRefused uses it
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

// OpenPipeline makes the pipeline that serves requests here.
func (ed *Edge) OpenPipeline() (err error) {
	c := ed.Config.Gateway
	if c == nil {
		return nil
	}
	s := &APIs{config: c, guard: upstream.NewGuard(c), limiter: limit.New(limit.Options{})}
	s.Hosts, err = upstream.NewNames(upstream.Options{
		Location: ed.Config.Location, Advertised: c.Advertise[0], Servers: ed.Config.Resolver.Servers, Fresh: c.BackendRefresh,
		Log: ed.Component("backend names"), Live: ed.current.Load, Renew: func() { ed.APIs.Renew() }, Kept: ed.storedBackendAddresses(),
		Store: func(kept map[dnswire.Name][]netip.Addr) error { return ed.Save(backendAddressesFile, kept) },
	})
	if err != nil {
		return err
	}
	ed.OnStop("resolver of backends", s.Hosts.Shutdown)
	key, err := ed.sessionKey()
	if err != nil {
		return err
	}
	s.Pipeline, err = pipeline.New(pipeline.Options{
		Backends: backend.Options{
			Names: s.Hosts, Near: s.Hosts.Near, Allowed: s.guard.Allows, Dial: s.guard.Dial, SessionKey: key, Changed: ed.breakerChanged,
		},
		Limiter: s.limiter, Arrival: arrivalOf, Logger: ed.Component("pipeline"), Registerer: ed.Registry,
	})
	if err != nil {
		return fmt.Errorf("creating the request pipeline: %w", err)
	}
	ed.OnStop("pipeline", s.Shutdown)
	if err := ed.openProbes(s); err != nil {
		return err
	}
	ed.APIs = s
	return nil
}

// backendAddressesFile is the state file with the last known addresses of backends. A
// node uses them if it starts while DNS is not working.
const backendAddressesFile = "backend-addresses"

// storedBackendAddresses returns the addresses of backends that the last run saved.
func (ed *Edge) storedBackendAddresses() (kept map[dnswire.Name][]netip.Addr) {
	ed.Restore(backendAddressesFile, "backends have no addresses until their names are looked up", base.Into(&kept))
	return kept
}

// Start starts the background tasks: probing backends, saving their addresses, updating
// the state of pools, exchanging rate limit counters and reporting circuit breaker
// changes.
func (ed *Edge) Start() {
	if ed.APIs == nil {
		return
	}
	if err := ed.APIs.probes.Start(); err != nil {
		ed.Log.Error("backend prober not started", "error", err)
	}
	ed.OnStop("final save of backend addresses", func(context.Context) error { return ed.APIs.Hosts.Save() })
	ed.Every("saving backend addresses", base.SaveEvery, func() {
		if err := ed.APIs.Hosts.Save(); err != nil {
			ed.Log.Warn("backend addresses not saved", "error", err)
		}
	})
	ed.Every("pool health", poolCheckInterval, func() {
		ed.APIs.Observe(time.Now())
		ed.APIs.logRefused(ed.Log)
		ed.APIs.followProbes()
	})
	ed.Every("rate limit exchange", limitsInterval, ed.sendLimits)
	ed.Whenever("circuit breaker reports", ed.reportDue, breakerReportInterval, ed.report)
}

// FollowPlan applies the active plan and overrides to the pipeline. The publisher calls
// it after each publish.
func (ed *Edge) FollowPlan(l *current.Live) {
	if ed.APIs == nil {
		return
	}
	s := ed.APIs
	if s.version != l.Service {
		c := current.PipelineOf(l.Service, ed.Config)
		if err := s.Hosts.Follow(c); err != nil {
			ed.Log.Error("backend names not watched", "error", err)
		}
		if err := s.Apply(c); err != nil { // the plan was validated when it was compiled, so this is a bug; the previous pipeline stays active
			ed.Log.Error("APIs not applied, keeping previous", "error", err)
			return
		}
		if err := s.probes.SetTargets(l.Service.Probes); err != nil { // the probes were validated too
			ed.Log.Error("backends not probed", "error", err)
		}
		s.followProbes()
		s.version = l.Service
		ed.followListeners(l.Service)
	}
	s.Order(backendOverrides(l))
	s.SetLocations(backendLocations(l, ed.Config.Location))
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
	if c := ed.Config.Cluster; c != nil {
		keys, err := configs.ReadGossipKeys(c.KeyFile)
		if err == nil {
			derived := secret.Derive(keys[0], sessionPurpose, 0)
			if err := ed.Disk.Save(sessionFile, derived[:]); err != nil { // used if the node starts without the key file
				ed.Log.Warn("session cookie key not saved", "error", err)
			}
			return derived[:], nil
		}
		if !ed.HadPlan {
			return nil, err
		}
	}
	key := make([]byte, sha256.Size)
	if ed.Restore(sessionFile, "clients with session affinity may be moved to another backend once", base.Exactly(key)) {
		return key, nil
	}
	_, _ = rand.Read(key) // rand.Read never returns an error
	if err := ed.Disk.Save(sessionFile, key); err != nil {
		ed.Log.Warn("session cookie key not saved", "error", err)
	}
	return key, nil
}
