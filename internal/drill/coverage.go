package drill

import (
	"fmt"
	"slices"
)

// Participant is a node that was running during a drill.
type Participant struct {
	Name string `json:"name"`
	// Gateway is true if the node is a gateway, in which case the drill's result needs its request
	// counts.
	Gateway bool `json:"gateway,omitempty"`
}

// fromGateway reports whether the node that wrote the log counts requests.
func (l NodeLog) fromGateway() bool {
	return len(l.LatencyBounds) > 0 || l.at(l.end()).Arrivals > 0
}

// incomplete lists the reasons why some requests of the drill were not counted. If there
// are any, the request counts are lower bounds and cannot confirm a hypothesis.
func (t *Timeline) incomplete(spans []span) []string {
	out := t.absentGateways()
	observed := false
	for i, l := range t.Nodes {
		if !l.fromGateway() {
			continue
		}
		observed = observed || l.Location == t.Spec.Location
		_, until := spans[i].settled()
		if gap := l.first(Gap); gap.happened() && gap.At <= until {
			out = append(out, fmt.Sprintf("gateway %s restarted during the drill", l.Node))
		}
	}
	if !observed {
		out = append(out, fmt.Sprintf("no Meridian gateway in %s supplied request counts", t.Spec.Location.Label()))
	}
	return out
}

// absentGateways describes the gateways that have no log in the timeline. A missing node
// whose roles are unknown is assumed to be a gateway.
func (t *Timeline) absentGateways() (out []string) {
	for _, name := range t.Missing {
		if !slices.Contains(t.Participants, Participant{Name: name}) {
			out = append(out, fmt.Sprintf("the log of gateway %s is unavailable", name))
		}
	}
	for _, p := range t.Participants {
		logged := slices.ContainsFunc(t.Nodes, func(l NodeLog) bool { return l.Node == p.Name })
		if p.Gateway && !logged && !slices.Contains(t.Missing, p.Name) {
			out = append(out, fmt.Sprintf("gateway %s recorded nothing during the drill", p.Name))
		}
	}
	return out
}
