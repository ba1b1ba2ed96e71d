package configs

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"meridian/configs/yamldoc"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy/subscription"
)

// apiRoutes holds the position of each API by host and then by path, in lower case and without
// a trailing slash. The host is * for an API that serves all hosts.
type apiRoutes map[string]map[string]int

// checkHiddenAPIs reports protected APIs whose requests go to a less protected API on some host, because
// the gateway compares hosts before paths. That is an error if both APIs have the same backend.
func (c *apiCompiler) checkHiddenAPIs() {
	if c.r.Failed() { // an API with an invalid policy would look open
		return
	}
	apis, routes := c.out.APIs, routesOf(c.out.APIs)
	hiddenBy := make([]map[int]string, len(apis)) // one host on which each winner takes its requests
	for _, host := range slices.Sorted(maps.Keys(routes)) {
		for _, broader := range broaderHosts(host) {
			for path, i := range routes[broader] {
				if winner, ok := routes.longest(host, path); ok && !slices.Contains(apis[i].Hosts, host) {
					if hiddenBy[i] == nil {
						hiddenBy[i] = map[int]string{}
					}
					hiddenBy[i][winner] = host
				}
			}
		}
	}
	for i, winners := range hiddenBy {
		if len(winners) > 0 {
			c.checkHidden(i, winners)
		}
	}
}

func (c *apiCompiler) checkHidden(i int, winners map[int]string) {
	hidden, byName := &c.out.APIs[i], map[string]*pipeline.API{}
	alone := pipeline.Config{APIs: []pipeline.API{*hidden}}
	together := pipeline.Config{APIs: []pipeline.API{*hidden}}
	for w, host := range winners {
		winner := c.out.APIs[w]
		winner.Hosts = []string{host}
		together.APIs, byName[winner.Name] = append(together.APIs, winner), &c.out.APIs[w]
	}
	var names []string
	sameBackend := false
	for _, o := range pipeline.Openings(alone, together, func(subscription.Scope) bool { return false }) {
		if winner := byName[o.To]; winner != nil {
			names = append(names, yamldoc.Quote(winner.Name)+" on "+Listed(winner.Hosts))
			sameBackend = sameBackend || serverOf(winner) == serverOf(hidden)
		}
	}
	if names == nil {
		return
	}
	p := c.r.Problem(yamldoc.Top("apis").Item(i), fmt.Sprintf("API %s is protected, but requests for %s go to a less "+
		"protected API with a more specific host: %s; set hosts to the exact names that it should serve, or protect the other API",
		yamldoc.Quote(hidden.Name), hidden.Path, Listed(slices.Compact(names))))
	if p.Warning = true; sameBackend {
		c.refuseUnsafe(p.Message, p)
	} else {
		c.r.AddProblem(p)
	}
}

func serverOf(a *pipeline.API) string { return a.Backend + cmp.Or(a.URL, &url.URL{}).Host }

func routesOf(apis []pipeline.API) apiRoutes {
	out := apiRoutes{}
	for i := range apis {
		for _, host := range apis[i].HostPatterns() {
			if out[host] == nil {
				out[host] = map[string]int{}
			}
			out[host][strings.TrimSuffix(lower(apis[i].Path), "/")] = i
		}
	}
	return out
}

// longest returns the API that lists a host and has the longest prefix of a path.
func (r apiRoutes) longest(host, path string) (int, bool) {
	for {
		if i, ok := r[host][path]; ok || path == "" {
			return i, ok
		}
		path = path[:strings.LastIndexByte(path, '/')]
	}
}

// find returns the API that a gateway chooses for a host and a path.
func (r apiRoutes) find(host, path string) (int, bool) {
	for _, pattern := range append([]string{host}, broaderHosts(host)...) {
		if i, ok := r.longest(pattern, path); ok {
			return i, true
		}
	}
	return 0, false
}

// reachable lists the APIs that serve some path on a host.
func (r apiRoutes) reachable(host string) (out []int) {
	hosts := append([]string{host}, broaderHosts(host)...)
	for n, broader := range hosts {
		for path, i := range r[broader] {
			hides := func(host string) bool {
				_, found := r.longest(host, path)
				return found
			}
			if !slices.ContainsFunc(hosts[:n], hides) {
				out = append(out, i)
			}
		}
	}
	return out
}

// broaderHosts returns the keys of apiRoutes that also match a host, with lower precedence.
func broaderHosts(host string) (out []string) {
	if host == pipeline.AnyHost {
		return nil
	}
	for parent := range parentsOf(strings.TrimPrefix(host, "*.")) {
		out = append(out, "*."+parent)
	}
	return append(out, pipeline.AnyHost)
}
