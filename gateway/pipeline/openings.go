package pipeline

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"meridian/gateway/mtls"
	"meridian/gateway/policy"
	"meridian/gateway/policy/expr"
	"meridian/gateway/policy/subscription"
)

// Opening is a protection that some requests would lose.
type Opening struct {
	API  string // the API that refuses them now; empty for gateway.backend
	To   string // the API that would serve them; empty for gateway.backend
	Lost string // the protection, such as "its subscription key"
}

// Openings lists the ways in which after serves requests that before refuses for lack of a key, a token, a
// certificate or an allowed address. isUsed reports whether any subscription has a scope. Only APIs, Default, OnlyAPIs and
// Deployment.MutualTLS are read. The result is nil if the APIs are invalid, which Check reports.
//
// It builds sample requests for every pair of routes that overlap, and matches them as a gateway does.
func Openings(before, after Config, isUsed func(subscription.Scope) bool) []Opening {
	c := comparison{
		before: newSide(before), isUsed: isUsed, samples: map[overlap][]*http.Request{}, found: map[Opening]bool{},
	}
	if c.before.table == nil || !c.before.protectsAnything() {
		return nil
	}
	if c.after = newSide(after); c.after.table == nil {
		return nil
	}
	paths := map[string][]string{} // by host pattern
	for _, s := range []*side{c.before, c.after} {
		for host := range s.certificateHosts() {
			paths[host] = append(paths[host], "/")
		}
		for i := range s.config.APIs {
			a := &s.config.APIs[i]
			for _, host := range a.HostPatterns() {
				paths[host] = append(paths[host], lower(a.Path))
			}
		}
	}
	for pattern, own := range paths {
		host, all := SampleHost(pattern), slices.Concat(own, paths[AnyHost])
		for _, above, more := strings.Cut(host, "."); more; _, above, more = strings.Cut(above, ".") {
			all = append(all, paths["*."+above]...)
		}
		slices.Sort(all)
		for _, at := range slices.Compact(all) {
			c.compareBelow(host, at)
		}
	}
	return slices.SortedFunc(maps.Keys(c.found), func(a, b Opening) int {
		return cmp.Or(cmp.Compare(a.API, b.API), cmp.Compare(a.To, b.To), cmp.Compare(a.Lost, b.Lost))
	})
}

// side is one of the two configurations of a comparison.
type side struct {
	generation
	guards map[guarded][]policy.Guard
}

type guarded struct {
	program *policy.Program
	route   policy.Identity
}

func newSide(c Config) *side {
	t, _ := newTable(c.APIs)
	return &side{generation{config: c, table: t}, map[guarded][]policy.Guard{}}
}

func (s *side) certificateHosts() mtls.Hosts {
	return cmp.Or(s.config.Deployment.MutualTLS, &mtls.Config{}).Hosts
}

func (s *side) protectsAnything() bool {
	return len(s.certificateHosts()) > 0 || slices.ContainsFunc(s.table.apis, func(a *api) bool {
		return slices.ContainsFunc(s.routes(a), func(r route) bool { return s.protects(r, "") })
	})
}

func (s *side) protects(r route, host string) bool {
	return r.api.scopes() != nil || len(s.guardsOf(r, host, "")) > 0
}

// route is an operation, an API that has none, or the default backend if api is nil.
type route struct {
	api *api
	op  *operation
}

// routes lists those of an API, which may be nil.
func (s *side) routes(a *api) (out []route) {
	if a == nil || a.trie == nil {
		return []route{{api: a}}
	}
	for _, op := range a.operations {
		out = append(out, route{a, op})
	}
	return out
}

// guardsOf returns the guards that a request on a route meets if it has a key for scope, which may be empty.
func (s *side) guardsOf(r route, host string, scope subscription.Scope) (out []policy.Guard) {
	tls := s.config.Deployment.MutualTLS
	usesTrust := tls.ModeOf(host) == mtls.Require
	if usesTrust {
		out = append(out, policy.Guard{Name: "the client certificate that clientAuth requires", Test: "certificate"})
	}
	if r.api != nil {
		m := match{api: r.api, op: r.op}
		if !m.admits(scope) {
			if scope == "" {
				return []policy.Guard{{Name: "its subscription key"}}
			}
			return []policy.Guard{{Name: "its refusal of keys with the scope " + string(scope)}}
		}
		program := m.program()
		key := guarded{program, m.identity()}
		if _, known := s.guards[key]; !known {
			s.guards[key] = program.Guards(key.route)
		}
		out = append(out, s.guards[key]...)
		usesTrust = usesTrust || program.ReadsClientCertificate() && len(out) > 0
	}
	if usesTrust {
		out = append(out, trustGuards(tls.ClientTrust())...)
	}
	return out
}

func (m *match) identity() policy.Identity {
	var op *expr.Operation
	if m.op != nil {
		op = &m.op.about
	}
	var product *expr.Product
	if p := m.consumer.product; p != nil {
		product = &expr.Product{ID: p.ID, Name: p.Name}
	}
	return m.program().IdentityOf(&m.api.about, op, product)
}

// trustGuards returns the guards of the CAs. A newer revocation list is not weaker, although it may drop
// certificates that have expired.
func trustGuards(t *mtls.Trust) (out []policy.Guard) {
	cas := policy.Guard{Name: "its refusal of certificates from other CAs", Test: "CA", Allowed: []policy.Range{}}
	for _, ca := range t.CAs() {
		cas.Allowed = append(cas.Allowed, policy.Only(string(ca.RawSubjectPublicKeyInfo)))
	}
	for _, list := range t.RevocationLists() {
		out = append(out, policy.Guard{
			Name: "the current revocation list in clientAuth.crlFile", Test: "CRL " + string(list.Issuer.RawSubject),
			Allowed: []policy.Range{policy.AtLeast(list.ThisUpdate.UTC().Format(time.RFC3339))},
		})
	}
	return append(out, cas)
}

type comparison struct {
	before, after *side
	isUsed        func(subscription.Scope) bool
	samples       map[overlap][]*http.Request
	found         map[Opening]bool
}

// overlap is everything on which the samples below a path depend. Many hosts have the same.
type overlap struct {
	before, after         *api
	path                  string
	modeBefore, modeAfter mtls.Mode
}

// compareBelow examines the requests for a host whose longest API path in either configuration is at.
func (c *comparison) compareBelow(host, at string) {
	o := overlap{path: at}
	o.before, _ = c.before.table.find(host, path{text: at})
	o.after, _ = c.after.table.find(host, path{text: at})
	o.modeBefore = c.before.config.Deployment.MutualTLS.ModeOf(host)
	o.modeAfter = c.after.config.Deployment.MutualTLS.ModeOf(host)
	if _, known := c.samples[o]; !known {
		c.samples[o] = c.suspects(o, host)
	}
	for _, r := range c.samples[o] {
		var was, is match
		r.Host = host
		c.before.find(&was, r)
		if !c.after.find(&is, r) && (is.api != nil || c.after.config.Default == "" || c.after.config.OnlyAPIs) {
			continue // it would get a 404
		}
		if is.api != nil && is.api.config.Redirect != nil {
			continue // it reaches no backend
		}
		if was.api != nil && was.api.trie != nil && was.op == nil {
			continue // it gets a 404 now, which is not a protection
		}
		for _, lost := range c.lost(route{was.api, was.op}, route{is.api, is.op}, host) {
			c.found[Opening{was.api.name(), is.api.name(), lost}] = true
		}
	}
}

// suspects returns sample requests for the pairs of routes in which the second is less protected.
func (c *comparison) suspects(o overlap, host string) (out []*http.Request) {
	region, depth := patternOf(o.path, nil), 0
	before, after := c.before.routes(o.before), c.after.routes(o.after)
	patterns := map[route]pattern{}
	for _, r := range slices.Concat(before, after) {
		patterns[r] = region
		if r.api != nil {
			patterns[r] = patternOf(r.api.config.Path, r.op)
		}
		depth = max(depth, len(patterns[r].segments))
	}
	for _, was := range before {
		if !c.before.protects(was, host) {
			continue
		}
		for _, is := range after {
			if a, b := patterns[was], patterns[is]; a.mayOverlap(&b) && len(c.lost(was, is, host)) > 0 {
				out = append(out, sampleRequests(depth, a, b, region)...)
			}
		}
	}
	return out
}

// lost names the protections that some caller loses if a request changes its route.
func (c *comparison) lost(was, is route, host string) []string {
	scopes := []subscription.Scope{""}
	for _, a := range []*api{was.api, is.api} {
		scopes = append(scopes, slices.DeleteFunc(a.scopes(), func(s subscription.Scope) bool { return !c.isUsed(s) })...)
	}
	for _, scope := range scopes {
		guards := c.before.guardsOf(was, host, scope)
		if lost := policy.LostGuards(guards, c.after.guardsOf(is, host, scope)); lost != nil {
			return lost
		}
		hasOwnGuards := was.op != nil && was.op.program != was.api.program && len(guards) > 0
		if hasOwnGuards && is.api != nil && is.api.config.AsWritten && !was.api.config.AsWritten {
			return []string{"its refusal of ambiguous paths"}
		}
	}
	return nil
}

// scopes lists those whose keys the API accepts. a may be nil.
func (a *api) scopes() (out []subscription.Scope) {
	if a == nil || a.keys == nil {
		return nil
	}
	for _, p := range a.keys.products {
		out = append(out, subscription.Scope("/products/"+p.ID))
	}
	return append(out, subscription.AllAPIs, subscription.AllAPIs+subscription.Scope("/"+a.about.ID))
}

// name returns "" if a is nil.
func (a *api) name() string {
	if a == nil {
		return ""
	}
	return a.about.ID
}
