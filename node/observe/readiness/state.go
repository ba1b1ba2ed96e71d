package readiness

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
)

// RecordsKey is the key of the Need for a full copy of the replicated records.
const RecordsKey = "records"

// State is the result of an evaluation. It is immutable. In the zero value, no node stands aside.
type State struct {
	Gateway, NameServer Reason // of this node
	Incomplete          bool   // this node lacks records that another node has

	planned  bool                 // this node has a plan
	starting bool                 // see node.starting
	nodes    map[string]finding   // by name, including this node
	waiting  time.Time            // since when this node has lacked records although it has peers; may be zero
	since    map[string]time.Time // when each of those nodes was first listed
}

// finding explains what is wrong with a node. Fields that do not apply are empty.
type finding struct {
	gateway, nameServer string // why the role stands aside
	outdated            string
}

// Withdrawn reports whether a node's gateway must get neither clients nor relayed requests.
func (s *State) Withdrawn(node string) bool { return s.nodes[node].gateway != "" }

// StandsAside reports whether a node's gateway and name server leave their traffic to other nodes.
func (s *State) StandsAside(node string) (gateway, nameServer bool) {
	return s.Withdrawn(node), s.nodes[node].nameServer != ""
}

// NotReady lists the reasons why this node is not ready.
func (s *State) NotReady() (out []string) {
	if !s.planned {
		return []string{"this node has no active plan yet"}
	}
	if why := s.Gateway.Text; why != "" {
		out = append(out, "the gateway stands aside because "+why)
	}
	if why := s.NameServer.Text; why != "" {
		out = append(out, "the name server stands aside because "+why)
	}
	return out
}

// Problems reports the nodes that stand aside or have an outdated plan. A short wait is
// normal for a new node, so it is only information at first.
func (s *State) Problems(now time.Time) (out []api.Problem) {
	add := problems.Collect(&out)
	if !s.waiting.IsZero() && now.Sub(s.waiting) > time.Minute {
		add(catalogue.RecordsIncomplete, RecordsKey, "this node has not been able to fetch all overrides, secrets and subscriptions. "+
			"Check that the oldest nodes are reachable with meridian nodes, and forget those that are lost. If trust is pinned, add this node to nodeKeys")
	}
	for _, name := range slices.Sorted(maps.Keys(s.nodes)) {
		f, severity := s.nodes[name], catalogue.Warning
		if f.outdated == "" && now.Sub(s.since[name]) < minGrace {
			severity = catalogue.Info
		}
		if why := cmp.Or(f.gateway, f.nameServer); why != "" {
			add(catalogue.NodeNotReady, "node/"+name, "node %s stands aside because %s. %s", name, why, f.effect()).Severity = severity
		} else {
			add(catalogue.PlanOutdated, "node/"+name, "node %s has not applied the newest plan: %s. Run \"meridian status\" on that node to see why", name, f.outdated).Severity = severity
		}
	}
	return out
}

func (f finding) effect() string {
	switch {
	case f.nameServer == "":
		return "Its gateway is withdrawn from DNS"
	case f.gateway == "":
		return "Its name server refuses queries"
	}
	return "Its gateway is withdrawn from DNS, and its name server refuses queries"
}

func (s *State) equal(o *State) bool {
	return s.Gateway == o.Gateway && s.NameServer == o.NameServer && maps.Equal(s.nodes, o.nodes)
}
