package timeline

import (
	"cmp"
	"slices"
	"strings"
	"weak"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// maxAudience limits the lists of an audience. If both would be longer, it includes every profile.
const maxAudience = 64

// scope holds the fields of a record that filters apply to.
type scope struct {
	Subject   string   `json:"subject"`
	Profiles  []string `json:"profiles,omitempty"`
	Locations []string `json:"locations,omitempty"`
	audience           // for events of a whole location
}

// audience is the set of profiles that use a location. At most one of its lists is set.
type audience struct {
	Only   []string `json:"only,omitempty"`
	Except []string `json:"except,omitempty"`
}

func scopeOf(e *api.Event) scope {
	s := scope{Subject: e.Subject, Profiles: e.Profiles, Locations: e.Locations}
	if len(e.Services) <= maxAudience {
		s.Only = e.Services
	}
	return s
}

// global reports whether the subject can affect any profile in any location.
func (s *scope) global() bool { return s.Subject == "plan" || s.Subject == "service" }

func (s *scope) concerns(profile string) bool {
	switch {
	case len(s.Profiles) > 0:
		return slices.Contains(s.Profiles, profile)
	case len(s.Only) > 0:
		return slices.Contains(s.Only, profile)
	case len(s.Locations) > 0:
		return !slices.Contains(s.Except, profile)
	}
	return s.global() || strings.HasPrefix(s.Subject, "backend/")
}

// matches reports whether a query selects the event. A filter by profile also selects the events of its nested
// profiles, backends and locations. Events of the whole cluster, such as freezes, match every profile and
// location.
func (s *scope) matches(q *api.EventQuery) bool {
	return (q.Profile == "" || s.concerns(q.Profile)) &&
		(q.Location == "" || s.global() || slices.Contains(s.Locations, q.Location)) &&
		(q.Visible == nil || q.Visible(&api.Event{Subject: s.Subject, Profiles: s.Profiles, Locations: s.Locations}))
}

// matches is like scope.matches, but also compares the kind and the type.
func (r *record) matches(q *api.EventQuery) bool {
	if q.Type != "" {
		e := api.Event{Kind: r.Kind, By: r.By, Planned: r.Planned}
		if e.Classify(); e.Type != q.Type {
			return false
		}
	}
	return (q.Kinds == nil || slices.Contains(q.Kinds, r.Kind)) && r.scope.matches(q)
}

// Matches reports whether a query selects an event from this node's log.
func (t *Timeline) Matches(q api.EventQuery, e api.Event) bool {
	return q.Covers(e.At) && t.tagged(record{scope: scopeOf(&e), Kind: e.Kind, By: e.By, Planned: e.Planned}).matches(&q)
}

// tagged adds the profiles and locations that the subject has in the active plan.
func (t *Timeline) tagged(r record) *record {
	l := t.opts.Live()
	if l == nil {
		return &r
	}
	x := t.indexOf(l.Generation)
	profile, location := locate(l.Generation, r.Subject)
	switch kind, name, _ := strings.Cut(r.Subject, "/"); kind {
	case "node":
		location = t.locationOf(name)
	case "target":
		if r.Kind == catalogue.TargetDown && t.opts.Failure != nil {
			f := t.opts.Failure(l, healthprobe.TargetID(name), r.Began)
			r.Cause, r.Address, r.Began, r.Doubted = f.Cause, f.Address, f.Began.UTC(), f.Doubted
			if profile == "" {
				_, r.Services = l.DependentProfiles(healthprobe.TargetID(name), l.Service.Services)
			}
		}
	case "backend":
		location = t.tagBackend(&r, name, x.backends[strings.ToLower(name)])
	}
	if profile != "" {
		r.Profiles = []string{profile}
	}
	if location = cmp.Or(location, x.generated[profile]); location != "" {
		r.Locations = []string{location}
	}
	if len(r.Profiles)+len(r.Only) == 0 && len(r.Locations) == 1 {
		r.audience = x.audiences[r.Locations[0]]
	}
	r.Profiles = withParents(l.Generation, r.Profiles)
	return &r
}

// tagBackend adds the profiles and the address of a backend to a record, and returns its location.
func (t *Timeline) tagBackend(r *record, name string, b backend) (location string) {
	if r.Profiles = t.opts.BackendProfiles(name); catalogue.EventOf(r.Kind).IsFault() {
		r.Address = b.host
	}
	if b.location == "" && len(r.Locations) == 0 && r.Kind != catalogue.Switched { // an observation of this gateway
		return t.locationOf(t.opts.Node)
	}
	return b.location
}

// locate returns the profile and the location of a subject. Either may be empty.
func locate(g *snapshot.Generation, subject string) (profile, location string) {
	kind, name, _ := strings.Cut(subject, "/")
	switch kind {
	case "location":
		return "", name
	case "profile", "profileLocation", "profileSteering", "profileActivation", "profileMaintenance":
		profile, location, _ = strings.Cut(name, "/")
	case "endpoint":
		profile, _, _ = strings.Cut(name, "/")
		if id, known := g.EndpointOf(name); known {
			position, _ := g.PositionOf(id)
			location = string(position)
		}
	case "target":
		if m := g.Index.Monitor[healthprobe.TargetID(name)]; m != nil {
			return string(m.Profile), string(g.LocationOf(m))
		}
	case "certificate":
		if id, match := g.Service.ProfileOf(name); match > configs.HostFallback {
			profile = string(g.Service.Plan.Profiles[id].Name)
		}
	}
	return profile, location
}

// withParents appends the services that nest one of the profiles.
func withParents(g *snapshot.Generation, profiles []string) []string {
	var parents []string
	for _, name := range profiles {
		if id, known := g.Structure.ProfileID(routing.ProfileName(name)); known {
			parents = append(parents, g.Users(id, id)...)
		}
	}
	return union(profiles, parents)
}

// union appends the names in b that a lacks. It modifies neither.
func union(a, b []string) []string {
	if slices.Equal(a, b) {
		return a
	}
	a = slices.Clip(a)
	for _, name := range b {
		if !slices.Contains(a, name) {
			a = append(a, name)
		}
	}
	return a
}

func (t *Timeline) locationOf(node string) string {
	for _, m := range t.opts.Members() {
		if m.Name == node {
			return m.Location
		}
	}
	return ""
}

// planIndex holds the lookup tables for one plan.
type planIndex struct {
	service   weak.Pointer[configs.Service]
	backends  map[string]backend  // by lower-case name
	generated map[string]string   // the location of each generated profile
	audiences map[string]audience // by location
}

type backend struct{ location, host string }

func (t *Timeline) indexOf(g *snapshot.Generation) *planIndex {
	s := g.Service
	if x := t.index.Load(); x != nil && x.service.Value() == s {
		return x
	}
	x := &planIndex{service: weak.Make(s), backends: map[string]backend{}, generated: map[string]string{}, audiences: map[string]audience{}}
	for i := range s.Backends {
		x.backends[strings.ToLower(s.Backends[i].Name)] = backend{s.Backends[i].Region, s.Backends[i].URL.Hostname()}
	}
	for id := range routing.ProfileID(len(s.Plan.Profiles)) {
		name, used := s.Plan.Profiles[id].Name, locationsOf(g, id)
		if s.Derived[name] && len(used) > 0 {
			x.generated[string(name)] = string(used[0])
			continue
		}
		for i := range s.Regions {
			location := s.Regions[i].Name
			a := x.audiences[string(location)]
			if slices.Contains(used, location) {
				a.Only = append(a.Only, string(name))
			} else {
				a.Except = append(a.Except, string(name))
			}
			x.audiences[string(location)] = a
		}
	}
	for location, a := range x.audiences {
		x.audiences[location] = a.shortest()
	}
	t.index.Store(x)
	return x
}

// locationsOf lists the locations that a profile leads to, in the order of its endpoints.
func locationsOf(g *snapshot.Generation, profile routing.ProfileID) (out []routing.LocationName) {
	for id := range g.Endpoints(g.Tree(profile)...) {
		if location, _ := g.PositionOf(id); location != "" {
			out = append(out, location)
		}
	}
	return out
}

// shortest keeps the shorter of two complete lists.
func (a audience) shortest() audience {
	switch {
	case len(a.Only) > 0 && len(a.Only) <= min(len(a.Except), maxAudience):
		return audience{Only: a.Only}
	case len(a.Except) <= maxAudience:
		return audience{Except: a.Except}
	}
	return audience{}
}
