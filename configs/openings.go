package configs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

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
		if c.APIs, c.OnlyAPIs, c.Deployment.MutualTLS = s.APIs, s.OnlyAPIs, s.MutualTLS; hasDefault {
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
	found := pipeline.Openings(configOf(s), configOf(next), isUsed)
	for _, o := range append(found, s.movedOpenings(next, isUsed)...) {
		if strings.HasPrefix(o.Lost, "<") {
			o.Lost += " in its present form"
		}
		if o.To == o.API {
			out = append(out, fmt.Sprintf("%s would lose %s", describe(o.API), o.Lost))
		} else {
			out = append(out, fmt.Sprintf("requests for %s would go to %s, without %s", describe(o.API), describe(o.To), o.Lost))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// movedOpenings compares each API that changes its hosts or its path with its former self.
func (s *Service) movedOpenings(next *Service, isUsed func(subscription.Scope) bool) (out []pipeline.Opening) {
	former := map[string]*pipeline.API{}
	for i := range s.APIs {
		former[s.APIs[i].Name] = &s.APIs[i]
	}
	for i := range next.APIs {
		is := &next.APIs[i]
		if was := former[is.Name]; was != nil && (was.Path != is.Path || !slices.Equal(was.Hosts, is.Hosts)) {
			out = append(out, pipeline.Openings(s.alone(was, was.Path), next.alone(is, was.Path), isUsed)...)
		}
	}
	return out
}

// alone returns a configuration with only one API, at a path on all hosts.
func (s *Service) alone(a *pipeline.API, path string) (c pipeline.Config) {
	tls := *s.MutualTLS
	isOpen := func(pattern string) bool { return s.MutualTLS.ModeOf(pipeline.SampleHost(pattern)) != mtls.Require }
	if tls.Hosts = (mtls.Hosts{}); !slices.ContainsFunc(a.HostPatterns(), isOpen) {
		tls.Hosts[pipeline.AnyHost] = mtls.Require
	}
	c.APIs, c.Deployment.MutualTLS = []pipeline.API{*a}, &tls
	c.APIs[0].Hosts, c.APIs[0].Path = nil, path
	return c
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
