package scope

import (
	"meridian/configs"
	"meridian/routing"
)

// ownersOfHosts returns the owners of an API with these hosts.
// An API belongs to no team if it has no hosts, or if one of them is unassigned.
func (x *Index) ownersOfHosts(patterns []string) (owners []string) {
	if len(patterns) == 0 {
		return []string{cluster}
	}
	for _, pattern := range patterns {
		owners = append(owners, x.ownerOfHost(pattern))
		for _, id := range x.service.ProfilesOf(pattern) {
			owners = append(owners, x.nameOf(id))
		}
	}
	return owners
}

// ownerOfHost returns the profile of a host name, or cluster if the name is unassigned.
func (x *Index) ownerOfHost(host string) string {
	if id, match := x.service.ProfileOf(host); match > configs.HostFallback {
		return x.nameOf(id)
	}
	return cluster
}

func (x *Index) nameOf(id routing.ProfileID) string { return string(x.service.Plan.Profiles[id].Name) }

// profile resolves any spelling of a profile's name. The profile need not exist.
func (x *Index) profile(text string) object {
	return profile.named(ProfileName(x.service, text))
}

// ProfileName returns the name under which a token stores a profile, which need not exist.
func ProfileName(s *configs.Service, text string) string {
	if text == "" {
		return ""
	}
	return string(configs.CanonicalProfileName(string(s.Zones[0].Origin), string(s.ProfileName(text))))
}
