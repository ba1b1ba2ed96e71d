package backend

import (
	"context"
	"net/netip"
	"time"
)

// MaxPods is the number of a Service's pods that a backend uses at most.
const MaxPods = 1000

// Service identifies one port of a Kubernetes Service. The zero value means no Service.
type Service struct {
	Namespace string // empty for the gateway's own namespace
	Name      string
	Port      uint16
	PortName  string // takes precedence over Port
	Protocol  string // TCP or UDP
	Remote    bool   // it is in another location's cluster, so this gateway cannot use it
}

// Pods is an immutable snapshot of the pods behind a Service port.
type Pods struct {
	Addrs []netip.AddrPort
	Names map[netip.AddrPort]string // pod names, where known
	Err   error                     // why no pod is ready; Addrs may then hold terminating pods that still serve
}

// Services finds the pods of Kubernetes Services. An implementation must call
// Backends.Renew whenever they change.
type Services interface {
	// Pods returns the same pointer until the pods change, or nil if they are unknown. It
	// does not block.
	Pods(s Service) *Pods
	// Wait blocks until the first attempt to list the pods has finished or ctx ends.
	Wait(ctx context.Context, s Service)
}

// followPods updates the addresses of a Service's origin without blocking, and returns
// them. It checks again after each update, in case it has overwritten a newer one.
func (o *origin) followPods(now time.Time) *addressList {
	for {
		r, pods := o.current.Load(), o.options.Services.Pods(o.service)
		if pods == nil || r != nil && r.pods == pods {
			return r
		}
		o.setAddresses(&addressList{found: pods.Addrs, pods: pods}, pods.Err, now)
	}
}

// noReadyPods reports whether the origin is a Service that is known to have no ready pod
// at an allowed address.
func (o *origin) noReadyPods() bool {
	if o.service.Name == "" {
		return false
	}
	r := o.current.Load()
	return r != nil && (r.pods.Err != nil || len(r.all) == 0)
}

// podName returns the name of the pod at a, or "" if there is none.
func (r *addressList) podName(a *address) string {
	if r.pods == nil {
		return ""
	}
	return r.pods.Names[a.addr]
}

// Service returns the Service of the named backend, if it has one.
func (s *Set) Service(name string) (Service, bool) {
	t, known := s.Find(name)
	if !known || t.single == nil {
		return Service{}, false
	}
	return t.single.origin.service, t.single.origin.service.Name != ""
}
