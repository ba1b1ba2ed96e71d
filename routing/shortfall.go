package routing

import "slices"

// Shortfall describes codes of a strict or residency profile whose own endpoints are not
// fully in service.
type Shortfall struct {
	Codes []GeoCode

	// With Residency, Tier is the highest in the boundaries. A drain counts as TierDrill.
	Tier Tier

	// With Strict, Slots of the clients move to the endpoint To, or get no answer if it is "".
	To    EndpointName
	Slots uint16
}

// Shortfalls returns those of an enabled profile. Codes with the same result share one.
func (s *Snapshot) Shortfalls(profile ProfileID) (out []Shortfall) {
	n := s.nodes[profile].profile
	if !n.ConfinesByGeography() || s.profile[profile].given == Off {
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

// Like reports whether two shortfalls differ only in their codes.
func (f Shortfall) Like(o Shortfall) bool {
	return f.Tier == o.Tier && f.To == o.To && f.Slots == o.Slots
}

func (s *Snapshot) strictShortfalls(n *profileNode, add func(GeoCode, Shortfall)) {
	for _, own := range n.everyone {
		is, moved := &s.profile[n.id].endpoints[own], uint16(Slots)
		if is.tier == TierAvailable {
			moved = is.shed
		}
		if moved == 0 {
			continue
		}
		c := s.contestAt(n, IPv4, moved-1) // the slot that other drains are least likely to cover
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
