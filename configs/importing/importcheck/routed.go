package importcheck

import (
	"fmt"
	"net/netip"
	"slices"

	"meridian/configs/importing"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// routedQuery is the A or the AAAA query for a group that a profile answers.
type routedQuery struct {
	server  *server
	group   *group
	name    dnswire.Name
	rrtype  string
	profile routing.ProfileID
	targets []target     // of the profile and those nested in it
	clients []netip.Addr // one for each branch that depends on the client's position

	values  []value
	sibling []string // the values that the name has only for the other address type
	extra   []string // answers so far that are not among the values
}

func (v *verifier) compareRouted(g *group, profile routing.ProfileID) {
	var risks []string
	for _, rrtype := range g.queryTypes() {
		q := v.newRoutedQuery(g, rrtype, profile)
		if len(q.values) == 0 { // a CNAME to names without this family
			continue
		}
		usual := q.answers(v.healthy)
		q.compareHealthy(usual)
		q.compareAreas()
		risks = append(risks, v.simulateFailures(q, usual)...)
		g.reportExtra(distinct(q.extra))
	}
	for _, risk := range distinct(risks) {
		note := importing.Note{File: g.File, Path: g.Path, Message: g.Name + " " + g.Type + ": " + risk}
		v.result.Warnings = append(v.result.Warnings, note)
	}
}

// simulateFailures compares the answers while targets fail, and returns the outage risks. That is slow for
// large groups, so once a simple alias has shown no difference, others of the same endpoints reuse its result.
func (v *verifier) simulateFailures(q *routedQuery, usual []string) []string {
	g := q.group
	hasIPv6 := g.Type != "A" || v.input.group(g.name(), "AAAA") != nil
	var key string
	if set := g.sets[0]; set.Alias != "" && !set.Routed {
		key = fmt.Sprintln(set.Alias, set.EvaluatesTarget, q.rrtype, hasIPv6, q.targets, usual)
	}
	if risks, found := v.aliasRisks[key]; found {
		return risks
	}
	reasons := len(g.Reasons)
	q.compareFailover(usual)
	if hasIPv6 {
		q.compareSingleFamily(usual)
	}
	risks := q.outageRisks(usual)
	if key != "" && len(g.Reasons) == reasons && len(q.extra) == 0 {
		v.aliasRisks[key] = risks
	}
	return risks
}

func (v *verifier) newRoutedQuery(g *group, rrtype string, profile routing.ProfileID) *routedQuery {
	q := &routedQuery{server: v.server, group: g, name: v.queryName(g), rrtype: rrtype, profile: profile}
	q.clients = []netip.Addr{v.areas[routing.World]}
	for _, id := range v.tree(profile) {
		p := &v.service.Plan.Profiles[id]
		v.nested[dnswire.Name(v.service.HostOf(p.Name)+".")] = true
		q.targets = append(q.targets, v.targets[id]...)
		for _, e := range p.Endpoints {
			if len(e.Geo) > 0 {
				q.clients = append(q.clients, v.areas[e.Geo[0]])
			}
			if len(e.Subnets) > 0 {
				q.clients = append(q.clients, e.Subnets[0].Last)
			}
		}
	}
	q.values = v.routedValues(g, rrtype, q.targets)
	for _, other := range v.input.byName[g.name()] {
		if other != g && other.hasAddresses() {
			q.sibling = without(dataOf(v.routedValues(other, other.Type, q.targets), nil), dataOf(q.values, nil))
		}
	}
	return q
}

// routedValues returns the values of a group that has become a profile with the given targets. For a
// CNAME within the zone, the profile may answer with either the name or that name's own answers.
func (v *verifier) routedValues(g *group, rrtype string, targets []target) []value {
	values := v.input.values(g, rrtype, func(name dnswire.Name) bool {
		isTarget := slices.ContainsFunc(targets, func(t target) bool { return t.data == string(name) })
		return !isTarget && v.input.answering(name) != nil
	})
	for i := range values {
		if sinkhole := importing.Sinkhole(values[i].data); sinkhole != "" && g.Status != importing.Exact {
			values[i].data, values[i].sinkhole = sinkhole, true
		}
	}
	return values
}

// answered returns the targets that some client can get in a state. It reads the routing tables,
// because queries could miss a target with a small share.
func (q *routedQuery) answered(st state) []target {
	has, chosen := st.snapshot.Answers(q.profile), map[routing.EndpointID]bool{}
	for _, id := range st.snapshot.PossibleAnswers(q.profile, false) {
		set := st.snapshot.Set(id)
		v4 := q.rrtype == "A" && has.IPv4 && len(set.IPv4) > 0
		v6 := q.rrtype == "AAAA" && has.IPv6 && len(set.IPv6) > 0
		for _, e := range set.Endpoints {
			chosen[e] = chosen[e] || has.CNAME || v4 || v6
		}
	}
	return slices.DeleteFunc(slices.Clone(q.targets), func(t target) bool {
		a, err := netip.ParseAddr(t.data)
		otherFamily := err == nil && a.Is4() != (q.rrtype == "A")
		return !chosen[t.id] || otherFamily || slices.Contains(q.sibling, t.data)
	})
}

// answers returns the sorted values that clients can get in a state, and notes the unexpected ones.
func (q *routedQuery) answers(st state) (out []string) {
	served := false
	for _, client := range q.clients {
		reply := q.server.askFrom(st, client, q.name, q.rrtype)
		out, served = append(out, q.server.data(reply.Answers)...), served || reply.Decided
	}
	if served {
		for _, t := range q.answered(st) {
			out = append(out, t.data)
		}
	}
	out = distinct(out)
	q.extra = append(q.extra, without(out, dataOf(q.values, nil))...)
	return out
}

// compareHealthy compares the answers that clients get while all targets are healthy.
func (q *routedQuery) compareHealthy(usual []string) {
	active := dataOf(q.values, func(v value) bool { return !v.standby })
	if standby := without(without(usual, active), distinct(q.extra)); len(standby) > 0 {
		q.group.Approximate("Meridian answers with the standby %s although no health check fails", listed(standby))
	}
	for _, client := range q.clients {
		q.group.compareHeaders(q.server.askFrom(q.server.healthy, client, q.name, q.rrtype).Answers, q.values)
	}
}

// compareAreas checks that each country or state with a record set of its own gets that set.
func (q *routedQuery) compareAreas() {
	for _, set := range q.group.sets {
		client, known := q.server.areas[routing.GeoCode(set.Area)]
		want := dataOf(q.values, func(v value) bool { return v.area == set.Area })
		if !known || len(want) == 0 {
			continue
		}
		got := q.server.data(q.server.askFrom(q.server.healthy, client, q.name, q.rrtype).Answers)
		mayBeEmpty := set.Alias != "" || set.Type == "CNAME" // its target may exclude the client
		if len(without(got, want)) > 0 || len(got) == 0 && !mayBeEmpty {
			q.group.Approximate("clients in %s do not get %s", set.Area, listed(want))
		}
	}
}

// compareFailover checks that every value is answered once the others have failed. Those that cannot
// fail at the old provider either are disabled instead.
func (q *routedQuery) compareFailover(usual []string) {
	unchecked := dataOf(q.values, func(v value) bool { return !v.checked })
	var missing []string
	for _, data := range without(dataOf(q.values, nil), usual) {
		alone := q.server.with(q.targets, func(t target, e *routing.EndpointState) {
			switch {
			case t.data == data:
			case slices.Contains(unchecked, t.data):
				e.Switch = routing.Off
			default:
				e.Health = routing.Down
			}
		})
		if !slices.Contains(q.answers(alone), data) {
			missing = append(missing, data)
		}
	}
	q.group.reportMissing(missing)
	active := dataOf(q.values, func(v value) bool { return !v.standby })
	if late := without(without(active, usual), missing); len(late) > 0 {
		q.group.Approximate("Meridian answers with %s only if other targets are unavailable", listed(late))
	}
	// Once all values have failed, nothing else may take their place.
	own := dataOf(q.values, nil)
	q.answers(q.server.with(q.targets, func(t target, e *routing.EndpointState) {
		if t.probes != nil && slices.Contains(own, t.data) {
			e.Health = routing.Down
		}
	}))
}

// compareSingleFamily checks that a flattened host without the queried family affects only its own
// clients, who get an empty answer at the old provider.
func (q *routedQuery) compareSingleFamily(usual []string) {
	if len(q.targets) == 1 {
		return
	}
	var hosts []string
	for _, host := range dataOf(q.values, nil) {
		st := q.server.with(q.targets, func(t target, e *routing.EndpointState) {
			if t.data == host {
				e.Addrs = slices.DeleteFunc(slices.Clone(e.Addrs), func(a netip.Addr) bool { return a.Is4() == (q.rrtype == "A") })
			}
		})
		if st != q.server.healthy && !slices.Equal(q.answers(st), without(usual, []string{host})) {
			hosts = append(hosts, host)
		}
	}
	if hosts != nil {
		q.group.Approximate("the %[1]s answers differ if one of these targets has no %[1]s record: %s", q.rrtype, listed(hosts))
	}
}
