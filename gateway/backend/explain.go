package backend

import (
	"cmp"
	"context"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"meridian/gateway/backend/breaker"
	"meridian/gateway/record"
)

// Explanation describes which backend a target would choose now, and why.
type Explanation struct {
	Target  string
	Pool    bool
	Members []MemberExplanation // in the order in which they would be tried
	Chosen  string              // name of the chosen backend; empty if there is none
	Basis   string              // why the pool prefers that backend to its equals; empty for plain round robin
	Addr    netip.AddrPort      // first address that would be tried; zero if none is known
	URL     string              // URL of the request at the chosen backend
	Retry   time.Duration       // if no backend is chosen, the shortest time until one may be available
	Refused string              // why no request can be sent regardless of circuit breakers; empty if one can

	KeepsHost bool // the chosen backend would receive Call.ClientHost if the request has no Host
}

// MemberExplanation describes why one backend would or would not be chosen.
type MemberExplanation struct {
	Backend  string
	Priority int
	Weight   int
	Rank     int // proximity rank of its region, if PreferRegion is set
	// Why is one of chosen, next, standby, outlier, probesFail, noReadyPods, locationDisabled, locationLost,
	// outsideBoundary, standbyLocation, otherLocation, refused, open, halfOpen, forcedOpen and disabled.
	Why     string
	Refused string // why a connection would fail: it has no pods or no allowed address, or its location is lost
	Outlier string // the evidence, if it is clearly worse than the others of its group
	NoPods  bool   // it is a Service without any pod to connect to
	Wait    time.Duration
	Status  Status
}

// ExplainRequest describes the choice that the target would make at now for the request r from
// client. It does not change any state.
func (t *Target) ExplainRequest(r *http.Request, client netip.Addr, now time.Time) Explanation {
	out := Explanation{Target: t.name, Pool: t.pool != nil}
	var s selector
	if t.pool != nil {
		s = t.pool.selectorFor(r, func(context.Context) netip.Addr { return client })
	}
	s.restricted = t.restrict(record.Of(r.Context()).Restriction)
	t.listMembers(&out, s, now)
	if t.pool != nil {
		out.Basis = t.pool.explainOutliers(out.Members, s, record.Of(r.Context()).Steering, now)
	}
	t.skipRefused(&out, s, now)
	out.Retry = breaker.Never
	for i, m := range out.Members {
		out.Retry = min(out.Retry, m.Wait)
		if m.Why == whyChosen {
			t.describeChoice(&out, s, i, now)
		}
	}
	if out.Refused != "" || out.Chosen != "" || out.URL != "" || out.Retry == breaker.Never {
		out.Retry = 0
	}
	return out
}

// listMembers adds the candidate backends to out, or the error if the target is
// invalid.
func (t *Target) listMembers(out *Explanation, s selector, now time.Time) {
	switch {
	case t.pool != nil:
		out.Members = t.pool.explain(s, now)
	case t.invalid != nil:
		out.Refused = t.invalid.Error()
	case t.single != nil:
		out.Members = []MemberExplanation{t.single.explain(s.whyDenied(1), now)}
		out.Members[0].Why = cmp.Or(out.Members[0].Why, whyChosen)
	}
}

const (
	whyChosen  = "chosen"
	whyNext    = "next"    // another member of the same group is chosen
	whyStandby = "standby" // used only when no member of a preferred group is available
	whyOutlier = "outlier" // most of its requests go to other members of its group
	whyRefused = "refused" // none of its addresses is allowed

	whyNoReadyPods = "noReadyPods" // its Service has no ready pod that this gateway can use
	whyProbesFail  = "probesFail"  // used only when no other member is available

	whyLocationDisabled = "locationDisabled" // used only when no healthy member in another location is available
	whyLocationLost     = "locationLost"     // attempts fail because of a drill
)

// skipRefused moves the choice to the next usable member if a connection to the chosen
// one would fail, as Do would after the failure.
func (t *Target) skipRefused(out *Explanation, s selector, now time.Time) {
	first := slices.IndexFunc(out.Members, func(m MemberExplanation) bool { return m.Why == whyChosen })
	if first < 0 || out.Members[first].Refused == "" {
		return
	}
	out.Refused = out.Members[first].Refused
	out.Members[first].Why = whyRefused
	if out.Members[first].NoPods {
		out.Members[first].Why = whyNoReadyPods
	}
	if out.Members[first].Status.Lost {
		out.Members[first].Why = whyLocationLost
	}
	if t.pool == nil {
		return
	}
	var refused uint64
	for i, m := range t.pool.members {
		if out.Members[i].Refused != "" {
			refused |= m.bit
		}
	}
	if m, _ := t.pool.peek(s, refused, now); m != nil {
		out.Members[slices.Index(t.pool.members, m)].Why, out.Refused = whyChosen, ""
	}
}

// describeChoice fills in the name, URL and address of the chosen member, which has
// index i.
func (t *Target) describeChoice(out *Explanation, s selector, i int, now time.Time) {
	e := t.single
	if t.pool != nil {
		e, out.Basis = t.pool.members[i].endpoint, cmp.Or(out.Basis, t.pool.describe(s, t.pool.members[i]))
	}
	out.Chosen, out.URL = e.name, e.url
	if t.kind == Requests {
		_, out.KeepsHost = e.hostHeader("", e.host)
		f := new(outboundRequest)
		f.prepare(&http.Request{URL: &url.URL{}, Header: http.Header{}}, e, &Call{})
		f.url.RawQuery = "" // the query may contain credentials
		out.URL = f.url.String()
	}
	if r := e.origin.current.Load(); r != nil && len(r.all) > 0 {
		out.Addr = r.chooseFor(s, e.origin.cursor.Load(), nil, now).addr
	}
}

// explain describes one backend in isolation. Why is empty if its circuit admits
// requests.
func (e *endpoint) explain(denied string, now time.Time) MemberExplanation {
	out := MemberExplanation{Backend: e.name, Why: e.circuit.rejectReason(now), Wait: e.circuit.wait(now), Status: e.status(now), Refused: e.origin.refusalReason()}
	if out.Refused == "" && e.origin.noReadyPods() && len(out.Status.Addresses) == 0 {
		out.Refused, out.NoPods = out.Status.Lookup, true
	}
	if denied != "" {
		out.Why, out.Wait = denied, breaker.Never
	}
	if out.Status.Lost {
		out.Refused = ErrLost.Error()
	}
	return out
}

// peek returns the member outside tried that would be picked next, without advancing the
// cursor. It also returns the member's group, unless the session cookie selects it.
func (p *pool) peek(s selector, tried uint64, now time.Time) (*member, *group) {
	all, n := p.exclusions(s.avoided)
	for _, skip := range all[:n] {
		skip |= tried | s.denied
		if m := p.sessions[s.session]; m != nil && skip&m.bit == 0 && m.circuit.wait(now) == 0 {
			return m, nil
		}
		for _, g := range p.groups {
			if _, m := g.nextAvailable(s, g.cursor.pos.Load(), skip, now); m != nil {
				return m, g
			}
		}
	}
	return nil, nil
}

// explain describes the members in the order in which they would be tried.
func (p *pool) explain(s selector, now time.Time) []MemberExplanation {
	first, firstGroup := p.peek(s, 0, now)
	out := make([]MemberExplanation, len(p.members))
	for i, m := range p.members {
		out[i] = m.endpoint.explain(s.whyDenied(m.bit), now)
		out[i].Priority, out[i].Weight, out[i].Rank = m.priority, m.weight, m.rank
		switch {
		case out[i].Why != "":
		case m == first:
			out[i].Why = whyChosen
		case out[i].Status.Lost:
			out[i].Why = whyLocationLost
		case m.origin.noReadyPods():
			out[i].Why = whyNoReadyPods
		case m.probes.failing.Load():
			out[i].Why = whyProbesFail
		case out[i].Status.Avoided, s.avoided&m.bit != 0:
			out[i].Why = whyLocationDisabled
		case firstGroup != nil && slices.Contains(firstGroup.schedule, m) && !m.probes.added.Load():
			out[i].Why = whyNext
		default:
			out[i].Why = whyStandby
		}
	}
	return out
}

// refusalReason returns why none of the known addresses is allowed, or "" if at least
// one is.
func (o *origin) refusalReason() string {
	if o.lookupName == "" {
		_, reason := o.allowedAddresses(o.lookupResult(o.config.ip).found)
		return reason
	}
	r := o.current.Load()
	if r == nil || len(r.all) > 0 {
		return ""
	}
	_, reason := o.allowedAddresses(r.found)
	return reason
}

// Refused returns the backends that have no allowed address, as a map from name to
// reason.
func (s *Set) Refused() map[string]string {
	out := map[string]string{}
	for _, e := range s.endpoints {
		if why := e.origin.refusalReason(); why != "" && e.name != "" {
			out[e.name] = why
		}
	}
	return out
}

// Refused returns why none of the addresses of a URL target is allowed. It returns ""
// if one is allowed, or if the target is a configured backend, which Set.Refused
// covers.
func (t *Target) Refused() string {
	if t.single == nil || t.single.name != "" {
		return ""
	}
	return t.single.origin.refusalReason()
}
