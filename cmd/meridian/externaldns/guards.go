package externaldns

import (
	"context"
	"sync"

	"meridian/admin/api"
)

// listing classifies the last list of names that Kubernetes asked for.
type listing int

const (
	listingUnknown listing = iota // the provider has restarted during a synchronization
	listingHasNames
	listingLostLastName
	listingLostSeveralNames // and has been empty since
)

// next classifies a list by the number of its names, and of those that the cluster has in the plan.
func (l listing) next(wanted, published int) listing {
	switch {
	case wanted > 0:
		return listingHasNames
	case published > 1 || l == listingLostSeveralNames:
		return listingLostSeveralNames
	}
	return listingLostLastName
}

// endpointStates summarizes the endpoints of a profile.
type endpointStates struct {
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
		case own && !isPlaceholderName(e.Name):
			ownIPv4 = ownIPv4 || ipv4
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

// guard holds back the edits that could cause an outage, or undo an override.
func (p *Provider) guard(ctx context.Context, s *snapshot, edits []*edit) error {
	endpoints := sync.OnceValues(func() (map[string][]api.Endpoint, error) { return p.liveEndpoints(ctx) })
	for _, e := range edits {
		before := s.endpoints(e.current.Value)
		if len(before) == 0 || sameJSON(before, s.endpoints(e.next)) {
			continue
		}
		live, err := endpoints()
		if err != nil {
			return err
		}
		e.overrides = e.overrides.withLive(live[e.host])
		for i := range live[e.host] {
			if live[e.host][i].MonitorStatus == "Online" {
				e.online = append(e.online, canonical(live[e.host][i].Target))
			}
		}
		e.next = s.desired(e.current.Value, e.service, e.found)
		if len(e.targets) == 0 {
			e.guardRemoval(s.summarize(live[e.host]), p.listing)
		}
	}
	return nil
}

func (p *Provider) liveEndpoints(ctx context.Context) (map[string][]api.Endpoint, error) {
	all, err := p.options.Client.Profiles(ctx)
	out := map[string][]api.Endpoint{}
	for i := range all.Profiles {
		out[canonical(all.Profiles[i].FQDN)] = all.Profiles[i].Endpoints
	}
	return out, err
}

// guardRemoval decides whether a cluster may leave a profile. An empty listing may be due to a wrong filter.
// If the resources are really gone, their health checks show that.
// While the listing is empty, no profile is deleted, and a cluster with several names loses only failing
// endpoints.
func (e *edit) guardRemoval(states endpointStates, l listing) {
	switch {
	case l != listingHasNames && e.next == nil:
		e.found[reasonHeld] = "the profile is kept because ExternalDNS lists no names; remove it with meridian profile delete"
	case (l == listingUnknown || l == listingLostSeveralNames) && states.ownPassing:
		e.found[reasonHeld] = "the endpoint is kept until it fails its health check, because ExternalDNS lists no names"
	case e.next != nil && states.ownPassing && !states.otherUp:
		e.found[reasonHeld] = "the endpoint is kept until it fails its health check or another one is available"
	default:
		return
	}
	e.next = e.current.Value
}
