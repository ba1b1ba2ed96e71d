package scope

import "fmt"

// maxTeamTTL is the TTL in seconds that a team can always use. It is the default TTL of a zone's
// NS records, and most resolvers cache nothing for longer.
const maxTeamTTL = 86400

// checkTTLs rejects raising the largest TTL of the plan, because key rollovers have to wait for it.
func (c change) checkTTLs() error {
	limit := uint32(maxTeamTTL)
	for i := range c.before.service.Plan.Profiles {
		limit = max(limit, c.before.service.Plan.Profiles[i].TTL)
	}
	for i := range c.after.service.Plan.Profiles {
		if p := &c.after.service.Plan.Profiles[i]; p.TTL > limit {
			return fmt.Errorf("%s would have a ttl of %d, but more than %d requires an unrestricted token, "+
				"because DNSSEC key rollovers wait for the largest TTL", profile.named(string(p.Name)), p.TTL, limit)
		}
	}
	return nil
}
