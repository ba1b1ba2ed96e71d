package views

import (
	"cmp"
	"context"
	"slices"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/base/planhead"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Nodes lists the registered nodes, sorted by name.
func (vw *Views) Nodes(context.Context) ([]api.Node, error) {
	dir, l := vw.o.Peers.Directory(), vw.o.Snapshots.Load()
	gossip := vw.o.Peers.Gossip()
	reports := vw.o.Peers.Reports()
	writer := vw.o.Primary()
	var out []api.Node
	for _, r := range dir.Nodes() {
		x := vw.showNode(&r, l, gossip, reports)
		x.Primary = cluster.NodeID(r.ID) == writer
		out = append(out, x)
	}
	for _, r := range dir.Refused() {
		x := vw.showNode(&r.Node, l, gossip, reports)
		x.State, x.Why = "duplicate", r.Why
		out = append(out, x)
	}
	slices.SortFunc(out, func(a, b api.Node) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	return out, nil
}

func (vw *Views) showNode(r *intent.Node, l *snapshot.Live, gossip map[cluster.NodeID]cluster.Member, reports map[cluster.NodeID]members.Report) api.Node {
	id := cluster.NodeID(r.ID)
	x := api.Node{
		ID: string(id), Name: r.Name, Location: r.Location, Display: r.Display, Zone: r.Zone, Roles: r.Roles, State: string(r.State),
		Member: "unknown", Here: id == vw.o.Peers.ID(), Gossip: r.Gossip, Peer: r.Streams, LoadBalancer: r.LoadBalancer, Gateways: r.Gateways,
		Version: r.Version, Registered: r.Registered.Wall().UTC(),
	}
	if r.GatewayHost != "" {
		x.Gateways = []string{r.GatewayHost}
	}
	if m, known := gossip[id]; known {
		x.Member = string(m.State)
	}
	if l != nil && isUnassigned(r, l) {
		x.State, x.Why = "unassigned", "its location "+r.Location+" is not in the plan, so it gets no clients"
	}
	if h, known := reports[id]; known {
		x.Plan, x.LastSeen = planhead.ShowVersion(h.Plan()).Text, api.Instant(h.LastSeen)
	}
	return x
}

// needsLocation reports whether a node's location must be in the plan. That of a witness need not,
// because a witness has no clients.
func needsLocation(n *intent.Node) bool {
	isWitness := n.Has(intent.RoleProbe) && !n.Has(intent.RoleDNS) && !n.Has(intent.RoleGateway)
	return !isWitness
}

// isUnassigned reports whether a running node gets no clients because its location is not in the plan.
func isUnassigned(n *intent.Node, l *snapshot.Live) bool {
	return n.State == intent.Active && needsLocation(n) && l.LeavesOut(routing.LocationName(n.Location))
}

// ForgetNode permanently removes a node from the registry.
// A new node can use its name immediately.
func (vw *Views) ForgetNode(ctx context.Context, node string, t api.ChangeOptions) (api.Change, error) {
	r, err := vw.o.Peers.Find(node)
	if err != nil {
		return api.Change{}, err
	}
	// The nodes that it has replaced would reappear without it. If it is running, only they are meant.
	var targets []intent.Node
	if r.Name == node {
		targets = vw.o.Peers.Directory().Replaced(node)
	}
	self := cluster.NodeID(r.ID) == vw.o.Peers.ID()
	alive := vw.o.Peers.Gossip()[cluster.NodeID(r.ID)].State == cluster.Alive && !slices.Contains(t.Bypass, catalogue.CheckAlive)
	switch {
	case alive && len(targets) > 0:
	case self:
		return api.Change{}, api.Errorf(api.Conflict, "node %s cannot forget itself; send the request to another node", r.Name)
	case alive:
		return api.Change{}, api.Errorf(api.Conflict, "node %s is alive; stop it first, or use --bypass alive and give a reason", r.Name)
	default:
		targets = slices.Insert(targets, 0, r)
	}
	var commands []intent.Command
	for _, n := range targets {
		commands = append(commands, intent.Command{Object: intent.NodeObject(n.ID), Property: intent.Forgotten, Text: snapshot.True, By: t.By, Reason: t.Reason})
	}
	return vw.o.Overrides.Execute(ctx, commands, t)
}

// Promote makes a node the primary.
func (vw *Views) Promote(ctx context.Context, node string, t api.ChangeOptions) (api.Change, error) {
	return vw.o.Promote(ctx, node, t)
}
