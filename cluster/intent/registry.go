package intent

import (
	"cmp"
	"fmt"
	"slices"
)

// Registry is which nodes exist. It never changes; its slices must not be
// modified.
type Registry struct {
	nodes   []Node // by Registered, then ID
	refused []Refused
}

// Refused is a node that is not accepted.
type Refused struct {
	Node Node
	Why  string // in words
}

// NewRegistry makes a registry of the nodes' registrations, one of each node,
// without the forgotten ones. If two have one name, the one with the older
// Registered keeps it, and the other is refused. But a node that has left, or is
// unreachable and leaving or may be forgotten, gives its name to any that is not, and
// is not listed then.
func NewRegistry(nodes []Node, forgotten, unreachable []NodeID) Registry {
	gone, away := setOf(forgotten), setOf(unreachable)
	stopped := func(n Node) bool { return n.State == Left || (n.State == Leaving || n.ForgetAfter > 0) && away[n.ID] }
	byClaim := slices.SortedFunc(slices.Values(nodes), func(a, b Node) int {
		return cmp.Or(cmp.Compare(count(stopped(a)), count(stopped(b))), a.compare(b))
	})
	var r Registry
	names := map[string]Node{}
	for _, n := range byClaim {
		owner, taken := names[n.Name]
		switch {
		case gone[n.ID], taken && stopped(n):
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

// Nodes returns all nodes, including those that are leaving or have left, the
// first registered first.
func (r Registry) Nodes() []Node { return r.nodes }

// Refused returns the nodes that are not accepted, in the same order.
func (r Registry) Refused() []Refused { return r.refused }

// Node returns the node with an id.
func (r Registry) Node(id NodeID) (Node, bool) {
	return r.find(func(n Node) bool { return n.ID == id })
}

// Named returns the node with a name.
func (r Registry) Named(name string) (Node, bool) {
	return r.find(func(n Node) bool { return n.Name == name })
}

// Members returns the nodes of a location that have not left, in order.
func (r Registry) Members(location string) []Node {
	var out []Node
	for _, n := range r.nodes {
		if n.Location == location && n.State != Left {
			out = append(out, n)
		}
	}
	return out
}

// Primary returns the node that writes plans: the one named primaryNode, or if
// that is empty the first that registered in the primary location. ok is false
// if there is none. A node that has left remains the writer until an operator
// promotes another.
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

// compare orders nodes: the first registered first.
func (n Node) compare(o Node) int {
	return cmp.Or(cmp.Compare(n.Registered, o.Registered), cmp.Compare(n.ID, o.ID))
}
