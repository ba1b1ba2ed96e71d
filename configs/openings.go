package configs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"meridian/configs/yamldoc"
	"meridian/gateway/mtls"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy/subscription"
)

// OpenedBy describes the ways in which the APIs of next let in clients that s refuses. hasDefault is true if a gateway
// forwards the requests that match no API. keys may be nil.
func (s *Service) OpenedBy(next *Service, hasDefault bool, keys *subscription.Index) (out []string) {
	used := map[string]bool{}
	if keys != nil {
		for _, one := range keys.All() {
			used[lower(string(one.Scope.Value))] = true
		}
	}
	isUsed := func(scope subscription.Scope) bool { return used[lower(string(scope))] }
	configOf := func(s *Service) (c pipeline.Config) {
		if c.APIs, c.Deployment.MutualTLS = s.APIs, s.MutualTLS; hasDefault {
			c.Default = "gateway.backend"
		}
		return c
	}
	describe := func(api string) string {
		if api == "" {
			return "gateway.backend"
		}
		return "API " + api
	}
	for _, o := range pipeline.Openings(configOf(s), configOf(next), isUsed) {
		if o.To == o.API {
			out = append(out, fmt.Sprintf("%s would lose %s", describe(o.API), o.Lost))
		} else {
			out = append(out, fmt.Sprintf("requests for %s would go to %s, without %s", describe(o.API), describe(o.To), o.Lost))
		}
	}
	return out
}

// refuseUnsafe reports a problem that lets clients in. It is only a warning in a plan that an earlier release
// has accepted, and in edits of that plan, because these must still compile. key identifies it across edits.
func (c *compiler) refuseUnsafe(key string, p yamldoc.Problem) {
	excused := c.bundle.excused.Load()
	if p.Warning = c.bundle.accepted || excused != nil && (*excused)[key]; p.Warning {
		c.excused[key] = true
	}
	c.r.AddProblem(p)
}

// checkCertificateHosts rejects an API that needs a client certificate under one name, but not under another.
func (c *apiCompiler) checkCertificateHosts() {
	tls, routes := c.out.MutualTLS, routesOf(c.out.APIs)
	if c.r.Failed() || !slices.Contains(slices.Collect(maps.Values(tls.Hosts)), mtls.Require) {
		return
	}
	patterns := slices.Concat(slices.Sorted(maps.Keys(tls.Hosts)), slices.Sorted(maps.Keys(routes)))
	required, open := map[int]string{}, map[int]string{}
	for _, pattern := range patterns {
		reached := open
		if tls.ModeOf(pipeline.SampleHost(pattern)) == mtls.Require {
			reached = required
		}
		for _, i := range routes.reachable(pattern) {
			reached[i] = cmp.Or(reached[i], pattern)
		}
	}
	for i := range c.out.APIs {
		if required[i] == "" || open[i] == "" {
			continue
		}
		if open[i] == pipeline.AnyHost {
			open[i] = "all other names"
		}
		message := fmt.Sprintf("clientAuth requires a certificate for %s, but API %s is also served without one for %s; "+
			"set hosts to the names that require a certificate", required[i], yamldoc.Quote(c.out.APIs[i].Name), open[i])
		c.refuseUnsafe(message, c.r.Problem(yamldoc.Top("apis").Item(i), message))
	}
}
