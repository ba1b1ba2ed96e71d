package routing

// WalkProfiles returns start and the profiles that can be reached from it, breadth first. Each
// is listed once, even if the nesting has loops. next lists the children or the parents of a
// profile. If admit is not nil, it selects the profiles to visit, given those found so far.
func WalkProfiles(start ProfileID, next func(ProfileID) []ProfileID, admit func(id ProfileID, found map[ProfileID]bool) bool) []ProfileID {
	out, found := []ProfileID{start}, map[ProfileID]bool{start: true}
	for i := 0; i < len(out); i++ {
		for _, id := range next(out[i]) {
			if !found[id] && (admit == nil || admit(id, found)) {
				found[id], out = true, append(out, id)
			}
		}
	}
	return out
}
