package views

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/gateway/backend/breaker"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/base/problems"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// outage describes a pool or backend that serves no requests at some gateways, because
// every member is unresponsive, disabled or has an open circuit breaker.
type outage struct {
	subject, name string
	members       []string // backend names in lower case
	gateways      []string // the affected gateways, with their locations
	why           []string // one reason per member, as seen by the first affected gateway
	since         *time.Time
	unresponsive  bool // at least one member is unresponsive
	poolMember    bool // the backend is a member of a pool
	intentional   bool // operators have disabled every member
	inService     bool // clients are expected at one of the affected gateways
}

// unavailableBackends holds the backends that serve no requests at one gateway, by name
// in lower case.
type unavailableBackends struct {
	blocked      map[string]*api.OpenBreaker       // disabled, or the circuit breaker is open
	unresponsive map[string]nodereport.Unreachable // have not responded for a while
}

// outages reports pools and backends that serve no requests at some gateway.
func (vw *Views) outages(ctx context.Context, l *snapshot.Live) []api.Problem {
	all, err := vw.o.Gateways.Breakers(ctx)
	if err != nil {
		return nil // there is no plan, which is reported separately
	}
	now := time.Now()
	out := outages(l.Service, all, vw.o.Gateways.Unresponsive(now), vw.expectations(l).toServe, now)
	return slices.Concat(out, openBreakers(all, out), liveView{l}.forcedBreakers(), vw.o.Gateways.OutlierProblems(now))
}

// forcedBreakers reports the circuit breakers that operators have tripped or reset.
func (l liveView) forcedBreakers() (out []api.Problem) {
	for t, e := range l.Outcome.Effective {
		if _, inPlan := l.PlanText(t); t.Property != intent.Breaker || e.By == nil || !inPlan {
			continue
		}
		p := api.NewProblem(catalogue.BreakerOpen, string(t.Object), "the circuit breaker of backend %s is held %s%s",
			t.Object.Name(), e.Text, l.describeOverride(e.By))
		if t.Property.Off(e.Text) {
			p.Text += ". To close it, run: meridian breaker reset " + t.Object.Name()
		}
		out = append(out, p.As(catalogue.Info))
	}
	return sorted(out)
}

// openBreakers reports each backend whose circuit breaker has opened at some
// gateway, unless the backend is already in reported.
func openBreakers(all api.Breakers, reported []api.Problem) (out []api.Problem) {
	at := map[string]int{} // index into out, by subject
	for i := range all.Breakers {
		b := &all.Breakers[i]
		subject := "backend/" + b.Backend
		is := func(p api.Problem) bool { return p.Subject == subject }
		opened := b.Breaker.State == breaker.Open.String() || b.Breaker.State == breaker.HalfOpen.String()
		if !opened || b.Disabled || !isRecent(b) || slices.ContainsFunc(reported, is) {
			continue
		}
		where := fmt.Sprintf("%s (%s)", b.Node, b.Location)
		if k, known := at[subject]; known {
			out[k].Text += ", " + where
			continue
		}
		at[subject] = len(out)
		out = append(out, api.NewProblem(catalogue.BreakerOpen, subject,
			"the circuit breaker of backend %s is %s (%s) at %s", b.Backend, b.Breaker.State, b.Breaker.Cause, where).From(b.Breaker.Since))
	}
	return out
}

// blockedBackends returns the backends that are disabled or have an open circuit
// breaker, by gateway and then by name in lower case. It leaves out gateways without a
// recent report.
func blockedBackends(all api.Breakers) map[string]map[string]*api.OpenBreaker {
	shut := map[string]map[string]*api.OpenBreaker{}
	for i := range all.Breakers {
		b := &all.Breakers[i]
		if !isBlocked(b) || !isRecent(b) {
			continue
		}
		if shut[b.Node] == nil {
			shut[b.Node] = map[string]*api.OpenBreaker{}
		}
		shut[b.Node][strings.ToLower(b.Backend)] = b
	}
	return shut
}

func outages(
	s *configs.Service, all api.Breakers, unresponsive map[string]map[string]nodereport.Unreachable,
	expectedToServe func(routing.LocationName) bool, now time.Time,
) (out []api.Problem) {
	shut, silent := blockedBackends(all), 0
	for _, backends := range unresponsive {
		silent += len(backends)
	}
	if len(shut) == 0 && silent == 0 {
		return nil
	}
	type place struct{ gateway, member string }
	reported := map[place]bool{} // members of the outages that are already reported
	for _, o := range destinations(s) {
		for _, g := range all.Nodes {
			if o.poolMember && reported[place{g.Node, o.members[0]}] || !o.addGateway(g, unavailableBackends{shut[g.Node], unresponsive[g.Node]}, now) {
				continue
			}
			o.inService = o.inService || expectedToServe(routing.LocationName(g.Location))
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

// isRecent reports whether the gateway of a circuit breaker has reported recently. The
// last known state of an unreachable gateway affects no requests.
func isRecent(b *api.OpenBreaker) bool { return b.AgeSeconds < members.ContactTime.Seconds() }

func isBlocked(b *api.OpenBreaker) bool {
	return b.Disabled || b.Breaker.State == breaker.Open.String() || b.Breaker.State == breaker.ForcedOpen.String()
}

// destinations returns an empty outage for everything that requests can be sent to: the
// pools, and then the backends that are not in a pool or have no circuit breaker.
func destinations(s *configs.Service) (out []*outage) {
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
			out = append(out, &outage{subject: "backend/" + b.Name, name: "backend " + b.Name, members: []string{lower}, poolMember: pooled[lower]})
		}
	}
	return append(out, &outage{subject: "backend/gateway.backend", name: "the node file's gateway.backend", members: []string{snapshot.NodeFileBackend}})
}

// addGateway adds a gateway to the outage if all members are unavailable there, and
// reports whether it did. A pool member counts only if it is unresponsive.
func (o *outage) addGateway(g api.BreakerNews, out unavailableBackends, now time.Time) bool {
	for _, name := range o.members {
		_, unresponsive := out.unresponsive[name]
		if shut := out.blocked[name] != nil; !unresponsive && !shut || o.poolMember && shut {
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
	o.intentional = true
	for _, name := range o.members {
		o.addReason(name, out, now)
	}
	return true
}

// addReason records why a member is unavailable, and since when.
func (o *outage) addReason(name string, out unavailableBackends, now time.Time) {
	b := out.blocked[name]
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
	o.intentional = false
	if o.since == nil || since != nil && since.After(*o.since) {
		o.since = since
	}
}

func (o *outage) problem() api.Problem {
	where := problems.Abbreviate(o.gateways)
	what := "is blocking all requests"
	if o.unresponsive {
		what = "is not responding"
	}
	p := api.NewProblem(catalogue.BackendsOut, o.subject,
		"%s %s at %s: %s", o.name, what, where, strings.Join(o.why, ", ")).From(o.since)
	if o.poolMember {
		p.Text += "; it has no circuit breaker, so its pools keep sending requests to it unless it fails a probe"
	}
	if o.intentional || o.poolMember || !o.inService {
		p.Severity = catalogue.Warning
	}
	return p
}
