package configs

import (
	"path/filepath"
	"slices"
	"strings"

	"meridian/configs/yamldoc"
	"meridian/gateway/backend"
	"meridian/gateway/policy"
	"meridian/routing"
)

// policyReader compiles the policy documents of a bundle, each once per scope.
type policyReader struct {
	*compiler
	options policy.Options
	trees   map[treeKey]*policy.Tree
	sources map[string]*yamldoc.Source // file contents, for quoting the line of a problem
	seen    map[policy.Problem]bool

	programs map[[3]*policy.Tree]*policy.Program // see link
}

// MaxPolicyMemory limits the estimated memory of a plan's compiled policies, in bytes.
const MaxPolicyMemory = 256 << 20

// AllowPolicyMemory lets Compile accept policies that need up to the given bytes, even if that
// exceeds MaxPolicyMemory. It never lowers the limit.
func (b *Bundle) AllowPolicyMemory(bytes int64) {
	if bytes > b.policyAllowance.Load() {
		b.policyAllowance.Store(bytes)
	}
}

// treeKey identifies a document in a scope.
type treeKey struct {
	file  string
	scope policy.Scope

	subscriptions bool // see policy.Options
	skips         bool
}

func (c *apiCompiler) newPolicyReader() *policyReader {
	r := &policyReader{
		compiler: c.compiler, trees: map[treeKey]*policy.Tree{}, sources: map[string]*yamldoc.Source{},
		seen: map[policy.Problem]bool{}, programs: map[[3]*policy.Tree]*policy.Program{},
		options: policy.Options{
			NamedValues: c.secrets.namedValues,
			Secret:      func(name string) bool { return c.secrets.namedSecrets[name] != "" },
			Missing:     func(name string) bool { return c.secrets.isPlaceholder(c.secrets.namedSecrets[name], "") },
			MutualTLS:   c.out.MutualTLS,
			Library:     policy.NewLibrary(max(MaxPolicyMemory, c.bundle.policyAllowance.Load())),
			Fragments:   map[string]policy.Document{},
			Backend: func(name string) bool {
				b, known := c.backends.find(name)
				return known && b.Name == name && c.backends.kindOf(b) == backend.Requests
			},
		},
	}
	r.options.Library.Reuse(yamldoc.Or(c.bundle.policies.Load(), policy.Results{}))
	if len(c.out.Regions) > 0 {
		r.options.Region = c.isDeploymentRegion
	}
	taken := map[string]int{}
	for i, d := range c.doc.Fragments {
		p := yamldoc.Top("fragments").Item(i)
		if d.Name == "" || !c.r.Unique(taken, lower(d.Name), i, p.Key("name"), "%s is already the name of fragments[%d]; names must be unique", yamldoc.Quote(d.Name)) {
			continue
		}
		if f := c.bundle.File(d.File); f != nil {
			r.options.Fragments[d.Name] = policy.Document{Name: f.Name, Text: f.Data}
		}
	}
	return r
}

// isDeploymentRegion reports whether display is the context.Deployment.Region of any
// location.
func (c *apiCompiler) isDeploymentRegion(display string, ignoreCase bool) bool {
	return slices.ContainsFunc(c.out.Regions, func(region Region) bool {
		name := DeploymentRegion(region.Display)
		return name == display || ignoreCase && lower(name) == lower(display)
	})
}

// tree compiles a policy document for a scope, or returns nil if there is none. It
// records each problem and each base URL only once.
func (r *policyReader) tree(d *PoliciesDocument, scope policy.Scope) *policy.Tree {
	if d == nil {
		return nil
	}
	key := treeKey{d.File, scope, r.options.Subscriptions, d.SkipEnclosing}
	if tree, done := r.trees[key]; done {
		return tree
	}
	f := r.bundle.File(d.File)
	if f == nil {
		return nil
	}
	tree, problems := policy.Read(policy.Document{Name: f.Name, Text: f.Data}, scope, r.options)
	r.report(problems)
	if tree != nil {
		r.out.LimitsRate = r.out.LimitsRate || tree.LimitsRate()
		r.out.UsesQuotas = r.out.UsesQuotas || tree.UsesQuotas()
		r.addDependencies(tree)
		for _, b := range tree.BaseURLs() {
			if !r.seen[b.At] {
				r.seen[b.At] = true
				r.out.BaseURLs = append(r.out.BaseURLs, BaseURL{b.URL, r.withSource(b.At)})
			}
		}
	}
	if d.SkipEnclosing {
		tree = tree.SkippingEnclosing()
	}
	r.trees[key] = tree
	return tree
}

// link returns the program of the given trees, which may be nil. Operations with the same
// documents share one.
func (r *policyReader) link(global, api, operation *policy.Tree) *policy.Program {
	key := [...]*policy.Tree{global, api, operation}
	if r.programs[key] == nil {
		r.programs[key] = r.options.Library.Link(key[:]...)
	}
	return r.programs[key]
}

// checkMemory records the memory that the policies need, and reports it if that is too much.
func (r *policyReader) checkMemory() {
	library := r.options.Library
	r.out.PolicyMemory = library.Used()
	if library.Exceeded() {
		name, bytes := library.Largest()
		r.r.Fail(yamldoc.Top("apis"), "the compiled policies would exceed the limit of %d MiB of memory; "+
			"the largest contributor is %s, with at least %.1f MiB. Move what many documents repeat into a fragment or an outer scope",
			MaxPolicyMemory>>20, name, float64(bytes)/(1<<20))
	}
}

// report records the problems that have not been reported yet.
func (r *policyReader) report(problems policy.Problems) {
	for _, problem := range problems {
		switch {
		case r.seen[problem]:
		case problem.Unsafe:
			withoutLines := r.pattern(`:\d+`).ReplaceAllString(problem.Message, "") // an edit may move the policies
			r.refuseUnsafe(problem.File+":"+problem.Path+withoutLines, r.withSource(problem))
		default:
			r.r.AddProblem(r.withSource(problem))
		}
		r.seen[problem] = true
	}
}

// addDependencies records what a document needs from the node file.
func (r *policyReader) addDependencies(tree *policy.Tree) {
	for _, d := range tree.Dependencies() {
		if !r.seen[d.At] {
			r.seen[d.At] = true
			d.At = r.withSource(d.At)
			r.out.Dependencies = append(r.out.Dependencies, d)
		}
	}
}

// withSource returns the problem with its file name resolved against the service
// document and its source line filled in.
func (r *policyReader) withSource(p policy.Problem) yamldoc.Problem {
	src := r.sources[p.File]
	if src == nil {
		src = &yamldoc.Source{Name: filepath.Join(filepath.Dir(r.r.Src.Name), filepath.FromSlash(p.File))}
		if f := r.bundle.File(p.File); f != nil {
			src.Data = f.Data
		}
		r.sources[p.File] = src
	}
	p.File, p.Source = src.Name, src.Line(p.Line)
	return p
}

// azureRegions lists the public regions of Azure in the spelling of
// context.Deployment.Region.
const azureRegions = `East US|East US 2|East US 3|West US|West US 2|West US 3|Central US|North Central US|South Central US|
West Central US|Canada Central|Canada East|Mexico Central|Brazil South|Brazil Southeast|Chile Central|
North Europe|West Europe|UK South|UK West|France Central|France South|Germany West Central|Germany North|
Switzerland North|Switzerland West|Norway East|Norway West|Sweden Central|Sweden South|Poland Central|Italy North|
Spain Central|Austria East|Belgium Central|Denmark East|Finland Central|Greece Central|
East Asia|Southeast Asia|Japan East|Japan West|Korea Central|Korea South|Central India|South India|West India|
Jio India West|Jio India Central|Indonesia Central|Malaysia West|Malaysia South|Taiwan North|Taiwan Northwest|
New Zealand North|Australia East|Australia Southeast|Australia Central|Australia Central 2|
UAE North|UAE Central|Qatar Central|Israel Central|Israel Northwest|Saudi Arabia East|South Africa North|South Africa West|
China East|China East 2|China East 3|China North|China North 2|China North 3|
USGov Virginia|USGov Arizona|USGov Texas|USDoD East|USDoD Central|East US 2 EUAP|Central US EUAP`

// DeploymentRegion returns the value of context.Deployment.Region for a location. For
// an Azure region it is Azure's display name, such as "West US", however the document
// spells it. Other names are returned unchanged.
func DeploymentRegion(name string) string {
	id := routing.ParseLocationName(name)
	for display := range strings.SplitSeq(strings.ReplaceAll(azureRegions, "\n", ""), "|") {
		if routing.ParseLocationName(display) == id {
			return display
		}
	}
	return name
}
