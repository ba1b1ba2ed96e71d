package active

import (
	"net/netip"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/gateway"
	"meridian/node/base/members"
	"meridian/node/state/election"
	"meridian/routing"
)

func memberOf(id cluster.NodeID, n *intent.Node) election.Member {
	return election.Member{
		ID: election.NodeID(id), Name: n.Name, Location: routing.LocationName(n.Location), Left: n.State == intent.Left,
		Gateway: n.Has(intent.RoleGateway), NameServer: n.Has(intent.RoleDNS),
		MayVote: n.Has(intent.RoleProbe) && n.ForgetAfter == 0,
	}
}

// membersOf lists the nodes, oldest first. Only those with the probe role vote, unless there are none.
// Nodes that are forgotten automatically vote only in a location without others.
func membersOf(v members.View) (out []election.Member) {
	known, registry, reports, now := v.Known(), v.Directory(), v.Reports(), time.Now()
	hasVoter, probes := map[routing.LocationName]bool{}, false
	for i := range known {
		m := memberOf(known[i].ID, &known[i].Node)
		m.Alive = !m.Left && reports[known[i].ID].InContact(now)
		out, hasVoter[m.Location] = append(out, m), hasVoter[m.Location] || m.MayVote
		probes = probes || known[i].Has(intent.RoleProbe)
	}
	for i := range known {
		out[i].MayVote = out[i].MayVote || !hasVoter[out[i].Location] && (known[i].Has(intent.RoleProbe) || !probes)
		for _, n := range registry.Replaced(known[i].Name) {
			out = append(out, election.Member{ID: election.NodeID(n.ID), Name: n.Name, Replaced: true})
		}
	}
	return out
}

// expectedNodes returns how many nodes cluster.join names, including this one. It may be too low, because a host
// name may stand for this node or for several, and a node may have an address in each family.
func (s *Service) expectedNodes() int {
	self, _ := s.opts.Cluster.Directory().Node(intent.NodeID(s.opts.Cluster.ID()))
	byFamily, namesSelf := map[int]int{}, self.PrivateStreams != ""
	for _, entry := range s.opts.Join {
		address, err := netip.ParseAddrPort(entry)
		byFamily[address.Addr().BitLen()]++
		namesSelf = namesSelf || err != nil || self.HasAddress(address.Addr())
	}
	named := byFamily[0] + max(byFamily[32], byFamily[128])
	if namesSelf {
		return named
	}
	return named + 1
}

func peersOf(ids []election.NodeID, known []members.Registration) (out []gateway.Peer) {
	for i := range known {
		if n := &known[i]; slices.Contains(ids, election.NodeID(n.ID)) {
			out = append(out, gateway.Peer{Node: n.Name, Location: n.Place})
		}
	}
	return out
}
