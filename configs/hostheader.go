package configs

import (
	"cmp"
	"slices"
	"strings"

	"meridian/gateway/backend"
	"meridian/gateway/pipeline"
	"meridian/healthprobe"
	"meridian/routing"
)

// hostHeader converts the key of that name.
func (c *compiler) hostHeader(value string) backend.HostHeader {
	switch value {
	case "client":
		return backend.HostOfClient
	case "backend":
		return backend.HostOfURL
	}
	return c.defaults.hostHeader
}

// LeadsToGateways reports whether a host name belongs to a profile that can answer with gateways.
func (s *Service) LeadsToGateways(host string) bool {
	id, match := s.ProfileOf(host)
	found := []routing.ProfileID{id}
	for i := 0; match == HostDeclared && i < len(found); i++ {
		for _, e := range s.Plan.Profiles[found[i]].Endpoints {
			if e.Target.Kind == routing.TargetLocation || e.Target.Kind == routing.TargetGateway {
				return true
			}
			if child, ok := s.profileAt[e.Target.Profile]; ok && !slices.Contains(found, routing.ProfileID(child)) {
				found = append(found, routing.ProfileID(child))
			}
		}
	}
	return false
}

// hostHeaders completes the Host headers of backends and their probes. They depend on the rest of the
// document, so they cannot be part of a backend that later plans reuse.
func (c *compiler) hostHeaders() {
	gateway, probes := pipeline.Config{LeadsToGateways: c.out.LeadsToGateways}, c.out.Probes
	names, fallback := c.publicNames()
	for i := range c.out.Backends {
		b := &c.out.Backends[i]
		if b.URL == nil {
			continue // the document is invalid
		}
		b.HostHeader = gateway.HostHeaderFor(b.URL, b.HostHeader)
		if len(probes) > 0 && string(probes[0].ID) == b.Name { // both lists have the order of the document
			host, public := b.URL.Host, b.HostHeader.KeepsClients(b.URL)
			if public {
				host = cmp.Or(names[b.Name], fallback)
			}
			setProbeHeaders(&probes[0], host, public)
			probes = probes[1:]
		}
	}
}

// setProbeHeaders sets the Host header of the checks that backendCheck has left without one. With a public name,
// they also claim to use HTTPS, because an application that requires it would redirect them even while it is broken.
func setProbeHeaders(t *healthprobe.Target, host string, public bool) {
	check, scheme := &t.Check, healthprobe.Header{Name: "X-Forwarded-Proto", Value: "https"}
	if check.Protocol.Takes(healthprobe.SettingHeaders) {
		check.Host = cmp.Or(check.Host, host)
	}
	isScheme := func(h healthprobe.Header) bool { return strings.EqualFold(h.Name, scheme.Name) }
	hasRoom := len(check.Headers) < healthprobe.MaxHeaders
	if public && check.Protocol.IsHTTP() && hasRoom && !slices.ContainsFunc(check.Headers, isScheme) {
		check.Headers = append(slices.Clip(check.Headers), scheme)
	}
	t.Additional = slices.Clone(t.Additional) // it is shared with other plans
	for i := range t.Additional {
		setProbeHeaders(&t.Additional[i], host, public)
	}
}

// publicNames returns the name by which clients reach each backend, through the first API that uses it. The
// fallback is the name of the gateway profile.
func (c *compiler) publicNames() (byBackend map[string]string, fallback string) {
	fallback = c.publicName(c.hostsOf(c.gatewayName()))
	members := map[string][]backend.Member{}
	for i := range c.out.Pools {
		members[c.out.Pools[i].Name] = c.out.Pools[i].Members
	}
	byBackend = map[string]string{}
	for i := len(c.out.APIs) - 1; i >= 0; i-- {
		a := &c.out.APIs[i]
		name := c.publicName(a.Hosts)
		byBackend[a.Backend] = name
		for _, m := range members[a.Backend] {
			byBackend[m.Backend] = name
		}
	}
	return byBackend, fallback
}

// hostsOf returns a profile's own name, and its entries in hostnames.
func (c *compiler) hostsOf(profile routing.ProfileName) []string {
	hosts := []string{c.out.HostOf(profile)}
	for _, h := range c.hostnames {
		if h.profile == profile {
			hosts = append(hosts, hostText(h.name))
		}
	}
	return hosts
}

// publicName prefers a host outside the zone, because the one inside is then only the target of a CNAME record.
func (c *compiler) publicName(hosts []string) string {
	if len(hosts) == 0 {
		return ""
	}
	outside := func(host string) bool { return !strings.HasSuffix("."+host+".", "."+string(c.zone)) }
	return strings.Replace(hosts[max(0, slices.IndexFunc(hosts, outside))], "*", "health-check", 1)
}
