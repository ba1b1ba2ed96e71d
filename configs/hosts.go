package configs

import (
	"strings"

	"meridian/routing"
)

// HostOf returns the host name of a profile, without a trailing dot.
func (s *Service) HostOf(profile routing.ProfileName) string {
	if len(s.Zones) == 0 { // the document is invalid
		return ""
	}
	name, _ := s.Zones[0].Origin.Child(string(profile)) // the compiler reports names that are too long
	return strings.TrimSuffix(string(name), ".")
}

// indexHosts fills Service.Hosts.
func (c *compiler) indexHosts() {
	c.out.Hosts = map[string]routing.ProfileID{}
	for i := range c.out.Zones {
		for name, id := range c.out.Zones[i].Profiles {
			c.out.Hosts[strings.TrimSuffix(string(name), ".")] = id
		}
	}
	for _, name := range c.out.Aliases {
		c.out.Hosts[strings.TrimSuffix(string(name), ".")] = routing.ProfileID(c.byName[c.gatewayName()])
	}
}

// profilesOfPattern lists the profiles that receive requests for one of an API's hosts.
func (c *compiler) profilesOfPattern(pattern string) (out []routing.ProfileID) {
	if id, known := c.out.Hosts[pattern]; known {
		out = append(out, id)
	}
	if suffix, wildcard := strings.CutPrefix(pattern, "*"); wildcard {
		for host, id := range c.out.Hosts {
			if strings.HasSuffix(host, suffix) {
				out = append(out, id)
			}
		}
	}
	if gateway, exists := c.byName[c.gatewayName()]; exists && len(out) == 0 {
		out = append(out, routing.ProfileID(gateway))
	}
	return out
}
