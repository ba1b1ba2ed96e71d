package scope

import (
	"strings"
)

// ownersOfHosts returns the owners of an API with these hosts.
func (x *Index) ownersOfHosts(patterns []string) (owners []string) {
	if len(patterns) == 0 {
		return []string{cluster}
	}
	for _, pattern := range patterns {
		owners = append(owners, x.ownerOfHost(pattern))
		if suffix, wildcard := strings.CutPrefix(pattern, "*"); wildcard {
			for host := range x.service.Hosts {
				if strings.HasSuffix(host, suffix) {
					owners = append(owners, x.ownerOfHost(host))
				}
			}
		}
	}
	return owners
}

// ownerOfHost returns the profile of a host name, or cluster if it has none.
func (x *Index) ownerOfHost(host string) string {
	id, known := x.service.Hosts[host]
	if !known {
		return cluster
	}
	return string(x.service.Plan.Profiles[id].Name)
}
