package policy

import (
	"bytes"
	"slices"

	"meridian/gateway/mtls"
)

// result is something that a Library has compiled: a document, a fragment or a regular expression. The next
// plan reuses it if its conditions still hold, and repeats its charges, so that the estimated memory does
// not depend on earlier plans. It is immutable once it has a value.
type result struct {
	key, value any
	uses       []*result
	charges    map[contributor]int
	conditions []func(*Options) bool // each compares something that was read from the Options
}

// Results is everything that a Library has compiled. The zero value is empty.
type Results struct{ byKey map[any]*result }

// Reuse lets l take documents and fragments from the Library of another plan.
func (l *Library) Reuse(r Results) { l.earlier = r.byKey }

// Results ends the use of l, whose documents must all be valid.
func (l *Library) Results() Results { return Results{l.results} }

// compileOnce returns the value for a key. It calls compile unless this plan or the earlier one has done so.
func compileOnce[T any](o *Options, key any, compile func() T) T {
	l := o.Library
	if old := l.earlier[key]; old != nil && l.results[key] == nil && l.stillValid(old, o) {
		l.adopt(old)
	}
	r, outer := l.results[key], l.compiling
	if r == nil {
		r = &result{key: key, charges: map[contributor]int{}}
		l.compiling = r
		r.value = compile()
		l.compiling, l.results[key] = outer, r
	}
	if outer != nil {
		outer.uses = append(outer.uses, r)
	}
	return r.value.(T)
}

func (l *Library) stillValid(r *result, o *Options) bool {
	valid, known := l.valid[r]
	if !known {
		valid = !slices.ContainsFunc(r.conditions, func(holds func(*Options) bool) bool { return !holds(o) }) &&
			!slices.ContainsFunc(r.uses, func(used *result) bool { return !l.stillValid(used, o) })
		l.valid[r] = valid
	}
	return valid
}

func (l *Library) adopt(r *result) {
	if l.results[r.key] != nil {
		return
	}
	l.results[r.key] = r
	for to, bytes := range r.charges {
		l.count(to, bytes)
	}
	for _, used := range r.uses {
		l.adopt(used)
	}
}

// require makes the reuse of the result that is being compiled depend on a condition.
func (o *Options) require(holds func(*Options) bool) {
	if o.Library != nil && o.Library.compiling != nil {
		o.Library.compiling.conditions = append(o.Library.compiling.conditions, holds)
	}
}

// lookUp returns something from the Options, and requires it to stay the same. The compiler reads
// the Options only through the methods below, except for Subscriptions, which is part of the keys.
func lookUp[T comparable](o *Options, read func(*Options) T) T {
	value := read(o)
	o.require(func(next *Options) bool { return read(next) == value })
	return value
}

type namedValue struct {
	text                   string
	known, secret, missing bool
}

func (o *Options) namedValue(name string) namedValue {
	return lookUp(o, func(o *Options) (v namedValue) {
		if v.text, v.known = o.NamedValues[name]; v.known {
			v.secret, v.missing = o.Secret != nil && o.Secret(name), o.Missing != nil && o.Missing(name)
		}
		return v
	})
}

func (o *Options) hasBackend(name string) bool {
	return lookUp(o, func(o *Options) bool { return o.Backend == nil || o.Backend(name) })
}

func (o *Options) hasRegion(display string, ignoreCase bool) bool {
	return lookUp(o, func(o *Options) bool { return o.Region == nil || o.Region(display, ignoreCase) })
}

// mutualTLS prevents reuse, because every plan has its own certificates.
func (o *Options) mutualTLS() *mtls.Config {
	o.require(func(*Options) bool { return false })
	return o.MutualTLS
}

func (o *Options) fragment(id string) (Document, bool) {
	d, known := o.Fragments[id]
	o.require(func(next *Options) bool {
		now, stillKnown := next.Fragments[id]
		return known == stillKnown && now.Name == d.Name && bytes.Equal(now.Text, d.Text)
	})
	return d, known
}
