package views

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"weak"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/internal/redact"
	"meridian/node/base/members/nodereport"
	"meridian/node/base/problems"
	"meridian/node/observe/lookup"
	"meridian/node/state/journal"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Ready reports whether the node can serve correctly, and lists the addresses that it
// could not bind.
func (vw *Views) Ready() api.Ready {
	out := api.Ready{Ready: vw.o.DNS == nil || len(vw.o.DNS.Addrs()) > 0}
	if reasons := vw.o.Readiness().NotReady(); len(reasons) > 0 {
		out = api.Ready{Reasons: reasons}
	} else if vw.o.Gateway != nil {
		if why := vw.o.Edge.NotReady(vw.o.Snapshots.Load()); why != "" {
			out = api.Ready{Reasons: []string{why}}
		}
	}
	for _, p := range vw.o.Problems.All() {
		if p.Code == catalogue.ListenerMissing {
			out.Reasons = append(out.Reasons, p.Text)
		}
	}
	return out
}

// Status returns the summary that "meridian status" shows.
func (vw *Views) Status(ctx context.Context) (api.Status, error) {
	c := &vw.o.Self
	out := api.Status{
		Node: c.Name, Location: c.Location, Display: c.Display, Roles: c.Roles, Version: c.Version, Started: vw.o.Started.UTC(),
	}
	l := vw.o.Snapshots.Load()
	out.Problems = vw.o.Tracker.Merge(time.Now(), c.Name, vw.findProblems(ctx, l), vw.currentReports())
	sortByUrgency(out.Problems)
	out.Causes = vw.o.Causes.Group(l, out.Problems)
	if l == nil {
		return out, nil
	}
	out.Serving, out.Zone, out.Generation = true, string(l.Service.Zones[0].Origin), l.Number
	out.ProfileDefaults = l.Bundle.Inherited()
	out.Plan = api.Plan{
		Source: l.Source, Hash: l.Service.Hash, Serial: l.Serial, Applied: api.Instant(l.Applied), Rejected: l.Rejected, Durable: l.Durable,
		Provision: vw.o.Cluster != nil && l.Provisional(),
	}
	if vw.o.DNS != nil {
		out.Queries = vw.o.DNS.Queries()
		for _, a := range vw.o.DNS.Addrs() {
			out.Listeners = append(out.Listeners, "dns udp "+a.String(), "dns tcp "+a.String())
		}
	}
	for _, a := range vw.o.Edge.GatewayAddrs() {
		out.Listeners = append(out.Listeners, "gateway tcp "+a.String())
	}
	if vw.adminAddr != nil && vw.adminAddr() != nil {
		out.Listeners = append(out.Listeners, "admin tcp "+vw.adminAddr().String())
	}
	liveView{l}.count(&out)
	out.Services = vw.withSteering(l, liveView{l}.services())
	vw.countNodes(&out)
	out.Units, out.Headroom = vw.o.Units(l), vw.o.Headroom(l)
	out.OK = !slices.ContainsFunc(out.Problems, func(p api.Problem) bool { return p.Severity != catalogue.Info })
	return out, nil
}

// findProblems returns the problems that this node detects itself, with secrets masked. l is nil
// if there is no plan yet.
func (vw *Views) findProblems(ctx context.Context, l *snapshot.Live) []api.Problem {
	return redact.Value(vw.o.Redactor, vw.collectProblems(ctx, l))
}

func (vw *Views) collectProblems(ctx context.Context, l *snapshot.Live) []api.Problem {
	if l == nil {
		return append(slices.Concat(vw.clusterProblems(nil), vw.o.Problems.All()), api.NewProblem(catalogue.NoPlan, "plan",
			"this node has no active plan yet, so it refuses DNS queries. Plans come from the primary: "+
				"check that the service document names it in primaryNode, and that it is running and reachable"))
	}
	known := vw.problemsOf(l)
	out := slices.Concat(
		liveView{l}.disabledProblems(vw.recentlyQueried()), vw.targetProblems(l, slices.Clone(known.targets)),
		vw.mismatches(l), vw.o.Plans.RejectionProblems(l), known.notChecked,
		vw.clusterProblems(l), liveView{l}.diversions(), known.boundaries, vw.proberProblems(l),
		vw.o.Problems.All(), vw.outages(ctx, l), vw.o.FindProblems(l),
	)
	out = liveView{l}.withMaintenance(append(withoutReported(known.failing, out), out...))
	out = append(out, vw.lostWithoutGateways(l, out)...)
	vw.lowerPlanned(vw.expectations(l), out, time.Now())
	vw.nameChanges(ctx, l, out)
	vw.linkCauses(l, out)
	sortByUrgency(out)
	return out
}

// snapshotProblems holds the problems that depend only on a snapshot, and take a walk through the plan to find.
type snapshotProblems struct {
	of                                       weak.Pointer[snapshot.Live] // so that a replaced plan can be freed
	targets, notChecked, boundaries, failing []api.Problem
}

// problemsOf returns the problems of a snapshot, which must not be modified.
func (vw *Views) problemsOf(l *snapshot.Live) *snapshotProblems {
	p := vw.snapshotProblems.Load()
	if p == nil || p.of.Value() != l {
		v := liveView{l}
		p = &snapshotProblems{weak.Make(l), v.problems(), v.notChecked(), v.boundaryProblems(), v.failingServices()}
		vw.snapshotProblems.Store(p)
	}
	return p
}

// PollProblems passes this node's problems to the tracker.
func (vw *Views) PollProblems(ctx context.Context) {
	l := vw.o.Snapshots.Load()
	var acmeHosts []string
	if l != nil && l.Service.Certificates != nil {
		acmeHosts = l.Service.Certificates.Hosts
	}
	vw.o.Tracker.Poll(func() []api.Problem { return vw.findProblems(ctx, l) }, acmeHosts)
}

// currentReports returns the reports of the other active nodes that are in contact, by name.
// The problems of a silent node therefore disappear from the status.
func (vw *Views) currentReports() map[string]nodereport.Report {
	out, reports := map[string]nodereport.Report{}, vw.o.Peers.Reports()
	for _, n := range vw.o.Peers.Others() {
		if r := reports[n.ID]; n.State == intent.Active && r.InContact(time.Now()) {
			out[n.Name] = r.Report
		}
	}
	return out
}

func sortByUrgency(list []api.Problem) {
	slices.SortStableFunc(list, func(a, b api.Problem) int {
		return cmp.Or(catalogue.Rank(a.Severity)-catalogue.Rank(b.Severity), cmp.Compare(impactRank(a), impactRank(b)))
	})
}

// impactRank sorts problems of equal severity so that those that affect the most
// clients come first.
func impactRank(p api.Problem) int {
	kind, _, _ := strings.Cut(p.Subject, "/")
	switch kind {
	case "cluster":
		return 0
	case "profile":
		return 1
	case "location":
		return 2
	case "target", "endpoint", "node", "backend":
		return 4
	}
	return 3
}

// targetProblems completes the problems of profiles, locations and targets. A target that is down because of
// planned work is only information.
func (vw *Views) targetProblems(l *snapshot.Live, all []api.Problem) []api.Problem {
	all = vw.addProbeDetails(l, all)
	for i := range all {
		p := &all[i]
		if p.Code == catalogue.TargetDown && vw.o.Journal.IsPlanned(healthprobe.TargetID(strings.TrimPrefix(p.Subject, "target/"))) {
			p.Severity, p.Text = catalogue.Info, p.Text+journal.DuringPlannedWork
		}
	}
	return all
}

// addProbeDetails adds the time and the reason from this node's own probes to each
// target_down problem.
func (vw *Views) addProbeDetails(l *snapshot.Live, problems []api.Problem) []api.Problem {
	isDown := func(p api.Problem) bool { return p.Code == catalogue.TargetDown }
	if vw.o.Prober == nil || !slices.ContainsFunc(problems, isDown) {
		return problems
	}
	found := map[string]healthprobe.Verdict{} // by subject
	for _, v := range vw.o.Prober.Verdicts() {
		found["target/"+string(v.Target)] = v
	}
	for i := range problems {
		p := &problems[i]
		v, known := found[p.Subject]
		switch {
		case !known || p.Code != catalogue.TargetDown:
		case l.Statuses[v.Target].Cause == healthprobe.CauseNeighbors:
			p.Text += ", because nobody can probe it and the other targets in its location are down"
		case v.Health == routing.Down:
			p.Since = api.Instant(v.Since)
			p.Text += fmt.Sprintf(" since %s (%s)%s", v.Since.UTC().Format(time.RFC3339), failureText(&v), recoveryNote(&v))
		case v.Last.Reason == healthprobe.ReasonOK && !isForced(l, v.Target):
			p.Text += " according to other locations, although this node can reach it. For their votes, run: meridian health --matrix"
		}
	}
	return problems
}

// recoveryNote explains why a target is still down although its probes succeed again.
func recoveryNote(v *healthprobe.Verdict) string {
	switch v.Waiting {
	case "hold_down":
		return "; it is responding again, but it has been flapping, so it is held down until " + v.HeldUntil.UTC().Format(time.RFC3339) +
			". To restore it now, run: meridian health release " + string(v.Target)
	case "release":
		return "; it is responding again, but failback is manual. To restore it, run: meridian health release " + string(v.Target)
	case "rise":
		return "; it is responding again, and will be up after a few more successful probes"
	}
	return ""
}

const maxProbeDelay = 10 * time.Second

// proberProblems reports when this node's prober cannot determine the health of
// targets.
func (vw *Views) proberProblems(l *snapshot.Live) []api.Problem {
	if vw.o.Prober == nil {
		return nil
	}
	if vw.o.Prober.Abstains() {
		row := vw.o.Prober.Row()
		return []api.Problem{api.NewProblem(catalogue.ProberAbstains, "prober",
			"%s", "this node is not voting on health because "+vw.proberState(&row).Reason)}
	}
	var out []api.Problem
	verdicts, targets := vw.o.Prober.Unhealthy()
	if len(verdicts) == targets {
		out = inconclusiveProblem(verdicts)
	}
	if vw.o.Prober.Delay() > maxProbeDelay {
		out = append(out, api.NewProblem(catalogue.ProbesDelayed, "prober",
			"probes start more than %v late, because this node lacks the CPU time for %d targets", maxProbeDelay, targets))
	}
	return slices.Concat(out, uncheckedProblem(verdicts), vw.referenceProblem(verdicts), liveView{l}.vantageProblems(verdicts))
}

// referenceProblem reports when the references prevent a failover, or would prevent one.
func (vw *Views) referenceProblem(verdicts []healthprobe.Verdict) []api.Problem {
	p, l := api.NewProblem(catalogue.ReferencesUnusable, "prober", ""), vw.o.Snapshots.Load()
	kept := func(v healthprobe.Verdict) bool {
		return v.Health == routing.Down && v.Trouble.At.IsZero() && l.Statuses[v.Target].Health != routing.Down
	}
	switch {
	case vw.o.Probe.RequireReference && len(vw.o.Prober.References()) == 0:
		p.Text = "probe.requireReference is set, but all references belong to this cluster, so this node cannot withdraw a lost location alone. Add an address outside your regions to probe.references"
	case l != nil && slices.ContainsFunc(verdicts, kept) && vw.o.Prober.Row().Anchor == healthprobe.AnchorNoResponse:
		p.Text = "targets that fail this node's probes stay in DNS, and none of its references responds. If a location is lost, run: meridian location disable NAME"
	default:
		return nil
	}
	return []api.Problem{p}
}

// uncheckedProblem reports targets that have no health status yet and failed their
// latest probe. They are still in DNS answers, although they are probably down.
func uncheckedProblem(verdicts []healthprobe.Verdict) []api.Problem {
	failing := 0
	first := ""
	for _, v := range verdicts {
		if v.Health == routing.Unchecked && v.Last.Reason.Failure() && v.Trouble.At.IsZero() {
			if failing++; failing == 1 {
				first = fmt.Sprintf("%s (%s)", v.Target, v.Last.Reason)
			}
		}
	}
	if failing == 0 {
		return nil
	}
	return []api.Problem{api.NewProblem(catalogue.TargetUnchecked, "prober",
		"%s", api.Counted(failing, "target has no health status yet and failed its latest probe: "+first, "targets have no health status yet and failed their latest probe, including "+first))}
}

// inconclusiveProblem reports a prober whose latest probes were all inconclusive, for
// example because it has no route, no resolver or no file descriptors.
func inconclusiveProblem(verdicts []healthprobe.Verdict) []api.Problem {
	for _, v := range verdicts {
		if v.Trouble.At.IsZero() || v.Trouble.Reason == healthprobe.ReasonNoHairpin && len(verdicts) == 1 {
			return nil
		}
	}
	if len(verdicts) == 0 {
		return nil
	}
	last := verdicts[0].Trouble
	return []api.Problem{api.NewProblem(catalogue.ProberBlind, "prober",
		"all probes from this node are inconclusive, so it cannot detect health changes: %s (%s)", last.Reason, last.Detail).From(api.Instant(last.At))}
}

// count sets the numbers of profiles, endpoints, locations and targets in each state.
func (l liveView) count(out *api.Status) {
	out.Profiles, out.Endpoints = l.countProfiles(l.Service.Unused)
	out.Defined = &api.DefinedCounts{}
	out.Defined.Profiles, out.Defined.Endpoints = l.countProfiles(func(id routing.ProfileID) bool {
		return l.Service.Unused(id) || l.Service.Derived[l.Service.Plan.Profiles[id].Name]
	})
	for i := range l.Service.Places {
		if !l.Service.Places[i].Declared {
			continue
		}
		a := l.Assess(l.Service.Places[i].Name)
		tally(&out.Locations, a.Rank, a.Disabled(), len(l.failingAt(l.Service.Places[i].Name)) > 0)
	}
	for id := range l.Index.Monitor {
		out.Targets.Total++
		if h := l.Health(id); h == routing.Down {
			out.Targets.Bad++
		} else if h.Judged() {
			out.Targets.Good++
		}
	}
}

// countProfiles counts the profiles that are not skipped, and their endpoints.
func (l liveView) countProfiles(skip func(routing.ProfileID) bool) (profiles, endpoints api.Count) {
	for i := range l.Snapshot.Plan().Profiles {
		if id := routing.ProfileID(i); !skip(id) {
			tally(&profiles, l.Snapshot.ProfileTier(id), l.Snapshot.ProfileSwitch(id) == routing.Off, l.isFailing(id))
		}
	}
	for id := range routing.EndpointID(l.Snapshot.Size().Endpoints) {
		profile, _ := l.Structure.Endpoint(id)
		home, _ := l.PositionOf(id)
		if skip(profile) {
			continue
		}
		off := l.Snapshot.EndpointStatus(id) == routing.Disabled || l.Snapshot.EndpointStatus(id) == routing.Inactive
		tally(&endpoints, l.Snapshot.EndpointTier(id), off, l.failsIn(profile, home))
	}
	return profiles, endpoints
}

func tally(c *api.Count, t routing.Tier, off, failing bool) {
	c.Total++
	switch {
	case off:
		c.Off++
	case t >= routing.TierDrill:
		c.Good++
		if failing {
			c.Failing++
		}
	default:
		c.Bad++
	}
}

// problems reports the problems of profiles, locations and targets.
func (l liveView) problems() []api.Problem {
	var out []api.Problem
	add := problems.Collect(&out)
	lost := l.lost()
	for id, m := range l.Index.Monitor {
		if l.Health(id) != routing.Down || l.ExplainsFailure(m, slices.Contains(lost, m.Location)) {
			continue
		}
		severity, drill := catalogue.Warning, l.outageDrillNote(id)
		if drill != "" || l.ExpectedDown(m) || l.Leaving(m.Gateway) {
			severity = catalogue.Info
		}
		add(catalogue.TargetDown, "target/"+string(id), "%s is down%s", id, drill).Severity = severity
	}
	for _, name := range lost {
		effect := ""
		service, known := l.Structure.ProfileID(routing.ProfileName(l.Service.Name))
		active := l.Active[routing.ProfileName(l.Service.Name)]
		if known && l.Snapshot.ProfileTier(service) == routing.TierAvailable && !active.Unavailable() && active.Location != name {
			effect = ", so its clients are sent to other locations"
		}
		add(catalogue.LocationLost, "location/"+string(name), "all addresses of %s are down%s", name, effect)
	}
	if !l.Durable {
		add(catalogue.PlanNotDurable, "plan", "plan %d has not been saved to this node's disk", l.Serial)
	}
	return append(l.unserved(), sorted(slices.Concat(out, l.downAddresses(), lookup.AddressProblems(l.Live)))...)
}

// lost lists the enabled locations whose gateways are all down, unless a drill is the
// cause.
func (l liveView) lost() (out []routing.LocationName) {
	for name := range l.Index.Gateways {
		if l.GatewaysLost(name) && !l.Assess(name).OutOfService() && l.outageDrillOf(l.TargetsOfGateways(name)...) == "" {
			out = append(out, name)
		}
	}
	return out
}

// lostWithoutGateways reports the lost locations whose clients connect directly to the endpoints.
func (vw *Views) lostWithoutGateways(l *snapshot.Live, reported []api.Problem) (out []api.Problem) {
	failing := map[routing.LocationName]bool{}
	for i := range reported {
		if p := &reported[i]; p.Code == catalogue.TargetDown && p.Severity != catalogue.Info { // not because of a drill
			at := l.LocationOf(l.Index.Monitor[healthprobe.TargetID(strings.TrimPrefix(p.Subject, "target/"))])
			failing[at] = len(l.Index.Gateways[at]) == 0
		}
	}
	if len(failing) == 0 {
		return nil
	}
	for _, name := range vw.o.Causes.LostLocations(l) {
		if failing[name] {
			out = append(out, api.NewProblem(catalogue.LocationLost, "location/"+string(name), "the servers of %s are down", name))
		}
	}
	return sorted(out)
}

// mirrorsService reports whether a profile is the generated name of a location or node
// that falls back to the service's profile, and has the same tier as that profile.
func (l liveView) mirrorsService(name routing.ProfileName, tier routing.Tier) bool {
	_, word, _ := strings.Cut(string(name), ".")
	id, known := l.Structure.ProfileID(routing.ProfileName(l.Service.Name))
	return known && (word == "regional" || word == "node") && l.Snapshot.ProfileTier(id) == tier
}

func sorted(p []api.Problem) []api.Problem {
	slices.SortFunc(p, func(a, b api.Problem) int { return strings.Compare(a.Subject, b.Subject) })
	return p
}

// failureText says why a target is down. It spells out the reason codes that mean little alone.
func failureText(v *healthprobe.Verdict) string {
	switch {
	case v.Reason != healthprobe.ReasonStatus && v.Reason != healthprobe.ReasonBody:
		return string(v.Reason)
	case v.Last.Reason == v.Reason && v.Last.Detail != "":
		return v.Last.Detail
	}
	return "unexpected response " + string(v.Reason)
}
