package views

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/gateway/breaker"
	"meridian/node/current"
	"meridian/node/members"
	"meridian/node/replica"
)

// mostNamed is how many gateways a problem names; it counts the others.
const mostNamed = 3

// outage is a pool or backend that serves no requests at some gateways: every
// member is unresponsive or shut off.
type outage struct {
	subject, name string
	members       []string // names of backends, in lower case
	gateways      []string // gateways at which it is out, with their locations
	why           []string // reasons at the first of them, one for each member
	since         *time.Time
	unresponsive  bool // a member is unresponsive, not shut off
	part          bool // this is a member of pools that have others
	meant         bool // operators have disabled all of it
}

// outOfUse are the backends that serve no requests at a gateway, by name in
// lower case.
type outOfUse struct {
	shut         map[string]*api.OpenBreaker    // disabled, or their breaker is open
	unresponsive map[string]replica.Unreachable // unresponsive for a while
}

// outages reports pools and backends that serve no requests at some gateway.
func (vw *Views) outages(ctx context.Context, l *current.Live) []api.Problem {
	all, err := vw.Edge.Breakers(ctx)
	if err != nil {
		return nil // there is no plan, which is reported already
	}
	now := time.Now()
	out := outages(l.Service, all, vw.Edge.Unresponsive(now), now)
	return append(out, openBreakers(all, out)...)
}

// openBreakers reports each backend whose breaker is not closed at some
// gateway, except those that are reported already.
func openBreakers(all api.Breakers, reported []api.Problem) (out []api.Problem) {
	at := map[string]int{} // by backend
	for i := range all.Breakers {
		b := &all.Breakers[i]
		subject := "backend/" + b.Backend
		is := func(p api.Problem) bool { return p.Subject == subject }
		if b.Breaker.State == breaker.Closed.String() || b.Disabled || !isRecent(b) || slices.ContainsFunc(reported, is) {
			continue
		}
		where := fmt.Sprintf("%s (%s)", b.Node, b.Location)
		if k, known := at[subject]; known {
			out[k].Text += ", " + where
			continue
		}
		at[subject] = len(out)
		out = append(out, api.Problem{
			Severity: "warning", Code: "breaker_open", Subject: subject, Since: b.Breaker.Since,
			Text: fmt.Sprintf("the breaker of backend %s is %s (%s) at %s", b.Backend, b.Breaker.State, b.Breaker.Cause, where),
		})
	}
	return out
}

// shutAt lists the backends that get no requests because they are disabled or
// their breaker is open, by gateway with a recent report and by name in lower
// case.
func shutAt(all api.Breakers) map[string]map[string]*api.OpenBreaker {
	shut := map[string]map[string]*api.OpenBreaker{}
	for i := range all.Breakers {
		b := &all.Breakers[i]
		if !isShut(b) || !isRecent(b) {
			continue
		}
		if shut[b.Node] == nil {
			shut[b.Node] = map[string]*api.OpenBreaker{}
		}
		shut[b.Node][strings.ToLower(b.Backend)] = b
	}
	return shut
}

func outages(s *configs.Service, all api.Breakers, unresponsive map[string]map[string]replica.Unreachable, now time.Time) (out []api.Problem) {
	shut := shutAt(all)
	type place struct{ gateway, member string }
	reported := map[place]bool{} // members of what is reported as out
	for _, o := range sendable(s) {
		for _, g := range all.Nodes {
			if o.part && reported[place{g.Node, o.members[0]}] || !o.at(g, outOfUse{shut[g.Node], unresponsive[g.Node]}, now) {
				continue
			}
			for _, name := range o.members {
				reported[place{g.Node, name}] = true
			}
		}
		if len(o.gateways) > 0 {
			out = append(out, o.problem())
		}
	}
	return out
}

// isRecent reports whether the gateway of a breaker has reported recently. The
// last state at an unreachable gateway affects no requests.
func isRecent(b *api.OpenBreaker) bool { return b.AgeSeconds < members.ContactTime.Seconds() }

func isShut(b *api.OpenBreaker) bool {
	return b.Disabled || b.Breaker.State == breaker.Open.String() || b.Breaker.State == breaker.ForcedOpen.String()
}

// sendable lists the destinations of requests, without gateways yet: pools
// first, then backends without a pool, then members of pools that have no
// breaker.
func sendable(s *configs.Service) (out []*outage) {
	pooled := map[string]bool{}
	for i := range s.Pools {
		p := &s.Pools[i]
		o := &outage{subject: "pool/" + p.Name, name: "pool " + p.Name}
		for _, m := range p.Members {
			o.members = append(o.members, strings.ToLower(m.Backend))
			pooled[strings.ToLower(m.Backend)] = true
		}
		out = append(out, o)
	}
	for i := range s.Backends {
		b := &s.Backends[i]
		lower := strings.ToLower(b.Name)
		if !pooled[lower] || b.Breaker == nil {
			out = append(out, &outage{subject: "backend/" + b.Name, name: "backend " + b.Name, members: []string{lower}, part: pooled[lower]})
		}
	}
	return append(out, &outage{subject: "backend/gateway.backend", name: "gateway.backend of the node file", members: []string{current.UnclaimedBackend}})
}

// at adds a gateway if all members are out of use there; for a member of pools,
// only if it is unresponsive. It reports whether it did.
func (o *outage) at(g api.BreakerNews, out outOfUse, now time.Time) bool {
	for _, name := range o.members {
		_, unresponsive := out.unresponsive[name]
		if shut := out.shut[name] != nil; !unresponsive && !shut || o.part && shut {
			return false
		}
	}
	if len(o.members) == 0 {
		return false
	}
	o.gateways = append(o.gateways, fmt.Sprintf("%s (%s)", g.Node, g.Location))
	if len(o.gateways) > 1 {
		return true
	}
	o.meant = true
	for _, name := range o.members {
		o.because(name, out, now)
	}
	return true
}

// because adds why a member is out, and since when.
func (o *outage) because(name string, out outOfUse, now time.Time) {
	b := out.shut[name]
	var since *time.Time
	switch {
	case b == nil:
		s := out.unresponsive[name]
		o.why, o.unresponsive, since = append(o.why, s.Text(now)), true, api.Instant(s.Since(now))
	case b.Disabled:
		o.why = append(o.why, b.Backend+" is disabled")
		return
	default:
		o.why, since = append(o.why, fmt.Sprintf("%s is %s (%s)", b.Backend, b.Breaker.State, b.Breaker.Cause)), b.Breaker.Since
	}
	o.meant = false
	if o.since == nil || since != nil && since.After(*o.since) {
		o.since = since
	}
}

func (o *outage) problem() api.Problem {
	where := strings.Join(o.gateways[:min(len(o.gateways), mostNamed)], ", ")
	if more := len(o.gateways) - mostNamed; more > 0 {
		where += fmt.Sprintf(" and %d more", more)
	}
	what := "lets no request pass"
	if o.unresponsive {
		what = "answers no request"
	}
	p := api.Problem{
		Severity: "critical", Code: "backends_out", Subject: o.subject, Since: o.since,
		Text: fmt.Sprintf("%s %s at %s: %s", o.name, what, where, strings.Join(o.why, ", ")),
	}
	if o.part {
		p.Text += "; it has no breaker, so its pools go on asking it"
	}
	if o.meant || o.part {
		p.Severity = "warning"
	}
	return p
}
