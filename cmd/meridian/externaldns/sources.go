package externaldns

import (
	"maps"
	"time"
)

// sourceMemory is how long the annotations of a resource apply after ExternalDNS has last reported it.
const sourceMemory = 10 * time.Minute

// sources remembers which resource has supplied the annotations of each host name.
//
// Of several resources with the same name and targets, ExternalDNS reports a different one each time.
// An Ingress for another path or an ACME challenge would otherwise keep resetting the settings.
type sources map[string]source

type source struct {
	resource    string
	annotations map[string]string
	seen        time.Time
}

// choose returns the annotations of the alphabetically first resource that has any.
// The choice is kept only in memory, so another resource can apply briefly after a restart.
func (all sources) choose(host string, records []record, now time.Time) map[string]string {
	best := all[host]
	for _, r := range records {
		if r.Labels["resource"] == best.resource {
			best.annotations, best.seen = r.annotations(), now
		}
	}
	for _, r := range records {
		next := source{r.Labels["resource"], r.annotations(), now}
		if len(next.annotations) > 0 && (len(best.annotations) == 0 || next.resource < best.resource) {
			best = next
		}
	}
	all[host] = best
	return best.annotations
}

// expire forgets the resources that are probably gone.
func (all sources) expire(wanted map[string][]record, now time.Time) {
	maps.DeleteFunc(all, func(host string, s source) bool { return wanted[host] == nil || now.Sub(s.seen) > sourceMemory })
}
