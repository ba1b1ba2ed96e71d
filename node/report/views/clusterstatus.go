package views

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/internal/network/fdlimit"
	"meridian/internal/text/duration"
	"meridian/node/base/members"
	"meridian/node/base/problems"
	"meridian/node/declare/plans"
	"meridian/node/observe/observer"
	"meridian/node/state/journal"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// clusterProblems reports problems with this node, the other nodes and the overrides. l
// is nil if there is no plan yet.
func (vw *Views) clusterProblems(l *snapshot.Live) []api.Problem {
	var out []api.Problem
	add := problems.Collect(&out)
	vw.shutdownProgress(add)
	if vw.o.Gateway != nil {
		for _, c := range vw.o.Gateway.Certificates().States() {
			certificateProblems(c, vw.o.TimeFor(time.Now(), c.NotBefore, c.NotAfter), add)
		}
	}
	if l != nil {
		clientCertificateProblems(l.Service.MutualTLS, time.Now(), add)
	}
	vw.o.Secrets.TokenProblems(time.Now(), add)
	vw.diskProblem(add)
	vw.o.Plans.ReportProblems(add)
	if vw.o.Records.Cloned() {
		add(catalogue.IdentityTwice, "node/"+vw.o.Self.Name,
			"another node has the same identity as this one, because one of them runs with a copy of the other's data directory. "+
				"Stop the copy, and restart it with an empty data directory and a name of its own. The original needs no restart")
	}
	if vw.o.Peers.Cluster() != nil {
		vw.memberProblems(add)
		if _, known := vw.o.Peers.Directory().Node(intent.NodeID(vw.o.Peers.ID())); !known {
			add(catalogue.Forgotten, "node/"+vw.o.Self.Name,
				"the other nodes ignore this node because it was forgotten or another node has the same name. If it replaces a lost node, it is admitted as soon as that node is found to be unreachable. Otherwise, restart it with an empty data directory or a different name")
		}
	}
	if l == nil {
		return out
	}
	if vw.o.Unassigned(l.Generation) && needsLocation(&vw.o.Self) {
		add(catalogue.Unassigned, "node/"+vw.o.Self.Name,
			"this node's location %s is not in the plan, so it gets no clients", vw.here())
	}
	if l.Isolated {
		add(catalogue.Isolated, "cluster", "this node has had no contact with a majority of the locations for at least %s. Either they are down or this node is cut off, so check from one of them before you forget or promote a node. Until contact returns, DNS answers have a TTL of at most 10s", observer.AloneAfter)
	}
	vw.o.Secrets.SecretProblems(l, add)
	geoProblems(l, add)
	for i := range l.NeverChosen { // only a note, because a standby location is a valid design
		add(catalogue.LocationNeverChosen, "routing/"+string(l.NeverChosen[i].Location), "%s", l.NeverChosen[i].Message)
	}
	overrideProblems(l, add)
	out = append(out, liveView{l}.steeringStops()...)
	out = append(out, liveView{l}.activations()...)
	vw.nodeCountProblems(l, add)
	return out
}

// memberProblems reports unreachable and duplicate nodes.
func (vw *Views) memberProblems(add problems.Add) {
	gossip := vw.o.Peers.Gossip()
	own := gossip[vw.o.Peers.ID()].LoadBalancer
	loadBalancerProblems(vw.o.Peers.Others(), vw.o.Peers.Cluster().LoadBalancerError, add)
	var away []string
	for _, r := range vw.o.Peers.Others() {
		m := gossip[r.ID]
		alive := m.State.Live()
		if !alive {
			away = append(away, r.Name)
		}
		if !alive && r.State != intent.Active && vw.gatewayResponds(r, m.Since) {
			add(catalogue.NodeApart, "node/"+r.Name, "node %s has left the cluster, but its gateway still responds. It was restarted and has not rejoined, so it gets no clients. Run \"meridian status\" on that node to see why", r.Name)
		} else {
			peerProblem(r, m, own, add)
		}
	}
	if from := vw.o.Peers.Cluster().ForeignNode(); from != "" && (len(away) > 0 || len(vw.o.Peers.Others()) == 0) {
		add(catalogue.GossipKeyDiffers, "cluster", "a node at %s uses a gossip key that this node does not have, and %s cannot be reached. "+
			"Put the same keys in cluster.keyFile on all nodes, and restart the nodes whose file was wrong",
			from, cmp.Or(problems.Abbreviate(away), "other nodes"))
	}
	for _, d := range vw.o.Peers.Directory().Refused() {
		add(catalogue.NodeDuplicate, "node/"+string(d.Node.ID), "node %s at %s was not admitted to the cluster: %s", d.Node.ID, d.Node.Gossip, d.Why)
	}
	if w := vw.o.Primary(); w != "" && gossip[w].State != cluster.Alive {
		vw.primaryProblem(w, add)
	}
}

// primaryProblem reports the primary w as unreachable.
func (vw *Views) primaryProblem(w cluster.NodeID, add problems.Add) {
	dir := vw.o.Peers.Directory()
	if old, replaced := dir.ReplacedNode(intent.NodeID(w)); replaced {
		add(catalogue.WriterUnreachable, "plan", "the primary, node %s, has been replaced by a node with a new identity, so the plan cannot be changed yet. "+
			"If the new node does not take over automatically, run: meridian management promote %[1]s --reason WHY", old.Name)
	} else {
		add(catalogue.WriterUnreachable, "plan", "the primary, node %s, cannot be reached. Traffic and overrides are not affected, but the plan cannot be changed until it returns. If it will not return, promote another node: meridian management promote NODE --reason WHY", vw.o.Peers.NameOf(w))
	}
}

// loadBalancerProblems reports the load balancers of active nodes that this node cannot use.
func loadBalancerProblems(nodes []members.Registration, lastError func(balancer string) error, add problems.Add) {
	behind := map[string][]string{}
	for _, r := range nodes {
		if r.State == intent.Active {
			behind[r.LoadBalancer] = append(behind[r.LoadBalancer], r.Name)
		}
	}
	for _, balancer := range slices.Sorted(maps.Keys(behind)) {
		if err := lastError(balancer); err != nil {
			add(catalogue.LoadBalancerUnreachable, "cluster/"+balancer, "cannot reach %s through the load balancer %s (%v). "+
				"Check cluster.loadBalancer in the node files, and that the load balancer forwards TCP to the gossip port", problems.Abbreviate(behind[balancer]), balancer, err)
		}
	}
}

// gatewayResponds reports whether probes that started after a node became unreachable
// found one of its gateways healthy.
func (vw *Views) gatewayResponds(r members.Registration, since time.Time) bool {
	l := vw.o.Snapshots.Load()
	if l == nil || l.Index.IsBalancer(r.Name) {
		return false
	}
	if since.Before(vw.o.Started) {
		since = vw.o.Started // health statuses from the previous run are outdated
	}
	for id, m := range l.Index.Monitor {
		seen := time.Duration(m.Check.Tolerated+2) * (m.Check.Interval + m.Check.Timeout) // enough time for the probes to detect a failure
		if m.Gateway == r.Name && l.Statuses[id].Health == routing.Up && time.Since(since) > seen {
			return true
		}
	}
	return false
}

// peerProblem reports the problem of another node, if it has one. m is zero if gossip
// does not know the node. ownBalancer is this node's cluster.loadBalancer.
func peerProblem(r members.Registration, m cluster.Member, ownBalancer string, add problems.Add) {
	dropped := m.UDP == "unreachable" || m.UDP == "one_way"
	subject := "node/" + r.Name
	switch {
	case r.State != intent.Active:
		add(catalogue.NodeLeaving, subject, "node %s is %s, so it gets no new clients", r.Name, r.State)
	case !m.State.Live():
		text := ""
		if r.ForgetAfter > 0 {
			text = "; it will be forgotten once it has been unreachable for " + duration.Short(r.ForgetAfter)
		}
		add(catalogue.NodeUnreachable, subject, "node %s cannot be reached%s", r.Name, text)
	case dropped && m.LoadBalancer != ownBalancer:
		add(catalogue.NodeUDP, subject, "gossip packets between this node and %s are being dropped (%s); check cluster.loadBalancer (%q here, %q there), "+
			"and that firewalls allow UDP on the gossip port within each network", r.Name, m.UDP, ownBalancer, m.LoadBalancer)
	case dropped:
		add(catalogue.NodeUDP, subject, "UDP packets between this node and %s are being dropped (%s); check that firewalls allow UDP on the gossip port", r.Name, m.UDP)
	}
}

// overrideProblems reports overrides that are on hold or in conflict, pending location
// removals and paused failover.
func overrideProblems(l *snapshot.Live, add problems.Add) {
	for _, h := range l.Outcome.Holds {
		add(catalogue.IntentHeld, string(h.Object), "the override of %s on %s by %s is on hold: %s", h.Property, h.Object, api.DescribeCaller(h.By), h.Why)
	}
	for _, c := range l.Outcome.Conflicts {
		winner := "the value that disables it"
		if c.Property == intent.ActiveLocation {
			winner = "the latest"
		}
		add(catalogue.IntentConflict, string(c.Object), "%s of %s was set to different values at the same time, and %s wins. "+
			"Set it again to resolve the conflict. The values are: %s", c.Property, c.Object, winner, journal.FormatValues(c.Values))
	}
	for t, e := range l.Outcome.Effective {
		if plans.Removing(t, &e) && e.Plan != "" { // a removed location has no setting
			add(catalogue.LocationRemoving, string(t.Object), "%s will be removed from the plan once it is disabled "+
				"and has had no requests for %.0f minutes, as requested by %s. If a safety check then holds the removal, the "+
				"primary logs why. To cancel the removal, enable the location",
				t.Object, plans.SafeQuiet.Minutes(), api.DescribeCaller(e.By.By))
		}
	}
	if snapshot.Frozen(l.Outcome) {
		e := l.Outcome.Effective[intent.Target{Object: intent.ServiceObject, Property: intent.Frozen}]
		add(catalogue.Frozen, "service", "automatic failover is paused%s. To resume it, run: meridian freeze --off", liveView{l}.describeOverride(e.By))
	}
}

// geoProblems reports geo databases whose files cannot be read.
func geoProblems(l *snapshot.Live, add problems.Add) {
	for _, d := range l.Geo.Databases() {
		switch {
		case d.Error == "":
		case d.Built.IsZero():
			add(catalogue.GeoUnreadable, "geo/"+d.Path, "the geo database cannot be read and is not being used: %s. A valid file at this path is loaded automatically", d.Error)
		default:
			add(catalogue.GeoUnreadable, "geo/"+d.Path, "the geo database cannot be read, so the previous version, built %s, is still in use: %s. A valid file at this path is loaded automatically", d.Built.Format(time.DateOnly), d.Error)
		}
	}
}

// nodeCountProblems reports locations that have fewer nodes than their capacity, and
// nodes or gateways that the plan has no place for.
func (vw *Views) nodeCountProblems(l *snapshot.Live, add problems.Add) {
	gossip, registered := vw.o.Peers.Gossip(), vw.o.Peers.Registered()
	for _, r := range registered {
		if r.ID != vw.o.Peers.ID() && isUnassigned(&r.Node, l) {
			add(catalogue.Unassigned, "node/"+r.Name, "location %s is not in the plan, so its node %s gets no clients. "+
				"Correct node.location in its node file, or add the location to the plan. "+
				"If you removed the location, stop the node once the parent zone no longer delegates to it", r.Place, r.Name)
		}
	}
	for _, r := range l.Service.Regions {
		scaled := l.Service.Autoscale[r.Name].Acts() // if so, the autoscaling rules decide the number of nodes
		wanted := r.Capacity
		if n, err := strconv.Atoi(l.Outcome.At(intent.Target{Object: intent.LocationObject(string(r.Name)), Property: intent.Units}).Text); err == nil {
			wanted = min(wanted, n) // the location was scaled in
		}
		if have, kind := liveCapacity(r.Name, registered, gossip); vw.o.Peers.Cluster() != nil && have < wanted && !scaled {
			add(catalogue.Capacity, "location/"+string(r.Name),
				"%s has too few reachable %s (%d of %d)", r.Name.Label(), kind, have, wanted)
		}
	}
	for _, u := range l.Service.Unassigned {
		add(catalogue.GatewayUnassigned, "node/"+u.Name, "the gateway of node %s is not in use: %s", u.Name, strings.TrimSuffix(u.Why, "."))
	}
}

// countNodes sets the node counts and the name of the primary.
func (vw *Views) countNodes(out *api.Status) {
	gossip := vw.o.Peers.Gossip()
	out.DNSOnly = vw.o.Gateway == nil
	for _, r := range vw.o.Peers.Registered() {
		out.Nodes.Total++
		out.DNSOnly = out.DNSOnly && !r.Has(intent.RoleGateway)
		switch {
		case r.State != intent.Active:
			out.Nodes.Off++
		case gossip[r.ID].State == cluster.Alive:
			out.Nodes.Good++
		default:
			out.Nodes.Bad++
		}
	}
	out.Cluster = vw.o.Cluster != nil
	if w := vw.o.Primary(); w != "" {
		out.Writer = vw.o.Peers.NameOf(w)
	}
}

// diskProblem reports a lack of file descriptors, or a data directory that cannot be written.
func (vw *Views) diskProblem(add problems.Add) {
	if fdlimit.Exhausted() { // then the disk is not to blame
		add(catalogue.OpenFilesExhausted, "files", "this node has reached its limit of %d open files, so it cannot accept "+
			"connections, reach backends or save state. Raise the limit (LimitNOFILE with systemd), or allow fewer connections", fdlimit.Get())
	} else if err := vw.o.DiskError(); err != nil {
		add(catalogue.StateNotSaved, "state", "%v. Changes that this node receives now will be lost if it restarts. Check that the disk with %s responds, has free space and is writable", err, vw.o.DataDir)
	}
}

// shutdownProgress reports what a node that is shutting down is still waiting for.
func (vw *Views) shutdownProgress(add problems.Add) {
	if !vw.o.Leaving() || vw.o.Gateway == nil {
		return
	}
	c := vw.o.Gateway.Counts()
	add(catalogue.NodeLeaving, "node/"+vw.o.Self.Name, "this node is shutting down; its gateway still has %s, %s and %s",
		api.Counted(c.InFlight-c.Tunnels, "request"), api.Counted(c.Tunnels, "tunnel"), api.Counted(c.Connections, "connection"))
}
