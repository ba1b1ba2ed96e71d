package latency

import (
	"context"
	"slices"

	"meridian/cluster"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/routing"
)

// Cluster gives access to the nodes of the service.
type Cluster interface {
	// Nodes returns a new list of the registered nodes, including this one.
	Nodes() []Node
	Call(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error)
}

// Node is a registered node.
type Node struct {
	ID         cluster.NodeID
	Name       string
	Location   routing.LocationName
	NameServer bool
	Leaving    bool // it is shutting down
	Reachable  bool // its last report is recent

	nodereport.Latency // from its last report
}

type nodeList []Node

// nodes lists the nodes, with the present state of this one in place of its report.
func (s *Service) nodes() nodeList {
	nodes := s.o.Cluster.Nodes()
	for i := range nodes {
		if n := &nodes[i]; n.ID == s.o.Self {
			n.Reachable, n.Latency = true, s.Report()
		}
	}
	return nodes
}

// find returns a node, or the zero Node if it is not registered.
func (nodes nodeList) find(id cluster.NodeID) Node {
	if i := slices.IndexFunc(nodes, func(n Node) bool { return n.ID == id }); i >= 0 {
		return nodes[i]
	}
	return Node{}
}

// peers returns the nodes that self can call.
func (nodes nodeList) peers(self cluster.NodeID) nodeList {
	return slices.DeleteFunc(slices.Clone(nodes), func(n Node) bool { return n.ID == self || !n.Reachable })
}

// newest returns the highest version that a reachable node has.
func (nodes nodeList) newest() (v nodereport.TableVersion) {
	for _, n := range nodes {
		if n.Reachable && n.Table.After(v) {
			v = n.Table
		}
	}
	return v
}

// nextNumber returns a version number that no known node uses.
func (nodes nodeList) nextNumber(previous nodereport.TableVersion) uint64 {
	highest := previous.Number
	for _, n := range nodes {
		highest = max(highest, n.Table.Number)
	}
	return highest + 1
}

// confirms reports whether so many nodes are enough to confirm a version. Half is
// enough, so that the survivor of two nodes is not outranked when the other returns.
// A node that knows no other may be a new one that has yet to find its cluster.
func (nodes nodeList) confirms(inContact int) bool {
	return len(nodes) > 1 && 2*inContact >= len(nodes)
}

// measuring returns the locations that measure their clients.
func (nodes nodeList) measuring() map[routing.LocationName]bool {
	locations := map[routing.LocationName]bool{}
	for _, n := range nodes {
		if n.Reachable && n.Measuring {
			locations[n.Location] = true
		}
	}
	return locations
}

// learner returns the node that learns: the longest-running name server, or if there
// is none, the longest-running node. One that is shutting down is the last choice, and
// one without a plan is never chosen.
func (nodes nodeList) learner(owners members.Owners) (Node, bool) {
	for _, suitable := range []func(Node) bool{
		func(n Node) bool { return !n.Leaving && n.NameServer },
		func(n Node) bool { return !n.Leaving },
		func(Node) bool { return true },
	} {
		ids := owners.Candidates(members.WholeCluster, func(r members.Registration, report members.Report) bool {
			return report.Hash != "" && suitable(nodes.find(r.ID))
		})
		if len(ids) > 0 {
			return nodes.find(ids[0]), true
		}
	}
	return Node{}, false
}
