package configs

import (
	"cmp"
	"slices"
	"strings"

	"meridian/gateway/backend"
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

// setProbeHosts gives a public name to the backend probes that backendCheck has left without a Host header.
func (c *compiler) setProbeHosts() {
	if len(c.out.Probes) == 0 {
		return
	}
	names, fallback := c.publicNames()
	for i := range c.out.Probes {
		t := &c.out.Probes[i]
		set := func(check *healthprobe.Check) {
			if check.Protocol.Takes(healthprobe.SettingHeaders) {
				check.Host = cmp.Or(check.Host, names[string(t.ID)], fallback)
			}
		}
		set(&t.Check)
		t.Additional = slices.Clone(t.Additional) // it is shared with other plans
		for j := range t.Additional {
			set(&t.Additional[j].Check)
		}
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
