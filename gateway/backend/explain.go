package backend

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"meridian/gateway/breaker"
)

// Explanation is how a target would choose now. Making it changes nothing.
type Explanation struct {
	Target  string
	Pool    bool
	Members []MemberExplanation // in the order in which they would be tried
	Chosen  string              // name of the backend; "": none
	Addr    netip.AddrPort      // the first to be tried; zero: none is known
	URL     string              // URL of the request at Chosen
	Retry   time.Duration       // smallest wait if none is chosen
	Refused string              // why no request can be sent, whatever the state of breakers; "": it can
}

// MemberExplanation is a backend's place in the choice.
type MemberExplanation struct {
	Backend  string
	Priority int
	Weight   int
	Rank     int    // rank of its region, with PreferRegion
	Why      string // chosen, next, standby, probesFail, locationDisabled, locationLost, refused, open, halfOpen, forcedOpen, disabled
	Refused  string // why no connection would be made: no address is allowed, or its location is lost
	Wait     time.Duration
	Status   Status
}

// Explain returns how the target would choose at now for a request without a
// session. It changes nothing.
func (t *Target) Explain(now time.Time) Explanation {
	out := Explanation{Target: t.name, Pool: t.pool != nil}
	t.list(&out, now)
	out.refuse()
	out.Retry = breaker.Never
	for i, m := range out.Members {
		out.Retry = min(out.Retry, m.Wait)
		if m.Why == chosen {
			t.enter(&out, i, now)
		}
	}
	if out.Refused != "" || out.Chosen != "" || out.URL != "" || out.Retry == breaker.Never {
		out.Retry = 0
	}
	return out
}

// list adds the candidates, or the reason if the target can never be used.
func (t *Target) list(out *Explanation, now time.Time) {
	switch {
	case t.pool != nil:
		out.Members = t.pool.explain(now)
	case t.broken != nil:
		out.Refused = t.broken.Error()
	case t.only != nil:
		out.Members = []MemberExplanation{t.only.explain(now)}
		if out.Members[0].Why == "" {
			out.Members[0].Why = chosen
		}
	}
}

const (
	chosen  = "chosen"
	next    = "next"    // another member of the same group is chosen
	standby = "standby" // used only when no member of a better group admits
	refused = "refused" // none of its addresses is allowed

	probesFail = "probesFail" // used only when no other member admits

	locationDisabled = "locationDisabled" // used only when no healthy member in another location admits
	locationLost     = "locationLost"     // attempts fail because of a drill
)

// refuse replaces the chosen one if none of its addresses is allowed, by the
// next in order, as after a failed connection.
func (out *Explanation) refuse() {
	first := slices.IndexFunc(out.Members, func(m MemberExplanation) bool { return m.Why == chosen })
	if first < 0 || out.Members[first].Refused == "" {
		return
	}
	out.Refused = out.Members[first].Refused
	out.Members[first].Why = refused
	if out.Members[first].Status.Lost {
		out.Members[first].Why = locationLost
	}
	for _, why := range []string{next, standby, locationDisabled, probesFail} {
		at := slices.IndexFunc(out.Members, func(m MemberExplanation) bool { return m.Why == why && m.Refused == "" })
		if at >= 0 {
			out.Members[at].Why, out.Refused = chosen, ""
			return
		}
	}
}

// enter completes out for the chosen member.
func (t *Target) enter(out *Explanation, i int, now time.Time) {
	e := t.only
	if t.pool != nil {
		e = t.pool.members[i].endpoint
	}
	out.Chosen, out.URL = e.name, e.url
	if t.kind == Requests {
		f := new(flight)
		f.prepare(&http.Request{URL: &url.URL{}, Header: http.Header{}}, e)
		f.url.RawQuery = "" // it may have credentials
		out.URL = f.url.String()
	}
	if r := e.origin.now.Load(); r != nil && len(r.all) > 0 {
		out.Addr = r.choose(e.origin.turn.Load(), nil, now).addr
	}
}

// explain returns why a backend alone would be passed over, or "".
func (e *endpoint) explain(now time.Time) MemberExplanation {
	out := MemberExplanation{Backend: e.name, Why: e.circuit.why(now), Wait: e.circuit.wait(now), Status: e.status(now), Refused: e.origin.refused()}
	if out.Status.Lost {
		out.Refused = ErrLost.Error()
	}
	return out
}

// first returns the member that is next, and its group.
func (p *pool) first(now time.Time) (*member, *group) {
	all, n := p.exclusions()
	for _, skip := range all[:n] {
		for _, g := range p.groups {
			if _, m := g.ahead(g.rotor.at.Load(), skip, now); m != nil {
				return m, g
			}
		}
	}
	return nil, nil
}

// explain describes the members in the order in which they would be tried.
func (p *pool) explain(now time.Time) []MemberExplanation {
	first, its := p.first(now)
	out := make([]MemberExplanation, len(p.members))
	for i, m := range p.members {
		out[i] = m.endpoint.explain(now)
		out[i].Priority, out[i].Weight, out[i].Rank = m.priority, m.weight, m.rank
		switch {
		case out[i].Why != "":
		case m == first:
			out[i].Why = chosen
		case out[i].Status.Lost:
			out[i].Why = locationLost
		case m.probes.failing.Load():
			out[i].Why = probesFail
		case out[i].Status.Avoided:
			out[i].Why = locationDisabled
		case its != nil && slices.Contains(its.turns, m):
			out[i].Why = next
		default:
			out[i].Why = standby
		}
	}
	return out
}

// refused returns why none of the known addresses is allowed; "": one is.
func (o *origin) refused() string {
	if o.lookup == "" {
		_, complaint := o.usable([]netip.Addr{o.way.literal})
		return complaint
	}
	r := o.now.Load()
	if r == nil || len(r.all) > 0 {
		return ""
	}
	_, complaint := o.usable(r.from)
	return complaint
}

// Refused returns the backends without any allowed address, by name, with the
// reason.
func (s *Set) Refused() map[string]string {
	out := map[string]string{}
	for _, e := range s.ends {
		if why := e.origin.refused(); why != "" && e.name != "" {
			out[e.name] = why
		}
	}
	return out
}

// Refused returns why none of the addresses of a URL's host is allowed; "": one
// is, or there is a backend for the URL, see Set.Refused.
func (t *Target) Refused() string {
	if t.only == nil || t.only.name != "" {
		return ""
	}
	return t.only.origin.refused()
}
