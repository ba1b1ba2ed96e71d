package drill

import (
	"cmp"
	"slices"
)

// Late summarizes late requests, which are those that reached the drilled location after it was
// taken out of service.
type Late struct {
	// Known is true if at least one of the location's gateways supplied a log.
	Known bool   `json:"known"`
	N     uint64 `json:"n"`
	// T50, T95 and T99 are percentiles of the requests' arrival times, in seconds since the
	// location was disabled.
	T50     Quantile   `json:"t50"`
	T95     Quantile   `json:"t95"`
	T99     Quantile   `json:"t99"`
	Ages    []AgeShare `json:"ages,omitempty"`
	Relayed uint64     `json:"relayed"`
	Refused uint64     `json:"refused"`

	// Networks is the number of client networks that had requests relayed to another location.
	Networks int `json:"networks"`
	// RefusedNetworks is the number of client networks that had requests refused.
	RefusedNetworks int `json:"cut"`
	// More is true if a log was truncated, so Networks and RefusedNetworks may be too low.
	More bool   `json:"more"`
	How  string `json:"how"`
}

// AgeShare is the number of late requests that arrived within Seconds of the location being
// disabled.
type AgeShare struct {
	Seconds float64 `json:"seconds"`
	N       uint64  `json:"n"`
}

// late summarizes the requests that reached the drilled location after it was taken out of service.
// spans holds the period in which each node applied the drill.
func (t *Timeline) late(spans []span) Late {
	out := Late{How: "no gateway in the location supplied a log"}
	var ages buckets
	relayed, refused := map[string]bool{}, map[string]bool{}
	for i, l := range t.Nodes {
		if l.Location != t.Spec.Location || !spans[i].known || !l.fromGateway() {
			continue
		}
		out.Known = true
		out.How = "counted by the location's gateways from the start of the drill until " + duration(Settle) + " after its end; ages are measured from when the location was taken out of service"
		d := l.between(spans[i].settled())
		ages = ages.add(l.LateBounds, d.Late)
		out.Relayed += d.Relayed
		out.Refused += d.Refused
		out.More = out.More || l.NetworksFull
		for _, n := range l.Networks {
			if n.Relayed > 0 {
				relayed[n.Prefix] = true
			}
			if n.Refused > 0 {
				refused[n.Prefix] = true
			}
		}
	}
	out.Networks, out.RefusedNetworks, out.N = len(relayed), len(refused), ages.total()
	out.T50, out.T95, out.T99 = ages.quantile(.5), ages.quantile(.95), ages.quantile(.99)
	out.Ages = ages.cumulative()
	return out
}

// cumulative returns, for each upper bound, the number of values known to be at or below it.
func (p buckets) cumulative() []AgeShare {
	sorted := slices.SortedFunc(slices.Values(p), func(a, b bucket) int { return cmp.Compare(a.high, b.high) })
	var out []AgeShare
	var n uint64
	for i, b := range sorted {
		n += b.n
		if last := i+1 == len(sorted) || sorted[i+1].high > b.high; last && b.high <= 1e9 {
			out = append(out, AgeShare{Seconds: b.high, N: n})
		}
	}
	return out
}
