package upstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"meridian/gateway/backend"
	"meridian/internal/await"
	"meridian/internal/kube"
)

// Services implements backend.Services. It watches each Service of the plan and its
// EndpointSlices, and keeps the last known pods while the API server is unavailable.
type Services struct {
	opts    ServicesOptions
	remote  *backend.Pods // the result for Services of other locations
	outside *backend.Pods // the result if this node has no access to Kubernetes
	running sync.WaitGroup

	mu      sync.Mutex // also guards the fields of the watches
	watches map[serviceKey]*serviceWatch
	started bool // the Services of an earlier plan have been listed
	stopped bool
}

// ServicesOptions configures Services.
type ServicesOptions struct {
	Kubernetes kube.Config
	Logger     *slog.Logger
	Renew      func() // called when the pods of a Service may have changed
}

type serviceKey struct{ namespace, name string }

func keyOf(s backend.Service) serviceKey { return serviceKey{s.Namespace, s.Name} }

// String names the Service in messages.
func (k serviceKey) String() string {
	if k.namespace == "" {
		return "Service " + k.name
	}
	return "Service " + k.namespace + "/" + k.name
}

// serviceWatch holds the state of one Service, for all backends that use it.
type serviceWatch struct {
	key       serviceKey
	cancel    func()
	attempted chan struct{} // closed once pending is false
	service   listing[kube.Service]
	slices    listing[kube.EndpointSlice]
	pods      map[backend.Service]*backend.Pods // cache, cleared at each change
}

// listing is the latest result of a kube.Watch.
type listing[T any] struct {
	items    []T
	listed   bool      // a list has succeeded
	err      error     // why items is not up to date
	failedAt time.Time // when the current series of errors began
}

// pending reports whether one of the first two lists is still running.
func (w *serviceWatch) pending() bool {
	return !w.service.listed && w.service.err == nil || !w.slices.listed && w.slices.err == nil
}

// NewServices returns a Services that watches nothing until Follow is called.
func NewServices(o ServicesOptions) *Services {
	return &Services{
		opts:   o,
		remote: &backend.Pods{Err: errors.New("the Service is in another location, and only that location's gateways can reach its pods")},
		outside: &backend.Pods{Err: errors.New("this gateway does not run in Kubernetes; set gateway.backends.kubeconfig in the node file, " +
			"or set the backend's region to the location of its cluster")},
	}
}

// Follow replaces the watched Services with those of a plan's backends.
func (s *Services) Follow(backends []backend.Backend) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := map[serviceKey]*serviceWatch{}
	for i := range backends {
		key := keyOf(backends[i].Service)
		if key.name == "" || backends[i].Service.Remote || next[key] != nil || s.stopped || !s.opts.Kubernetes.Available() {
			continue
		}
		if next[key] = s.watches[key]; next[key] == nil {
			next[key] = s.startWatch(key)
		}
	}
	for key, w := range s.watches {
		if next[key] == nil {
			w.cancel()
		}
	}
	s.started = !s.starting()
	s.watches = next
}

// Shutdown stops all watches.
func (s *Services) Shutdown(context.Context) error {
	s.mu.Lock()
	s.stopped = true
	s.mu.Unlock()
	s.Follow(nil)
	s.running.Wait()
	return nil
}

func (s *Services) startWatch(key serviceKey) *serviceWatch {
	ctx, cancel := context.WithCancel(context.Background())
	w := &serviceWatch{key: key, cancel: cancel, attempted: make(chan struct{}), pods: map[backend.Service]*backend.Pods{}}
	s.running.Go(func() {
		kube.Watch(ctx, s.opts.Kubernetes, kube.ServiceQuery(key.namespace, key.name), updater(s, w, &w.service))
	})
	s.running.Go(func() {
		kube.Watch(ctx, s.opts.Kubernetes, kube.EndpointSliceQuery(key.namespace, key.name), updater(s, w, &w.slices))
	})
	return w
}

// updater returns the callback for kube.Watch that maintains l, which is a field of w.
func updater[T any](s *Services, w *serviceWatch, l *listing[T]) func([]T, error) {
	return func(items []T, err error) {
		s.mu.Lock()
		wasPending, wasFailing := w.pending(), l.err != nil
		if l.err = err; err == nil {
			l.items, l.listed = items, true
		}
		if err != nil && !wasFailing {
			l.failedAt = time.Now()
		}
		clear(w.pods)
		if wasPending && !w.pending() {
			close(w.attempted)
		}
		s.mu.Unlock()
		if err != nil && !wasFailing {
			s.opts.Logger.Warn("kubernetes watch failed", "service", w.key.name, "namespace", w.key.namespace, "error", err)
		}
		s.opts.Renew()
	}
}

// Pods implements backend.Services.
func (s *Services) Pods(want backend.Service) *backend.Pods {
	switch {
	case want.Remote:
		return s.remote
	case !s.opts.Kubernetes.Available():
		return s.outside
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.watches[keyOf(want)]
	switch {
	case w == nil || w.pending():
		return nil
	case w.pods[want] != nil:
	case !w.service.listed || !w.slices.listed:
		w.pods[want] = &backend.Pods{Err: cmp.Or(w.service.err, w.slices.err)}
	case len(w.service.items) == 0:
		w.pods[want] = &backend.Pods{Err: missingServiceError(w.key)}
	default:
		w.pods[want] = selectPods(want, &w.service.items[0], w.slices.items)
	}
	return w.pods[want]
}

// Lookup returns the pods of a Service, even if the active plan does not use it.
func (s *Services) Lookup(ctx context.Context, want backend.Service) *backend.Pods {
	if pods := s.Pods(want); pods != nil {
		return pods
	}
	once := NewServices(ServicesOptions{Kubernetes: s.opts.Kubernetes, Logger: slog.New(slog.DiscardHandler), Renew: func() {}})
	defer func() { _ = once.Shutdown(ctx) }() // it cannot fail
	once.Follow([]backend.Backend{{Service: want}})
	once.Wait(ctx, want)
	return cmp.Or(once.Pods(want), &backend.Pods{Err: fmt.Errorf("the Kubernetes API server did not list %s in time", keyOf(want))})
}

func missingServiceError(key serviceKey) error {
	if key.namespace == "" {
		return fmt.Errorf("%s does not exist in the gateway's namespace; for another namespace, use the host %s.NAMESPACE", key, key.name)
	}
	return fmt.Errorf("%s does not exist", key)
}

// Wait implements backend.Services.
func (s *Services) Wait(ctx context.Context, want backend.Service) {
	s.mu.Lock()
	w := s.watches[keyOf(want)]
	s.mu.Unlock()
	if w != nil && !want.Remote {
		_ = await.Done(ctx, w.attempted)
	}
}

// Listed reports whether the pods of a Service have ever been listed.
func (s *Services) Listed(want backend.Service) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.watches[keyOf(want)]
	return w != nil && w.service.listed && w.slices.listed
}

// Stale returns since when and why the known pods of a Service are no longer being updated.
// The error is nil if they are up to date.
func (s *Services) Stale(want backend.Service) (since time.Time, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w := s.watches[keyOf(want)]; w != nil && !want.Remote && w.service.listed && w.slices.listed {
		if w.slices.err != nil {
			return w.slices.failedAt, w.slices.err
		}
		return w.service.failedAt, w.service.err
	}
	return time.Time{}, nil
}

// Starting reports whether the Services of the first plan are still being listed. Services
// that a later plan adds do not count, because all gateways would become unready together.
// The gateway is not ready until each first list has succeeded or failed, which takes at most 10 s.
func (s *Services) Starting() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.starting()
}

// starting implements Starting. The caller holds mu.
func (s *Services) starting() bool {
	if s.started || !s.opts.Kubernetes.Available() {
		return false
	}
	for _, w := range s.watches {
		if w.pending() {
			return true
		}
	}
	return s.watches == nil // Follow has not been called yet
}
