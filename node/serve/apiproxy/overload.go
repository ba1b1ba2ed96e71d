package apiproxy

import (
	"cmp"

	"meridian/admin/api"
	"meridian/internal/catalogue"
)

// overloadProblems reports the APIs whose policies need more CPU time than this gateway has.
func (s *Server) overloadProblems() (out []api.Problem) {
	for _, name := range s.pipeline.OverloadedAPIs() {
		name = cmp.Or(name, "(none)")
		out = append(out, api.NewProblem(catalogue.PoliciesOverloaded, "api/"+name,
			"the policies of API %s need more CPU time than this gateway has, so its requests are delayed or get 503. "+
				"Simplify its regular expressions, loops and templates, limit its rate before them, or add CPUs", name))
	}
	return out
}
