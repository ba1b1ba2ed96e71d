package externaldns

import (
	"context"
	"slices"
	"strings"
	"sync"

	"meridian/admin/api"
)

// maxProfiles is the most that the admin API lists.
const maxProfiles = 10000

// endpointStates summarizes the endpoints of a profile.
type endpointStates struct {
	ownEnabled bool
	ownPassing bool // an endpoint of this cluster is not known to fail its check
	otherUp    bool // another endpoint can take over the clients
}

func (o owner) summarize(endpoints []api.Endpoint) (s endpointStates) {
	var ownIPv4, otherIPv4 bool
	s.ownPassing = len(endpoints) == 0
	for i := range endpoints {
		e := &endpoints[i]
		own, ipv4 := clusterOf(e.Name) == o.cluster, recordType(e.Target) != "AAAA"
		switch {
		case own && !strings.HasSuffix(e.Name, unusedIPv6):
			ownIPv4 = ownIPv4 || ipv4
			s.ownEnabled = s.ownEnabled || e.Status == "Enabled"
			s.ownPassing = s.ownPassing || e.MonitorStatus != "Degraded"
		case e.Tier == "available" && e.MonitorStatus != "CheckingEndpoint":
			s.otherUp, otherIPv4 = true, otherIPv4 || ipv4
		}
	}
	if ownIPv4 {
		s.otherUp = otherIPv4
	}
	return s
}

// guard holds back the edits that could cause an outage, or return a disabled cluster to service.
func (p *Provider) guard(ctx context.Context, s *snapshot, edits []*edit) error {
	emptyListing := !slices.ContainsFunc(edits, func(e *edit) bool { return len(e.targets) > 0 }) &&
		len(edits) >= len(s.hosts())
	p.massRemoval = emptyListing && (p.massRemoval || len(edits) > 1)
	endpoints := sync.OnceValues(func() (map[string][]api.Endpoint, error) { return p.liveEndpoints(ctx) })
	for _, e := range edits {
		before, after := s.countInUse(e.current.Value), s.countInUse(e.next)
		if before == 0 || after > 0 && after <= before {
			continue
		}
		live, err := endpoints()
		if err != nil {
			return err
		}
		states := s.summarize(live[e.host])
		if after == 0 {
			e.guardRemoval(states, emptyListing, p.massRemoval)
		} else if !states.ownEnabled {
			e.noGrowth = true
			e.next = s.desired(e.current.Value, e.service, e.found)
			e.found[reasonHeld] = "no further addresses are added while this cluster's endpoints are disabled"
		}
	}
	return nil
}

func (o owner) countInUse(profile object) int {
	return len(slices.DeleteFunc(o.endpoints(profile), isPlaceholder))
}

func (p *Provider) liveEndpoints(ctx context.Context) (map[string][]api.Endpoint, error) {
	all, err := p.options.Client.Profiles(ctx, maxProfiles)
	out := map[string][]api.Endpoint{}
	for i := range all.Profiles {
		out[canonical(all.Profiles[i].FQDN)] = all.Profiles[i].Endpoints
	}
	return out, err
}

// guardRemoval decides whether a cluster may leave a profile. An empty listing may be due to a wrong filter.
// If the resources are really gone, their health checks show that.
func (e *edit) guardRemoval(states endpointStates, emptyListing, massRemoval bool) {
	switch {
	case emptyListing && e.next == nil:
		e.found[reasonHeld] = "the profile is kept because ExternalDNS lists no names; remove it with meridian profile delete"
	case massRemoval && states.ownPassing:
		e.found[reasonHeld] = "the endpoint is kept until it fails its health check, because ExternalDNS lists no names"
	case e.next != nil && states.ownPassing && !states.otherUp:
		e.found[reasonHeld] = "the endpoint is kept until it fails its health check or another one is available"
	default:
		return
	}
	e.next = e.current.Value
}
