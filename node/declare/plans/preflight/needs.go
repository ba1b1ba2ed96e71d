package preflight

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"meridian/configs/nodefile"
	"meridian/configs/plandiff"
	"meridian/gateway/backend"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy"
	"meridian/gateway/policy/jwt"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// resource is something outside the plan that a gateway can try to use.
type resource struct {
	key     string // equal for resources that would give the same result, in any plan
	name    string // for messages
	backend string // its name, if it is a backend of the plan
	check   func(context.Context) error
}

// need is met if any of its resources works, as with the members of a pool.
type need struct {
	resources   []resource
	destination bool                   // it is one of the places that requests are sent to
	remote      []routing.LocationName // locations of the backends that are left to other gateways
	shared      bool                   // one gateway can meet it for all
}

// id identifies a need across plans and nodes. It is a hash, because URLs can contain secrets.
func (n need) id() string {
	h := sha256.New()
	for _, r := range n.resources {
		fmt.Fprintln(h, r.key)
	}
	return fmt.Sprintf("%x", h.Sum(nil))
}

// route is an operation with its needs, by ID.
type route struct {
	pipeline.Route
	needs map[string]need
}

// replaces reports whether r gets the requests of a route of the previous plan.
func (r route) replaces(old route) bool {
	if r.API.Name != old.API.Name && (r.API.Path != old.API.Path || !slices.Equal(r.API.Hosts, old.API.Hosts)) {
		return false
	}
	a, b := &r.Operation, &old.Operation
	return a.Name == b.Name || a.Name == "" || b.Name == "" || a.Method == b.Method && a.URLTemplate == b.URLTemplate
}

// localPlan is a plan as this gateway would use it.
type localPlan struct {
	*snapshot.Generation
	node    *nodefile.Node
	gateway Gateway
	targets map[string]need // backends and pools by lower-case name, and backends by origin
}

// routesOf lists what the operations of a plan need at this gateway.
// Listeners and the URLs of send-request are not included.
func (c *Checker) routesOf(g *snapshot.Generation, withSecrets bool) map[plandiff.TrafficKey]route {
	config := snapshot.PipelineOf(g.Service, c.opts.Node)
	p := localPlan{g, c.opts.Node, c.opts.Gateway, map[string]need{}}
	p.addTargets(config.Backends)
	routes := map[plandiff.TrafficKey]route{}
	requirements := config.RequirementsWithoutSecrets
	if withSecrets {
		requirements = config.Requirements
	}
	for r, required := range requirements() {
		key := plandiff.APITraffic(r.API.Name, r.Operation.Name)
		if routes[key].needs == nil {
			routes[key] = route{r, map[string]need{}}
		}
		for _, n := range slices.Concat(p.destinations(r.API, &required), p.policyNeeds(&required)) {
			routes[key].needs[n.id()] = n
		}
	}
	return routes
}

func (p localPlan) addTargets(c backend.Config) {
	withoutSecret := p.BackendsMissingSecrets()
	for i := range c.Backends {
		b := &c.Backends[i]
		n, at := need{destination: true}, routing.LocationName(b.Region)
		switch {
		case b.Service.Remote || at != p.node.Location && len(p.Index.Gateways[at]) > 0:
			n.remote = []routing.LocationName{at}
		case slices.Contains(withoutSecret, b.Name):
			n.resources = unusable("backend "+b.Name, errSecret)
		default:
			n = p.server("backend "+b.Name, b)
		}
		p.targets[strings.ToLower(b.Name)] = n
		if _, taken := p.targets[origin(b.URL)]; !taken {
			p.targets[origin(b.URL)] = n
		}
	}
	for i := range c.Pools {
		n := need{destination: true}
		for _, m := range c.Pools[i].Members {
			member := p.targets[strings.ToLower(m.Backend)]
			n.resources, n.remote = append(n.resources, member.resources...), append(n.remote, member.remote...)
		}
		p.targets[strings.ToLower(c.Pools[i].Name)] = n
	}
}

// origin identifies the server of a URL. A serviceUrl or base-url uses the settings of the
// backend that has the same one.
func origin(u *url.URL) string { return strings.ToLower(u.Scheme + "://" + u.Host) }

func (p localPlan) server(name string, b *backend.Backend) need {
	return need{destination: true, resources: []resource{{
		key: fmt.Sprintln(cmp.Or(b.Proxy, b.URL).Hostname(), b.Resolve, b.Service), name: name, backend: b.Name,
		check: func(ctx context.Context) error { return p.gateway.CheckBackend(ctx, p.Service, b) },
	}}}
}

func (p localPlan) destinations(a *pipeline.API, r *policy.Requirements) (out []need) {
	names := slices.Clone(r.Backends)
	var urls []*url.URL
	if r.URL {
		urls = slices.Clone(r.BaseURLs)
	}
	if r.Default && a.Backend != "" {
		names = append(names, strings.ToLower(a.Backend))
	} else if r.Default && a.URL != nil {
		urls = append(urls, a.URL)
	}
	for _, name := range names {
		n, known := p.targets[name]
		if !known { // an expression has computed the name
			n = need{destination: true, resources: unusable("backend "+name, errors.New("it is not in the plan"))}
		}
		out = append(out, n)
	}
	for _, u := range urls {
		n, known := p.targets[origin(u)]
		if !known {
			n = p.server("host "+u.Hostname(), &backend.Backend{URL: u})
		}
		out = append(out, n)
	}
	return out
}

func (p localPlan) policyNeeds(r *policy.Requirements) (out []need) {
	for _, urls := range r.Providers {
		n := need{shared: true}
		for _, u := range urls {
			n.resources = append(n.resources, resource{
				key: u, name: "the signing keys at " + jwt.WithoutQuery(u),
				check: func(ctx context.Context) error { return p.gateway.CheckKeys(ctx, p.Service, u) },
			})
		}
		out = append(out, n)
	}
	for _, u := range r.AuthURLs {
		out = append(out, need{resources: p.server("the forwardAuth server "+u.Hostname(), &backend.Backend{URL: u}).resources})
	}
	for _, d := range r.Dependencies {
		switch d.Kind {
		case policy.NeedsSecret:
			out = append(out, need{resources: unusable(strconv.Quote(d.Name), errSecret)})
		case policy.NeedsIdentity:
			if _, err := p.node.Gateway.Identities.Find(d.Name, d.Resource); err != nil {
				out = append(out, need{resources: unusable("identity "+cmp.Or(d.Name, "default"), err)})
			}
		}
	}
	return out
}

var errSecret = errors.New("its secret is missing or unusable")

// unusable returns a resource that is known not to work.
func unusable(name string, err error) []resource {
	return []resource{{key: name, name: name, check: func(context.Context) error { return err }}}
}
