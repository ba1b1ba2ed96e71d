package snapshot

import (
	"fmt"

	"meridian/configs"
	"meridian/routing"
)

// ShortfallText says what happens to the clients of a strict or residency profile.
func ShortfallText(p *routing.Profile, f routing.Shortfall) string {
	var codes []string
	for _, c := range f.Codes {
		codes = append(codes, string(c))
	}
	where := configs.Listed(codes)
	switch {
	case p.Strict && f.To == "":
		return fmt.Sprintf("profile %s is strict and has no enabled endpoint for %s, so those clients get no answer from it", p.Name, where)
	case p.Strict:
		return fmt.Sprintf("profile %s is strict, but %.3g%% of its clients in %s move to endpoint %s, which has another mapping; to prevent this, use geographic: residency",
			p.Name, 100*float64(f.Slots)/routing.Slots, where, f.To)
	case f.Tier == routing.TierOff:
		return fmt.Sprintf("profile %s has no endpoint left within the residency boundary of %s, so those clients get an empty answer and their requests are refused", p.Name, where)
	case f.Tier == routing.TierDegraded:
		return fmt.Sprintf("profile %s has no healthy endpoint within the residency boundary of %s, so those clients are sent to one that is down", p.Name, where)
	}
	return fmt.Sprintf("profile %s has no other healthy endpoint within the residency boundary of %s, so those clients stay; in a loss or outage drill, their requests can fail", p.Name, where)
}
