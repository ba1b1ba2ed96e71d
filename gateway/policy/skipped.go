package policy

import (
	"fmt"
	"slices"
	"strings"
)

// SkippedChecks reports access checks that a cache hit or an inner scope skips. Read
// cannot find these, because they depend on the documents of other scopes.
func (p *Program) SkippedChecks() (byCache, byScope Problems) {
	return p.skippedByCache(), p.skippedByScope()
}

// DependsOnInheritance lists the documents whose effect SkippingEnclosing would change or allow.
func (p *Program) DependsOnInheritance() (files []string) {
	for level, t := range p.levels {
		inherits := func(s section) bool {
			return t.omitted.has(s) && slices.ContainsFunc(p.reachable(s, level-1), func(s *step) bool { return !s.outer })
		}
		if inherits(inbound) || inherits(outbound) || inherits(onError) || p.skippedAt(level) != nil {
			files = append(files, t.file)
		}
	}
	return files
}

// skippedAt names the access checks of the enclosing scopes that do not apply in full at a level.
func (p *Program) skippedAt(level int) []string {
	if b := &p.levels[level].parts[inbound]; b.inherits || len(b.steps) > 0 && b.steps[0].outer {
		return nil
	}
	return LostGuards(p.inboundGuards(level-1), p.inboundGuards(level))
}

// skippedByCache ignores limits, which are often placed after the cache to protect the backend.
func (p *Program) skippedByCache() (out Problems) {
	var lookups []*step
	for _, s := range p.reachable(inbound, len(p.levels)-1) {
		if s.name == "cache-lookup" {
			lookups = append(lookups, s)
		}
		answersAll := strings.HasSuffix(s.name, "-response") && !strings.Contains(s.path, "choose[") // so nothing is stored
		if answersAll || !s.isAccessCheck() && s.name != "cors" {
			continue
		}
		if i := slices.IndexFunc(lookups, func(lookup *step) bool { return !alternatives(lookup, s) }); i >= 0 {
			out = append(out, Problem{
				File: s.file, Line: s.at.Line, Column: s.at.Column, Path: "inbound/" + s.path,
				Warning: true, Unsafe: s.isAccessCheck() && !s.access.isGentle,
				Message: fmt.Sprintf("<%s> is skipped when %s finds a response; run it before the lookup, or use <http-cache>", s.name, lookups[i].describe()),
			})
		}
	}
	return out
}

func (p *Program) skippedByScope() (out Problems) {
	for level, t := range p.levels {
		b := &t.parts[inbound]
		if b.at.Line == 0 || t.skips {
			continue
		}
		skipped := p.skippedAt(level)
		unsafe := len(skipped) > 0
		if !slices.ContainsFunc(appendSteps(nil, b.steps), func(s *step) bool { return s.outer }) {
			for _, s := range p.reachable(inbound, level-1) {
				if s.isLimit() {
					skipped = append(skipped, s.describe())
				}
			}
		}
		if len(skipped) > 0 {
			out = append(out, Problem{
				File: b.file, Line: b.at.Line, Column: b.at.Column, Warning: true, Unsafe: unsafe,
				Message: "<inbound> does not begin with <base />, so requests can skip " + list(skipped) +
					"; put <base /> first, or set skipEnclosing: true beside this file's name in the service document",
			})
		}
	}
	return out
}

// alternatives reports whether two steps are in different branches of one <choose>.
func alternatives(a, b *step) bool {
	x, y := strings.Split(a.path, "/"), strings.Split(b.path, "/")
	for i := range min(len(x), len(y)) {
		if x[i] != y[i] {
			return a.scope == b.scope && i > 0 && strings.HasPrefix(x[i-1], "choose[")
		}
	}
	return false
}

func (s *step) describe() string {
	keys := map[string]string{"validate-jwt": "jwt", forwardAuthName: "forwardAuth", "ip-filter": "allow or deny"}
	if s.path == s.name && keys[s.name] != "" { // only a switch has no index in its path
		return "its " + keys[s.name] + " check"
	}
	return fmt.Sprintf("<%s> at %s:%d", s.name, s.file, s.at.Line)
}

func (s *step) isAccessCheck() bool {
	return s.access != nil && len(s.access.guards) > 0
}

func (s *step) isLimit() bool {
	return strings.Contains(s.name, "limit") || strings.HasPrefix(s.name, "quota")
}
