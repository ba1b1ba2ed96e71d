package scope

import "slices"

// Changes describes the objects that differ between two plans, and lists the profiles that use
// them. profiles is nil if a change may concern any profile.
func Changes(before, after *Index) (descriptions, profiles []string) {
	var owners []string
	c := change{before: before, after: after}
	for _, o := range c.objectsWith(c.modifies) {
		verb := "changed "
		switch {
		case !before.has(o):
			verb = "added "
		case !after.has(o):
			verb = "removed "
		}
		descriptions = append(descriptions, verb+o.String())
		owners = append(append(owners, before.owners[o]...), after.owners[o]...)
	}
	return descriptions, profilesIn(owners)
}

// BackendProfiles lists the profiles that use a backend. It returns nil if any profile may.
func (x *Index) BackendProfiles(name string) []string {
	return profilesIn(x.owners[backend.named(name)])
}

func profilesIn(owners []string) []string {
	if slices.Contains(owners, cluster) {
		return nil
	}
	return slices.Compact(slices.Sorted(slices.Values(owners)))
}
