package plans

import (
	"strings"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/current"
	"meridian/node/plans/resource"
	"meridian/node/plans/scope"
)

// indexedPlan caches the index of the active plan.
type indexedPlan struct {
	service *configs.Service
	index   *scope.Index
}

func (pl *Plans) newIndex(g *current.Generation) (*scope.Index, error) {
	return scope.NewIndex(g.Bundle, g.Service, pl.compiler.Node)
}

func (pl *Plans) cachedIndex(g *current.Generation) (*scope.Index, error) {
	if cached := pl.indexed.Load(); cached != nil && cached.service == g.Service {
		return cached.index, nil
	}
	x, err := pl.newIndex(g)
	if err == nil {
		pl.indexed.Store(&indexedPlan{g.Service, x})
	}
	return x, err
}

// Owns implements admin.Ownership. Without a plan, nothing is owned.
func (pl *Plans) Owns(profiles []string, object string) bool {
	l := pl.current.Load()
	if l == nil {
		return false
	}
	x, err := pl.cachedIndex(l.Generation)
	return err == nil && x.Owns(profiles, object)
}

// ProfileName implements admin.Ownership.
func (pl *Plans) ProfileName(text string) string {
	if l := pl.current.Load(); l != nil {
		return scope.ProfileName(l.Service, text)
	}
	return strings.ToLower(text)
}

// applyEdit applies an edit to the active plan, unless it names the resources of another owner.
func (pl *Plans) applyEdit(l *current.Live, e api.ResourceEdit, t api.ChangeOptions) (*configs.Bundle, error) {
	if len(t.Profiles) == 0 {
		return resource.Apply(l.Bundle, e)
	}
	active, err := pl.cachedIndex(l.Generation)
	if err != nil {
		return nil, err
	}
	for _, c := range e.Changes {
		if parent := api.ResourceKindOf(c.Kind).Parent; parent != "" {
			c.Kind = parent
			c.Name, _, _ = strings.Cut(c.Name, "/")
		}
		if err := scope.CheckName(t.Profiles, active, c.Kind, c.Name); err != nil {
			return nil, notPermitted(t.By, t.Profiles, err)
		}
	}
	return resource.Apply(l.Bundle, e)
}

// compileProposal compiles a proposal, and rejects it if it changes more than its author may.
func (pl *Plans) compileProposal(before *current.Live, p proposal, v intent.PlanVersion) (*current.Generation, error) {
	if len(p.profiles) == 0 {
		return pl.compiler.Compile(p.bundle, p.source, v, before.GenerationOrNil())
	}
	active, err := pl.cachedIndex(before.Generation)
	if err != nil {
		return nil, err
	}
	if err := scope.CheckFiles(p.profiles, active, p.bundle); err != nil {
		return nil, notPermitted(p.by, p.profiles, err)
	}
	g, err := pl.compiler.Compile(p.bundle, p.source, v, before.Generation)
	if err != nil {
		return nil, err
	}
	proposed, err := pl.newIndex(g)
	if err != nil {
		return nil, err
	}
	grants, err := scope.ParseGrants(p.grants)
	if err != nil {
		return nil, notPermitted(p.by, p.profiles, err)
	}
	if err := scope.Check(p.profiles, grants, active, proposed); err != nil {
		return nil, notPermitted(p.by, p.profiles, err)
	}
	return g, nil
}

// isShared reports whether the outcome of p concerns all operators. A team's edit that is held is
// only refused, and one that succeeds does not settle the plan that is held for someone else.
func (p proposal) isShared() bool { return len(p.profiles) == 0 }

func notPermitted(by string, profiles []string, err error) error {
	return api.Errorf(api.NotPermitted, "%s is limited to %s: %v", by, strings.Join(profiles, ", "), err)
}
