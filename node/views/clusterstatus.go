package views

import (
	"strconv"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/text/duration"
	"meridian/node/base"
	"meridian/node/current"
	"meridian/node/journal"
	"meridian/node/members"
	"meridian/node/observer"
	"meridian/node/plans"
	"meridian/routing"
)

// clusterProblems reports problems between nodes, and operators' orders that
// override the plan.
func (vw *Views) clusterProblems(l *current.Live) []api.Problem {
	var out []api.Problem
	add := base.Collect(&out)
	vw.departure(add)
	if vw.Edge.Gateway() != nil {
		certificateProblems(vw.Edge.Gateway().Certificates(), time.Now(), add)
	}
	vw.Secrets.TokenProblems(time.Now(), add)
	vw.diskProblem(add)
	vw.Plans.ReportProblems(add)
	if vw.Members.Replicas.Cloned() {
		add("critical", "identity_twice", "node/"+vw.Config.Name,
			"another node runs with the identity of this one, a copy of its data directory: stop one of them, and start it with an empty data directory and a name of its own")
	}
	if vw.Members.Cluster.Load() != nil {
		vw.memberProblems(add)
		geoTableProblem(vw.Members.Registered(), add)
		if _, known := vw.Members.Directory().Node(intent.NodeID(vw.Members.Replicas.Id())); !known {
			add("critical", "forgotten", "node/"+vw.Config.Name,
				"this node was forgotten, or another has its name: the others do not count it; stop it, or start it with an empty data directory or another name")
		}
	}
	if l == nil {
		return out
	}
	if vw.Edge.Unassigned(l.Generation) {
		add("critical", "unassigned", "node/"+vw.Config.Name,
			"the plan has no location %s: this node answers nothing and serves nothing", vw.Config.Location)
	}
	if l.Alone {
		add("critical", "isolated", "cluster", "no contact to a majority of the registered locations for %s: they are gone, or this node is cut off; ask a node there before you have any forgotten or promoted. Answers have TTLs of at most 10 s meanwhile", observer.AloneAfter)
	}
	vw.Secrets.SecretProblems(l, add)
	geoProblems(l, add)
	for i := range l.NeverChosen { // only a note, because a standby location is a valid design
		add("info", "location_never_chosen", "routing/"+string(l.NeverChosen[i].Location), "%s", l.NeverChosen[i].Message)
	}
	orderProblems(l, add)
	vw.nodeCountProblems(l, add)
	return out
}

// memberProblems reports unreachable nodes.
func (vw *Views) memberProblems(add base.Add) {
	gossip := vw.Members.Gossip()
	var away []string
	for _, r := range vw.Members.Others() {
		m := gossip[r.ID]
		alive := m.State.Live()
		if !alive {
			away = append(away, r.Name)
		}
		switch {
		case !alive && r.State != intent.Active && vw.answers(r, m.Since):
			add("warning", "node_apart", "node/"+r.Name, "node %s has left, and its gateway still answers: it was started again and takes no part in the cluster, so clients are not sent there; its own status says why", r.Name)
		default:
			peerProblem(r, m, add)
		}
	}
	if from := vw.Members.Cluster.Load().ForeignNode(); from != "" && len(away) > 0 {
		add("critical", "gossip_key_differs", "cluster", "a node at %s uses a gossip key that this node does not have, and %s cannot be reached: the key files differ; "+
			"put the same keys into cluster.keyFile of all nodes, and start those again whose file was wrong", from, some(away))
	}
	for _, d := range vw.Members.Directory().Refused() {
		add("warning", "node_duplicate", "node/"+string(d.Node.ID), "node %s at %s is not let in: %s", d.Node.ID, d.Node.Gossip, d.Why)
	}
	if w := vw.Plans.Primary(); w != "" && gossip[w].State != cluster.Alive {
		add("warning", "writer_unreachable", "plan", "node %s writes the plan and cannot be reached: plan changes are refused until it is back or, if it is lost, another node is promoted: meridian management promote NODE --reason WHY; all else goes on", vw.Members.NameOf(w))
	}
}

// nodeUnreachable is the code of a problem: a node does not respond.
const nodeUnreachable = "node_unreachable"

// answers reports whether probes that began after a node became unreachable
// find one of its gateways up.
func (vw *Views) answers(r members.Registration, since time.Time) bool {
	l := vw.Current.Load()
	if l == nil {
		return false
	}
	if since.Before(vw.Started) {
		since = vw.Started // verdicts of the last run are old
	}
	for id, m := range l.Index.Monitor {
		seen := time.Duration(m.Check.Tolerated+2) * (m.Check.Interval + m.Check.Timeout) // long enough for the probes to have found it down
		if m.Gateway == r.Name && l.Verdicts[id].Health == routing.Up && time.Since(since) > seen {
			return true
		}
	}
	return false
}

// peerProblem reports a problem of one other node; m is empty if gossip has no
// such member.
func peerProblem(r members.Registration, m cluster.Member, add base.Add) {
	subject := "node/" + r.Name
	switch {
	case r.State != intent.Active:
		add("info", "node_leaving", subject, "node %s is %s: its gateways are not answered", r.Name, r.State)
	case !m.State.Live():
		text := ""
		if r.ForgetAfter > 0 {
			text = "; it is forgotten after " + duration.Short(r.ForgetAfter) + " of that"
		}
		add("warning", nodeUnreachable, subject, "node %s cannot be reached%s", r.Name, text)
	case m.UDP == "unreachable", m.UDP == "one_way":
		add("warning", "node_udp", subject, "datagrams between this node and %s do not pass (%s): look at firewalls for UDP on the gossip port", r.Name, m.UDP)
	}
}

// orderProblems reports orders that are held or conflicting, and a freeze.
func orderProblems(l *current.Live, add base.Add) {
	for _, h := range l.Outcome.Holds {
		add("warning", "intent_held", string(h.Object), "%s of %s by %s is held: %s", h.Property, h.Object, h.By, h.Why)
	}
	for _, c := range l.Outcome.Conflicts {
		add("warning", "intent_conflict", string(c.Object), "%s of %s was set to different values at the same time, off wins; set it once more: %s", c.Property, c.Object, journal.Spell(c.Values))
	}
	for t, e := range l.Outcome.Effective {
		if plans.Removing(t, &e) {
			add("info", "location_removing", string(t.Object), "%s leaves the plan when it is off and no late client has come for %s: ordered by %s; enable it to call that off", t.Object, plans.SafeQuiet, e.By.By)
		}
	}
	if current.Frozen(l.Outcome) {
		e := l.Outcome.Effective[intent.Target{Object: intent.ServiceObject, Property: intent.Frozen}]
		add("warning", "frozen", "service", "verdicts move no answer: frozen%s; to end that: meridian freeze --off", shown{l}.ordered(e.By))
	}
	for id := range current.Drills(l.Outcome) {
		add("info", "drill_running", "drill/"+id, "drill %s is running", id)
	}
}

// geoProblems reports databases of client locations that differ from their
// files.
func geoProblems(l *current.Live, add base.Add) {
	for _, d := range l.Geo.Databases() {
		switch {
		case d.Error == "":
		case d.Built.IsZero():
			add("warning", "geo_unreadable", "geo/"+d.Path, "clients are located without it: %s; put a database there, it is read by itself", d.Error)
		default:
			add("warning", "geo_unreadable", "geo/"+d.Path, "clients are located by the one before, built %s: %s; put a good one there, it is read by itself", d.Built.Format(time.DateOnly), d.Error)
		}
	}
}

// nodeCountProblems reports locations with fewer nodes than they should have, and
// gateways that do not serve.
func (vw *Views) nodeCountProblems(l *current.Live, add base.Add) {
	gossip := vw.Members.Gossip()
	live := map[string]int{}
	for _, r := range vw.Members.Registered() {
		if r.State == intent.Active && gossip[r.ID].State == cluster.Alive {
			live[string(r.Place)]++
		}
		if r.ID != vw.Members.Replicas.Id() && r.State == intent.Active && l.LeavesOut(r.Place) {
			add("critical", "unassigned", "node/"+r.Name, "the plan has no location %s, which node %s says it is in: it answers nothing and serves nothing; "+
				"correct node.location in its node file, or add the location", r.Place, r.Name)
		}
	}
	for _, r := range l.Service.Regions {
		scaled := l.Service.Autoscale[r.Name].Acts() // then rules say how many it should have
		wanted := r.Capacity
		if n, err := strconv.Atoi(l.Outcome.At(intent.Target{Object: intent.LocationObject(string(r.Name)), Property: intent.Units}).Text); err == nil {
			wanted = min(wanted, n) // the location was scaled in
		}
		if have := live[string(r.Name)]; vw.Members.Cluster.Load() != nil && have < wanted && !scaled {
			add("warning", "capacity", "location/"+string(r.Name), "%d of %d nodes of %s are alive", have, wanted, r.Display)
		}
	}
	for _, u := range l.Service.Unassigned {
		add("warning", "gateway_unassigned", "node/"+u.Name, "the gateway of node %s serves nothing: %s", u.Name, strings.TrimSuffix(u.Why, "."))
	}
}

// countNodes adds the number of nodes, and which one writes the plan.
func (vw *Views) countNodes(out *api.Status) {
	gossip := vw.Members.Gossip()
	for _, r := range vw.Members.Registered() {
		out.Nodes.Total++
		switch {
		case r.State != intent.Active:
			out.Nodes.Off++
		case gossip[r.ID].State == cluster.Alive:
			out.Nodes.Good++
		default:
			out.Nodes.Bad++
		}
	}
	out.Cluster = vw.Clustered()
	if w := vw.Plans.Primary(); w != "" {
		out.Writer = vw.Members.NameOf(w)
	}
}

// diskProblem reports a data directory that cannot be written.
func (vw *Views) diskProblem(add base.Add) {
	if err := vw.Disk.Failed(); err != nil {
		add("critical", "state_not_saved", "state", "%v: what this node learns now is gone after a restart; make room, or make %s writable", err, vw.Config.DataDir)
	}
}

// departure reports what a stopping node still waits for.
func (vw *Views) departure(add base.Add) {
	if !vw.Members.Departing.Load() || vw.Edge.Gateway() == nil {
		return
	}
	c := vw.Edge.Gateway().Counts()
	add("info", "node_leaving", "node/"+vw.Config.Name, "this node is stopping: at its gateway are %s, %s and %s",
		api.Counted(c.InFlight-c.Tunnels, "request"), api.Counted(c.Tunnels, "tunnel"), api.Counted(c.Connections, "connection"))
}
