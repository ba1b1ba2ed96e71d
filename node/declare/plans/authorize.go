package plans

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/declare/plans/resource"
	"meridian/node/declare/plans/scope"
	"meridian/node/state/snapshot"
)

// Ownership knows which objects belong to which profiles, and limits a team's changes to its own.
type Ownership struct {
	o *Options

	mu     sync.Mutex
	recent [2]indexedPlan // the most recently used first; a change needs two
}

type indexedPlan struct {
	service *configs.Service
	index   func() *scope.Index
}

func (ow *Ownership) index(g *snapshot.Generation) *scope.Index {
	ow.mu.Lock()
	if ow.recent[0].service != g.Service {
		ow.recent[0], ow.recent[1] = ow.recent[1], ow.recent[0]
	}
	if ow.recent[0].service != g.Service {
		build := func() *scope.Index { return scope.NewIndex(g.Bundle, g.Service, ow.o.Compiler.Node) }
		ow.recent[0] = indexedPlan{g.Service, sync.OnceValue(build)}
	}
	index := ow.recent[0].index
	ow.mu.Unlock()
	return index()
}

// forget releases the index of a plan that has been replaced.
func (ow *Ownership) forget(g *snapshot.Generation) {
	ow.mu.Lock()
	defer ow.mu.Unlock()
	for i := range ow.recent {
		if ow.recent[i].service == g.Service {
			ow.recent[i] = indexedPlan{}
		}
	}
}

// Owns implements admin.Ownership. Without a plan, nothing is owned.
func (ow *Ownership) Owns(profiles []string, object string) bool {
	l := ow.o.Publisher.Load()
	return l != nil && ow.index(l.Generation).Owns(profiles, object)
}

// isOwn is like mayChange, but an object that does not exist must be named after one of the profiles. l may be nil.
func (ow *Ownership) isOwn(l *snapshot.Live, profiles []string, object string) bool {
	_, name, _ := strings.Cut(object, "/")
	name, _, _ = strings.Cut(name, "/")
	isPrefix := func(profile string) bool { return strings.HasPrefix(name+"-", profile+"-") }
	return l != nil && ow.mayChange(l, profiles, object) &&
		(slices.ContainsFunc(profiles, isPrefix) || ow.index(l.Generation).Owns(profiles, object))
}

// mayChange reports whether an object, as package merge names it, belongs to some profiles or may be created by them.
func (ow *Ownership) mayChange(l *snapshot.Live, profiles []string, object string) bool {
	kind, name, _ := strings.Cut(object, "/")
	if parent := api.ResourceKindOf(kind).Parent; parent != "" {
		kind = parent
		name, _, _ = strings.Cut(name, "/")
	}
	return scope.CheckName(profiles, ow.index(l.Generation), kind, name) == nil
}

// mayList is like mayChange, and also covers the host names that an administrator has given to the profiles.
func (ow *Ownership) mayList(l *snapshot.Live, profiles []string, object string) bool {
	isOwn := func(h configs.HostnameDocument) bool {
		return strings.EqualFold("hostname/"+strings.TrimSuffix(h.Name, "."), object) && ow.Owns(profiles, "profile/"+h.Profile)
	}
	return ow.mayChange(l, profiles, object) || slices.ContainsFunc(l.Bundle.Decoded().Hostnames, isOwn)
}

// ProfileName implements admin.Ownership.
func (ow *Ownership) ProfileName(text string) string {
	if l := ow.o.Publisher.Load(); l != nil {
		return scope.ProfileName(l.Service, text)
	}
	return strings.ToLower(text)
}

// applyEdit applies an edit to the active plan, unless it names the resources of another owner.
func (ow *Ownership) applyEdit(l *snapshot.Live, e api.ResourceEdit, t api.ChangeOptions) (*configs.Bundle, error) {
	if len(t.Profiles) == 0 {
		return resource.Apply(l.Bundle, e)
	}
	active := ow.index(l.Generation)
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
func (ow *Ownership) compileProposal(before *snapshot.Live, p proposal, v intent.PlanVersion) (_ *snapshot.Generation, err error) {
	defer func() { err = p.document.locate(p.bundle, err) }()
	if len(p.profiles) == 0 {
		return ow.o.Compiler.Compile(p.bundle, p.source, v, before.GenerationOrNil())
	}
	active := ow.index(before.Generation)
	if err := scope.CheckFiles(p.profiles, active, p.bundle); err != nil {
		return nil, notPermitted(p.by, p.profiles, err)
	}
	g, err := ow.o.Compiler.Compile(p.bundle, p.source, v, before.Generation)
	if err != nil {
		return nil, err
	}
	proposed := ow.index(g)
	grants, err := scope.ParseGrants(p.grants)
	if err == nil {
		err = scope.Check(p.profiles, grants, active, proposed)
	}
	if err != nil {
		return nil, notPermitted(p.by, p.profiles, err)
	}
	return g, nil
}

func notPermitted(by string, profiles []string, err error) error {
	return api.Errorf(api.NotPermitted, "%s is limited to %s: %v", by, strings.Join(profiles, ", "), err)
}

// maxDescribed is the number of changed objects that the event of a plan names.
const maxDescribed = 8

// compare returns the difference between two plans, and releases the index of the earlier one.
func (ow *Ownership) compare(before, after *snapshot.Generation) scope.Difference {
	defer ow.forget(before)
	return scope.Compare(ow.index(before), ow.index(after))
}

// firstOf returns the first n items of a list, followed by the number of any others.
func firstOf(list []string, n int) []string {
	if len(list) <= n {
		return list
	}
	return append(list[:n:n], fmt.Sprintf("and %d more", len(list)-n))
}

// BackendProfiles lists the profiles that use a backend. It returns nil if any profile may.
func (ow *Ownership) BackendProfiles(name string) []string {
	if l := ow.o.Publisher.Load(); l != nil {
		return ow.index(l.Generation).BackendProfiles(name)
	}
	return nil
}

// SecretProfiles lists the profiles that depend on a secret.
func (ow *Ownership) SecretProfiles(l *snapshot.Live, name string) []string {
	return ow.index(l.Generation).SecretProfiles(name)
}
