package edge

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/gateway/backend"
	"meridian/healthprobe"
	"meridian/node/current"
	"meridian/node/upstream"
	"meridian/routing"
)

// openProbes creates the monitor that probes backends, so that pools can skip unhealthy
// members. Each gateway probes independently and connects the same way as for requests:
// it uses the same addresses, and the same guard against forbidden ones.
func (ed *Edge) openProbes(s *apiServer) (err error) {
	prober := healthprobe.NewNetProber(healthprobe.ProberOptions{Resolver: backendNames{s.hosts}, Dialer: probeDialer{s.guard}})
	s.probes, err = healthprobe.New(healthprobe.Options{
		Node: ed.opts.Node, Location: ed.opts.Location, Logger: ed.opts.Logger.With("component", "backend probes"),
		Prober: backendProber{prober, s}, Notify: func(healthprobe.Row) { s.followProbes() },
	})
	if err == nil {
		ed.opts.Group.OnStop("backend probes", s.probes.Shutdown)
	}
	return err
}

// followProbes passes the probe results to the pools.
func (s *apiServer) followProbes() {
	results := map[string]backend.Probe{}
	for _, v := range s.probes.Verdicts() {
		one := backend.Probe{Failing: v.Health == routing.Down}
		if v.Last.OK() {
			one.At, one.Took = v.Last.At, v.Last.Phases.Total-v.Last.Phases.Resolve
		}
		results[string(v.Target)] = one
	}
	s.Probed(results)
}

// probeResults returns the health status of each probed backend, by lower-case name.
func (s *apiServer) probeResults() map[string]*api.BackendProbe {
	out := map[string]*api.BackendProbe{}
	for _, v := range s.probes.Verdicts() {
		last := v.Last
		if v.Trouble.Reason != "" {
			last = v.Trouble
		}
		out[strings.ToLower(string(v.Target))] = &api.BackendProbe{
			Health: v.Health.String(), Since: api.Instant(v.Since), At: api.Instant(last.At), Reason: string(last.Reason), Text: last.Detail,
		}
	}
	return out
}

// failingBackends reports the backends that fail this gateway's probes. It omits
// disabled backends and backends in disabled locations, whose machines may have been
// stopped on purpose.
func (ed *Edge) failingBackends(l *current.Live) (out []api.Problem) {
	if ed.apis == nil {
		return nil
	}
	for _, v := range ed.apis.probes.Verdicts() {
		name := string(v.Target)
		status := intent.Target{Object: intent.BackendObject(strings.ToLower(name)), Property: intent.BackendStatus}
		if v.Health != routing.Down || l.Outcome.At(status).Text == current.Disabled || inDisabledLocation(l, name) {
			continue
		}
		out = append(out, api.Problem{
			Severity: "warning", Code: "backend_down", Subject: "backend/" + name, Since: api.Instant(v.Since),
			Text: fmt.Sprintf("backend %s is failing this gateway's health probes (%s); for details, run `meridian backend show %s`", name, v.Last.Reason, name),
		})
	}
	return out
}

// inDisabledLocation reports whether a backend is in a disabled location.
func inDisabledLocation(l *current.Live, name string) bool {
	return slices.ContainsFunc(l.Service.Backends, func(b backend.Backend) bool {
		return b.Name == name && l.Off(routing.LocationName(b.Region))
	})
}

// backendProber fails the probes of backends whose location is lost in a drill.
type backendProber struct {
	next healthprobe.Prober
	apis *apiServer
}

// Probe implements healthprobe.Prober.
func (p backendProber) Probe(ctx context.Context, t healthprobe.Target) healthprobe.Result {
	if p.apis.Backends().Lost(string(t.ID)) {
		return healthprobe.Result{At: time.Now(), Reason: healthprobe.ReasonRefused, Detail: backend.ErrLost.Error()}
	}
	return p.next.Probe(ctx, t)
}

// backendNames looks up the hosts of backends for probes.
type backendNames struct{ names *upstream.Names }

// LookupAddrs implements healthprobe.Resolver.
func (b backendNames) LookupAddrs(ctx context.Context, host string) ([]netip.Addr, error) {
	return b.names.Addresses(ctx, host)
}

// probeDialer connects probes only to addresses that requests may be sent to.
type probeDialer struct{ guard *upstream.Guard }

// DialContext implements healthprobe.Dialer.
func (g probeDialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, fmt.Errorf("parsing the address to probe: %w", err)
	}
	return g.guard.Dial(ctx, network, to)
}
