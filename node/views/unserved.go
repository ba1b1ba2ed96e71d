package views

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/routing"
)

// cause is why a profile is not served by what is up.
type cause struct {
	code, remedies string
	alone          routing.ProfileName // empty: it shares its cause with others
}

// unserved reports profiles whose clients get endpoints that are down, or
// nothing. Those with one cause follow from the first of them, whose text names
// them, and what is up but switched off.
func (l shown) unserved() []api.Problem {
	var order []cause
	alike := map[cause][]string{}
	gateways := l.gateways()
	for i := range l.Snapshot.Plan().Profiles {
		id, name := routing.ProfileID(i), l.Snapshot.Plan().Profiles[i].Name
		tier := l.Snapshot.ProfileTier(id)
		if l.Snapshot.ProfileSwitch(id) == routing.Off || l.follows(name, tier) || tier != routing.TierOff && tier != routing.TierDegraded {
			continue
		}
		if l.ownNameOnly(&l.Snapshot.Plan().Profiles[i]) {
			continue
		}
		r := reserve{shown: l, gateways: gateways}
		r.search(id, 0)
		c := cause{code: "serving_best_effort", remedies: strings.Join(r.remedies, "; ")}
		if tier == routing.TierOff {
			c.code = "serving_nothing"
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
		out = append(out, l.together(c, alike[c])...)
	}
	return out
}

// ownNameOnly reports whether a profile is the own name of a location or a node
// whose failure tells nothing new: the name has no fallback, and its location is
// disabled or the node is one of several behind a load balancer.
func (l shown) ownNameOnly(p *routing.Profile) bool {
	if len(p.Endpoints) != 1 || !l.Service.Derived[p.Name] {
		return false
	}
	t := &p.Endpoints[0].Target
	for _, gw := range l.Index.Gateways[t.Location] {
		if gw.Behind && gw.Name == t.Node {
			return true
		}
	}
	return l.SwitchedOff(t.Location)
}

// together returns the problems of profiles with one cause.
func (l shown) together(c cause, names []string) []api.Problem {
	if i := slices.Index(names, l.Service.Name); i > 0 { // most clients know the service by this one
		names = slices.Insert(slices.Delete(names, i, i+1), 0, l.Service.Name)
	}
	what := "locations"
	if c.alone != "" {
		what = "endpoints"
	}
	text := fmt.Sprintf("all clients of %s are sent to %s that are down", some(names), what)
	if c.code == "serving_nothing" {
		text = fmt.Sprintf("there is nothing to answer for %s: every endpoint is off or without an address", some(names))
	}
	first := api.Problem{Severity: "critical", Code: c.code, Subject: "profile/" + names[0]}
	first.Text = text + "; " + cmp.Or(c.remedies, "nothing else is up: meridian profile show "+names[0])
	out := []api.Problem{first}
	for _, name := range names[1:] {
		p := first
		p.Subject, p.FollowsFrom, p.Text = "profile/"+name, first.Subject, name+" has the same problem"
		out = append(out, p)
	}
	return out
}

// reserve is what a profile could answer if it were not switched off.
type reserve struct {
	shown
	gateways  map[netip.Addr]gatewayPlace
	remedies  []string // with the command that enables each
	elsewhere bool     // an endpoint that is on is in no location whose gateways are all down
}

func (r *reserve) search(id routing.ProfileID, depth int) {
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
		case r.SwitchedOff(at):
			for _, gw := range r.Index.Gateways[at] { // one that is switched off fails the probes of endpoints
				lives = lives || up(gw.Target)
			}
			if lives {
				r.add(intent.LocationObject(string(at)), r.display(at))
			}
		case off && lives:
			r.add(intent.EndpointObject(string(p.Name), string(e.Name)), "endpoint "+string(p.Name)+"/"+string(e.Name))
		case !off && !r.dead(at):
			r.elsewhere = true
		}
	}
}

func (r *reserve) add(o intent.Object, name string) {
	text := fmt.Sprintf("%s is up but switched off: meridian %s enable %s", name, o.Kind(), o.Name())
	if !slices.Contains(r.remedies, text) {
		r.remedies = append(r.remedies, text)
		slices.Sort(r.remedies)
	}
}

// display returns the name of a location for people.
func (l shown) display(name routing.LocationName) string {
	if id, known := l.Structure.LocationID(name); known {
		return cmp.Or(l.Snapshot.Plan().Locations[id].Display, string(name))
	}
	return string(name)
}

// dead reports whether a location has gateways, and all of them are down.
func (l shown) dead(name routing.LocationName) bool {
	for _, gw := range l.Index.Gateways[name] {
		if !gw.Behind && l.Health(gw.Target) != routing.Down {
			return false
		}
	}
	return len(l.Index.Gateways[name]) > 0
}

// gatewayPlace is a gateway and where it is.
type gatewayPlace struct {
	name     string
	location routing.LocationName
}

// gateways returns the gateways by their addresses: an endpoint may have one of
// them as its target.
func (l shown) gateways() map[netip.Addr]gatewayPlace {
	out := map[netip.Addr]gatewayPlace{}
	for _, gw := range l.Service.Gateways {
		for _, a := range gw.Addrs {
			out[a] = gatewayPlace{gw.Name, gw.Location}
		}
	}
	return out
}
