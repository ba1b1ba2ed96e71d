package current

import (
	"slices"
	"strings"

	"meridian/configs"
	"meridian/routing"
)

// BackendHealth says which backends cannot be used in their own locations. In the zero value, all can.
type BackendHealth struct {
	service *configs.Service
	members map[string][]locatedBackend // of each pool and backend, by its name in lower case
}

// locatedBackend is the state of a backend in its own location.
type locatedBackend struct {
	location routing.LocationName
	down     bool
}

// BackendHealth takes, for each location, the backends that each of its gateways reports as unusable.
func (l *Live) BackendHealth(unusable map[routing.LocationName][]map[string]bool) BackendHealth {
	backends, anyDown := make([]locatedBackend, len(l.Index.Backends)), false
	for i, name := range l.Index.Backends {
		at := routing.LocationName(l.Service.Backends[i].Region)
		usable := len(unusable[at]) == 0 || slices.ContainsFunc(unusable[at], func(set map[string]bool) bool { return !set[name] })
		backends[i], anyDown = locatedBackend{at, !usable}, anyDown || !usable
	}
	if !anyDown {
		return BackendHealth{}
	}
	members := map[string][]locatedBackend{}
	for i, name := range l.Index.Backends {
		members[name] = backends[i : i+1]
	}
	for i := range l.Service.Pools {
		pool := strings.ToLower(l.Service.Pools[i].Name)
		for _, m := range l.Service.Pools[i].Members {
			members[pool] = append(members[pool], members[strings.ToLower(m.Backend)]...)
		}
	}
	return BackendHealth{l.Service, members}
}

// Bypassed lists the locations in which all backends of a profile's APIs are unusable.
func (b BackendHealth) Bypassed(profile routing.ProfileID) (out []routing.LocationName) {
	if b.service == nil {
		return nil
	}
	working := map[routing.LocationName]bool{}
	for _, api := range b.service.Uses[profile].APIs {
		for _, m := range b.members[strings.ToLower(b.service.APIs[api].Backend)] {
			if !m.down {
				working[m.location] = true
			} else if !slices.Contains(out, m.location) {
				out = append(out, m.location)
			}
		}
	}
	return slices.DeleteFunc(out, func(at routing.LocationName) bool { return working[at] })
}
