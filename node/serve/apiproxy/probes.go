package apiproxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/gateway/backend"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/internal/network/fdlimit"
	"meridian/internal/storage/store"
	"meridian/node/state/snapshot"
	"meridian/node/state/upstream"
	"meridian/routing"
)

// openProbes creates the monitor that probes backends, so that pools can skip unhealthy
// members. Each gateway probes independently and connects the same way as for requests:
// it uses the same addresses, and the same guard against forbidden ones.
func (s *Server) openProbes() (err error) {
	s.probes, err = healthprobe.New(healthprobe.Options{
		Node: s.opts.Node, Location: s.opts.Location, Logger: s.opts.Logger.With("component", "backend probes"),
		Concurrency: healthprobe.ConcurrencyFor(fdlimit.Get()),
		Prober:      backendProber{s}, Changed: s.healthChanged, Notify: func(healthprobe.Row) {
			s.FollowProbes()
			s.scheduleReport()
		},
		StartUnchecked: true,
		ResponsesSince: func(id healthprobe.TargetID, since time.Time) (served, notFound bool) {
			return s.pipeline.Backends().ResponsesSince(string(id), since)
		},
	})
	if err != nil {
		return err
	}
	s.opts.Group.OnStop("backend probes", s.probes.Shutdown)
	s.opts.State.Restore(backendHealthFile, "a backend that has started to return 404 for / may be used again",
		func(g store.Generation) error { return s.probes.Import(g.Data, time.Since(g.SavedAt)) })
	return nil
}

// backendHealthFile is the state file with what the backends' responses to probes used to show.
const backendHealthFile = "backend-health"

// saveBackends saves the addresses of the backends, and the results of their probes.
func (s *Server) saveBackends() error {
	if s.probeCount.Load() == 0 {
		return s.hosts.Save()
	}
	return errors.Join(s.hosts.Save(), s.opts.State.Disk().Save(backendHealthFile, s.probes.Export()))
}

// probesOf returns the probes of a plan's backends. Those that share a pool are peers.
func probesOf(service *configs.Service) []healthprobe.Target {
	peers, out := map[string]string{}, slices.Clone(service.Probes)
	for i := range service.Pools {
		p := &service.Pools[i]
		name := p.Name
		for _, m := range p.Members {
			name = cmp.Or(peers[strings.ToLower(m.Backend)], name)
		}
		for _, m := range p.Members {
			peers[strings.ToLower(m.Backend)] = name
		}
	}
	for i := range out {
		out[i].Peers = peers[strings.ToLower(string(out[i].ID))]
	}
	return out
}

// setProbes replaces the probes, and reports whether they may have changed. It leaves out invalid ones,
// because the monitor would reject the whole set. It modifies all, and the caller holds mu.
func (s *Server) setProbes(all []healthprobe.Target) (changed bool) {
	var invalid []api.Problem
	isPaused := func(t healthprobe.Target) bool { return len(s.paused) > 0 && s.paused[strings.ToLower(string(t.ID))] }
	local := s.localProbes(slices.DeleteFunc(all, isPaused))
	if s.probes.Watches(local) {
		s.invalidProbes.Store(nil)
		return false
	}
	valid := slices.DeleteFunc(slices.Clone(local), func(t healthprobe.Target) bool {
		err := t.Validate()
		if err != nil {
			// With a released document, `meridian status` keeps its exit code.
			invalid = append(invalid, cannotProbe(string(t.ID), err.Error()).As(catalogue.Info))
		}
		return err != nil
	})
	s.invalidProbes.Store(&invalid)
	if err := s.probes.SetTargets(valid); err != nil { // the node is stopping
		s.opts.Logger.Error("backends not probed", "error", err)
	}
	return true
}

func cannotProbe(name, why string) api.Problem {
	return api.NewProblem(catalogue.ProbeUnavailable, "backend/"+name,
		"this gateway cannot run a check of backend %s: %s", name, why)
}

// healthChanged records that a backend has failed or recovered.
// After a restart, it records a failed backend again, but not one that has recovered in the meantime.
func (s *Server) healthChanged(t healthprobe.Transition) {
	if t.Old != routing.Down && t.New != routing.Down || s.mayBePrivate(t.Target) {
		return
	}
	state := t.New.String()
	if t.Old == routing.Unchecked {
		state += api.FirstHealthCheck
	}
	e := api.Event{
		Kind: "backend_" + t.New.String(), Subject: "backend/" + string(t.Target),
		Text: fmt.Sprintf("backend %s is %s: %s", t.Target, state, cmp.Or(t.Detail, string(t.Reason))),
	}
	if t.New == routing.Down {
		e.Began = api.Instant(t.First)
	}
	s.opts.Record(e)
}

// FollowProbes passes the probe results to the pools.
func (s *Server) FollowProbes() {
	results, failed := make(map[string]backend.Probe, s.probeCount.Load()), s.failed.Load()
	for v := range s.probes.EachVerdict {
		one := backend.Probe{Failing: v.Health == routing.Down, FailingAddresses: failingAddresses(v)}
		if one.Pending = v.Last.At.IsZero(); v.Last.OK() {
			one.At, one.Took = v.Last.At, v.Last.Phases.Total-v.Last.Phases.Resolve
			if _, known := s.reached.Load(v.Target); !known {
				s.reached.Store(v.Target, true)
			}
		}
		one.Suspected, one.Added = v.Suspected, v.Added
		if failed != nil && (*failed)[string(v.Target)] && (v.Stale || v.Suspected) {
			one.Failing, one.At = true, time.Time{}
		}
		one.Unreached = !v.Last.OK() && s.mayBePrivate(v.Target)
		one.Private = one.Unreached && v.Last.Reason.Failure() && !v.Last.Answered
		results[string(v.Target)] = one
	}
	s.probeCount.Store(int64(len(results)))
	s.pipeline.BackendState().Probed(results)
}

// pausedProbes returns the backends that are not probed, because only services in maintenance use them. Their
// failure would raise alerts and move clients. A backend that was already failing has to recover first.
func (s *Server) pausedProbes(l *snapshot.Live) map[string]bool {
	paused := l.BackendsInMaintenance()
	maps.DeleteFunc(paused, func(name string, _ bool) bool { return s.pipeline.BackendState().Failing(name) })
	return paused
}

// mayBePrivate reports whether a backend is in another location and has never been reached
// from this one.
func (s *Server) mayBePrivate(id healthprobe.TargetID) bool {
	_, reached := s.reached.Load(id)
	remote := s.remote.Load()
	return remote != nil && (*remote)[string(id)] && !reached
}

// failingAddresses returns the addresses of a backend whose probes fail.
// A new address gets traffic immediately, and is taken out if its first probe fails.
func failingAddresses(v *healthprobe.Verdict) (out []netip.Addr) {
	for i := range v.Addresses {
		if a := &v.Addresses[i]; a.Failing() {
			out = append(out, a.Addr.Unmap())
		}
	}
	return out
}

// ProbeResults returns the health status of each probed backend, by lower-case name.
func (s *Server) ProbeResults() map[string]*healthprobe.Verdict {
	all := s.probes.Verdicts()
	out := make(map[string]*healthprobe.Verdict, len(all))
	for i := range all {
		out[strings.ToLower(string(all[i].Target))] = &all[i]
	}
	return out
}

// failingBackends reports the backends and backend addresses that fail this gateway's
// probes. It omits disabled backends and backends in disabled locations, whose machines
// may have been stopped on purpose. Private backends are left to the gateways of their own
// location.
func (s *Server) failingBackends(l *snapshot.Live) (out []api.Problem) {
	if invalid := s.invalidProbes.Load(); invalid != nil {
		out = slices.Clone(*invalid)
	}
	unhealthy, _ := s.probes.Unhealthy()
	for i := range unhealthy {
		v := &unhealthy[i]
		name := string(v.Target)
		failing := len(failingAddresses(v))
		if why := v.Unavailable(); why != "" && !isDisabled(l, name) {
			out = append(out, cannotProbe(name, why))
		}
		switch {
		case v.Health != routing.Down && failing == 0, s.mayBePrivate(v.Target), isDisabled(l, name):
		case v.Health == routing.Down:
			state := fmt.Sprintf("is failing this gateway's health probes (%s)", v.Last.Reason)
			if v.Last.OK() {
				state = "passes this gateway's health probes again, but is not back in use yet"
			}
			out = append(out, api.NewProblem(catalogue.BackendDown, "backend/"+name,
				"backend %s %s; for details, run `meridian backend show %[1]s`", name, state).From(api.Instant(v.Since)))
		case failing < len(v.Addresses):
			out = append(out, api.NewProblem(catalogue.BackendAddressDown, "backend/"+name,
				"backend %s is failing this gateway's health probes at %d of its %d addresses; for details, run `meridian backend show %[1]s`", name, failing, len(v.Addresses)))
		}
	}
	return out
}

// isDisabled reports whether a backend or its location is disabled.
func isDisabled(l *snapshot.Live, name string) bool {
	status := intent.Target{Object: intent.BackendObject(strings.ToLower(name)), Property: intent.BackendStatus}
	i, listed := l.Index.BackendAt[name]
	return l.Outcome.At(status).Text == snapshot.Disabled ||
		listed && l.Assess(routing.LocationName(l.Service.Backends[i].Region)).OutOfService()
}

// backendProber probes the addresses that the gateway uses for a backend. It fails the
// probes of backends whose location is lost in a drill.
type backendProber struct{ apis *Server }

// failWithoutRoute turns a missing route into a failure. It says nothing about the backend
// itself, but this gateway's requests would fail in the same way.
func failWithoutRoute(r *healthprobe.Result) {
	if r.Reason != healthprobe.ReasonNoRoute {
		return
	}
	r.Reason = healthprobe.ReasonUnreachable
	for i := range r.Addresses {
		failWithoutRoute(&r.Addresses[i])
	}
}

// Probe implements healthprobe.Prober.
func (p backendProber) Probe(ctx context.Context, t healthprobe.Target) (r healthprobe.Result) {
	defer failWithoutRoute(&r)
	if p.apis.pipeline.Backends().Lost(string(t.ID)) {
		return healthprobe.Result{At: time.Now(), Reason: healthprobe.ReasonDrill, Detail: backend.ErrLost.Error()}
	}
	if service, ok := p.apis.pipeline.Backends().Service(string(t.ID)); ok {
		return p.apis.probePods(ctx, t, service)
	}
	names := backendNames{inUse: p.apis.pipeline.Backends().Addresses(string(t.ID)), names: p.apis.hosts}
	return names.probe(ctx, t, probeDialer{guard: p.apis.guard})
}

// backendNames finds the addresses of a backend for its probe. It prefers those in use,
// because the backend keeps them when its name no longer resolves.
type backendNames struct {
	inUse []netip.Addr
	names backend.Names
}

// probe probes the addresses. If none of them works, the backend may have moved, so its name
// is looked up again.
func (b backendNames) probe(ctx context.Context, t healthprobe.Target, dialer healthprobe.Dialer) healthprobe.Result {
	r := healthprobe.NewNetProber(healthprobe.ProberOptions{Resolver: b, Dialer: dialer}).Probe(ctx, t)
	if r.Reason.Failure() || r.Reason == healthprobe.ReasonNoRoute {
		b.names.Refresh(t.Host)
	}
	return r
}

// LookupAddrs implements healthprobe.Resolver.
func (b backendNames) LookupAddrs(ctx context.Context, host string) ([]netip.Addr, error) {
	if len(b.inUse) > 0 {
		return b.inUse, nil
	}
	return b.names.Addresses(ctx, host)
}

// probeDialer connects probes only to addresses that requests may be sent to.
type probeDialer struct {
	guard   *upstream.Guard
	targets map[netip.AddrPort]netip.AddrPort // replaces a Service's port with each pod's target port
}

// DialContext implements healthprobe.Dialer.
func (g probeDialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, fmt.Errorf("parsing the address to probe: %w", err)
	}
	return g.guard.Dial(ctx, network, cmp.Or(g.targets[to], to))
}

// ProbeSuspects probes the backends that have stopped responding to requests.
func (s *Server) ProbeSuspects() {
	for _, name := range s.pipeline.Backends().Suspects() {
		s.probes.Suspect(healthprobe.TargetID(name))
	}
}
