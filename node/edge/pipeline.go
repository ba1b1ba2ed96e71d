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

// APIs serves a node's requests, with the APIs and backends of the plan in
// service.
type APIs struct {
	*pipeline.Pipeline
	Hosts   *upstream.Names
	guard   *upstream.Guard
	limiter *limit.Limiter
	probes  *healthprobe.Monitor // of backends
	config  *configs.NodeGateway
	version *configs.Service  // that the pipeline was made from; owned by the publisher
	refused map[string]string // refused backends already logged, as Pipeline.Refused names them; owned by logRefused
}

const (
	// sessionPurpose is the purpose for which the key of session cookies is
	// derived.
	sessionPurpose = "session cookies"
	// sessionBlob is the state file with that key of a node without a cluster.
	sessionBlob = "sessions"
	// observeEvery is how often the state of pools is updated for the deep status.
	observeEvery = time.Second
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
		Log: ed.Component("backend names"), Live: ed.current.Load, Renew: func() { ed.APIs.Renew() }, Kept: ed.backendAddresses(),
		Store: func(kept map[dnswire.Name][]netip.Addr) error { return ed.Save(backendNamesBlob, kept) },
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
		return fmt.Errorf("making the pipeline: %w", err)
	}
	ed.OnStop("pipeline", s.Shutdown)
	if err := ed.openProbes(s); err != nil {
		return err
	}
	ed.APIs = s
	return nil
}

// backendNamesBlob is the state file with the last addresses of backends: a
// node that starts without working DNS uses them.
const backendNamesBlob = "backend-addresses"

// backendAddresses are the addresses of backends from the last run.
func (ed *Edge) backendAddresses() (kept map[dnswire.Name][]netip.Addr) {
	ed.Restore(backendNamesBlob, "names of backends have no addresses until they are looked up", base.Into(&kept))
	return kept
}

// Start saves addresses to disk, updates the state of pools, and sends the
// usage of limits to the other gateways of the location.
func (ed *Edge) Start() {
	if ed.APIs == nil {
		return
	}
	if err := ed.APIs.probes.Start(); err != nil {
		ed.Log.Error("backend prober not started", "error", err)
	}
	ed.OnStop("last addresses of backends on disk", func(context.Context) error { return ed.APIs.Hosts.Save() })
	ed.Every("addresses of backends on disk", base.SaveEvery, func() {
		if err := ed.APIs.Hosts.Save(); err != nil {
			ed.Log.Warn("backend addresses not saved", "error", err)
		}
	})
	ed.Every("share of the pools", observeEvery, func() {
		ed.APIs.Observe(time.Now())
		ed.APIs.logRefused(ed.Log)
		ed.APIs.followProbes()
	})
	ed.Every("limits of the location", limitsEvery, ed.sendLimits)
	ed.Whenever("breakers in reports", ed.turned, breakersEvery, ed.report)
}

// FollowPlan updates the pipeline with what is in service. The publisher calls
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
		if err := s.Apply(c); err != nil { // it was checked when it was compiled, so this is a defect; the previous pipeline stays in service
			ed.Log.Error("APIs not applied, keeping previous", "error", err)
			return
		}
		if err := s.probes.SetTargets(l.Service.Probes); err != nil { // they were checked as well
			ed.Log.Error("backends not probed", "error", err)
		}
		s.followProbes()
		s.version = l.Service
		ed.followListeners(l.Service)
	}
	s.Order(ordersOf(l))
	s.SetLocations(backendLocations(l, ed.Config.Location))
	s.Renew() // names in our zones may have other answers now
	ed.breakersTurned()
}

// arrivalOf returns what the gateway has recorded about a request.
func arrivalOf(ctx context.Context) pipeline.Arrival {
	a, _ := gateway.ArrivalOf(ctx)
	return pipeline.Arrival{ID: a.ID, Client: a.Client.Addr(), Scheme: a.Scheme}
}

// sessionKey returns the key of session cookies, which keep clients at one
// backend. The nodes of a cluster share it; a node without a cluster generates
// and stores its own.
func (ed *Edge) sessionKey() ([]byte, error) {
	if c := ed.Config.Cluster; c != nil {
		keys, err := configs.ReadGossipKeys(c.KeyFile)
		if err == nil {
			derived := secret.Derive(keys[0], sessionPurpose, 0)
			if err := ed.Disk.Save(sessionBlob, derived[:]); err != nil { // used if the node starts without the key file
				ed.Log.Warn("session cookie key not saved", "error", err)
			}
			return derived[:], nil
		}
		if !ed.HadPlan {
			return nil, err
		}
	}
	key := make([]byte, sha256.Size)
	if ed.Restore(sessionBlob, "clients may change their backend once", base.Exactly(key)) {
		return key, nil
	}
	_, _ = rand.Read(key) // never fails: it ends the process instead
	if err := ed.Disk.Save(sessionBlob, key); err != nil {
		ed.Log.Warn("session cookie key not saved", "error", err)
	}
	return key, nil
}
