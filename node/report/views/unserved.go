package views

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
	"meridian/routing"
)

// cause groups the profiles that have no healthy endpoint for the same reason.
type cause struct {
	code, remedies string
	disabled       string              // the subjects of the remedies, separated by spaces
	alone          routing.ProfileName // set if the cause is specific to this profile
}

// unserved reports the profiles that return unhealthy endpoints or nothing at all. Of
// several profiles with the same cause, the first one's problem names them all and
// lists anything that is healthy but disabled. The other problems follow from it.
func (l liveView) unserved() []api.Problem {
	var order []cause
	alike := map[cause][]string{}
	gateways := l.gateways()
	for i := range l.Snapshot.Plan().Profiles {
		id, name := routing.ProfileID(i), l.Snapshot.Plan().Profiles[i].Name
		tier := l.Snapshot.ProfileTier(id)
		if l.Snapshot.ProfileSwitch(id) == routing.Off || l.mirrorsService(name, tier) || tier != routing.TierOff && tier != routing.TierDegraded {
			continue
		}
		if l.Service.Unused(id) || l.failureIsRedundant(&l.Snapshot.Plan().Profiles[i]) {
			continue
		}
		if l.Active[name].Unavailable() { // its clients get SERVFAIL, which the election reports
			continue
		}
		r := remedySearch{liveView: l, gateways: gateways}
		r.search(id, 0)
		c := cause{code: catalogue.ServingBestEffort, remedies: strings.Join(r.remedies, "; ")}
		c.disabled = strings.Join(slices.Sorted(slices.Values(r.disabled)), " ")
		if tier == routing.TierOff {
			c.code = catalogue.ServingNothing
		}
		if r.elsewhere || tier == routing.TierOff && c.remedies == "" {
			c.alone = name
		}
		if alike[c] == nil {
			order = append(order, c)
		}
		alike[c] = append(alike[c], string(name))
	}
	slices.SortStableFunc(order, func(a, b cause) int { return cmp.Compare(len(alike[b]), len(alike[a])) })
	var out []api.Problem
	for _, c := range order {
		out = append(out, l.groupProblems(c, alike[c])...)
	}
	return out
}

// failureIsRedundant reports whether a profile is the generated name of a location or
// node, and reporting its failure would add nothing. That is so if the name has no
// fallback, and its location is disabled or is reported as short of nodes, or the node is behind a load balancer.
func (l liveView) failureIsRedundant(p *routing.Profile) bool {
	if len(p.Endpoints) != 1 || !l.Service.Derived[p.Name] {
		return false
	}
	t := &p.Endpoints[0].Target
	for _, gw := range l.Index.Gateways[t.Location] {
		if gw.Behind && gw.Name == t.Node {
			return true
		}
	}
	expectsNodes := func(r configs.Region) bool { return r.Name == t.Location && r.Capacity > 0 }
	awaited := len(l.Index.Gateways[t.Location]) == 0 && slices.ContainsFunc(l.Service.Regions, expectsNodes)
	return awaited && !l.Service.Autoscale[t.Location].Acts() || l.Assess(t.Location).Disabled()
}

// groupProblems returns the problems of the profiles that share a cause.
func (l liveView) groupProblems(c cause, names []string) []api.Problem {
	if i := slices.Index(names, l.Service.Name); i > 0 { // most clients use the service's own profile, so it comes first
		names = slices.Insert(slices.Delete(names, i, i+1), 0, l.Service.Name)
	}
	what := "locations"
	if c.alone != "" {
		what = "endpoints"
	}
	text := fmt.Sprintf("all clients of %s are sent to %s that are down", problems.Abbreviate(names), what)
	if c.code == catalogue.ServingNothing {
		text = fmt.Sprintf("there is no DNS answer for %s because every endpoint is disabled or has no address", problems.Abbreviate(names))
	}
	first := api.NewProblem(c.code, "profile/"+names[0], "%s; %s", text,
		cmp.Or(c.remedies, "no healthy alternative exists. For details, run: meridian profile show "+names[0]))
	first.Remedies = strings.Fields(c.disabled)
	out := []api.Problem{first}
	for _, name := range names[1:] {
		p := first
		p.Subject, p.FollowsFrom, p.Text = "profile/"+name, first.Subject, name+" has the same problem"
		out = append(out, p)
	}
	return out
}

// remedySearch finds the healthy endpoints and locations that a profile could use if
// they were enabled.
type remedySearch struct {
	liveView
	gateways  map[netip.Addr]gatewayPlace
	remedies  []string // each includes the command that enables it
	disabled  []string // their subjects
	elsewhere bool     // some enabled endpoint is outside the locations whose gateways are all down
}

func (r *remedySearch) search(id routing.ProfileID, depth int) {
	p := &r.Snapshot.Plan().Profiles[id]
	for i := range p.Endpoints {
		e := &p.Endpoints[i]
		own, _ := r.Structure.EndpointID(p.Name, e.Name)
		off := r.Snapshot.EndpointState(own).Switch == routing.Off
		if child, known := r.Structure.ProfileID(e.Target.Profile); known && e.Target.Kind == routing.TargetProfile && !off {
			if depth < routing.MaxDepth {
				r.search(child, depth+1)
			}
			continue
		}
		at := cmp.Or(e.Target.Location, r.gateways[e.Target.Addr].location, e.Location)
		up := func(t healthprobe.TargetID) bool { return r.Health(t) == routing.Up }
		lives := slices.ContainsFunc(r.TargetsOf(id, i), up)
		switch {
		case r.Assess(at).Disabled():
			for _, gw := range r.Index.Gateways[at] { // a disabled gateway fails the probes of endpoints, so check its own probes
				lives = lives || up(gw.Target)
			}
			if lives {
				r.add(intent.LocationObject(string(at)), string(at))
			}
		case off && lives:
			r.add(intent.EndpointObject(string(p.Name), string(e.Name)), "endpoint "+string(p.Name)+"/"+string(e.Name))
		case !off && !r.AllGatewaysDown(at):
			r.elsewhere = true
		}
	}
}

func (r *remedySearch) add(o intent.Object, name string) {
	text := fmt.Sprintf("%s is up but disabled (to use it, run: meridian %s enable %s)", name, o.Kind(), o.Name())
	if !slices.Contains(r.remedies, text) {
		r.remedies, r.disabled = append(r.remedies, text), append(r.disabled, string(o))
		slices.Sort(r.remedies)
	}
}

// gatewayPlace is the name and the location of a gateway.
type gatewayPlace struct {
	name     string
	location routing.LocationName
}

// gateways returns the gateways by address, for matching endpoints that target a
// gateway's address.
func (l liveView) gateways() map[netip.Addr]gatewayPlace {
	out := map[netip.Addr]gatewayPlace{}
	for _, gw := range l.Service.Gateways {
		for _, a := range gw.Addrs {
			out[a] = gatewayPlace{gw.Name, gw.Location}
		}
	}
	return out
}
