package configs

import (
	"maps"
	"slices"
	"strings"

	"meridian/configs/yamldoc"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy"
)

// apiRoutes holds the position of each API by host and then by path, in lower case and without
// a trailing slash. The host is * for an API that serves all hosts.
type apiRoutes map[string]map[string]int

// warnOfHiddenAPIs reports protected APIs whose requests go to an open API on some host, because
// the gateway compares hosts before paths.
func (c *apiCompiler) warnOfHiddenAPIs() {
	if c.r.Failed() { // an API with an invalid policy would look open
		return
	}
	apis, routes := c.out.APIs, routesOf(c.out.APIs)
	weakest, strongest := make([]protection, len(apis)), make([]protection, len(apis))
	for i := range apis {
		weakest[i], strongest[i] = protectionOf(&apis[i])
	}
	hiddenBy := make([][]string, len(apis))
	for _, host := range slices.Sorted(maps.Keys(routes)) {
		for _, broader := range broaderHosts(host) {
			for path, i := range routes[broader] {
				if winner, ok := routes.longest(host, path); ok && weakest[winner] < strongest[i] && winner != i {
					hiddenBy[i] = append(hiddenBy[i], yamldoc.Quote(apis[winner].Name)+" on "+host)
				}
			}
		}
	}
	for i, winners := range hiddenBy {
		if len(winners) > 0 {
			c.r.Warn(yamldoc.Top("apis").Item(i), "API %s is protected, but requests for %s go to an open API with a more specific host: %s; "+
				"set hosts to the exact names that it should serve, or protect the other API", yamldoc.Quote(apis[i].Name), apis[i].Path, Listed(slices.Compact(winners)))
		}
	}
}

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

// protection says how strictly callers are checked. A filter that all APIs inherit must not
// conceal that only one of them requires credentials.
type protection uint8

const (
	unprotected   protection = iota
	filtered                 // by a global policy that checks an address or a header
	restricted               // by such a policy of the API, or by one that reads the client certificate
	authenticated            // by a subscription key, a token or a validated certificate
)

// protectionOf returns the weakest and the strongest protection of an API's operations.
func protectionOf(a *pipeline.API) (weakest, strongest protection) {
	open := slices.IndexFunc(a.Products, func(p *pipeline.Product) bool { return !p.SubscriptionRequired })
	if a.SubscriptionRequired && open < 0 {
		return authenticated, authenticated
	}
	operations := a.Operations
	if len(operations) == 0 {
		operations = []pipeline.Operation{{Program: a.Program}}
	}
	weakest = authenticated
	for i := range operations {
		program := operations[i].Program
		if open >= 0 {
			program = program.WithProduct(a.Products[open].Policies)
		}
		p := protectionBy(program)
		weakest, strongest = min(weakest, p), max(strongest, p)
	}
	return weakest, strongest
}

// protectionBy returns the protection that a policy gives. It recognizes check-header, ip-filter, and the
// checks of tokens and client certificates.
func protectionBy(program *policy.Program) protection {
	out := unprotected
	if program.ReadsClientCertificate() {
		out = restricted
	}
	for _, e := range program.Outline() {
		switch e.Element {
		case "validate-jwt", "validate-azure-ad-token", "validate-client-certificate":
			return authenticated
		case "check-header", "ip-filter":
			if out = max(out, filtered); e.Scope != policy.ScopeGlobal {
				out = restricted
			}
		}
	}
	return out
}
