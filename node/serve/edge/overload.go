package edge

import (
	"cmp"

	"meridian/admin/api"
	"meridian/internal/catalogue"
)

// overloadProblems reports the services that have reached their share of one of the gateway's limits.
func (ed *Edge) overloadProblems() (out []api.Problem) {
	for _, r := range ed.gateway.Shares().Refusals() {
		kind, name := "profile", cmp.Or(r.Name, "(none)")
		if r.Listener {
			kind = "listener"
		}
		out = append(out, api.NewProblem(catalogue.ServiceOverloaded, kind+"/"+name,
			"%s %s holds %d%% of the %s, so this gateway is full for it, and may relay or refuse its requests. "+
				"Check whether its backends hang; otherwise raise the limit or add gateways",
			kind, name, 100*r.Held/r.Limit, r.Resource))
	}
	return out
}
