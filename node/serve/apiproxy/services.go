package apiproxy

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/gateway/backend"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/internal/kube"
	"meridian/node/base/problems"
	"meridian/node/state/snapshot"
	"meridian/node/state/upstream"
)

// openServices prepares the watches for backends that name a Kubernetes Service.
func (s *Server) openServices() {
	s.services = upstream.NewServices(upstream.ServicesOptions{
		Kubernetes: kube.Config{Pod: kube.CurrentPod(), Kubeconfig: s.opts.Config.Kubeconfig},
		Logger:     s.opts.Logger.With("component", "backend services"), Renew: func() { s.pipeline.BackendState().Renew() },
	})
	s.opts.Group.OnStop("watches of backend Services", s.services.Shutdown)
}

// ListingServices reports whether the gateway is still waiting for the first list of its
// backends' pods.
func (s *Server) ListingServices() bool { return s.pipeline != nil && s.services.Starting() }

// AddressSource describes where the addresses of a backend come from.
func (s *Server) AddressSource(b *backend.Status) upstream.Host {
	service, ok := s.pipeline.Backends().Service(b.Backend)
	if !ok {
		return s.BackendHost(b.URL)
	}
	out := upstream.Host{Name: service.Name, Source: "kubernetes"}
	if since, err := s.services.Stale(service); err != nil {
		out.Stale, out.At, out.Why = true, since, err.Error()
	}
	return out
}

// serviceProblems reports the Services that this gateway cannot follow or use.
func (s *Server) serviceProblems(l *snapshot.Live) (out []api.Problem) {
	for i := range l.Service.Backends {
		name := l.Service.Backends[i].Name
		service, ok := s.pipeline.Backends().Service(name)
		if !ok || service.Remote || isDisabled(l, name) {
			continue
		}
		add := func(code, format string, args ...any) *api.Problem {
			return problems.Collect(&out)(code, "backend/"+name, "backend %s %s", name, fmt.Sprintf(format, args...))
		}
		if since, err := s.services.Stale(service); err != nil {
			add(catalogue.BackendServiceStale, "is using its last known pods: %v", err).Since = api.Instant(since)
		}
		switch pods := s.services.Pods(service); {
		case pods == nil:
		case errors.Is(pods.Err, upstream.ErrNoReadyPods):
			add(catalogue.BackendNoPods, "is down: %v", pods.Err)
		case pods.Err != nil:
			add(catalogue.BackendServiceUnusable, "cannot be used: %v", pods.Err)
		case len(pods.Addrs) > backend.MaxPods:
			add(catalogue.BackendTooManyPods,
				"uses only %d of its Service's %d ready pods; split the Service, or remove resolve: kubernetes to use its cluster IP", backend.MaxPods, len(pods.Addrs))
		}
	}
	return out
}

// localProbes returns the probes without those of Services in other locations. The result must not be modified.
func (s *Server) localProbes(all []healthprobe.Target) []healthprobe.Target {
	isRemote := func(t healthprobe.Target) bool {
		service, _ := s.pipeline.Backends().Service(string(t.ID))
		return service.Remote
	}
	if !slices.ContainsFunc(all, isRemote) {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), isRemote)
}

// probePods probes the pods of a Service. A probe of the Service's port goes to each pod's
// target port, and any other port is used unchanged.
func (s *Server) probePods(ctx context.Context, t healthprobe.Target, service backend.Service) healthprobe.Result {
	s.services.Wait(ctx, service)
	pods := s.services.Pods(service)
	if pods == nil || len(pods.Addrs) == 0 {
		return healthprobe.Result{At: time.Now(), Reason: healthprobe.ReasonNoAddress, Detail: "the Service has no ready pods"}
	}
	queriesService := slices.ContainsFunc(t.Parts(), func(p healthprobe.Target) bool {
		return p.Check.Protocol == healthprobe.DNS && p.Check.Port == service.Port
	})
	var names backendNames
	dialer := probeDialer{guard: s.guard, targets: map[netip.AddrPort]netip.AddrPort{}}
	for _, a := range pods.Addrs {
		names.inUse = append(names.inUse, a.Addr())
		if service.Protocol == "TCP" || queriesService {
			dialer.targets[netip.AddrPortFrom(a.Addr(), service.Port)] = a
		}
	}
	return healthprobe.NewNetProber(healthprobe.ProberOptions{Resolver: names, Dialer: dialer}).Probe(ctx, t)
}
