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
	parent := object
	if kind, name, _ := strings.Cut(object, "/"); api.ResourceKindOf(kind).Parent != "" {
		name, _, _ = strings.Cut(name, "/")
		parent = api.ResourceKindOf(kind).Parent + "/" + name
	}
	for _, name := range slices.Compact([]string{object, parent}) {
		for _, e := range slices.Backward(c) {
			if len(e.Objects) == maxObjects && !slices.Contains(e.Objects, name) {
				out = append(out, Entry{Incomplete: true})
			} else if slices.Contains(e.Objects, name) {
				out = append(out, e)
			}
		}
	}
	return out
}
