package readiness

import (
	"fmt"
	"slices"
	"time"

	"meridian/cluster/intent"
	"meridian/routing"
)

// Scope is the part of a node that depends on a Need. Its values appear in reports.
type Scope string

// The scopes. Gateway and NameServer also name the two roles that can stand aside.
const (
	WholeNode  Scope = "node"
	Gateway    Scope = intent.RoleGateway
	NameServer Scope = intent.RoleDNS
	API        Scope = "api" // only a gateway that has not started to serve waits for it
)

func roles() []Scope { return []Scope{Gateway, NameServer} }

// Need is something that a node requires and does not have. The pods of a backend and the keys that sign
// JWTs are Local needs, so a gateway waits for them only if another in its location has them.
type Need struct {
	// Key is the same on all nodes.
	Key   string
	Scope Scope
	Why   string // a clause such as "it cannot use the secret db"

	Local  bool // only nodes in the same location can have it
	Urgent bool // a node that is already serving gets no time to catch up
}

// Reason says why a gateway or name server stands aside. It is zero if it does not.
type Reason struct {
	Text string
	// Stale is set if the plan or the records are out of date, so that any response could be
	// wrong. Otherwise, the node can still serve whatever does not depend on the Need.
	Stale bool

	urgent bool
}

// node describes a node that is in contact with this one, or this node itself.
type node struct {
	name     string
	location routing.LocationName
	roles    []string
	seen     time.Time // time of its last report

	plan     intent.PlanVersion
	refused  bool // it is this node, and has failed to apply a newer plan
	protects bool // it keeps its plan, because the newer one would let more clients in
	outdated bool // a newer plan exists, and the node has had enough time to apply it
	missing  []Need
	starting bool // its gateway has not served since the node started
	aside    map[Scope]Reason

	inactive bool // it is leaving, or its location is not in the plan
	down     bool // the health status of its gateway is down
	disabled bool // its location is disabled
}

func (n *node) has(role Scope) bool { return slices.Contains(n.roles, string(role)) }

func (n *node) lacks(key string) bool {
	return slices.ContainsFunc(n.missing, func(m Need) bool { return m.Key == key })
}

// behind reports whether v is a later plan than that of n, with different content.
func (n *node) behind(v intent.PlanVersion) bool {
	return !n.protects && n.plan.Hash != "" && n.plan.Hash != v.Hash && n.plan.Compare(v) < 0
}

func (n *node) describePlan(newer intent.PlanVersion) string {
	if n.plan.Hash == "" {
		return fmt.Sprintf("it has no plan, and the cluster has plan %s", newer)
	}
	if n.plan.Provisional() {
		return fmt.Sprintf("it has only its local service document, and the cluster has plan %s", newer)
	}
	return fmt.Sprintf("it has plan %s, and the cluster has plan %s", n.plan, newer)
}

// decide returns the most serious reason for n to stand aside in a role.
func decide(role Scope, n *node, all []*node) Reason {
	if !n.has(role) || !n.outdated && len(n.missing) == 0 {
		return Reason{}
	}
	substitutes := slices.DeleteFunc(slices.Clone(all), func(o *node) bool { return !o.canServe(role, n) || o.worseThan(role, n) })
	for _, o := range substitutes {
		if n.outdated && (n.plan.Hash == "" || n.behind(o.plan)) {
			return Reason{Text: n.describePlan(o.plan), Stale: true, urgent: true}
		}
	}
	for _, scope := range []Scope{WholeNode, role, API} {
		for _, m := range n.missing {
			if m.Scope == scope && slices.ContainsFunc(substitutes, func(o *node) bool { return o.supplies(role, n, m) }) {
				return Reason{Text: m.Why, Stale: scope == WholeNode, urgent: m.Urgent}
			}
		}
	}
	return Reason{}
}

// canServe reports whether n can take the traffic of another node. Name servers keep
// answering in a disabled location, and its gateways can still replace each other.
func (n *node) canServe(role Scope, other *node) bool {
	if n.name == other.name || !n.has(role) || n.inactive || n.plan.Hash == "" || n.aside[role].Text != "" {
		return false
	}
	return role == NameServer || !n.down && (!n.disabled || n.location == other.location)
}

// worseThan reports whether n lacks something essential that another node has. A substitute
// is never worse, so nodes cannot stand aside for each other, even if they decide together.
func (n *node) worseThan(role Scope, other *node) bool {
	if n.outdated && (!other.outdated || n.plan.Compare(other.plan) < 0) {
		return true
	}
	return slices.ContainsFunc(n.missing, func(m Need) bool { return (m.Scope == WholeNode || m.Scope == role) && !other.lacks(m.Key) })
}

// supplies reports whether n has something that another node must wait for.
func (n *node) supplies(role Scope, other *node, m Need) bool {
	mayLack := n.lacks(m.Key) || len(n.missing) >= maxNeeds // a full list may have been cut
	if mayLack || m.Local && n.location != other.location {
		return false
	}
	return m.Scope != API || role == Gateway && other.starting && !n.starting
}
