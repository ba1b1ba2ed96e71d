package configs

import (
	"slices"
	"strings"
	"sync"

	"meridian/gateway/backend"
	"meridian/gateway/pipeline"
	"meridian/healthprobe"
	"meridian/routing"
)

// maxProbeNames limits the Host headers that one probe tries.
const maxProbeNames = 5

// hostHeader converts the key of that name.
func hostHeader(value string) backend.HostHeader {
	switch value {
	case "client":
		return backend.HostOfClient
	case "backend":
		return backend.HostOfURL
	}
	return backend.HostByScheme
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
func (c *hostCompiler) hostHeaders() {
	gateway, probes := pipeline.Config{LeadsToGateways: c.out.LeadsToGateways}, c.out.Probes
	publicNames := sync.OnceValues(c.publicNames)
	for i := range c.out.Backends {
		b := &c.out.Backends[i]
		if b.URL == nil {
			continue // the document is invalid
		}
		b.HostHeader = gateway.HostHeaderFor(b.URL, b.HostHeader)
		if len(probes) > 0 && string(probes[0].ID) == b.Name { // both lists have the order of the document
			hosts, public := []string{b.URL.Host}, b.HostHeader.KeepsClients(b.URL)
			if public {
				names, fallback := publicNames()
				if hosts = names[b.Name]; hosts == nil {
					hosts = fallback
				}
			}
			setProbeHeaders(&probes[0], hosts, public)
			probes = probes[1:]
		}
	}
}

// setProbeHeaders sets the Host header of the checks that backendCheck has left without one. With a public name,
// they also claim to use HTTPS, because an application that requires it would redirect them even while it is broken.
func setProbeHeaders(t *healthprobe.Target, hosts []string, public bool) {
	check, scheme := &t.Check, healthprobe.Header{Name: "X-Forwarded-Proto", Value: "https"}
	if check.Protocol.Takes(healthprobe.SettingHeaders) && check.Host == "" {
		check.Host, check.OtherHosts = hosts[0], append([]string(nil), hosts[1:]...)
	}
	isScheme := func(h healthprobe.Header) bool { return strings.EqualFold(h.Name, scheme.Name) }
	hasRoom := len(check.Headers) < healthprobe.MaxHeaders
	if public && check.Protocol.IsHTTP() && hasRoom && !slices.ContainsFunc(check.Headers, isScheme) {
		check.Headers = append(slices.Clip(check.Headers), scheme)
	}
	t.Additional = slices.Clone(t.Additional) // it is shared with other plans
	for i := range t.Additional {
		setProbeHeaders(&t.Additional[i], hosts, public)
	}
}

// publicNames returns the names by which clients reach each backend, beginning with the preferred name of the
// first API that uses it. The fallback holds the names of the gateway profile.
func (c *hostCompiler) publicNames() (byBackend map[string][]string, fallback []string) {
	hostnames := map[routing.ProfileName][]string{}
	for _, h := range c.zones.hostnames {
		hostnames[h.profile] = c.probeNames(nil, append(hostnames[h.profile], hostText(h.name)))
	}
	hostsOf := func(p routing.ProfileName) []string { return append([]string{c.out.HostOf(p)}, hostnames[p]...) }
	members := map[string][]backend.Member{}
	for i := range c.out.Pools {
		members[c.out.Pools[i].Name] = c.out.Pools[i].Members
	}
	byBackend, fallback = map[string][]string{}, c.probeNames(nil, hostsOf(c.gatewayName()))
	for i := range c.out.APIs {
		a, ofProfile := &c.out.APIs[i], fallback
		names := c.probeNames(nil, a.Hosts)
		if len(names) > 0 {
			if id, match := c.out.ProfileOf(names[0]); match > HostFallback {
				ofProfile = hostsOf(c.out.Plan.Profiles[id].Name)
			}
		}
		names = c.probeNames(names, ofProfile)
		for _, m := range append([]backend.Member{{Backend: a.Backend}}, members[a.Backend]...) {
			if earlier := byBackend[m.Backend]; earlier == nil {
				byBackend[m.Backend] = names
			} else {
				byBackend[m.Backend] = c.probeNames(earlier, names)
			}
		}
	}
	return byBackend, fallback
}

// probeNames adds hosts to a copy of names, up to maxProbeNames. It prefers hosts outside the zone, because one
// inside is then usually only the target of a CNAME record, but it keeps the last place for one inside.
func (c *hostCompiler) probeNames(names, hosts []string) []string {
	names = slices.Clip(names)
	add := func(inside bool, limit int) {
		for _, host := range hosts {
			host = strings.Replace(host, "*", "health-check", 1)
			fits := len(names) < limit && !slices.Contains(names, host)
			if fits && strings.HasSuffix("."+host+".", "."+string(c.zone)) == inside {
				names = append(names, host)
			}
		}
	}
	add(false, maxProbeNames-1)
	add(true, maxProbeNames)
	return names
}
