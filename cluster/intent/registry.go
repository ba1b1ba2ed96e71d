package intent

import (
	"cmp"
	"fmt"
	"slices"
)

// Registry is an immutable list of the cluster's nodes. Its slices must not be
// modified.
type Registry struct {
	nodes    []Node // sorted by Registered, then ID
	refused  []Refused
	replaced []Node
}

// Refused is a node that was rejected because its name is taken.
type Refused struct {
	Node Node
	Why  string // human-readable explanation
}

// NewRegistry builds a registry from one registration per node. It omits the nodes in forgotten,
// which have been removed from the cluster. It also omits Disposable nodes that have announced
// their departure and are now unreachable.
//
// If several nodes have the same name, only one is listed. A running node is preferred to a stopped
// or unreachable one. Among running nodes, the one that took the name first wins. Among stopped
// nodes, the last wins.
// A node that was replaced therefore gets its name back if it returns, unless it has been forgotten.
func NewRegistry(nodes []Node, forgotten, unreachable []NodeID) Registry {
	gone, away := setOf(forgotten), setOf(unreachable)
	stopped := func(n Node) bool { return n.State == Left || away[n.ID] }
	byClaim := slices.SortedFunc(slices.Values(nodes), func(a, b Node) int {
		if stopped(a) && stopped(b) {
			return b.compareClaim(a)
		}
		return cmp.Or(cmp.Compare(count(stopped(a)), count(stopped(b))), a.compareClaim(b))
	})
	var r Registry
	names := map[string]Node{}
	for _, n := range byClaim {
		owner, taken := names[n.Name]
		switch {
		case gone[n.ID], n.Disposable() && n.State != Active && away[n.ID]:
		case taken && stopped(n):
			r.replaced = append(r.replaced, n)
		case taken:
			r.refused = append(r.refused, Refused{Node: n, Why: fmt.Sprintf("the name %q belongs to node %s", n.Name, owner.ID)})
		default:
			names[n.Name] = n
			r.nodes = append(r.nodes, n)
		}
	}
	slices.SortFunc(r.nodes, Node.compare)
	slices.SortFunc(r.refused, func(a, b Refused) int { return a.Node.compare(b.Node) })
	return r
}

func setOf(ids []NodeID) map[NodeID]bool {
	set := make(map[NodeID]bool, len(ids))
	for _, id := range ids {
		set[id] = true
	}
	return set
}

// Nodes returns all nodes in registration order, including those that are leaving or have left.
func (r Registry) Nodes() []Node { return r.nodes }

// Refused returns the rejected nodes in registration order.
func (r Registry) Refused() []Refused { return r.refused }

// Replaced returns the stopped nodes that had the given name before another node took it over.
func (r Registry) Replaced(name string) []Node {
	return slices.DeleteFunc(slices.Clone(r.replaced), func(n Node) bool { return n.Name != name })
}

// ReplacedNode looks up id among the stopped nodes whose name another node has taken over.
func (r Registry) ReplacedNode(id NodeID) (Node, bool) { return Registry{nodes: r.replaced}.Node(id) }

// Node looks up a node by its ID.
func (r Registry) Node(id NodeID) (Node, bool) {
	return r.find(func(n Node) bool { return n.ID == id })
}

// Named looks up a node by its name.
func (r Registry) Named(name string) (Node, bool) {
	return r.find(func(n Node) bool { return n.Name == name })
}

// Members returns a location's nodes in registration order, except those that have left.
func (r Registry) Members(location string) []Node {
	var out []Node
	for _, n := range r.nodes {
		if n.Location == location && n.State != Left {
			out = append(out, n)
		}
	}
	return out
}

// Primary returns the node that writes plans. This is the node named primaryNode or, if
// that is empty, the first node that registered in the primary location. ok is false if
// there is none. A node that has left remains the primary until an operator promotes
// another.
func (r Registry) Primary(location, primaryNode string) (n Node, ok bool) {
	if primaryNode != "" {
		return r.Named(primaryNode)
	}
	return r.find(func(n Node) bool { return n.Location == location })
}

func (r Registry) find(match func(Node) bool) (Node, bool) {
	i := slices.IndexFunc(r.nodes, match)
	if i < 0 {
		return Node{}, false
	}
	return r.nodes[i], true
}

// compare orders nodes by registration time, then by ID.
func (n Node) compare(o Node) int {
	return cmp.Or(cmp.Compare(n.Registered, o.Registered), cmp.Compare(n.ID, o.ID))
}

// compareClaim orders nodes by the time at which they took their names.
func (n Node) compareClaim(o Node) int {
	return cmp.Or(cmp.Compare(max(n.Registered, n.Renamed), max(o.Registered, o.Renamed)), n.compare(o))
}
