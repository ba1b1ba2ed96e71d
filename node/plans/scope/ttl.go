package scope

import (
	"fmt"
	"slices"

	"meridian/routing"
)

// A team can always use these TTLs, in seconds.
const (
	freeLocationTTL = 60    // for a profile that returns locations
	freeTTL         = 86400 // for any other; it is the default TTL of a zone's NS records
)

// checkTTLs rejects raising the largest TTL of the plan, because others have to wait for it.
func (c change) checkTTLs() error {
	locationLimit, limit := uint32(freeLocationTTL), uint32(freeTTL)
	for i := range c.before.service.Plan.Profiles {
		p := &c.before.service.Plan.Profiles[i]
		if limit = max(limit, p.TTL); returnsLocations(p) {
			locationLimit = max(locationLimit, p.TTL)
		}
	}
	for i := range c.after.service.Plan.Profiles {
		p := &c.after.service.Plan.Profiles[i]
		most, why := limit, "DNSSEC key rollovers wait for the largest TTL"
		if returnsLocations(p) {
			most, why = locationLimit, "every gateway waits for the largest TTL before it stops"
		}
		if p.TTL > most {
			return fmt.Errorf("%s would have a ttl of %d, but more than %d requires an unrestricted token, because %s",
				profile.named(string(p.Name)), p.TTL, most, why)
		}
	}
	return nil
}

func returnsLocations(p *routing.Profile) bool {
	return slices.ContainsFunc(p.Endpoints, func(e routing.Endpoint) bool { return e.Target.Kind == routing.TargetLocation || e.Bound })
}
