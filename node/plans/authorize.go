package plans

import (
	"net/url"
	"strings"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/current"
	"meridian/node/plans/scope"
)

// indexedPlan caches the index of the active plan.
type indexedPlan struct {
	service *configs.Service
	index   *scope.Index
}

func (pl *Plans) newIndex(g *current.Generation) (*scope.Index, error) {
	var fallback *url.URL
	if n := pl.compiler.Node; n != nil && n.Gateway != nil {
		fallback = n.Gateway.Backend
	}
	return scope.NewIndex(g.Bundle, g.Service, fallback)
}

func (pl *Plans) activeIndex(l *current.Live) (*scope.Index, error) {
	if cached := pl.indexed.Load(); cached != nil && cached.service == l.Service {
		return cached.index, nil
	}
	x, err := pl.newIndex(l.Generation)
	if err == nil {
		pl.indexed.Store(&indexedPlan{l.Service, x})
	}
	return x, err
}

// Owns implements admin.Ownership. Without a plan, nothing is owned.
func (pl *Plans) Owns(profiles []string, object string) bool {
	l := pl.current.Load()
	if l == nil {
		return false
	}
	x, err := pl.activeIndex(l)
	return err == nil && x.Owns(profiles, object)
}

// compileProposal compiles a proposal, and rejects it if it changes more than its author may.
func (pl *Plans) compileProposal(before *current.Live, p proposal, v intent.PlanVersion) (*current.Generation, error) {
	if len(p.profiles) == 0 {
		return pl.compiler.Compile(p.bundle, p.source, v, before.GenerationOrNil())
	}
	active, err := pl.activeIndex(before)
	if err != nil {
		return nil, err
	}
	if err := scope.CheckFiles(p.profiles, active, p.bundle); err != nil {
		return nil, p.notPermitted(err)
	}
	g, err := pl.compiler.Compile(p.bundle, p.source, v, before.Generation)
	if err != nil {
		return nil, err
	}
	proposed, err := pl.newIndex(g)
	if err != nil {
		return nil, err
	}
	if err := scope.Check(p.profiles, active, proposed); err != nil {
		return nil, p.notPermitted(err)
	}
	return g, nil
}

func (p proposal) notPermitted(err error) error {
	return api.Errorf(api.NotPermitted, "%s is limited to %s: %v", p.by, strings.Join(p.profiles, ", "), err)
}
