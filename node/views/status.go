package views

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/healthprobe"
	"meridian/node/base"
	"meridian/node/lookup"
	"meridian/node/members"
	"meridian/routing"
)

// Ready reports whether the node serves, and which of its addresses it does not
// serve.
func (vw *Views) Ready() api.Ready {
	out := api.Ready{Ready: vw.DNS == nil || len(vw.DNS.Addrs()) > 0}
	if vw.Current.Load() == nil {
		out = api.Ready{Reasons: []string{"no plan is in service yet"}}
	}
	for _, p := range vw.Problems.All() {
		if p.Code == base.ListenerMissing {
			out.Reasons = append(out.Reasons, p.Text)
		}
	}
	return out
}

// Status makes the one-screen summary.
func (vw *Views) Status(ctx context.Context) (api.Status, error) {
	c := vw.Config
	out := api.Status{
		Node: c.Name, Location: string(c.Location), Display: c.Display, Roles: members.RolesOf(c), Version: vw.Version, Started: vw.Started.UTC(),
	}
	l := vw.Current.Load()
	if l == nil {
		out.Problems = append(slices.Concat(vw.clusterProblems(nil), vw.Problems.All()), api.Problem{
			Severity: "critical", Code: "no_plan", Subject: "plan", Text: "no plan is in service yet: questions are refused",
		})
		return out, nil
	}
	out.Serving, out.Zone, out.Generation = true, string(l.Service.Zones[0].Origin), l.Number
	out.Plan = api.Plan{
		Source: l.Source, Hash: l.Service.Hash, Serial: l.Serial, Applied: api.Instant(l.Applied), Rejected: l.Rejected, Durable: l.Durable,
		Provision: vw.Clustered() && l.Provisional(),
	}
	if vw.DNS != nil {
		for _, a := range vw.DNS.Addrs() {
			out.Listeners = append(out.Listeners, "dns udp "+a.String(), "dns tcp "+a.String())
		}
	}
	for _, a := range vw.Edge.GatewayAddrs() {
		out.Listeners = append(out.Listeners, "gateway tcp "+a.String())
	}
	if a := vw.AdminAddr(); a != "" {
		out.Listeners = append(out.Listeners, "admin tcp "+a)
	}
	if vw.DNS != nil {
		out.Queries = vw.DNS.Queries()
	}
	shown{l}.count(&out)
	vw.countNodes(&out)
	out.Units = vw.Scaling.Summary(l)
	out.Problems = slices.Concat(
		shown{l}.withdrawn(vw.asked()), vw.explained(shown{l}.problems()), shown{l}.mismatches(vw.matrixRows(l)), vw.Plans.RejectionProblems(l),
		vw.clusterProblems(l), vw.doubts(), vw.Problems.All(), vw.Zone.Problems(), vw.Names.Problems(l), vw.outages(ctx, l),
		vw.Edge.Problems(l), vw.Scaling.Problems(l), vw.Certs.Problems(time.Now()), vw.Notices.Problems(l, time.Now()),
		vw.Latency.Problems(),
	)
	vw.consequences(l, out.Problems)
	slices.SortStableFunc(out.Problems, func(a, b api.Problem) int {
		return cmp.Or(cmp.Compare(severity(a), severity(b)), cmp.Compare(reach(a), reach(b)))
	})
	out.OK = !slices.ContainsFunc(out.Problems, func(p api.Problem) bool { return p.Severity != "info" })
	return out, nil
}

// severity orders problems: the worst has the least value.
func severity(p api.Problem) int {
	return slices.Index([]string{"critical", "warning", "info"}, p.Severity)
}

// reach orders problems of one severity: those that concern most clients have
// the least value.
func reach(p api.Problem) int {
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

// explained adds to problems of targets that are down since when, and why, as
// far as this node's own probes show.
func (vw *Views) explained(problems []api.Problem) []api.Problem {
	if vw.Observer.Prober() == nil {
		return problems
	}
	found := map[string]healthprobe.Verdict{} // by subject
	for _, v := range vw.Observer.Prober().Verdicts() {
		found["target/"+string(v.Target)] = v
	}
	for i := range problems {
		p := &problems[i]
		v, known := found[p.Subject]
		switch {
		case !known || p.Code != "target_down":
		case v.Health == routing.Down:
			p.Since = api.Instant(v.Since)
			p.Text += fmt.Sprintf(" since %s (%s)%s", v.Since.UTC().Format(time.RFC3339), v.Reason, waiting(&v))
		case v.Last.Reason == healthprobe.ReasonOK:
			p.Text += ", as other locations say; this node reaches it"
		}
	}
	return problems
}

// waiting explains why a target that answers its probes again is still down.
func waiting(v *healthprobe.Verdict) string {
	switch v.Waiting {
	case "hold_down":
		return "; it answers again, and stays out until it has been steady for a while, for it went up and down; to have it back now: meridian health release " + string(v.Target)
	case "release":
		return "; it answers again, and waits for you (failback: manual): meridian health release " + string(v.Target)
	case "rise":
		return "; it answers again, and comes back after some more successes"
	}
	return ""
}

// doubts reports a prober that abstains: no verdict of it changes.
func (vw *Views) doubts() []api.Problem {
	if vw.Observer.Prober() == nil {
		return nil
	}
	if row := vw.Observer.Prober().Row(); row.Abstains {
		return []api.Problem{{
			Severity: "warning", Code: "prober_abstains", Subject: "prober",
			Text: "verdicts are held: " + vw.proberState(&row).Reason,
		}}
	}
	verdicts := vw.Observer.Prober().Verdicts()
	return append(blind(verdicts), unjudged(verdicts)...)
}

// unjudged reports targets without a verdict yet whose last probe failed. They
// are answered, although they are probably down.
func unjudged(verdicts []healthprobe.Verdict) []api.Problem {
	failing := 0
	first := ""
	for _, v := range verdicts {
		if v.Health == routing.Unchecked && v.Last.Reason.Failure() {
			if failing++; failing == 1 {
				first = fmt.Sprintf("%s (%s)", v.Target, v.Last.Reason)
			}
		}
	}
	if failing == 0 {
		return nil
	}
	return []api.Problem{{
		Severity: "warning", Code: "target_unchecked", Subject: "prober",
		Text: api.Counted(failing, "target has no verdict yet and failed its last probe: "+first, "targets have no verdict yet and failed their last probe: "+first+" first"),
	}}
}

// blind reports a prober whose last probes were all inconclusive: it has no
// route, no resolver or no file descriptors.
func blind(verdicts []healthprobe.Verdict) []api.Problem {
	for _, v := range verdicts {
		if v.Trouble.At.IsZero() {
			return nil
		}
	}
	if len(verdicts) == 0 {
		return nil
	}
	last := verdicts[0].Trouble
	return []api.Problem{{
		Severity: "warning", Code: "prober_blind", Subject: "prober", Since: api.Instant(last.At),
		Text: fmt.Sprintf("no probe teaches anything, verdicts are held: %s (%s)", last.Reason, last.Detail),
	}}
}

// count adds the numbers of targets, profiles and locations by state.
func (l shown) count(out *api.Status) {
	for i := range l.Snapshot.Plan().Profiles {
		id := routing.ProfileID(i)
		tally(&out.Profiles, l.Snapshot.ProfileTier(id), l.Snapshot.ProfileSwitch(id) == routing.Off)
	}
	for id := range routing.EndpointID(l.Snapshot.Size().Endpoints) {
		off := l.Snapshot.EndpointStatus(id) == routing.Disabled || l.Snapshot.EndpointStatus(id) == routing.Inactive
		tally(&out.Endpoints, l.Snapshot.EndpointTier(id), off)
	}
	for i := range l.Service.Places {
		if !l.Service.Places[i].Declared {
			continue
		}
		tier := routing.TierAvailable
		if s := l.Snapshot.LocationStatus(l.Service.Places[i].Name); s == routing.Degraded || s == routing.Stopped {
			tier = routing.TierDegraded
		}
		tally(&out.Locations, tier, l.Snapshot.LocationState(routing.LocationID(i)).Switch == routing.Off)
	}
	for id := range l.Index.Monitor {
		if h := l.Health(id); !h.Judged() {
			out.Targets.Total++ // neither up nor down
		} else {
			tally(&out.Targets, tierOf(h), false)
		}
	}
}

func tierOf(h routing.Health) routing.Tier {
	if h == routing.Down {
		return routing.TierDegraded
	}
	return routing.TierAvailable
}

func tally(c *api.Count, t routing.Tier, off bool) {
	c.Total++
	switch {
	case off:
		c.Off++
	case t >= routing.TierDrill:
		c.Good++
	default:
		c.Bad++
	}
}

// problems lists what is wrong with profiles, locations and targets.
func (l shown) problems() []api.Problem {
	var out []api.Problem
	add := base.Collect(&out)
	gateways := l.gateways()
	for id, m := range l.Index.Monitor {
		if l.Health(id) != routing.Down {
			continue
		}
		severity := "warning"
		// No clients are sent there. In a drill a gateway fails the probes of endpoints
		// that have its address, but not its own: the drill may have to yield to it.
		if l.SwitchedOff(m.Location) || m.Location == "" && l.Off(gateways[m.Addr].location) || l.Leaving(m.Gateway) {
			severity = "info"
		}
		drill := l.outageDrillNote(id)
		if drill != "" {
			severity = "info"
		}
		add(severity, "target_down", "target/"+string(id), "%s is down%s", id, drill)
	}
	for _, name := range l.lost() {
		effect := ""
		if service, known := l.Structure.ProfileID(routing.ProfileName(l.Service.Name)); known && l.Snapshot.ProfileTier(service) == routing.TierAvailable {
			effect = ": its clients are sent to other locations"
		}
		add("warning", locationLost, "location/"+string(name), "no gateway of %s is up%s", name, effect)
	}
	if !l.Durable {
		add("warning", "plan_not_durable", "plan", "plan %d is not safe on this node's disk", l.Serial)
	}
	return append(l.unserved(), sorted(append(out, lookup.AddressProblems(l.Live)...))...)
}

// locationLost is the code of a problem: a location has no gateway that is up.
const locationLost = "location_lost"

// lost lists the enabled locations without a gateway that is up, unless a drill is the cause.
func (l shown) lost() (out []routing.LocationName) {
	for name := range l.Index.Gateways {
		if l.dead(name) && !l.Off(name) && l.outageDrillOf(l.TargetsOfGateways(name)...) == "" {
			out = append(out, name)
		}
	}
	return out
}

// follows reports whether a profile has the tier of the gateway profile only
// because it stands for a location or a gateway, and falls back on that
// profile.
func (l shown) follows(name routing.ProfileName, tier routing.Tier) bool {
	_, word, _ := strings.Cut(string(name), ".")
	id, known := l.Structure.ProfileID(routing.ProfileName(l.Service.Name))
	return known && (word == "regional" || word == "node") && l.Snapshot.ProfileTier(id) == tier
}

func sorted(p []api.Problem) []api.Problem {
	slices.SortFunc(p, func(a, b api.Problem) int { return strings.Compare(a.Subject, b.Subject) })
	return p
}
