package merge

import (
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/configs/yamldoc"
)

// Input describes a merge. The functions may be nil.
type Input struct {
	// Bases has the document that Document was derived from. If that is not known, it has the likeliest one,
	// followed by the others. An object that Document has in common with any of them counts as unchanged.
	Bases            []*Document
	Document, Active *configs.Bundle
	// Unrelated is true if Document may be older than all the Bases. Each of its changes is then a conflict.
	Unrelated bool

	// Overwrite names the objects for which Document takes precedence. See api.OverwriteAll.
	Overwrite []string
	// Keep reports whether a change must be left out.
	Keep func(api.ObjectDiff) bool
	// ByKey merges an object key by key instead of reporting a conflict, if all sides have it as a mapping.
	ByKey bool
	// Undone returns what the latest change of an object has reverted, or nil if that change was no undo.
	Undone func(object string) *Mistake
	// Covers reports whether Document should have a top-level object that others have added.
	Covers func(object string) bool
}

// Mistake is the value that an undo has replaced.
type Mistake struct {
	Text       string          // as in api.ObjectDiff
	Plan       *configs.Bundle // that had it
	BeforeBase bool            // the undo is older than the base, so a document that repeats the value means it
}

// Result is the outcome of a merge. The active plan takes precedence in a conflict.
type Result struct {
	Changes []api.ObjectDiff // of the active plan
	Drift   []api.ObjectDiff // from Document
	// NotRemoved lists the objects that Document has removed, but that Keep has protected.
	NotRemoved []string

	in               Input
	bases            []*side
	document, active *side
	merged           []yamldoc.Section
	foreign          map[string]bool // the objects that Document does not cover
	fromDocument     map[string]bool // the files that it changes
}

// versions holds the same thing of each side.
type versions[T any] struct {
	bases            []T
	document, active T
}

func collect[T any](r *Result, of func(i int, s *side) T) (v versions[T]) {
	for i, s := range r.bases {
		v.bases = append(v.bases, of(i, s))
	}
	v.document, v.active = of(len(r.bases), r.document), of(len(r.bases)+1, r.active)
	return v
}

func (v versions[T]) all() []T { return append(slices.Clip(v.bases), v.document, v.active) }

// Merge applies the differences between the base and the document to the active plan.
func Merge(in Input) *Result {
	return mergeSides(in, sideOfBundle(in.Document), sideOfBundle(in.Active))
}

func mergeSides(in Input, document, active *side) *Result {
	r := &Result{in: in, document: document, active: active, foreign: map[string]bool{}}
	for _, d := range in.Bases {
		r.bases = append(r.bases, sideOf(d))
	}
	if len(in.Bases) == 0 {
		r.bases = []*side{r.active}
	}
	var keys []string
	for _, s := range slices.Concat(r.active.sections, r.document.sections) {
		if !slices.Contains(keys, s.Key) {
			keys = append(keys, s.Key)
			r.mergeSection(s)
		}
	}
	r.fromDocument = map[string]bool{}
	for _, o := range r.mergeTopLevel(filesKey) {
		name := strings.TrimPrefix(o.name, "file/")
		r.fromDocument[name] = o.text == r.document.Files[name]
	}
	return r
}

// Changed lists the objects that differ between two plans.
func Changed(before, after *configs.Bundle) []string {
	a, b := sideOfBundle(after), sideOfBundle(before)
	for i := range a.sections { // most entries of a long list stay where they are
		j := slices.IndexFunc(b.sections, func(s yamldoc.Section) bool { return s.Key == a.sections[i].Key })
		if j >= 0 && isIncludable(a.sections[i].Key) {
			a.sections[i].Entries, b.sections[j].Entries = trimCommon(a.sections[i].Entries, b.sections[j].Entries,
				func(x, y string) bool { return x == y })
		}
	}
	return names(mergeSides(Input{Document: after, Active: before}, a, b).Changes)
}

// trimCommon removes the equal elements at the beginning and at the end of two lists.
func trimCommon[T any](a, b []T, equal func(T, T) bool) (_, _ []T) {
	for len(a) > 0 && len(b) > 0 && equal(a[0], b[0]) {
		a, b = a[1:], b[1:]
	}
	for len(a) > 0 && len(b) > 0 && equal(a[len(a)-1], b[len(b)-1]) {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return a, b
}

func names(all []api.ObjectDiff) (out []string) {
	for _, d := range all {
		out = append(out, d.Object)
	}
	return out
}

// mergeSection merges the sections with the key of s.
func (r *Result) mergeSection(s yamldoc.Section) {
	active := yamldoc.FindSection(r.active.sections, s.Key)
	switch {
	case r.document.text(s.Key) == active.JSON, r.document.Partial && !isIncludable(s.Key):
		s = active
	case s.Key == recordsKey:
		s.JSON = r.mergeRecords()
	case hasEntries(s):
		s.JSON, s.Entries = "", nil
		for _, o := range r.mergeTopLevel(s.Key) {
			s.Entries = append(s.Entries, o.text)
		}
	default:
		s.JSON, s.Entries = r.mergeText(s.Key, collect(r, func(_ int, x *side) string { return x.text(s.Key) })), nil
	}
	if s.JSON != "" || s.Entries != nil {
		r.merged = append(r.merged, s)
	}
}

func (r *Result) mergeTopLevel(key string) []object {
	lists := collect(r, func(_ int, s *side) []object { return s.objects(key) })
	ordered := ""
	if key == "locations" || key == "nameServers" {
		ordered = key
	}
	return r.mergeList(lists, ordered, r.mergeCovered)
}

// mergeCovered leaves alone the top-level objects that are no concern of the document.
func (r *Result) mergeCovered(name string, v versions[string]) string {
	if v.document == "" && r.isForeign(name, v) {
		r.foreign[name] = true
		return v.active
	}
	return r.mergeObject(name, v)
}

// isForeign reports whether the absence of an object from the document says nothing about the object.
func (r *Result) isForeign(name string, v versions[string]) bool {
	if r.isNamed(name) || r.in.Covers == nil {
		return false
	}
	wasListed := v.bases[0] != "" && r.bases[0].Partial == r.document.Partial
	if !wasListed {
		return !r.in.Covers(name)
	}
	isKept := r.in.Keep != nil && r.in.Keep(api.ObjectDiff{Object: name, Action: "removed"})
	if isKept && v.active != "" {
		r.NotRemoved = append(r.NotRemoved, name)
	}
	return isKept
}

// mergeList merges lists of objects. owner is the object that their order belongs to, or "" if it has no effect.
func (r *Result) mergeList(lists versions[[]object], owner string, merge func(string, versions[string]) string) (out []object) {
	all := lists.all()
	texts := collect(r, func(i int, _ *side) map[string]string {
		byName := make(map[string]string, len(all[i]))
		for _, o := range all[i] {
			byName[o.name] = o.text
		}
		return byName
	}).all()
	first, second := lists.active, lists.document
	if owner != "" && r.takesOrder(owner, lists) {
		first, second = second, first
	}
	for _, name := range interleave(first, second) {
		if text := merge(name, collect(r, func(i int, _ *side) string { return texts[i][name] })); text != "" {
			out = append(out, object{name, text})
		}
	}
	return out
}

// takesOrder merges the order of the objects that the document and the active plan have in common.
func (r *Result) takesOrder(owner string, lists versions[[]object]) bool {
	all := lists.all()
	order := collect(r, func(i int, _ *side) string {
		if i >= len(r.bases) {
			return sharedOrder(all[i], lists.document, lists.active)
		}
		for _, like := range all[len(r.bases):] { // a base counts as the side that it agrees with
			if sharedOrder(like, all[i], lists.document, lists.active) == sharedOrder(all[i], lists.document, lists.active) {
				return sharedOrder(like, lists.document, lists.active)
			}
		}
		return "another"
	})
	return order.document != order.active && r.mergeText(owner, order) == order.document
}

// sharedOrder lists the names in a list that all the others have too.
func sharedOrder(list []object, others ...[]object) string {
	count, shared := map[string]int{}, []string{}
	for _, o := range slices.Concat(others...) {
		count[o.name]++
	}
	for _, o := range list {
		if count[o.name] == len(others) {
			shared = append(shared, o.name)
		}
	}
	return encode(map[string]any{"order": shared})
}

// interleave returns the names of first, with each other name of second before the one that follows it there.
func interleave(first, second []object) (out []string) {
	before := make(map[string][]string, len(first))
	for _, o := range first {
		before[o.name] = nil
	}
	var pending []string
	for _, o := range second {
		if _, shared := before[o.name]; shared {
			before[o.name], pending = pending, nil
		} else {
			pending = append(pending, o.name)
		}
	}
	for _, o := range first {
		out = append(append(out, before[o.name]...), o.name)
	}
	return append(out, pending...)
}

// mergeObject merges a top-level object, and the objects inside it. It returns "" if the result lacks it.
func (r *Result) mergeObject(name string, v versions[string]) string {
	k := nestedKind(name)
	isImplicit := k.Name == "endpoint" && v.document != v.active && !strings.Contains(v.document+v.active, `"endpoints":`)
	if k.Name == "" || v.document == v.active || v.document == "" || v.active == "" || isImplicit {
		return r.mergeText(name, v)
	}
	texts, nested := v.all(), make([][]object, len(r.bases)+2)
	rests := collect(r, func(i int, s *side) (rest string) {
		rest, nested[i] = s.split(object{name, texts[i]}, k)
		return rest
	})
	lists := collect(r, func(i int, _ *side) []object { return nested[i] })
	rest, list := r.mergeText(name, rests), r.mergeList(lists, name, r.mergeText)
	isLocation := func(d api.ObjectDiff) bool { return strings.HasPrefix(d.Object, "location") }
	if rest == rests.document && slices.Equal(list, lists.document) && !slices.ContainsFunc(r.Drift, isLocation) {
		return v.document // its endpoints may be implicit
	}
	return join(rest, list, k)
}

func (r *Result) isNamed(name string) bool {
	return slices.ContainsFunc(r.in.Overwrite, func(given string) bool { return strings.EqualFold(given, name) })
}

// mergeText decides between the versions of one object, and records the result.
func (r *Result) mergeText(name string, v versions[string]) string {
	if v.document == v.active {
		return v.active
	}
	change := api.ObjectDiff{Object: name, Action: action(v.active, v.document), Document: v.document, Plan: v.active}
	text, conflict := r.choose(change, v)
	if text != v.active {
		r.Changes = append(r.Changes, change)
	}
	if text != v.document {
		change.Action, change.Conflict = action(v.document, v.active), conflict
		r.Drift = append(r.Drift, change)
	}
	return text
}

// choose has the rules for an object that differs between the document and the active plan.
func (r *Result) choose(change api.ObjectDiff, v versions[string]) (text string, conflict bool) {
	switch listed := v.document != "" || !slices.Contains(v.bases, ""); {
	case r.isNamed(change.Object):
	case r.in.Keep != nil && r.in.Keep(change):
		return v.active, false
	case listed && r.isNamed(api.OverwriteAll):
	case slices.Contains(v.bases, v.document):
		return v.active, false
	case r.in.ByKey && areMappings(v.bases[0], v.document, v.active):
		return mergeKeys(v.bases[0], v.document, v.active), false
	case r.conflicts(change.Object, v):
		return v.active, true
	}
	return v.document, false
}

// conflicts reports whether the document's change of an object would replace a change that its author has not seen.
func (r *Result) conflicts(name string, v versions[string]) bool {
	var undone *Mistake
	if r.in.Undone != nil {
		undone = r.in.Undone(name)
	}
	if v.active == v.bases[0] {
		return r.in.Unrelated || undone != nil && !undone.BeforeBase && r.repeats(name, undone, v)
	}
	mayCorrect := undone != nil && undone.Text == v.bases[0] && undone.Text != "" && v.document != "" && v.active != ""
	return !mayCorrect || r.repeats(name, undone, v)
}

func action(before, after string) string {
	switch {
	case before == "":
		return "added"
	case after == "":
		return "removed"
	}
	return "changed"
}
