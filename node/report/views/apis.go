package views

import (
	"context"
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy"
)

// APIs lists the APIs of the active plan.
func (vw *Views) APIs(context.Context) (api.APIs, error) {
	l, err := vw.o.Snapshots.Serving()
	if err != nil {
		return api.APIs{}, err
	}
	return listAPIs(l.Service), nil
}

func listAPIs(s *configs.Service) api.APIs {
	poolMembers := map[string][]string{} // by pool name in lower case
	for i := range s.Pools {
		name := strings.ToLower(s.Pools[i].Name)
		for _, m := range s.Pools[i].Members {
			poolMembers[name] = append(poolMembers[name], m.Backend)
		}
	}
	var out api.APIs
	for i := range s.APIs {
		a := showAPI(&s.APIs[i])
		a.PoolMembers = poolMembers[strings.ToLower(a.Backend)]
		out.APIs = append(out.APIs, a)
	}
	return out
}

func showAPI(a *pipeline.API) api.API {
	out := api.API{
		Name: a.Name, DisplayName: a.DisplayName, Path: a.Path, Hosts: a.Hosts, Protocols: a.Protocols,
		Backend: a.Backend, Policies: showPolicies(a.Program), SubscriptionRequired: a.SubscriptionRequired,
	}
	for _, p := range a.Products {
		out.Products = append(out.Products, p.ID)
		out.SubscriptionRequired = out.SubscriptionRequired && p.SubscriptionRequired
	}
	if a.URL != nil {
		out.ServiceURL = a.URL.Redacted()
	}
	if a.Redirect != nil {
		out.RedirectTo = a.Redirect.String()
	}
	for _, o := range a.Operations {
		op := api.APIOperation{
			Name: o.Name, DisplayName: o.DisplayName, Method: o.Method, URLTemplate: o.URLTemplate, OwnPolicies: o.Program != a.Program,
		}
		if op.OwnPolicies {
			op.Policies = showPolicies(o.Program)
		}
		out.Operations = append(out.Operations, op)
	}
	return out
}

func showPolicies(p *policy.Program) (out []api.PolicyElement) {
	for _, e := range p.Outline() {
		out = append(out, api.PolicyElement{
			Section: e.Section, Element: e.Element, Key: e.Key, Scope: e.Scope.String(), Depth: e.Depth, File: e.File, Line: e.Line,
		})
	}
	return out
}
