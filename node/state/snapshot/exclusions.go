package snapshot

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"meridian/cluster/intent"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// serverUse is one way in which a plan leads clients to a server.
type serverUse struct {
	service routing.ProfileName // empty for requests that gateways forward
	server  string              // its address, which renaming does not change
	profile routing.ProfileID   // the service's own profile, or a nested one
	off     bool                // disabled by the document or by an override
	states  [3]string           // describes its override, deposed mark and active role; each may be empty
}

// deposedMark is the index of that state. It outlasts a disable, so a disabled server must not lose it either.
const deposedMark = 1

// LostExclusions describes the states that servers would lose in next. Both l and next
// need only Folding and Outcome. A server can have several uses, of which only some have the state,
// so the rule is that the number of the others must not grow.
func (l *Live) LostExclusions(next *Live, active ActiveLocations) (lost []string) {
	before, after := l.serverUses(next, active), next.serverUses(l, active)
	for key, uses := range before {
		for kind := range key.states {
			hasState := func(u serverUse) bool { return u.states[kind] != "" }
			had := slices.DeleteFunc(slices.Clone(uses), hasState)
			has := slices.DeleteFunc(slices.Clone(after[key]), func(u serverUse) bool { return hasState(u) || u.off && kind != deposedMark })
			if i := slices.IndexFunc(uses, hasState); i >= 0 && len(has) > len(had) {
				lost = append(lost, "server "+key.server+" without "+uses[i].states[kind])
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(lost)))
}

// serverUses groups the uses of servers by service and server.
func (l *Live) serverUses(other *Live, active ActiveLocations) map[serverUse][]serverUse {
	w := serverWalk{l, other, active, map[string][]string{}, map[serverUse]bool{}, map[serverUse][]serverUse{}}
	for i, b := range l.Service.Backends {
		u := w.inLocation(serverUse{}, routing.LocationName(b.Region))
		if u.server = hostAndPort(b.URL); b.Service.Name != "" { // each Kubernetes cluster has its own
			u.server += " in " + b.Region
		}
		w.backends[b.Region] = append(w.backends[b.Region], u.server)
		object := intent.BackendObject(l.Index.Backends[i])
		w.add(w.with(w.with(u, object, intent.BackendStatus), object, intent.Breaker), u.server)
	}
	for i := range l.Service.APIs {
		if u := l.Service.APIs[i].URL; u != nil {
			w.add(serverUse{}, hostAndPort(u))
		}
	}
	for _, id := range l.Service.Services {
		w.addProfile(serverUse{service: l.Service.Plan.Profiles[id].Name}, id)
	}
	return w.uses
}

func hostAndPort(u *url.URL) string {
	port := cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
	return strings.ToLower(strings.TrimSuffix(u.Host, ":"+port)) + ":" + port
}

// serverWalk collects the uses of servers in live, for comparison with other.
type serverWalk struct {
	live, other *Live
	active      ActiveLocations
	backends    map[string][]string // servers by location
	seen        map[serverUse]bool
	uses        map[serverUse][]serverUse
}

func (w *serverWalk) add(u serverUse, servers ...string) {
	key := serverUse{service: u.service}
	if id, stays := w.other.Structure.ProfileID(u.service); u.service != "" && (!stays || !w.other.IsService(id)) {
		key.service = " " // removed services are compared with added ones, because they may have been renamed
	}
	for _, key.server = range servers {
		w.uses[key] = append(w.uses[key], u)
	}
}

// with returns u with the effect of one setting.
func (w *serverWalk) with(u serverUse, o intent.Object, p intent.Property) serverUse {
	if e := w.live.Outcome.At(intent.Target{Object: o, Property: p}); p.Off(e.Text) {
		if u.off = true; e.By != nil {
			u.states[0] = "the override of " + string(o)
		}
	}
	return u
}

func (w *serverWalk) inLocation(u serverUse, name routing.LocationName) serverUse {
	if w.live.Declares(name) {
		u = w.with(u, ObjectOf("", name), intent.DisableGateway)
		u = w.with(u, ObjectOf(u.service, name), intent.DisableLocation)
	}
	id, _ := w.live.Structure.ProfileID(u.service)
	if a := w.active[u.service]; a.Deposed.Has(name) && w.live.Service.Plan.Profiles[id].SingleActive {
		u.states[deposedMark] = "the deposed mark of " + string(name)
	} else if name != "" && a.Location == name {
		u.states[2] = "the active role of " + string(name)
	}
	return u
}

func (w *serverWalk) addProfile(outer serverUse, profile routing.ProfileID) {
	if outer.profile = profile; w.seen[outer] {
		return
	}
	w.seen[outer] = true
	l, p := w.live, &w.live.Service.Plan.Profiles[profile]
	outer = w.with(outer, intent.ProfileObject(string(p.Name)), intent.ProfileStatus)
	for id, e := range l.Endpoints(profile) {
		u := w.with(w.inLocation(outer, e.Home()), ObjectOf(p.Name, e.Home()), intent.DisableLocation)
		u = w.with(u, intent.EndpointObject(string(p.Name), string(e.Name)), intent.EndpointStatus)
		u.off = u.off || max(l.profile(profile), l.EndpointSwitch(id)) == routing.Off
		switch t := &e.Target; t.Kind {
		case routing.TargetProfile:
			child, _ := l.Structure.ProfileID(t.Profile)
			w.addProfile(u, child)
		case routing.TargetAddress, routing.TargetName:
			w.addProbed(u, id, gatewayAddr{Addr: t.Addr, Host: dnswire.Name(t.Name)})
		case routing.TargetLocation, routing.TargetGateway:
			w.addProbed(u, id, l.Index.Gateways[t.Location]...)
			if p.SingleActive { // a renamed location has no gateways until its nodes restart
				w.add(u, w.backends[string(t.Location)]...)
			}
		}
	}
}

// addProbed adds the servers of an endpoint, with their forced health statuses.
func (w *serverWalk) addProbed(outer serverUse, id routing.EndpointID, servers ...gatewayAddr) {
	for _, s := range servers {
		u := w.with(outer, intent.Object("target/"+s.Target), intent.Verdict)
		for _, own := range w.live.Index.byEndpoint[id] {
			if refines := w.live.Index.Monitor[own].Refines; refines == "" || refines == s.Target {
				u = w.with(u, intent.Object("target/"+own), intent.Verdict)
			}
		}
		w.add(u, s.Address())
	}
}
