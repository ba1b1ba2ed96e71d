package healthprobe

import (
	"slices"
	"strings"
)

const (
	// headerProbe marks the probes of gateways. A gateway does not relay them when its backends
	// fail, because they would then measure another location.
	headerProbe = "Meridian-Probe"

	// headerUnhealthy lists the services that have too few healthy backends behind a gateway.
	// It has keys of equal length, separated by commas, or "none" or "all".
	headerUnhealthy = "Meridian-Unhealthy"
	detailUnhealthy = "the gateway reports that too few backends of this service are healthy"
)

func (x *exchange) unhealthyServices() string {
	if !x.target.Check.Gateway {
		return ""
	}
	return x.response.Header.Get(headerUnhealthy)
}

func listsService(unhealthy, service string) bool {
	return service != "" && (unhealthy == "all" || strings.Contains(unhealthy, service))
}

// forService derives the result for a Target.Service from that for the gateway itself.
func (r Result) forService(service string) Result {
	if r.OK() && listsService(r.unhealthy, service) {
		r.Reason, r.Detail = ReasonStatus, detailUnhealthy
	}
	r.Addresses = slices.Clone(r.Addresses)
	for i := range r.Addresses {
		a := r.Addresses[i].forService(service)
		if r.Addresses[i] = a; a.OK() && !r.OK() {
			r.Addr, r.Status, r.Reason, r.Detail = a.Addr, a.Status, a.Reason, a.Detail
		}
	}
	return r
}

// isServiceOf reports whether t stands for a service behind a gateway.
func (t Target) isServiceOf(gateway Target) bool {
	return t.Service != "" && gateway.Service == "" && t.Shared != "" && t.Shared == gateway.Shared
}
