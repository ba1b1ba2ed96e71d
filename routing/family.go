package routing

import "slices"

// A profile with PartialFamilies routes A and AAAA queries separately. An endpoint that has no
// address of the queried type is treated as disabled for that query.

// String returns IPv4 or IPv6.
func (f Family) String() string { return [...]string{"IPv4", "IPv6"}[f] }

// Family returns the address family of the client's own address.
func (c Client) Family() Family { return familyOf(c.Addr) }

// markSkipped marks endpoints without an IPv4 or IPv6 address, so that queries for that family skip
// them. If all endpoints lack a family, none is marked, because the profile would otherwise appear
// to be disabled.
func (p *publisher) markSkipped(n *profileNode, st *profileState) {
	if !n.PartialFamilies || n.SameEndpoint || n.algorithm.perFamily {
		return
	}
	for i := range st.endpoints {
		e := &st.endpoints[i]
		has, enabled := p.answersOf(e.choice), e.tier != TierOff
		e.skipped[IPv4] = enabled && st.answers.IPv4 && !has.IPv4
		e.skipped[IPv6] = enabled && st.answers.IPv6 && !has.IPv6
	}
}

// differsByFamily reports whether A and AAAA queries skip or rank endpoints differently, and
// therefore need separate lookup tables.
func (st *profileState) differsByFamily() bool {
	return slices.ContainsFunc(st.endpoints, func(e endpointState) bool {
		return e.skipped[IPv4] != e.skipped[IPv6] || e.tiers[IPv4] != e.tiers[IPv6]
	})
}

// covers reports whether a has every address family of b.
func (a Answers) covers(b Answers) bool { return (a.IPv4 || !b.IPv4) && (a.IPv6 || !b.IPv6) }
