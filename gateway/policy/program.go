package policy

import (
	"net/url"
	"slices"

	"meridian/gateway/policy/expr"
)

// step is a compiled element.
type step struct {
	name  string
	id    string // id of the element, for context.LastError.PolicyId
	key   string // of a switch, in the service document
	scope Scope
	path  string // choose[1]/when[2]
	file  string
	at    position
	plain bool         // the default forward-request
	outer bool         // <base />
	inner []step       // nested steps, of all branches
	needs []Dependency // empty if it has nested steps
	run   runner
	flow  flow // nil if the element does not affect the choice of a backend

	reads  expr.Reads   // excludes what nested steps read
	access *accessFacts // see factsOf

	variable   string // the variable in which it stores its result, if that is a constant
	copies     bool   // it may pass the request's headers and query to an external call
	errorsOnly bool   // it is in a branch that no response with status 200 or 206 takes
}

// Tree is one compiled document: the steps of each section.
type Tree struct {
	summary
	switches []step // see WithSwitches

	file   string
	scope  Scope
	parts  [sectionCount]block
	digest func() string // identifies the text in the keys of cached responses

	omitted sections // those that <policies> lacks, other than backend
	skips   bool     // see SkippingEnclosing
}

// SkippingEnclosing returns a copy of t that may skip the access checks of the enclosing scopes. As in API
// Management, the sections that its <policies> lacks are empty instead of inherited. t may be nil.
func (t *Tree) SkippingEnclosing() *Tree {
	if t == nil {
		return nil
	}
	out := *t
	out.skips, out.digest = true, digestWith(t.digest, "skips")
	for s := range section(sectionCount) {
		out.parts[s].inherits = t.parts[s].inherits && !t.omitted.has(s)
	}
	return &out
}

// LimitsRate reports whether the document uses the rate limit counters that the gateways
// of a location share.
func (t *Tree) LimitsRate() bool { return t.limitsRate }

// BaseURL is a literal base-url of a <set-backend-service>.
type BaseURL struct {
	URL *url.URL
	At  Problem // its position, without a message
}

// BaseURLs returns the literal base URLs in a document.
func (t *Tree) BaseURLs() []BaseURL { return t.bases }

// block is one section of a Tree.
type block struct {
	steps    []step
	inherits bool // not in the document: the outer scope's section applies
	file     string
	at       position // zero if the section has no element of its own
}

// Program holds the linked policies of one API or operation. It is immutable and safe
// for concurrent use.
type Program struct {
	switches       []step // run before inbound
	headerSwitches []step // run before backend

	levels   []*Tree // outermost first
	plain    bool    // the documents only forward the request
	asksAuth bool    // a switch is forward authentication
	handles  bool
	shares   bool // inbound has a <cors>
	last     step // forward-request that <base /> in the outermost backend section stands for
	secrets  []string

	reads             expr.Reads // everything that the policies may read
	inputs            expr.Reads // the part of reads that can affect a successful response
	corsUsesVariables bool

	bodies *bodyUses // nil if no policy reads a body
}

// Link joins the documents that apply to a request, outermost scope first; nil
// trees are skipped. Without any document, the program is the default
// forward-request, which <base /> in the outermost backend section also stands
// for.
func Link(trees ...*Tree) *Program {
	p := &Program{last: step{name: "forward-request", scope: ScopeGlobal, plain: true, run: (&forward{}).run}}
	for _, t := range trees {
		if t != nil {
			p.levels = append(p.levels, t)
			p.addSwitches(t.switches)
			p.secrets = append(p.secrets, t.secrets...)
		}
	}
	top := len(p.levels) - 1
	acts := func(s section) bool {
		return slices.ContainsFunc(p.effective(s, top), func(s step) bool { return !s.outer })
	}
	p.collectReads()
	p.findCORS()
	p.handles = acts(onError)
	forwards := p.effective(backend, top)
	p.plain = !acts(inbound) && !acts(outbound) && !p.handles && len(forwards) == 1 && forwards[0].plain
	return p
}

func (p *Program) addSwitches(all []step) {
	for _, s := range all {
		if s.name == headerSwitchName {
			p.headerSwitches = append(p.headerSwitches, s)
		} else {
			p.switches, p.asksAuth = append(p.switches, s), p.asksAuth || s.name == forwardAuthName
		}
	}
}

// definingLevel returns the innermost level, from the given one outwards, that has its own section s. It returns -1
// if there is none.
func (p *Program) definingLevel(s section, level int) int {
	for level >= 0 && p.levels[level].parts[s].inherits {
		level--
	}
	return level
}

// effective returns the steps of a section at a level, with the first <base />
// replaced by the steps of the outer scope.
func (p *Program) effective(s section, level int) []step {
	if level = p.definingLevel(s, level); level < 0 {
		if s == backend {
			return []step{p.last}
		}
		return nil
	}
	b := &p.levels[level].parts[s]
	i := slices.IndexFunc(b.steps, func(s step) bool { return s.outer })
	if i < 0 {
		return b.steps
	}
	return slices.Concat(b.steps[:i], p.effective(s, level-1), b.steps[i+1:])
}

// Plain reports whether the program only runs the default forward-request. The
// caller may then send the request itself.
func (p *Program) Plain() bool {
	return p == nil || p.plain && len(p.switches)+len(p.headerSwitches) == 0
}

// OnlyHasSwitches reports whether the program's documents do nothing but forward the request.
func (p *Program) OnlyHasSwitches() bool { return p == nil || p.plain }

// KeepsRequestHeaders reports whether the program leaves the request headers unchanged, so that
// the caller need not copy them. That is the case if it has only switches that read them.
func (p *Program) KeepsRequestHeaders() bool {
	return p == nil || p.plain && !p.asksAuth && p.headerSwitches == nil
}

// ReadsClientCertificate reports whether any of the program's policies reads the
// certificate of the client.
func (p *Program) ReadsClientCertificate() bool {
	return p != nil && p.reads.Names("context.Request.Certificate")
}

// ReadsPath reports whether any of the program's policies may read the path of the request.
func (p *Program) ReadsPath() bool {
	return p != nil &&
		(p.asksAuth || p.reads.Includes("context.Request.Url.Path") || p.reads.Includes("context.Request.MatchedParameters"))
}

// Handles reports whether on-error does anything.
func (p *Program) Handles() bool { return p != nil && p.handles }
