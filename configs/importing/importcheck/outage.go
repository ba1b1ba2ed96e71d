package importcheck

import (
	"fmt"
	"maps"
	"slices"

	"meridian/routing"
)

// The reasons why a dead server stays in the answers, with their remedies.
const (
	onlyTarget = "the name has no other target; add an endpoint in another region, and a health check"
	noCheck    = "there is no health check; replace alwaysServe with a monitorConfig"
	unprobed   = "an alias or another record ignores its health; remove the endpoint or give it a monitorConfig"
	otherHost  = "the health check probes another host; remove monitorConfig.host unless both always fail together"
	noFallback = "some clients have no fallback; give them a nested Priority profile with a standby in another region"
)

// outageRisks describes the values that clients still get after their server or their region has died.
// Static records get no such warning.
func (q *routedQuery) outageRisks(usual []string) (out []string) {
	servers, endpoints := map[string][]string{}, map[string][]string{} // by reason
	for _, dead := range q.outages(usual) {
		isDead := func(data string) bool { return slices.Contains(dead, data) }
		st := q.server.with(q.targets, func(t target, e *routing.EndpointState) {
			if slices.ContainsFunc(t.probes, isDead) {
				e.Health = routing.Down
			}
		})
		for _, t := range q.answered(st) {
			if isDead(t.data) {
				why := q.whyAnswered(t)
				servers[why], endpoints[why] = append(servers[why], t.data), append(endpoints[why], t.path)
			}
		}
	}
	for why := range servers {
		out = append(out, fmt.Sprintf("clients still get %s during an outage, because %s (see %s)",
			listed(distinct(servers[why])), why, listed(distinct(endpoints[why]))))
	}
	return out
}

// outages returns the sets of servers that can die together: each one in use, and those of each region.
func (q *routedQuery) outages(usual []string) (out [][]string) {
	for _, data := range without(usual, dataOf(q.values, func(v value) bool { return v.sinkhole })) {
		out = append(out, []string{data})
	}
	regions := map[string][]string{}
	for _, v := range q.values {
		if v.region != "" && !v.sinkhole {
			regions[v.region] = append(regions[v.region], v.data)
		}
	}
	maps.DeleteFunc(regions, func(_ string, servers []string) bool { return len(servers) == 1 })
	return slices.AppendSeq(out, maps.Values(regions))
}

func (q *routedQuery) whyAnswered(t target) string {
	switch {
	case !slices.ContainsFunc(q.values, func(v value) bool { return v.data != t.data }):
		return onlyTarget
	case slices.Contains(t.probes, t.data):
		return noFallback
	case t.probes != nil:
		return otherHost
	case slices.ContainsFunc(q.targets, func(other target) bool { return other.data == t.data && other.probes != nil }):
		return unprobed
	}
	return noCheck
}
