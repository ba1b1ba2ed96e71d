package scope

import (
	"fmt"
)

// maxTTL returns the largest TTL that a team may give to a profile.
func (c change) maxTTL() uint32 {
	limit := c.before.service.MaxTeamTTL
	for i := range c.before.service.Plan.Profiles {
		limit = max(limit, c.before.service.Plan.Profiles[i].TTL)
	}
	return limit
}

// checkTTLs rejects raising the largest TTL of the plan beyond safety.maxTeamTTL.
func (c change) checkTTLs() error {
	limit := c.maxTTL()
	for i := range c.after.service.Plan.Profiles {
		if p := &c.after.service.Plan.Profiles[i]; p.TTL > limit {
			return fmt.Errorf("%s would have a ttl of %d, but more than %d requires an unrestricted token or a larger "+
				"safety.maxTeamTTL, because restarts and DNSSEC key rollovers wait for the largest TTL",
				profile.named(string(p.Name)), p.TTL, limit)
		}
	}
	return nil
}
