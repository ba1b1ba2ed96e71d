package routing

import "slices"

// Shortfall describes geographic areas whose mapped endpoints are not fully available. It applies
// to profiles with Strict or Residency.
type Shortfall struct {
	Codes []GeoCode

	// Tier is the best tier among the endpoints allowed for these areas. It is set only for
	// profiles with Residency. A drained endpoint counts as TierDrill.
	Tier Tier

	// To is the endpoint that the areas' clients are sent to instead, or "" if they get no answer.
	// Slots is the share of clients affected, from 0 to 4096. Both are set only for Strict
	// profiles.
	To    EndpointName
	Slots uint16
}

// Shortfalls lists the geographic areas of a profile whose mapped endpoints are not fully
// available. Areas that are affected in the same way share one entry. The result is nil if the
// profile is disabled.
func (s *Snapshot) Shortfalls(profile ProfileID) (out []Shortfall) {
	n := s.nodes[profile].profile
	if !n.ConfinesByGeography() || s.profile[profile].override == Off {
		return nil
	}
	add := func(code GeoCode, f Shortfall) {
		i := slices.IndexFunc(out, f.Like)
		if i < 0 {
			i, out = len(out), append(out, f)
		}
		out[i].Codes = append(out[i].Codes, code)
	}
	if n.Strict {
		s.strictShortfalls(n, add)
	}
	for _, t := range n.territories {
		top := TierOff
		for _, l := range s.leaves(n, t.members) {
			top = max(top, l.tier)
		}
		if top != TierAvailable {
			add(t.code, Shortfall{Tier: top})
		}
	}
	return out
}

// Like reports whether f and o are equal in all fields except Codes.
func (f Shortfall) Like(o Shortfall) bool {
	return f.Tier == o.Tier && f.To == o.To && f.Slots == o.Slots
}

func (s *Snapshot) strictShortfalls(n *profileNode, add func(GeoCode, Shortfall)) {
	for _, own := range n.all {
		state, moved := &s.profile[n.id].endpoints[own], uint16(Slots)
		if state.tier == TierAvailable {
			moved = state.shed
		}
		if moved == 0 {
			continue
		}
		// Find out where a drained client goes. Every drain takes clients from hash slot 0 upward,
		// so use the highest drained slot. It is the least likely to be drained from other
		// endpoints too.
		c := s.chooserAt(n, IPv4, moved-1)
		rounds := c.geoRounds()
		for _, code := range n.Endpoints[own].Geo {
			if e, _, ok := rounds.match(chainOf(code), n.mapping); !ok {
				add(code, Shortfall{Slots: moved})
			} else if e != own {
				add(code, Shortfall{To: n.Endpoints[e].Name, Slots: moved})
			}
		}
	}
}
