package planstore

import (
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
)

// undoWindow is how long after a change reverting it counts as a repair.
const undoWindow = 24 * time.Hour

// Changes lists the entries that changed the plan and were not superseded, oldest first.
type Changes []Entry

// Changes leaves out the first plan and promotions. It gives each entry a Parent.
func (hs *History) Changes() (out Changes) {
	var previous intent.PlanVersion
	for _, e := range hs.Entries() {
		if e.Superseded {
			continue
		}
		if e.Parent.Hash == "" {
			e.Parent = previous
		}
		if e.Incomplete = e.Parent != previous; e.Parent.Hash != "" && e.Parent.Hash != e.Hash {
			out = append(out, e)
		}
		previous = e.Version()
	}
	return out
}

// ByExternalDNS reports whether ExternalDNS has made the change.
func (p Entry) ByExternalDNS() bool { return strings.HasPrefix(p.Reason, api.ExternalDNSReason) }

// After returns the changes that followed a plan.
func (c Changes) After(seq uint64) Changes {
	return slices.DeleteFunc(slices.Clone(c), func(e Entry) bool { return e.Seq <= seq })
}

// IsRepair reports whether reverting the change that followed a plan is recent, and reverses no other undo.
func (c Changes) IsRepair(plan uint64, now time.Time) bool {
	later := c.After(plan)
	reverses := func(e Entry) bool { return e.RevertsFrom != 0 && e.RevertsFrom <= plan }
	return len(later) > 0 && now.Sub(later[0].At) < undoWindow && !slices.ContainsFunc(later, reverses)
}

// Of returns the changes of an object, latest first. For an endpoint or a pool member, they include the creation and
// deletion of its parent.
func (c Changes) Of(object string) (out []Entry) {
	for _, name := range slices.Compact([]string{object, parentOf(object)}) {
		out = append(out, c.matching(func(changed string) bool { return changed == name })...)
	}
	return out
}

// Within returns the changes of an object and of its endpoints or members, latest first.
func (c Changes) Within(object string) []Entry {
	return c.matching(func(changed string) bool { return changed == object || parentOf(changed) == object })
}

func (c Changes) matching(matches func(object string) bool) (out []Entry) {
	for _, e := range slices.Backward(c) {
		if slices.ContainsFunc(e.Objects, matches) {
			out = append(out, e)
		} else if len(e.Objects) == MaxObjects {
			out = append(out, Entry{Incomplete: true})
		}
	}
	return out
}

// parentOf returns the profile of an endpoint, the pool of a member, and otherwise the object itself.
func parentOf(object string) string {
	kind, name, _ := strings.Cut(object, "/")
	if parent := api.ResourceKindOf(kind).Parent; parent != "" {
		name, _, _ = strings.Cut(name, "/")
		return parent + "/" + name
	}
	return object
}
