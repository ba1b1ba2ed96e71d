package outlier

// DNS sends the clients of a lost or avoided peer to the others, where they count as those peers' own.
// They bring their mix of requests with them, such as long polls.

// expected is like past.usual, but allows for displaced clients.
func (d *Detector) expected(p *peer, measure Cause) Ratio {
	return d.withDisplaced(p, p.past.usual(measure), measure)
}

// withDisplaced returns how high a peer's usual ratio can become if displaced clients come to it.
func (d *Detector) withDisplaced(p *peer, usual Ratio, measure Cause) Ratio {
	rate := p.past.perSecond(Ratio{Of: p.past.sum.count()}).Of
	mix, total := Ratio{usual.Rate() * rate, rate}, usual.Of
	for _, o := range d.all {
		if o == p || !d.isDisplaced(o) {
			continue
		}
		if theirs := o.past.ofClients(measure); theirs.Rate() > usual.Rate() {
			mix, total = mix.plus(o.past.perSecond(theirs)), total+theirs.Of
		}
	}
	if total == usual.Of {
		return usual
	}
	return Ratio{mix.Rate() * total, total}
}

// isDisplaced reports whether a peer's clients may be elsewhere. After pastSpan, those of a lost
// peer are part of the others' past.
func (d *Detector) isDisplaced(p *peer) bool {
	absent := d.now.Sub(p.seen)
	return p.Moves() || absent > 0 && absent < pastSpan
}

// expectsStalls reports whether stalled requests are normal at the peer, as long polls are.
func (d *Detector) expectsStalls(p *peer) bool {
	return p.past.known() && d.expected(p, Errors).Rate()-p.past.usual(serverErrors).Rate() >= Errors.minGap()
}

// displacementExplains reports whether the peer's recent requests are no worse than expected.
func (d *Detector) displacementExplains(p *peer, cause Cause) bool {
	return p.past.known() && !p.own[short].ratio(cause).rose(d.expected(p, cause), cause)
}
